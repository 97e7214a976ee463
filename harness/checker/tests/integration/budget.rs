//! Budgets of whole checks: an undecided key is reported with the progress of its search, and does not hide
//! other results.

// Tests may panic.

use std::time::Duration;

use ordalia_checker::{Budget, History, Judgement, Verdict, linearizability_checker};
use ordalia_history::{Event, EventType, Process};
use serde_json::{Value, json};

/// Records events at intervals of one microsecond.
#[derive(Default)]
struct Recorder(Vec<Event>);

impl Recorder {
    fn event(&mut self, key: &str, process: u64, kind: EventType, f: &str, value: Value) {
        let index = self.0.len() as u64;
        self.0.push(Event {
            index,
            time: index * 1_000,
            process: Process::Client(process),
            kind,
            f: f.into(),
            key: Some(key.into()),
            value,
            error: None,
            node: None,
            intended: None,
        });
    }

    /// Concurrent writes, and two cas operations that replace the same value: all orders of the writes must be tried.
    /// That value is written twice, so that only a search can decide.
    fn hard_key(&mut self, key: &str, first_process: u64, writes: u64) {
        for kind in [EventType::Invoke, EventType::Ok, EventType::Invoke, EventType::Ok] {
            self.event(key, first_process, kind, "write", json!("old"));
        }
        self.writes(key, first_process, writes, EventType::Invoke);
        for kind in [EventType::Invoke, EventType::Ok] {
            self.event(key, first_process + writes, kind, "cas", json!(["old", "one"]));
            self.event(key, first_process + writes + 1, kind, "cas", json!(["old", "other"]));
        }
        self.writes(key, first_process, writes, EventType::Ok);
    }

    fn writes(&mut self, key: &str, first_process: u64, writes: u64, kind: EventType) {
        for write in 0..writes {
            self.event(key, first_process + write, kind, "write", json!(write.max(1)));
        }
    }

    fn judged(&self, time: Duration, memory_bytes: u64) -> Judgement {
        let history = History::new(self.0.clone()).unwrap();
        let checker = linearizability_checker("cas-register", None, "auto").unwrap();
        checker.check(&history, &Budget { time, memory_bytes })
    }
}

#[test]
fn too_little_memory_gives_the_same_unknown_verdict_each_time() {
    let mut recorder = Recorder::default();
    recorder.hard_key("a", 0, 24);
    recorder.writes("b", 100, 3, EventType::Invoke);
    recorder.writes("b", 100, 3, EventType::Ok);
    recorder.hard_key("c", 200, 24);
    let judgement = recorder.judged(Duration::MAX, 1 << 20);
    assert_eq!(judgement.valid, Verdict::Unknown);
    let of = |key, event| {
        format!(
            "key {key}: undecided: the memory limit of 1048576 bytes was reached after 26 of 28 operations were linearized, at event {event} with "
        )
    };
    let reasons = judgement.reasons().into_iter().zip([of("a", 30), of("c", 92)]);
    assert!(
        reasons.into_iter().all(|(reason, start)| reason.starts_with(&start)),
        "{:?}",
        judgement.reasons()
    );
    let advice = "try a higher memory limit, or rerun the test with fewer clients per key (26 operations were concurrent)";
    assert!(judgement.reasons()[0].ends_with(advice), "{:?}", judgement.reasons());
    assert_eq!(json!(judgement)["unknown_keys"], json!(["a", "c"]));
    assert_eq!(judgement, recorder.judged(Duration::MAX, 1 << 20));
}

#[test]
fn a_hard_key_neither_hides_one_that_fails_nor_keeps_the_check_waiting() {
    let mut recorder = Recorder::default();
    recorder.hard_key("a", 0, 60);
    recorder.hard_key("b", 100, 9);
    // No search of the first key would end within this budget.
    let judgement = recorder.judged(Duration::MAX, u64::MAX);
    assert_eq!((judgement.valid, judgement.reasons().len()), (Verdict::Invalid, 1));
    assert_eq!(json!(judgement)["failing_keys"], json!(["b"]));
    assert_eq!(json!(judgement)["unfinished_key_count"], 1);
}

#[test]
fn with_a_time_limit_of_zero_every_key_is_unknown() {
    let mut recorder = Recorder::default();
    recorder.hard_key("a", 0, 24);
    let judgement = recorder.judged(Duration::ZERO, u64::MAX);
    assert_eq!(judgement.valid, Verdict::Unknown);
    let start = "key a: undecided: the time limit of 0ns was reached after 0 of 28 operations were linearized; try a higher time";
    assert!(
        matches!(&judgement.reasons()[..], [reason] if reason.starts_with(start)),
        "{:?}",
        judgement.reasons()
    );
}

#[test]
fn the_first_undecided_keys_are_named_and_the_others_counted() {
    let mut recorder = Recorder::default();
    for key in 0..25 {
        recorder.hard_key(&format!("k{key}"), key * 10, 2);
    }
    let judgement = recorder.judged(Duration::ZERO, u64::MAX);
    assert_eq!(judgement.reasons().len(), 21);
    assert_eq!(judgement.reasons()[20], "5 more keys are undecided for the same reasons");
    assert_eq!(json!(judgement)["unknown_key_count"], 25);
    assert_eq!(json!(judgement)["unknown_keys"].as_array().map(Vec::len), Some(20));
}

#[test]
fn the_error_for_an_unknown_model_lists_the_known_ones() {
    let error = linearizability_checker("regster", None, "auto").err().unwrap();
    let text = error.to_string();
    assert!(text.starts_with("unknown model \"regster\"; expected one of register, cas-register"), "{text}");
}
