//! The `responses` judgement, which checks that an external system's responses have a consistent format.

use ordalia_history::verdict::text::many;
use ordalia_history::verdict::wording::{key_prefix, wrong};
use ordalia_history::verdict::{Judgement, Message, OperationSource, Verdict, message};
use ordalia_history::{Operation, Outcome, Value};

use ordalia_store::record::{MALFORMED_RESPONSE, ParsedResponses};

/// The malformed responses in a history.
#[derive(Default)]
pub(super) struct MalformedResponses {
    first: Option<Operation>,
    count: usize,
}

impl MalformedResponses {
    /// Adds an operation. Operations must be added in invocation order.
    pub fn add(&mut self, op: &Operation) {
        if op.has_error(MALFORMED_RESPONSE) {
            self.first.get_or_insert_with(|| op.clone());
            self.count += 1;
        }
    }

    /// Judges malformed responses against the history's other responses. Returns `None` if none were
    /// malformed.
    pub fn judge(&self, history: &dyn OperationSource) -> Option<Judgement> {
        let first = self.first.as_ref()?;
        let mut judgement = Judgement::new(Verdict::Valid);
        judgement.detail("malformed_count", self.count);
        match first_attributable(history) {
            Some(op) => {
                let mut well_formed = 0_u64;
                history.each(&mut |other| {
                    well_formed += u64::from(other.f == op.f && other.received_response())
                });
                let malformed = many(self.count, "malformed response");
                let f = &op.f;
                let counts = format!(
                    "the run had {malformed}, and {} to {f} operations",
                    many(well_formed, "well-formed response")
                );
                judgement.broken(MALFORMED_RESPONSE, message!("{}; {counts}", describe(&op)));
            }
            None => judgement.unknown(
                "unrecognized-response",
                message!(
                    "{}; no other response shows whether the system or the target definition is at fault",
                    describe(first)
                ),
            ),
        }
        Some(judgement)
    }
}

/// Returns the first malformed response that must be the system's fault, because other responses show that the target
/// file describes the format correctly.
fn first_attributable(history: &dyn OperationSource) -> Option<Operation> {
    let parsed = parsed_responses(history);
    let mut first = None;
    history.each(&mut |op| {
        let is_proven = || parsed.doubt(&op.f, op.key.as_ref(), op.invoked_ns).is_none();
        if first.is_none() && op.has_error(MALFORMED_RESPONSE) && is_proven() {
            first = Some(op.clone());
        }
    });
    first
}

/// Collects the response formats that the clients parsed successfully.
fn parsed_responses(history: &dyn OperationSource) -> ParsedResponses {
    let mut parsed = ParsedResponses::default();
    history.each_of_clients(&mut |op| {
        if op.received_response() {
            let result = if op.outcome == Outcome::Ok { &op.output } else { &Value::Null };
            parsed.note(&op.f, op.key.as_ref(), result, op.completed_ns.unwrap_or(u64::MAX));
        }
    });
    parsed
}

fn describe(op: &Operation) -> Message {
    let why = op.error.as_ref().and_then(|error| error.text.as_deref()).unwrap_or_default();
    message!("{}{} received a malformed response: {why}", key_prefix(op.key.as_ref()), wrong(op))
}
