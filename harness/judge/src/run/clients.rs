//! The `clients` judgement, which covers a client program's assertions and unexpected exceptions.
//!
//! A built-in client reports an unparsable response as malformed. In a custom client, such a response raises
//! an exception, which makes the operation indeterminate. Checkers tolerate all indeterminate operations, so
//! these exceptions are judged here.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use ordalia_history::verdict::details::Details;
use ordalia_history::verdict::text::{many, quoted_error};
use ordalia_history::verdict::wording::{describe, key_prefix, wrong};
use ordalia_history::verdict::{Judgement, OperationSource, Verdict, message};
use ordalia_history::{Name, Operation, Process};
use serde::{Deserialize, Serialize};

use ordalia_store::record::{CLIENT_ASSERTION, CLIENT_CONNECTION, CLIENT_EXCEPTION};

/// The exceptions raised by client programs. The [`CLIENTS`](crate::CLIENTS) judgement includes these details
/// if there were any.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ClientExceptions {
    /// The number of exceptions of each type.
    pub exceptions: BTreeMap<String, u64>,
}

impl Details for ClientExceptions {}

/// A cluster may change leader once more after a fault ends. This many exceptions are therefore tolerated outside faults,
/// if a fault has caused one of the same type.
const MAX_AFTER_FAULTS: usize = 2;

/// The maximum number of exception types that are counted separately.
const MAX_TYPES: usize = 20;

/// Collects the errors reported by a run's client programs.
#[derive(Default)]
pub(super) struct ClientErrors {
    has_any: bool,
    by_type: BTreeMap<String, u64>,
}

impl ClientErrors {
    /// Adds an operation. Operations must be added in invocation order.
    pub fn add(&mut self, op: &Operation) {
        self.has_any |= op.has_error(CLIENT_ASSERTION);
        if op.has_error(CLIENT_EXCEPTION) || op.has_error(CLIENT_CONNECTION) {
            self.has_any = true;
            let mut name = exception_type(op);
            if self.by_type.len() >= MAX_TYPES && !self.by_type.contains_key(&name) {
                name = "others".to_owned();
            }
            *self.by_type.entry(name).or_default() += 1;
        }
    }

    /// Judges the errors in the context of the whole history. Returns `None` if there were no errors.
    pub fn judge(&self, history: &dyn OperationSource, concurrency: u64) -> Option<Judgement> {
        if !self.has_any {
            return None;
        }
        let mut judgement = Judgement::new(Verdict::Valid);
        judge_assertions(history, &mut judgement);
        judge_exceptions(history, concurrency, &mut judgement);
        if !self.by_type.is_empty() {
            judgement.set(&ClientExceptions { exceptions: self.by_type.clone() });
        }
        Some(judgement)
    }
}

/// Reports failed assertions as violations. If no operation of that type ever passed, the assertion itself may be
/// wrong, so the verdict is unknown instead.
fn judge_assertions(history: &dyn OperationSource, judgement: &mut Judgement) {
    let mut responded: BTreeSet<Name> = BTreeSet::new();
    // The first failure and the number of failures, per operation type.
    let mut failures: BTreeMap<Name, (Operation, usize)> = BTreeMap::new();
    history.each_of_clients(&mut |op| {
        if op.received_response() {
            responded.insert(op.f.clone());
        } else if op.has_error(CLIENT_ASSERTION) {
            let (_, count) = failures.entry(op.f.clone()).or_insert_with(|| (op.clone(), 0));
            *count += 1;
        }
    });

    for (f, (first, count)) in failures {
        let why = error_text(&first);
        let times = many(count, "time");
        let failure =
            message!("{}{} failed a client assertion: {why}", key_prefix(first.key.as_ref()), wrong(&first));
        if responded.contains(&f) {
            judgement.broken(CLIENT_ASSERTION, message!("{}; this happened {times}", failure));
        } else {
            judgement.unknown(
                "assertion-never-held",
                message!(
                    "{}; no {f} ever passed this assertion, so the assertion itself may be incorrect",
                    failure
                ),
            );
        }
    }
}

/// Makes the verdict unknown if too many exceptions are unexplained. An exception is explained if a fault was active
/// since the client's last response from that node, because the fault may have broken the connection.
fn judge_exceptions(history: &dyn OperationSource, concurrency: u64, judgement: &mut Judgement) {
    let faults = history.faults();
    // The invocation time of the last operation that received a response, per client and node.
    let mut last_responses = HashMap::new();
    let mut first = None;
    let mut count = 0;
    let mut types_under_faults = BTreeSet::new();
    let mut has_new_type = false;
    history.each_of_clients(&mut |op| {
        let Process::Client(process) = op.process else { unreachable!("only client operations are visited") };
        let connection = (process % concurrency.max(1), op.node.clone());
        let ended_ns = op.completed_ns.unwrap_or(op.invoked_ns);
        if op.received_response() {
            last_responses.insert(connection, op.invoked_ns);
        } else if op.has_error(CLIENT_EXCEPTION)
            && let Some(&responded_ns) = last_responses.get(&connection)
        {
            if faults.iter().any(|fault| fault.overlaps(responded_ns, ended_ns)) {
                types_under_faults.insert(exception_type(op));
            } else {
                first.get_or_insert_with(|| op.clone());
                count += 1;
                has_new_type |= !types_under_faults.contains(&exception_type(op));
            }
        }
    });
    if count <= MAX_AFTER_FAULTS && !has_new_type {
        return;
    }
    let first = first.expect("the first unexplained exception is kept");
    let exceptions = many(count, "exception");
    let why = error_text(&first);
    judgement.unknown(
        "unexplained-exceptions",
        message!(
            "the client raised {exceptions} that no fault explains, so responses may be corrupt; the \
             first was in {}: {why}. If this response is legitimate, report it as a definite or an \
             indefinite error; otherwise, add an assertion that rejects it",
            describe(&first)
        ),
    );
}

/// The text of an exception is `TYPE: MESSAGE`.
fn exception_type(op: &Operation) -> String {
    error_text(op).split(':').next().unwrap_or_default().to_owned()
}

fn error_text(op: &Operation) -> String {
    let text = op.error.as_ref().and_then(|error| error.text.as_deref()).unwrap_or_default();
    quoted_error(text)
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::History;
    use ordalia_history::{FaultPhase, fault_event_value};
    use serde_json::{Value, json};

    use super::*;

    /// Judges one client's reads. Each step is `ok`, an error kind, or `kill` for a fault between two reads.
    fn judged(steps: &[&str]) -> Option<Judgement> {
        let mut events = Vec::new();
        let mut add = |mut event: Value| {
            event["index"] = events.len().into();
            event["time"] = events.len().into();
            events.push(serde_json::from_value(event).unwrap());
        };
        for (number, step) in steps.iter().enumerate() {
            if *step == "kill" {
                for phase in [FaultPhase::Start, FaultPhase::Healed] {
                    let value = fault_event_value(number as u64, phase, "kill n1");
                    add(json!({"process": "nemesis", "type": "info", "f": "kill", "value": value}));
                }
                continue;
            }
            add(json!({"process": number, "type": "invoke", "f": "read", "value": null}));
            if *step == "ok" {
                add(json!({"process": number, "type": "ok", "f": "read", "value": 1}));
            } else {
                let error = json!([step, "ValueError: garbage"]);
                add(json!({"process": number, "type": "info", "f": "read", "value": null, "error": error}));
            }
        }
        let history = History::new(events).unwrap();
        let mut errors = ClientErrors::default();
        history.each(&mut |op| errors.add(op));
        errors.judge(&history, 1)
    }

    fn verdict(steps: &[&str]) -> Verdict {
        judged(steps).unwrap().valid
    }

    #[test]
    fn failed_assertion_is_a_violation_only_if_it_passed_at_least_once() {
        assert_eq!(verdict(&[CLIENT_ASSERTION, "ok"]), Verdict::Invalid);
        assert_eq!(verdict(&[CLIENT_ASSERTION, CLIENT_ASSERTION]), Verdict::Unknown);
    }

    #[test]
    fn exceptions_without_a_fault_prevent_a_pass() {
        assert_eq!(verdict(&["ok", CLIENT_EXCEPTION, "ok"]), Verdict::Unknown);
        assert_eq!(verdict(&["ok", CLIENT_EXCEPTION, "ok", "kill", "ok"]), Verdict::Unknown);
    }

    #[test]
    fn only_an_exception_that_a_fault_has_caused_may_recur_in_its_aftermath() {
        let fault = ["ok", "kill", CLIENT_EXCEPTION, "ok"];
        let after_fault = |count| verdict(&[&fault, &[CLIENT_EXCEPTION; 3][..count]].concat());
        assert_eq!([2, 3].map(after_fault), [Verdict::Valid, Verdict::Unknown]);
        assert_eq!(verdict(&["ok", "kill", "ok", CLIENT_EXCEPTION]), Verdict::Unknown);
    }

    #[test]
    fn fault_explains_exceptions_until_the_next_response() {
        assert_eq!(
            verdict(&["ok", "kill", CLIENT_EXCEPTION, CLIENT_EXCEPTION, CLIENT_EXCEPTION, "ok"]),
            Verdict::Valid
        );
    }

    #[test]
    fn connection_errors_are_counted_but_tolerated() {
        let judgement = judged(&["ok", CLIENT_CONNECTION, CLIENT_CONNECTION, CLIENT_CONNECTION]).unwrap();
        assert_eq!(judgement.valid, Verdict::Valid);
        assert_eq!(json!(judgement)["exceptions"], json!({"ValueError": 3}));
    }
}
