use super::*;

fn body() -> Value {
    json!({"round": 3, "mean": 20.5, "epoch": 17, "sensor": "n4", "id": "3"})
}

fn post(sink: &mut Sink, path: &str, body: &Value, mut rng: u64) -> ExternalServiceReply {
    // A simplified SplitMix64 generator, which is enough to make successive numbers look independent.
    sink.post(0, path, body, &mut || {
        rng = rng.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (rng ^ (rng >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed ^ (mixed >> 31)
    })
}

#[test]
fn repeated_ids_are_accepted_but_recorded_once() {
    let mut sink = Sink::new("ok");
    for first in [true, false, false] {
        let reply = post(&mut sink, "/means", &body(), 0);
        assert_eq!(reply.status, Some(200));
        assert_eq!(reply.events[0].value["first"], first);
        assert_eq!((&reply.events[0].value["round"], reply.events[0].f), (&json!(3), "posted"));
    }
}

#[test]
fn malformed_posts_are_rejected() {
    let mut sink = Sink::new("ok");
    for (field, value) in [
        ("round", json!(-1)),
        ("mean", json!("20")),
        ("mean", Value::Null),
        ("epoch", Value::Null),
        ("sensor", json!("anybody")),
        ("id", json!("")),
        ("id", json!("x".repeat(65))),
    ] {
        let mut body = body();
        body[field] = value;
        let reply = post(&mut sink, "/means", &body, 0);
        assert_eq!((reply.status, reply.events.len()), (Some(400), 0), "{field}");
    }
    assert_eq!(post(&mut sink, "/means", &json!([1]), 0).status, Some(400));
    assert_eq!(post(&mut sink, "/meaning", &body(), 0).status, Some(404));
    assert_eq!(post(&mut sink, "/means/2?x=y", &body(), 0).status, Some(200));
}

#[test]
fn each_mode_produces_expected_failures() {
    let statuses = |mode: &str| {
        let mut sink = Sink::new(mode);
        let mut seen = BTreeSet::new();
        for rng in 0..300 {
            let reply = post(&mut sink, "/means", &body(), rng * 7919 + 1);
            let is_late = reply.after > Duration::from_millis(10);
            assert!(reply.status != Some(500) || reply.events.is_empty());
            seen.insert((reply.status, is_late, !reply.events.is_empty()));
        }
        seen
    };
    let success = (Some(200), false, true);
    assert_eq!(statuses("ok"), BTreeSet::from([success]));
    assert_eq!(statuses("slow"), BTreeSet::from([success, (Some(200), true, true)]));
    assert_eq!(statuses("errors"), BTreeSet::from([success, (Some(500), false, false)]));
    assert_eq!(statuses("breaks"), BTreeSet::from([success, (None, false, false), (None, false, true)]));
    assert_eq!(statuses("mixed").len(), 5);
}
