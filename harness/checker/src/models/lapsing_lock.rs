//! Fenced locks with leases: a client may lose its lock before it releases it.
//!
//! The lock of a session ends with the session, and its holder may learn this late or never. So a lock need not last
//! until its release. But if the release is ok, it did. The model is `fenced-lock`. If no ok release of the same process
//! follows an ok acquire, a release of unknown outcome is added. It may take effect at any time after the lock was
//! acquired, even before the reply to the acquire.
//!
//! So tokens increase with every holder, and nobody else gets the lock between an acquire and its ok release. The
//! leadership of an election is such a lock, and its epoch is the token.

use std::collections::HashMap;

use ordalia_history::{Operation, Outcome, Process, Value};

use super::FencedLock;
use crate::linearizable::Linearizable;
use crate::{Budget, Checker, CheckerInputs, HistoryView, Judgement};

/// Checks fenced locks that a client may lose before releasing them.
#[derive(Clone, Debug)]
pub struct LeaseLockChecker {
    name: &'static str,
    take: &'static str,
    give: &'static str,
}

impl LeaseLockChecker {
    /// Creates a checker from the names of the acquire and release operations. All other operations are
    /// ignored. An acquire must return a token, or a list that starts with one.
    pub fn new(take: &'static str, give: &'static str) -> Self {
        Self { name: "linearizable", take, give }
    }

    /// Sets the checker's name in verdicts.
    #[must_use]
    pub fn named(self, name: &'static str) -> Self {
        Self { name, ..self }
    }

    /// The history in the words of the model, with the holds that may have lapsed.
    fn translate(&self, operations: &[Operation]) -> Vec<Operation> {
        let mut translated: Vec<Operation> = Vec::new();
        let mut lapses: Vec<Operation> = Vec::new();
        // The lapse of each process's present hold of a key, by its index among all.
        let mut open: HashMap<(Process, Option<&Value>), usize> = HashMap::new();
        for operation in operations {
            let hold = (operation.process, operation.key.as_ref());
            if operation.f == self.take {
                let token = operation.output.get(0).unwrap_or(&operation.output).clone();
                if operation.outcome == Outcome::Ok {
                    open.insert(hold, lapses.len());
                    lapses.push(lapse(operation, &token));
                }
                translated.push(Operation { f: "acquire".into(), output: token, ..operation.clone() });
            } else if operation.f == self.give {
                if operation.outcome == Outcome::Ok
                    && let Some(held) = open.remove(&hold)
                {
                    lapses[held].outcome = Outcome::Fail;
                }
                translated.push(Operation { f: "release".into(), ..operation.clone() });
            }
        }
        translated.extend(lapses.into_iter().filter(|lapse| lapse.outcome == Outcome::Info));
        translated
    }
}

/// The release by which the hold that an acquire began may have ended.
fn lapse(acquire: &Operation, token: &Value) -> Operation {
    Operation {
        f: "release".into(),
        input: token.clone(),
        output: Value::Null,
        outcome: Outcome::Info,
        completed_ns: None,
        complete_index: None,
        ..acquire.clone()
    }
}

impl Checker for LeaseLockChecker {
    fn name(&self) -> &str {
        self.name
    }

    fn inputs(&self) -> CheckerInputs {
        CheckerInputs { budget: true, ..CheckerInputs::default() }
    }

    fn judge(&self, history: &HistoryView<'_>, budget: &Budget) -> Judgement {
        let operations = self.translate(&history.operations);
        let translated = HistoryView { events: history.events, operations: operations.into() };
        Linearizable::new(FencedLock).judge(&translated, budget)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{History, Verdict};

    /// Process, operation, input, output, outcome, and the indices of its events.
    type RecordedCall = (u64, &'static str, Value, Value, Outcome, [u64; 2]);

    fn verdict(recorded: Vec<RecordedCall>) -> Verdict {
        let operation = |(process, f, input, output, outcome, [invoke, complete]): RecordedCall| Operation {
            process: Process::Client(process),
            f: f.into(),
            key: None,
            input,
            output,
            outcome,
            error: None,
            node: None,
            invoked_ns: invoke,
            intended_ns: None,
            completed_ns: Some(complete),
            invoke_index: invoke,
            complete_index: Some(complete),
        };
        let operations = recorded.into_iter().map(operation).collect();
        let history = History { events: Vec::new(), operations };
        LeaseLockChecker::new("acquire", "release").check(&history, &Budget::default()).valid
    }

    fn acquire(process: u64, token: u64, at: [u64; 2]) -> RecordedCall {
        (process, "acquire", Value::Null, json!(token), Outcome::Ok, at)
    }

    fn release(process: u64, token: u64, outcome: Outcome, at: [u64; 2]) -> RecordedCall {
        (process, "release", json!(token), json!(token), outcome, at)
    }

    #[test]
    fn a_hold_may_lapse_and_a_release_that_was_ok_shows_that_it_did_not() {
        let second =
            |outcome| vec![acquire(1, 10, [0, 1]), acquire(2, 11, [2, 3]), release(1, 10, outcome, [4, 5])];
        assert_eq!(verdict(second(Outcome::Fail)), Verdict::Valid);
        assert_eq!(verdict(second(Outcome::Info)), Verdict::Valid);
        assert_eq!(verdict(second(Outcome::Ok)), Verdict::Invalid);
    }

    #[test]
    fn a_hold_may_lapse_before_its_acquire_is_answered() {
        let late = vec![acquire(1, 10, [0, 9]), acquire(2, 11, [2, 3]), release(2, 11, Outcome::Ok, [4, 5])];
        assert_eq!(verdict(late), Verdict::Valid);
    }

    #[test]
    fn tokens_rise_whatever_lapses() {
        let back = vec![acquire(1, 10, [0, 1]), acquire(2, 9, [2, 3])];
        assert_eq!(verdict(back), Verdict::Invalid);
        let twice = vec![acquire(1, 10, [0, 1]), acquire(2, 10, [2, 3])];
        assert_eq!(verdict(twice), Verdict::Invalid);
    }
}
