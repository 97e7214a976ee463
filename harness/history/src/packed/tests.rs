use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::{Event, EventType, OpError, Outcome, Process, pair};

fn value() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        (0..3).prop_map(Value::from),
        any::<u64>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<f64>().prop_map(Value::from),
        "[aé]{0,3}".prop_map(Value::from),
    ];
    leaf.prop_recursive(2, 6, 3, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            prop::collection::btree_map("[ab]", inner, 0..3).prop_map(|members| json!(members)),
        ]
    })
}

/// Events that can mostly be paired: one in 40 has any type, name and time.
fn events() -> impl Strategy<Value = Vec<Event>> {
    let processes = [
        Process::Client(0),
        Process::Client(u64::MAX),
        Process::Node(0),
        Process::Service(300),
        Process::Nemesis,
    ];
    let kinds = [EventType::Ok, EventType::Fail, EventType::Info, EventType::Invoke];
    let error = prop::option::of(("[xy]{0,2}", prop::option::of("[xy]{0,2}")));
    let optional = (prop::option::of(value()), error, prop::option::of("n[12]"), any::<Option<u64>>());
    prop::collection::vec((0..5_usize, 0..4_usize, 0..40_u64, value(), optional), 0..24).prop_map(
        move |drawn| {
            let mut open = [None; 5];
            let mut events = Vec::new();
            for (index, (at, kind, luck, value, (key, error, node, intended))) in (0..).zip(drawn) {
                let f = ["read", "write"][luck as usize % 2];
                let (time, kind, f) = match open[at].take() {
                    _ if luck == 0 => (index * 1000 - index.min(kind as u64 / 3 * 2) * 1000, kinds[kind], f),
                    Some(f) => (index * 1000, kinds[kind % 3], f),
                    None => (index * 1000, EventType::Invoke, *open[at].insert(f)),
                };
                let error = error.map(|(kind, text)| OpError { kind, text });
                let node = node.map(Into::into);
                let event = Event::new(index, time, processes[at], kind, f.into(), value);
                events.push(Event { key, error, node, intended, ..event });
            }
            events
        },
    )
}

fn packed(events: &[Event]) -> PackedEvents {
    let mut packed = PackedEvents::default();
    for event in events {
        packed.push(event);
    }
    packed
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn packing_loses_nothing(events in events()) {
        let mut packed = packed(&events);
        prop_assert_eq!(&Vec::from_iter(packed.iter()), &events);
        packed.edit(&mut |_| {});
        prop_assert_eq!(&Vec::from_iter(packed.iter()), &events);
    }

    #[test]
    fn packed_events_are_paired_like_a_list(events in events()) {
        let (history, listed) = match (PackedHistory::new(packed(&events)), pair(&events)) {
            (Ok(history), Ok(listed)) => (history, listed),
            (found, expected) => {
                prop_assert_eq!(found.err(), expected.err());
                return Ok(());
            }
        };
        let packed = Operations::Packed(&history);
        let expected = Operations::Listed(&listed);
        prop_assert_eq!(&history.unpack().operations, &listed);
        prop_assert_eq!(packed.find(&mut |at, one| *one != listed[at]), None);
        prop_assert!(packed.briefs().eq(expected.briefs()));
        prop_assert_eq!(packed.names(), listed.iter().filter(|one| one.is_client()).map(|one| one.f.as_str()).collect());
        prop_assert_eq!(packed.find_result(&["write"], &|_| true), expected.find_result(&["write"], &|_| true));
        let mut results = listed.iter().filter(|one| one.outcome == Outcome::Ok || one.key.is_none() && one.complete_index.is_some());
        let has_other_key = results.any(|one| {
            let key = &events[one.complete_index.unwrap() as usize].key;
            key.is_some() && *key != one.key
        });
        prop_assert_eq!(history.has_keys_in_completions(), has_other_key);
    }
}

fn writes(count: u64) -> Vec<Event> {
    let kind = |index: u64| if index.is_multiple_of(2) { EventType::Invoke } else { EventType::Ok };
    let event = |index| {
        Event::new(index, 0, Process::Client(index / 2 % 7), kind(index), "write".into(), json!(index))
    };
    (0..2 * count).map(event).collect()
}

#[test]
fn operations_are_found_in_every_block() {
    let events = writes(17_000);
    let history = PackedHistory::new(packed(&events)).unwrap();
    let listed = pair(&events).unwrap();
    for at in [0, 63, 64, 16_383, 16_384, 16_999] {
        assert_eq!(Operations::Packed(&history).at(at), &listed[at]);
    }
}

#[test]
fn reordered_operations_are_in_order_of_invocation() {
    let history = PackedHistory::new(packed(&writes(2))).unwrap().reordered(&[2, 0, 1, 3]).unpack();
    assert_eq!(history.operations, pair(&history.events).unwrap());
    assert_eq!((&history.operations[0].input, history.operations[0].complete_index), (&json!(2), Some(3)));
}

#[test]
fn the_event_beyond_a_limit_is_named() {
    let packed = packed(&writes(5));
    assert_eq!([4000, 3999, 1199].map(|most| packed.first_beyond(most)), [None, Some(9), Some(2)]);
}
