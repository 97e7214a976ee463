//! The claims of the workloads, on small histories whose operations follow each other.

use std::collections::BTreeMap;

use ordalia_checker::{Budget, History, TestVerdict, Verdict};
use ordalia_generator::{Workload, WorkloadSettings};
use ordalia_history::verdict::WeakerClaimVerdicts;
use ordalia_history::{Event, EventType, FaultPhase, Process, fault_event_value};
use ordalia_judge::judge_claim;
use serde_json::{Value, json};

fn workload(name: &str) -> Box<dyn Workload> {
    let settings = WorkloadSettings { threads: 3, nodes: 3, ..WorkloadSettings::default() };
    (ordalia_workloads::find(name).unwrap().make)(&settings)
}

/// The history of operations such as `0 write 1; 1 read 1`: a process, a name, and a value in JSON. A `?` before the value
/// makes the outcome unknown, and the value `empty` is that error. `fault` is a short fault.
fn history(text: &str) -> History {
    let mut events: Vec<Event> = Vec::new();
    for operation in text.split(';').map(str::trim) {
        if operation == "fault" {
            for phase in [FaultPhase::Start, FaultPhase::Healed] {
                let index = events.len() as u64;
                let value = fault_event_value(0, phase, "pause");
                events.push(Event::new(
                    index,
                    index * 1_000,
                    Process::Nemesis,
                    EventType::Info,
                    "pause".into(),
                    value,
                ));
            }
            continue;
        }
        let words: Vec<&str> = operation.splitn(3, ' ').collect();
        let process: u64 = words[0].parse().unwrap();
        let f = words[1];
        let (outcome, error, written) = match words[2].strip_prefix('?') {
            Some(written) => ("info", Some("timeout"), written),
            None if words[2] == "empty" => ("fail", Some("empty"), "null"),
            None => ("ok", None, words[2]),
        };
        let value: Value = serde_json::from_str(written).unwrap();
        let input = if matches!(f, "read" | "dequeue") { Value::Null } else { value.clone() };
        let key = (f != "txn").then_some("k");
        for (kind, value, error) in [("invoke", input, None), (outcome, value, error)] {
            let index = events.len();
            let event = json!({
                "index": index, "time": index * 1_000, "process": process, "type": kind, "f": f, "key": key,
                "value": value, "error": error,
            });
            events.push(serde_json::from_value(event).unwrap());
        }
    }
    History::new(events).unwrap()
}

fn judged(name: &str, claim: Option<&str>, text: &str) -> TestVerdict {
    let criteria = workload(name).criteria(claim, &BTreeMap::new());
    let history = history(text);
    let budget = Budget::default();
    let mut verdict = TestVerdict::reach(&criteria.checkers, &history, &budget);
    verdict.claim = judge_claim(&criteria, &verdict, Some(&history), &budget);
    verdict
}

/// The weaker claims, for a history that violates its claim.
fn weaker(name: &str, claim: Option<&str>, text: &str) -> WeakerClaimVerdicts {
    let verdict = judged(name, claim, text);
    assert_eq!(verdict.valid, Verdict::Invalid, "{verdict:?}");
    verdict.claim.unwrap().weaker.unwrap()
}

/// Twelve rounds of some operations, which is enough evidence for a pass. `#` stands for another number in each round.
fn rounds(text: &str) -> String {
    let rounds: Vec<String> = (100..112).map(|number| text.replace('#', &number.to_string())).collect();
    rounds.join("; ")
}

/// A queue that works, and then these operations.
fn queue(text: &str) -> String {
    format!("{}; {text}", rounds("0 enqueue #; 0 dequeue #"))
}

fn at_least_once(text: &str) -> Verdict {
    judged("queue", Some("at-least-once"), text).valid
}

/// A register that works, and then these operations.
fn register(text: &str) -> String {
    format!("{}; {text}", rounds("0 write #; 0 read #"))
}

/// Transactions that work, and then these.
fn transactions(text: &str) -> String {
    format!("{}; {text}", rounds(r#"0 txn [["w",#,1]]; 0 txn [["r",#,1]]"#))
}

#[test]
fn claims_come_before_those_that_they_imply_and_one_is_the_default() {
    for info in ordalia_workloads::ALL {
        let claims = workload(info.name).claims();
        let defaults = claims.iter().filter(|claim| claim.is_default).count();
        assert_eq!(defaults, usize::from(!claims.is_empty()), "{}", info.name);
        for (position, claim) in claims.iter().enumerate() {
            for name in &claim.implies {
                let implied = claims[position + 1..].iter().find(|other| other.name == *name);
                let is_closed = implied
                    .is_some_and(|other| other.implies.iter().all(|further| claim.implies.contains(further)));
                assert!(is_closed, "{}: {} implies {name}", info.name, claim.name);
            }
        }
    }
}

#[test]
fn every_claim_keeps_the_general_checkers_and_has_none_twice() {
    for info in ordalia_workloads::ALL {
        let workload = workload(info.name);
        for claim in workload.claims() {
            let checkers = workload.criteria(Some(claim.name), &BTreeMap::new()).checkers;
            let own = claim.checkers.iter().map(|checker| checker.name());
            for name in own.chain(["stats", "availability", "recovery"]) {
                let count = checkers.iter().filter(|checker| checker.name() == name).count();
                assert_eq!(count, 1, "{} with {}: {name}", info.name, claim.name);
            }
        }
    }
}

#[test]
fn a_claim_that_the_workload_lacks_is_never_valid() {
    assert_eq!(judged("queue", None, &queue("0 dequeue empty")).valid, Verdict::Valid);
    assert_eq!(judged("queue", Some("sequential"), &queue("0 dequeue empty")).valid, Verdict::Unknown);
}

#[test]
fn linearizable_writes_allow_stale_reads_but_no_stale_cas() {
    let verdict = |text: &str| {
        let text =
            register(&format!("{}; 0 write 1; 0 cas [1,2]; {text}", rounds("0 write 1#; 0 cas [1#,2#]")));
        judged("register", Some("linearizable-writes"), &text).valid
    };
    assert_eq!(verdict("1 read 1; 1 read 2"), Verdict::Valid);
    for text in ["1 cas [1,3]", "1 read 2; 1 read 1", "1 read 7"] {
        assert_eq!(verdict(text), Verdict::Invalid, "{text}");
    }
}

#[test]
fn a_queue_gets_the_strongest_claim_that_it_keeps() {
    for (text, strongest) in [
        ("0 enqueue 1; 0 enqueue 2; 0 dequeue 2; 0 dequeue 1; 0 dequeue empty", "unordered"),
        ("0 enqueue 1; 0 dequeue empty; 0 dequeue 1; 0 dequeue empty", "exactly-once"),
        ("0 enqueue 1; 0 dequeue 1; 0 dequeue 1; 0 dequeue empty", "at-least-once"),
    ] {
        assert_eq!(weaker("queue", None, &queue(text)).strongest, [strongest], "{text}");
        assert_eq!(judged("queue", Some(strongest), &queue(text)).valid, Verdict::Valid, "{text}");
    }
}

#[test]
fn a_queue_that_loses_or_invents_a_value_keeps_no_claim() {
    for text in ["0 enqueue 1; 0 dequeue empty", "0 dequeue 1; 0 dequeue empty"] {
        assert_eq!(at_least_once(&queue(text)), Verdict::Invalid, "{text}");
        assert_eq!(
            weaker("queue", None, &queue(text)).violated,
            ["unordered", "exactly-once", "at-least-once"]
        );
    }
}

#[test]
fn an_enqueue_with_unknown_outcome_may_be_delivered_or_not() {
    let text = "1 enqueue ?1; 2 enqueue ?2; 0 dequeue 2; 0 dequeue 2; 0 dequeue empty";
    assert_eq!(at_least_once(&queue(text)), Verdict::Valid);
}

#[test]
fn a_dequeue_that_fails_without_a_fault_excuses_no_value() {
    assert_eq!(
        at_least_once(&queue("0 enqueue 1; 1 dequeue ?null; fault; 0 dequeue empty")),
        Verdict::Unknown
    );
}

#[test]
fn a_dequeue_with_unknown_outcome_may_have_taken_one_value() {
    assert_eq!(at_least_once(&queue("0 enqueue 1; fault; 1 dequeue ?null; 0 dequeue empty")), Verdict::Valid);
    let two_missing = "0 enqueue 1; 0 enqueue 2; fault; 1 dequeue ?null; 0 dequeue empty";
    assert_eq!(at_least_once(&queue(two_missing)), Verdict::Invalid);
}

#[test]
fn a_queue_whose_last_dequeue_did_not_find_it_empty_is_not_drained() {
    assert_eq!(at_least_once(&queue("0 enqueue 1; 0 dequeue empty; 1 dequeue ?null")), Verdict::Unknown);
}

#[test]
fn dequeues_with_unknown_outcome_do_not_excuse_most_values() {
    let missing = rounds("0 enqueue #; # dequeue ?null; 0 enqueue 1#; 1# dequeue ?null");
    let text = format!("{}; fault; {missing}; 0 dequeue empty", rounds("0 enqueue 2#; 0 dequeue 2#"));
    let verdict = judged("queue", Some("at-least-once"), &text);
    assert_eq!(verdict.checkers["total-queue-at-least-once"].findings[0].kind, "mostly-missing");
}

#[test]
fn a_stale_read_of_another_process_is_sequential() {
    let text = register("0 write 1; 0 write 2; 1 read 1");
    assert_eq!(weaker("plain-register", None, &text).strongest, ["sequential"]);
    assert_eq!(judged("plain-register", Some("sequential"), &text).valid, Verdict::Valid);
}

#[test]
fn a_stale_read_of_the_writer_keeps_the_other_session_guarantees() {
    let claims = weaker("plain-register", None, &register("1 write 1; 1 write 2; 1 read 1"));
    assert_eq!(claims.violated, ["sequential", "read-your-writes"]);
    assert_eq!(claims.strongest, ["monotonic-reads", "monotonic-writes", "writes-follow-reads"]);
}

#[test]
fn a_register_that_stores_nothing_keeps_no_claim() {
    let text = rounds("0 write #; 1 read null");
    assert!(weaker("plain-register", None, &text).strongest.is_empty());
    assert_eq!(judged("plain-register", Some("sequential"), &text).valid, Verdict::Unknown);
}

#[test]
fn a_register_that_invents_a_value_keeps_no_claim() {
    assert!(weaker("plain-register", None, &register("1 read 7")).strongest.is_empty());
}

#[test]
fn transactions_get_the_strongest_weaker_level_that_they_keep() {
    let write_skew = r#"1 txn [["r",1,null],["w",2,1]]; 2 txn [["r",2,null],["w",1,1]]"#;
    let lost_update = r#"1 txn [["r",1,null],["w",1,1]]; 2 txn [["r",1,null],["w",1,2]]"#;
    for (text, strongest) in [(write_skew, "snapshot-isolation"), (lost_update, "read-atomic")] {
        let text = transactions(text);
        assert_eq!(weaker("rw-register", Some("serializable"), &text).strongest, [strongest]);
        assert_eq!(judged("rw-register", Some(strongest), &text).valid, Verdict::Valid);
    }
}

#[test]
fn a_chosen_level_replaces_that_of_the_target() {
    let options = BTreeMap::from([("isolation".to_owned(), "read-committed".to_owned())]);
    let name = |claim: Option<&str>| workload("list-append").criteria(claim, &options).claim.unwrap().name;
    assert_eq!(name(None), "read-committed");
    assert_eq!(name(Some("PL-3")), "serializable");
}
