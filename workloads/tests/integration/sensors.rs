//! Tests the checkers of the sensor barrier with a small simulation of its protocol. Correct behaviour must not be
//! reported as a violation, even if sensors crash, lose their sessions, join late and change their leader. Each
//! injected violation must be found, and the message must name the sensor.

use ordalia_checker::{Budget, Checker, History, Judgement, MetricInputs, Verdict};
use ordalia_history::{Event, EventType, Process};
use ordalia_workloads::sensors::checkers::{Configuration, PassCountChecker, Progress, SessionExpiryChecker};
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::simulation;
use crate::simulation::Simulation;

const NAMES: [&str; 7] =
    ["barrier-safety", "one-leader", "means", "passes-counted", "configuration", "sessions-kept", "progress"];

fn checker(name: &str) -> Box<dyn Checker> {
    match name {
        // The simulation has many faults, so the times without faults are short.
        "sessions-kept" => Box::new(SessionExpiryChecker { timeout: simulation::TIMEOUT }),
        "progress" => Box::new(Progress { bound: simulation::BOUND, min_rounds: 3 }),
        "configuration" => Box::new(Configuration { bound: simulation::BOUND }),
        _ => {
            let mut all = ordalia_workloads::ALL.iter().flat_map(|workload| workload.checkers);
            (all.find(|info| info.name == name).unwrap().make)(&Value::Null)
        }
    }
}

fn judge(name: &str, events: &[Event]) -> Judgement {
    let history = History::new(events.to_vec()).unwrap();
    checker(name).check(&history, &Budget::default())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, failure_persistence: None, ..ProptestConfig::default() })]
    #[test]
    fn correct_histories_are_never_invalid(seed: u64) {
        let events = Simulation::run(seed, 11, true);
        for name in NAMES {
            let judgement = judge(name, &events);
            prop_assert!(judgement.valid != Verdict::Invalid, "{name}: {:#?}", judgement.reasons());
        }
    }

    #[test]
    fn correct_histories_that_begin_late_are_never_invalid(seed: u64, from in 0u64..6_000) {
        let events = simulation::cut(&Simulation::run(seed, 8, true), from * 1_000_000);
        for name in NAMES {
            let judgement = judge(name, &events);
            prop_assert!(judgement.valid != Verdict::Invalid, "{name}: {:#?}", judgement.reasons());
        }
    }
}

#[test]
fn histories_without_faults_are_valid() {
    for seed in 0..50 {
        let events = Simulation::run(seed, 12, false);
        for name in NAMES {
            let judgement = judge(name, &events);
            assert_eq!(judgement.valid, Verdict::Valid, "{seed} {name}: {:#?}", judgement.reasons());
        }
    }
}

/// Many more cases: `cargo test --release -p ordalia-workloads sensors -- --ignored`.
#[test]
#[ignore = "takes a minute; the command is above"]
fn ten_thousand_correct_histories_are_never_invalid() {
    for seed in 0..10_000 {
        let events = Simulation::run(seed, 11, true);
        let late = simulation::cut(&events, seed % 6_000 * 1_000_000);
        for name in NAMES {
            for events in [&events, &late] {
                let judgement = judge(name, events);
                assert!(judgement.valid != Verdict::Invalid, "{seed} {name}: {:#?}", judgement.reasons());
            }
        }
    }
}

/// The position of the event with this name, type, round and sensor.
fn find(events: &[Event], f: &str, kind: EventType, round: u64, who: Option<&str>) -> usize {
    let fits = |event: &&Event| {
        event.f == f
            && event.kind == kind
            && event.value["round"] == round
            && who.is_none_or(|who| event.value["sensor"] == who)
    };
    let event = events.iter().find(fits).unwrap_or_else(|| panic!("{f} {round}"));
    events.iter().position(|other| std::ptr::eq(event, other)).unwrap()
}

/// Sorts the events by time and numbers them again.
fn settle(mut events: Vec<Event>) -> Vec<Event> {
    events.sort_by_key(|event| event.time);
    for (index, event) in (0..).zip(&mut events) {
        event.index = index;
    }
    events
}

/// Injects a violation into many histories without faults, and checks that it is found, that the reasons contain these
/// words, and that the details have its round and sensor, which the plot of the rounds marks.
fn expect_violation(name: &str, words: &[&str], violate: impl Fn(&mut Vec<Event>)) {
    for seed in 0..30 {
        let mut events = Simulation::run(seed, 14, false);
        violate(&mut events);
        let judgement = judge(name, &settle(events));
        assert_eq!(judgement.valid, Verdict::Invalid, "{seed} {name} {words:?}");
        let reasons = judgement.reasons().join("\n");
        assert!(words.iter().all(|word| reasons.contains(word)), "{seed} {name} {words:?}: {reasons}");
        let stored = json!(judgement);
        let findings = stored["locations"].as_array().unwrap();
        let fits = |finding: &Value| finding["sensor"].is_string() || finding["round"].is_u64();
        assert!(findings.iter().all(fits) && findings.iter().any(is_location), "{seed} {name}: {findings:?}");
    }
}

/// Whether a finding has a round and a sensor.
fn is_location(finding: &Value) -> bool {
    let sensor = finding["sensor"].as_str().and_then(|name| name.strip_prefix('n'));
    finding["round"].is_u64() && sensor.is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Changes the values of some events of a round.
fn change(events: &mut [Event], fs: &[&str], round: u64, with: impl Fn(&mut Value)) {
    for event in
        events.iter_mut().filter(|event| fs.contains(&event.f.as_str()) && event.value["round"] == round)
    {
        with(&mut event.value);
    }
}

#[test]
fn a_pass_before_the_release_is_found() {
    expect_violation(
        "barrier-safety",
        &["round 4: n2 passed the barrier at", "before it was released"],
        |events| {
            let release = find(events, "release", EventType::Invoke, 4, None);
            let pass = find(events, "wait", EventType::Ok, 4, Some("n2"));
            let waits = find(events, "wait", EventType::Invoke, 4, Some("n2"));
            events[pass].time = (events[release].time - 1).max(events[waits].time + 1);
            events[release].time = events[release].time.max(events[pass].time + 1);
        },
    );
}

#[test]
fn a_measurement_before_the_release_of_the_previous_round_is_found() {
    expect_violation("barrier-safety", &["round 5: n", "before round 4 was released"], |events| {
        events.retain(|event| event.f != "release" || event.value["round"] != 4);
    });
}

#[test]
fn a_sensor_that_skips_the_barrier_is_found() {
    expect_violation(
        "barrier-safety",
        &["round 4: n2, which had measured", "without passing the barrier"],
        |events| {
            events.retain(|event| {
                event.f != "wait" || event.value["round"] != 4 || event.value["sensor"] != "n2"
            });
        },
    );
}

#[test]
fn a_missing_measurement_is_found() {
    expect_violation(
        "barrier-safety",
        &["round 4: ", "without the measurement from n3", "passed at"],
        |events| {
            change(events, &["release"], 4, |value| {
                drop(value["values"].as_object_mut().unwrap().remove("n3"))
            });
        },
    );
}

#[test]
fn a_missing_measurement_of_a_slow_sensor_is_found() {
    expect_violation(
        "barrier-safety",
        &["round 4: ", "without the measurement from n3 (written at"],
        |events| {
            change(events, &["release"], 4, |value| {
                drop(value["values"].as_object_mut().unwrap().remove("n3"))
            });
            let release = find(events, "release", EventType::Ok, 4, None);
            let slow = find(events, "measure", EventType::Ok, 4, Some("n3"));
            let begun = find(events, "measure", EventType::Invoke, 4, Some("n3"));
            let late = events[release].time + 1 - events[slow].time;
            for (at, event) in events.iter_mut().enumerate() {
                if event.value["sensor"] == "n3"
                    && event.value["round"] == 4
                    && event.f != "posted"
                    && at != begun
                {
                    event.time += late;
                }
            }
        },
    );
}

/// The events of a session that a sensor opens at a time.
fn session_opened(events: &[Event], who: &str, time: u64) -> [Event; 2] {
    let opened = events.iter().find(|event| event.f == "session" && event.value["sensor"] == who).unwrap();
    let process = Process::Client(events.iter().map(simulation::number).max().unwrap() + 1);
    [EventType::Invoke, EventType::Ok].map(|kind| Event { time, kind, process, ..opened.clone() })
}

/// Gives n3 a new session just before it measures in one round, and removes it from these members of the releases of all
/// rounds from another one on.
fn omit_rejoined(events: &mut Vec<Event>, rejoins: u64, omitted: u64, members: &[&str]) {
    let time = events[find(events, "measure", EventType::Invoke, rejoins, Some("n3"))].time - 1;
    events.extend(session_opened(events, "n3", time));
    for event in events.iter_mut().filter(|event| event.f == "release") {
        if event.value["round"].as_u64() >= Some(omitted) {
            for member in members {
                match &mut event.value[member] {
                    Value::Array(names) => names.retain(|name| name != "n3"),
                    values => drop(values.as_object_mut().unwrap().remove("n3")),
                }
            }
        }
    }
}

#[test]
fn an_earlier_session_does_not_excuse_a_missing_measurement() {
    let words = |round| [round, "without the measurement from n3"];
    expect_violation("barrier-safety", &words("round 4: "), |events| {
        omit_rejoined(events, 4, 4, &["values"])
    });
    expect_violation("barrier-safety", &words("round 5: "), |events| {
        omit_rejoined(events, 4, 4, &["values", "expected"]);
    });
}

#[test]
fn a_sensor_that_rejoins_during_a_round_may_be_omitted_from_it() {
    for seed in 0..30 {
        let mut events = Simulation::run(seed, 8, false);
        omit_rejoined(&mut events, 8, 8, &["values", "expected"]);
        assert_eq!(judge("barrier-safety", &settle(events)).valid, Verdict::Valid, "{seed}");
    }
}

#[test]
fn a_mean_that_a_new_leader_does_not_post_is_found() {
    let words = ["round 4: n2 released the round", "had not tried to post its mean"];
    let take_over = |events: &mut Vec<Event>| {
        events.retain(|event| event.f != "posted" || event.value["round"] != 4);
        change(events, &["release"], 4, |value| (value["sensor"], value["epoch"]) = (json!("n2"), json!(2)));
    };
    expect_violation("means", &words, |events| {
        take_over(events);
        events.retain(|event| event.f != "post" || event.value["round"] != 4);
    });
    expect_violation("means", &words, |events| {
        take_over(events);
        let post = find(events, "post", EventType::Ok, 4, None);
        events[post].kind = EventType::Fail;
    });
}

#[test]
fn two_leaders_in_one_epoch_are_found() {
    expect_violation("one-leader", &["epoch 1: n1", "and n3", "both acted as its leader"], |events| {
        change(events, &["release"], 5, |value| value["sensor"] = json!("n3"));
    });
}

#[test]
fn a_release_by_an_old_leader_is_found() {
    expect_violation(
        "one-leader",
        &["round 6: n1 released for epoch 1", "after n2 had released round 5 for epoch 2"],
        |events| {
            change(events, &["release"], 5, |value| {
                value["sensor"] = json!("n2");
                value["epoch"] = json!(2);
            });
        },
    );
}

#[test]
fn a_post_by_an_old_leader_is_found_if_it_was_not_paused() {
    expect_violation("one-leader", &["round 7: n1 posted the recorded mean for epoch 1"], |events| {
        change(events, &["release"], 5, |value| {
            value["sensor"] = json!("n2");
            value["epoch"] = json!(2);
        });
        events.retain(|event| event.f != "release" || event.value["round"] == 5);
    });
}

#[test]
fn a_wrong_mean_is_found() {
    expect_violation("means", &["round 4: n1 posted the mean"], |events| {
        change(events, &["post", "posted"], 4, |value| {
            value["mean"] = json!(value["mean"].as_f64().unwrap() + 1.0)
        });
    });
    expect_violation(
        "means",
        &["round 4: ", "was recorded", "as the mean, but the mean of the release by n1"],
        |events| {
            change(events, &["posted"], 4, |value| {
                value["mean"] = json!(value["mean"].as_f64().unwrap() + 1.0)
            });
        },
    );
}

#[test]
fn a_value_that_was_not_measured_is_found() {
    expect_violation("means", &["round 4: the release by n1", "for n2, which measured"], |events| {
        change(events, &["release"], 4, |value| value["values"]["n2"] = json!(1234.5));
    });
    expect_violation("means", &["round 4: the release by n1", "for n9, which measured nothing"], |events| {
        change(events, &["release"], 4, |value| value["values"]["n9"] = json!(20.0));
    });
}

#[test]
fn a_mean_recorded_twice_or_never_is_found() {
    expect_violation(
        "means",
        &["round 4: the mean that n1 posted was recorded", "but one by n1 had already been recorded"],
        |events| {
            let process = events.iter().map(simulation::number).max().unwrap() + 1;
            let at = find(events, "posted", EventType::Ok, 4, None);
            for kind in [EventType::Invoke, EventType::Ok] {
                let mut again = events[at].clone();
                again.process = ordalia_history::Process::Client(process);
                again.kind = kind;
                events.push(again);
            }
        },
    );
    expect_violation(
        "means",
        &["round 4: the post by n1 was accepted", "no mean was recorded for the round"],
        |events| {
            events.retain(|event| event.f != "posted" || event.value["round"] != 4);
        },
    );
}

#[test]
fn lost_duplicated_and_missing_increments_are_found() {
    expect_violation("passes-counted", &["a read of the counter was", "passes were lost"], |events| {
        let read = events.iter_mut().rfind(|event| event.f == "counter_read").unwrap();
        read.value = json!(read.value.as_u64().unwrap() - 1);
    });
    expect_violation(
        "passes-counted",
        &["a read of the counter was", "exceeds the number of passes"],
        |events| {
            let read = events.iter_mut().rfind(|event| event.f == "counter_read").unwrap();
            read.value = json!(read.value.as_u64().unwrap() + 1);
        },
    );
    expect_violation(
        "passes-counted",
        &["round 4: the total returned to n2 was 1 ", "the same as"],
        |events| {
            let at = find(events, "increment", EventType::Ok, 4, Some("n2"));
            events[at].value["total"] = json!(1);
        },
    );
    expect_violation("passes-counted", &["round 4: n2 passed at", "without counting its pass"], |events| {
        events.retain(|event| {
            event.f != "increment" || event.value["round"] != 4 || event.value["sensor"] != "n2"
        });
    });
}

#[test]
fn a_sensor_that_was_killed_has_forgotten_its_pass() {
    let mut events = Simulation::run(0, 14, false);
    let at = find(&events, "increment", EventType::Invoke, 4, Some("n2"));
    let value = json!({"fault": 0, "label": "kill n2", "nodes": ["n2"], "effects": ["ends-process"], "phase": "start"});
    events[at] = Event::new(0, events[at].time, Process::Nemesis, EventType::Info, "kill".into(), value);
    events
        .retain(|event| event.f != "increment" || event.value["round"] != 4 || event.value["sensor"] != "n2");
    assert!(!judge("passes-counted", &settle(events)).kinds().contains(&"uncounted"));
}

/// The two events of an increment, with another outcome.
fn increment(events: &[Event], round: u64, who: &str, kind: EventType) -> [Event; 2] {
    let [begun, ended] = [EventType::Invoke, EventType::Ok]
        .map(|kind| events[find(events, "increment", kind, round, Some(who))].clone());
    [begun, Event { kind, ..ended }]
}

#[test]
fn a_failed_increment_must_be_repeated() {
    let fail = |events: &mut Vec<Event>| {
        let at = find(events, "increment", EventType::Ok, 4, Some("n2"));
        let lost = events[at].value["total"].as_u64().unwrap();
        events[at].kind = EventType::Fail;
        // The other totals do not include it.
        for event in events.iter_mut().filter(|event| event.kind == EventType::Ok) {
            let total = match event.f.as_str() {
                "increment" => &mut event.value["total"],
                "counter_read" => &mut event.value,
                _ => continue,
            };
            if total.as_u64() > Some(lost) {
                *total = json!(total.as_u64().unwrap() - 1);
            }
        }
    };
    expect_violation(
        "passes-counted",
        &["round 4: n2 passed at", "without counting its pass; its increment had failed"],
        fail,
    );
    for seed in 0..30 {
        let mut events = Simulation::run(seed, 14, false);
        let [mut begun, mut ended] = increment(&events, 4, "n2", EventType::Fail);
        // Directly before the successful one.
        begun.process = Process::Node(0);
        ended.process = Process::Node(0);
        ended.time = begun.time;
        let at = find(&events, "increment", EventType::Invoke, 4, Some("n2"));
        events.splice(at..at, [begun, ended]);
        assert_eq!(judge("passes-counted", &settle(events)).valid, Verdict::Valid, "{seed}");
    }
}

#[test]
fn a_pass_counted_twice_is_found() {
    // An increment of unknown outcome and then a successful one: the counter is too high by one.
    expect_violation("passes-counted", &["exceeds the number of passes"], |events| {
        let [mut begun, mut ended] = increment(events, 4, "n2", EventType::Info);
        begun.process = Process::Node(0);
        ended.process = Process::Node(0);
        ended.time = begun.time;
        let at = find(events, "increment", EventType::Invoke, 4, Some("n2"));
        let counted = events[find(events, "increment", EventType::Ok, 4, Some("n2"))].value["total"].clone();
        for event in events.iter_mut().filter(|event| event.kind == EventType::Ok) {
            let total = match event.f.as_str() {
                "increment" => &mut event.value["total"],
                "counter_read" => &mut event.value,
                _ => continue,
            };
            if total.as_u64() >= counted.as_u64() {
                *total = json!(total.as_u64().unwrap() + 1);
            }
        }
        events.splice(at..at, [begun, ended]);
    });
    expect_violation("passes-counted", &["round 4: n2's pass was counted", "and again"], |events| {
        let [mut begun, mut ended] = increment(events, 4, "n2", EventType::Ok);
        begun.process = Process::Node(0);
        ended.process = Process::Node(0);
        begun.time = ended.time;
        events.extend([begun, ended]);
    });
}

#[test]
fn a_lost_increment_is_found_in_a_history_that_begins_late() {
    for seed in 0..30 {
        let mut events = simulation::cut(&Simulation::run(seed, 10, false), 1_200_000_000);
        let read = events.iter_mut().rfind(|event| event.f == "counter_read").unwrap();
        read.value = json!(read.value.as_u64().unwrap() - 1);
        let judgement = judge("passes-counted", &events);
        assert_eq!(judgement.valid, Verdict::Invalid, "{seed}");
        assert!(judgement.reasons()[0].contains("since round "), "{:?}", judgement.reasons());
    }
    let read_high = PassCountChecker { initial: Some(7) };
    let history = History::new(Simulation::run(1, 8, false)).unwrap();
    assert_eq!(read_high.check(&history, &Budget::default()).valid, Verdict::Invalid);
}

#[test]
fn configured_values_that_are_late_malformed_wrong_or_go_back_are_found() {
    expect_violation("configuration", &["sampling_period_ms: ", "but n2 was still using"], |events| {
        events.retain(|event| {
            event.f != "configured" || event.value["sensor"] != "n2" || event.value["version"] == 0
        });
    });
    expect_violation("configuration", &["n2 applied the malformed value \"soon\" at"], |events| {
        for event in
            events.iter_mut().filter(|event| event.f == "configured" && event.value["sensor"] == "n2")
        {
            event.value["value"] = json!("soon");
        }
    });
    expect_violation("configuration", &["sampling_period_ms: n2 applied 77 as version"], |events| {
        for event in
            events.iter_mut().filter(|event| event.f == "configured" && event.value["sensor"] == "n2")
        {
            event.value["value"] = json!(77);
        }
    });
    expect_violation("configuration", &["sampling_period_ms: n2 reverted to version 0"], |events| {
        let last = events.iter_mut().rfind(|event| event.f == "configured" && event.value["sensor"] == "n2");
        last.unwrap().value["version"] = json!(0);
    });
}

#[test]
fn a_session_that_expires_without_a_fault_is_found() {
    expect_violation(
        "sessions-kept",
        &[
            "n2 learned at",
            ", in round ",
            "that its session",
            "had expired, although there had been no fault",
        ],
        |events| {
            let opened = |event: &&Event| event.f == "session" && event.value["sensor"] == "n2";
            let opened = events.iter().find(opened).unwrap().clone();
            let process = events.iter().map(simulation::number).max().unwrap() + 1;
            for kind in [EventType::Invoke, EventType::Ok] {
                let mut lost = opened.clone();
                lost.time = 3_000_000_000;
                lost.kind = kind;
                lost.process = ordalia_history::Process::Client(process);
                lost.value["state"] = json!("expired");
                events.push(lost);
            }
        },
    );
}

#[test]
fn rounds_without_progress_are_found_with_the_waiting_sensors() {
    let words = ["no round was reached for ", "after round 5 at ", "; by then ", "n2", " waited in round 6"];
    expect_violation("progress", &words, |events| {
        let over = |event: &Event| match (event.value["round"].as_u64(), event.f.as_str(), event.kind) {
            (Some(6), "measure", _) | (Some(6), "wait", EventType::Invoke) => false,
            (Some(round), _, _) => round >= 6,
            _ => false,
        };
        events.retain(|event| !over(event));
        let read = events.iter_mut().rfind(|event| event.f == "counter_read").unwrap();
        read.time += 2 * u64::try_from(simulation::BOUND.as_nanos()).unwrap();
    });
}

#[test]
fn a_sensor_that_never_passes_again_prevents_a_pass() {
    let mut events = Simulation::run(0, 14, false);
    let sensor = events[find(&events, "wait", EventType::Ok, 3, None)].value["sensor"].clone();
    events.retain(|event| event.f != "wait" || event.value["sensor"] != sensor);
    assert_eq!(judge("progress", &settle(events)).findings[0].kind, "absent");
}

#[test]
fn rounds_that_stop_shortly_before_the_end_prevent_a_pass() {
    let mut events = Simulation::run(0, 14, false);
    let last_pass = events.iter().rfind(|event| event.f == "wait").unwrap().clone();
    let time = last_pass.time + ordalia_history::nanos(simulation::BOUND) * 3 / 4;
    for kind in [EventType::Invoke, EventType::Ok] {
        let f = "counter_read".into();
        events.push(Event {
            time,
            kind,
            f,
            process: Process::Client(99),
            value: json!(0),
            ..last_pass.clone()
        });
    }
    assert_eq!(judge("progress", &settle(events)).findings[0].kind, "stopping");
}

#[test]
fn the_metrics_count_the_rounds_and_the_waits_of_the_load() {
    let events = Simulation::run(0, 12, false);
    let load_ns = events[find(&events, "measure", EventType::Invoke, 5, None)].time;
    let is_counted =
        |event: &&Event| event.f == "wait" && event.kind == EventType::Invoke && event.time < load_ns;
    let waits = Vec::from_iter(events.iter().filter(is_counted));
    let rounds = std::collections::BTreeSet::from_iter(waits.iter().map(|wait| wait.value["round"].as_u64()));
    let history = History::new(events.clone()).unwrap();
    let metrics =
        checker("progress").metrics(&MetricInputs { history: &history, nodes: 7, load_ns, messages: None });
    let value = |name| metrics.iter().find(|metric| metric.name == name).unwrap().value;
    assert_eq!(["rounds", "barrier_waits"].map(value), [rounds.len() as f64, waits.len() as f64]);
}

#[test]
fn without_the_needed_operations_the_verdict_is_unknown() {
    for (name, f) in [
        ("barrier-safety", "release"),
        ("one-leader", "release"),
        ("means", "posted"),
        ("passes-counted", "counter_read"),
        ("configuration", "configure"),
        ("sessions-kept", "session"),
    ] {
        let mut events = Simulation::run(3, 8, false);
        events.retain(|event| {
            event.f != f
                && (name != "barrier-safety" || event.value["round"] == Value::Null || event.f == "post")
        });
        let judgement = judge(name, &settle(events));
        assert_eq!(judgement.valid, Verdict::Unknown, "{name}: {:?}", judgement.reasons());
    }
}
