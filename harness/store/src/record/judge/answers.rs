//! `answers`: every answer of an external system has the form that its other answers have.

use ordalia_history::verdict::text::many;
use ordalia_history::verdict::wording::{of_key, wrong};
use ordalia_history::verdict::{History, Judgement, Message, Verdict, message};
use ordalia_history::{Operation, Outcome, Value};

use crate::record::{Fits, MALFORMED_ANSWER};

/// Judges the malformed answers of a history; `None` if it has none.
pub(super) fn judge_malformed(history: &History) -> Option<Judgement> {
    let is_malformed = |op: &&Operation| op.has_error(MALFORMED_ANSWER);
    let malformed: Vec<&Operation> = history.operations.iter().filter(is_malformed).collect();
    let first = *malformed.first()?;
    let fits = fits(history);
    let is_proven = |op: &&Operation| fits.doubt(&op.f, op.key.as_ref(), op.invoked_ns).is_none();
    let mut judgement = Judgement::new(Verdict::Valid);
    judgement.detail("malformed_count", malformed.len());
    match malformed.iter().copied().find(is_proven) {
        Some(op) => {
            let fitted =
                history.operations.iter().filter(|other| other.f == op.f && other.is_answered()).count();
            let (all, f) = (many(malformed.len(), "malformed answer"), &op.f);
            let counts = format!("the run has {all}, and {} to a {f} that fitted", many(fitted, "answer"));
            judgement.broken(MALFORMED_ANSWER, message!("{}; {counts}", describe(op)));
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

fn fits(history: &History) -> Fits {
    let mut fits = Fits::default();
    for op in history.operations.iter().filter(|op| op.is_client() && op.is_answered()) {
        let result = if op.outcome == Outcome::Ok { &op.output } else { &Value::Null };
        fits.note(&op.f, op.key.as_ref(), result, op.completed_ns.unwrap_or(u64::MAX));
    }
    fits
}

fn describe(op: &Operation) -> Message {
    let why = op.error.as_ref().and_then(|error| error.text.as_deref()).unwrap_or_default();
    message!("{}{} got a malformed answer: {why}", of_key(op.key.as_ref()), wrong(op))
}
