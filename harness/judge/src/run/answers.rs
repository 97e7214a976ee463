//! `answers`: every answer of an external system has the form that its other answers have.

use ordalia_history::verdict::text::many;
use ordalia_history::verdict::wording::{key_prefix, wrong};
use ordalia_history::verdict::{Judgement, Message, OperationSource, Verdict, message};
use ordalia_history::{Operation, Outcome, Value};

use ordalia_store::record::{MALFORMED_ANSWER, MatchedAnswers};

/// The malformed answers of a history.
#[derive(Default)]
pub(super) struct Malformed {
    first: Option<Operation>,
    count: usize,
}

impl Malformed {
    /// Adds the next operation, in order of invocation.
    pub fn add(&mut self, op: &Operation) {
        if op.has_error(MALFORMED_ANSWER) {
            self.first.get_or_insert_with(|| op.clone());
            self.count += 1;
        }
    }

    /// Judges the malformed answers by the other answers of the history. Returns `None` if no answer was malformed.
    pub fn judge(&self, history: &dyn OperationSource) -> Option<Judgement> {
        let first = self.first.as_ref()?;
        let mut judgement = Judgement::new(Verdict::Valid);
        judgement.detail("malformed_count", self.count);
        match first_without_doubt(history) {
            Some(op) => {
                let mut fitted = 0_u64;
                history.each(&mut |other| fitted += u64::from(other.f == op.f && other.is_answered()));
                let malformed = many(self.count, "malformed answer");
                let f = &op.f;
                let counts =
                    format!("the run has {malformed}, and {} to a {f} that fitted", many(fitted, "answer"));
                judgement.broken(MALFORMED_ANSWER, message!("{}; {counts}", describe(&op)));
            }
            None => judgement.unknown(
                "answer-not-understood",
                message!(
                    "{}; no other answer shows whether the system or its description is wrong",
                    describe(first)
                ),
            ),
        }
        Some(judgement)
    }
}

/// The first malformed answer for which the system is to blame.
fn first_without_doubt(history: &dyn OperationSource) -> Option<Operation> {
    let matched = matched_answers(history);
    let mut first = None;
    history.each(&mut |op| {
        let is_proven = || matched.doubt(&op.f, op.key.as_ref(), op.invoked_ns).is_none();
        if first.is_none() && op.has_error(MALFORMED_ANSWER) && is_proven() {
            first = Some(op.clone());
        }
    });
    first
}

/// Collects the forms of the answers that the clients have understood.
fn matched_answers(history: &dyn OperationSource) -> MatchedAnswers {
    let mut matched = MatchedAnswers::default();
    history.each_of_clients(&mut |op| {
        if op.is_answered() {
            let result = if op.outcome == Outcome::Ok { &op.output } else { &Value::Null };
            matched.note(&op.f, op.key.as_ref(), result, op.completed_ns.unwrap_or(u64::MAX));
        }
    });
    matched
}

fn describe(op: &Operation) -> Message {
    let why = op.error.as_ref().and_then(|error| error.text.as_deref()).unwrap_or_default();
    message!("{}{} got a malformed answer: {why}", key_prefix(op.key.as_ref()), wrong(op))
}
