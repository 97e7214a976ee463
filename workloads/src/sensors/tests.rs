//! Tests of the sensors' workload.

use std::collections::BTreeMap;

use ordalia_generator::{Context, NextOp};
use ordalia_history::{Event, EventType, OpError, Process, Value};
use ordalia_node::ErrorReply;
use ordalia_vocabulary::coordination::Stat;
use serde_json::json;

use super::plan::{ADDRESS, PERIOD};
use super::*;

fn sensors() -> Sensors {
    Sensors(WorkloadSettings {
        seed: 1,
        threads: 3,
        nodes: 5,
        rate: Some(100.0),
        ..WorkloadSettings::default()
    })
}

/// The completion of an operation, for the plan.
fn ended(op: &Op, kind: EventType, value: Value) -> Event {
    Event {
        index: 0,
        time: 0,
        process: Process::Client(0),
        kind,
        f: op.f.into(),
        key: op.key.clone(),
        value,
        error: None,
        node: None,
        intended: None,
    }
}

/// The first operations of a seed, if each read returns an address.
fn operations(seed: u64, count: usize) -> Vec<Op> {
    let mut load = Load::new(seed, 4.0, None);
    let context = Context { time: 0, free: &[0], threads: 1 };
    let mut ops = Vec::new();
    while ops.len() < count {
        let NextOp::Op { op, .. } = load.next(&context) else { panic!("the load has paused") };
        load.update(&context, &ended(&op, EventType::Ok, json!(["http://api.sim/means?configured=9", 3])));
        ops.push(op);
    }
    ops
}

#[test]
fn a_seed_always_has_the_same_operations() {
    assert_eq!(operations(1, 100), operations(1, 100));
    assert_ne!(operations(1, 100), operations(2, 100));
}

#[test]
fn a_chosen_period_is_the_only_valid_one_that_is_configured() {
    let mut plan = plan::Plan::new(1, Some(50));
    let periods = Vec::from_iter((0..200).filter_map(|_| plan.sample().value.as_u64().filter(|ms| *ms > 0)));
    assert!(periods.len() > 100 && periods.iter().all(|ms| *ms == 50), "{periods:?}");
}

#[test]
fn the_mix_of_changes_is_as_configured() {
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for op in operations(3, 16_000) {
        let of_address = op.key == Some(json!(ADDRESS));
        let kind = match (op.value.as_u64(), op.value.as_str()) {
            _ if op.f != "configure" => "read",
            (Some(ms), _) if !of_address && (100..=500).contains(&ms) => "short",
            (Some(ms), _) if !of_address && (3_000..=6_000).contains(&ms) => "long",
            (_, Some(url)) if of_address && url.starts_with("http://api.sim/means?configured=") => "address",
            _ => "malformed",
        };
        *counts.entry(kind).or_default() += 1;
    }
    assert!((11_800..12_200).contains(&counts["read"]), "{counts:?}");
    assert!((1_650..1_950).contains(&counts["short"]), "{counts:?}");
    assert!((380..530).contains(&counts["long"]), "{counts:?}");
    assert!((660..840).contains(&counts["address"]), "{counts:?}");
    assert!((900..1_100).contains(&counts["malformed"]), "{counts:?}");
}

#[test]
fn each_operation_has_its_request_and_each_reply_its_outcome() {
    let workload = sensors();
    let stat = Stat { version: 4, children_version: 0, created: 1, modified: 9, owner: None };
    let outcome = |op: &Op, reply: Reply| {
        let request = workload.request(op, 0);
        let Completion { kind, value, error } = workload.complete(op, &request, reply);
        (kind, value, error.map(|error| error.kind))
    };
    let respond = |response: CoordinationResponse| Reply::Response(Body::new(&response));
    let set_period = plan::short_period(None);
    let set = workload.request(&set_period, 0);
    let sent = serde_json::to_value(&set).unwrap();
    assert_eq!(sent, json!({"type": "set", "path": format!("/config/{PERIOD}"), "value": 200}));
    let done = respond(CoordinationResponse::SetDone { stat });
    assert_eq!(outcome(&set_period, done), (EventType::Ok, json!(4), None));
    let lost = Reply::Lost(OpError::new("timeout"));
    assert_eq!(outcome(&set_period, lost), (EventType::Info, json!(200), Some("timeout".to_owned())));
    let read = Op { f: "counter_read", key: None, value: Value::Null };
    let got = respond(CoordinationResponse::Got { value: json!(70), stat });
    assert_eq!(outcome(&read, got), (EventType::Ok, json!(70), None));
    let absent = Reply::Refused(ErrorReply::new(ErrorCode::KeyDoesNotExist, ""));
    assert_eq!(outcome(&read, absent).1, json!(0));
    let lost = Reply::Lost(OpError::new("timeout"));
    assert_eq!(outcome(&read, lost).0, EventType::Fail);
}

/// Plays the final phase against a counter whose value is a function of the time. Returns the time of the last operation.
fn final_phase_length(counter: impl Fn(Duration) -> u128) -> Duration {
    let mut generator = sensors().final_phase(0);
    let mut context = Context { time: 0, free: &[0], threads: 1 };
    let mut last = Duration::ZERO;
    loop {
        match generator.next(&context) {
            NextOp::Op { op, .. } => {
                last = Duration::from_nanos(context.time);
                generator.update(&context, &ended(&op, EventType::Invoke, Value::Null));
                generator.update(&context, &ended(&op, EventType::Ok, json!(counter(last))));
            }
            NextOp::Pending { until } => context.time = until.unwrap(),
            NextOp::Done => return last,
        }
    }
}

#[test]
fn the_final_phase_of_working_sensors_is_just_long_enough_to_judge_their_sessions() {
    let needed = 3 * checkers::SessionExpiryChecker::default().timeout;
    let length = final_phase_length(|time| time.as_millis());
    assert!(length > needed && length < needed + Duration::from_secs(1), "{length:?}");
}

#[test]
fn the_final_phase_outlasts_the_time_limit_of_a_round_if_the_sensors_stop() {
    for stop in [0, 1, 5, 6].map(Duration::from_secs) {
        let length = final_phase_length(|time| time.min(stop).as_millis());
        assert!(length > stop + ROUND, "{stop:?}: {length:?}");
    }
}
