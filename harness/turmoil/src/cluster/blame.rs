//! Keeps the mistakes of a client, and a timeout that is too short, from being held against the nodes.
//!
//! The rules are those for external systems in `harness/docs/reference/verdicts.md`.

use std::collections::BTreeMap;

use ordalia::generator::Completion;
use ordalia::history::{EventType, OpError, Value};
use ordalia::node::{Body, NodeId};
use ordalia_store::record::{Doubt, MALFORMED_ANSWER, MatchedAnswers};

use super::calls::{FAILED, TIMEOUT};
use super::open::Open;

/// What the completions of a run say about its client.
#[derive(Default)]
pub(super) struct Blame {
    fits: MatchedAnswers,
    /// The operations whose answers the workload could not read, each with the reason.
    malformed: Vec<(Open, String)>,
    /// For each kind of operation, the last one if the client failed in it, with the reason.
    failed: BTreeMap<&'static str, (Open, String)>,
    /// For each node and kind of operation, the last request if it timed out.
    pub(super) timed_out: BTreeMap<(NodeId, &'static str), Body>,
    /// Whether the present retry was answered, once it has ended.
    pub(super) is_retry_answered: Option<bool>,
}

impl Blame {
    /// Looks at a completion before it is recorded. An answer that the workload cannot read becomes a malformed one.
    pub(super) fn inspect(&mut self, open: Open, completion: &mut Completion, now_ns: u64) {
        let f = open.op.f;
        let key = open.op.key.as_ref();
        self.failed.remove(f);
        self.timed_out.remove(&(open.node, f));
        let text = completion.error.as_ref().and_then(|error| error.text.clone()).unwrap_or_default();
        match completion.error.as_ref().map(|error| error.kind.as_str()) {
            None if completion.kind == EventType::Ok => self.fits.note(f, key, &completion.value, now_ns),
            Some(kind) if OpError::is_refusal(kind) => self.fits.note(f, key, &Value::Null, now_ns),
            Some(Completion::UNEXPECTED_ANSWER) => {
                let text =
                    format!("the answer {text} lacks the result of this request, or has it in another form");
                completion.error = Some(OpError::with_text(MALFORMED_ANSWER, text.clone()));
                self.malformed.push((open, text));
            }
            Some(FAILED) => drop(self.failed.insert(f, (open, text))),
            Some(TIMEOUT) => drop(self.timed_out.insert((open.node, f), open.request)),
            _ => {}
        }
    }

    /// Fails if the client has never made sense of a kind of answer. A cluster that is broken explains its failures.
    pub(super) fn check_client(&self, is_broken: bool) -> Result<(), String> {
        let never_fitted = |(open, _): &&(Open, String)| {
            self.fits.doubt(open.op.f, open.op.key.as_ref(), open.invoked_ns) == Some(Doubt::NeverFitted)
        };
        let mut suspect = self.malformed.iter().find(never_fitted);
        if suspect.is_none() && !is_broken {
            suspect = self.failed.values().find(never_fitted);
        }
        let Some((Open { request, node, .. }, why)) = suspect else { return Ok(()) };
        Err(format!("Service::invoke has never worked for a request such as {request} to {node}: {why}"))
    }
}
