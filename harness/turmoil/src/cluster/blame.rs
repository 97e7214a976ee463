//! Avoids blaming the nodes for client bugs or for a timeout that is too short.
//!
//! The rules are the same as for external systems; see `harness/docs/reference/verdicts.md`.

use std::collections::BTreeMap;

use ordalia::generator::Completion;
use ordalia::history::{EventType, OpError, Value};
use ordalia::node::{Body, NodeId};
use ordalia_store::record::{MALFORMED_RESPONSE, ParsedResponses, SuspectedConfigError};

use super::calls::{FAILED, TIMEOUT};
use super::open::OpenOperation;

/// What the completions of a run say about its client.
#[derive(Default)]
pub(super) struct Blame {
    fits: ParsedResponses,
    /// The operations whose responses the workload could not parse, each with the reason.
    malformed: Vec<(OpenOperation, String)>,
    /// For each kind of operation, the last one if the client failed in it, with the reason.
    failed: BTreeMap<&'static str, (OpenOperation, String)>,
    /// For each node and kind of operation, the last request if it timed out.
    pub(super) timed_out: BTreeMap<(NodeId, &'static str), Body>,
    /// Whether the current retry received a response, once it has finished.
    pub(super) is_retry_answered: Option<bool>,
}

impl Blame {
    /// Inspects a completion before it is recorded, and marks responses that the workload cannot parse as
    /// malformed.
    pub(super) fn inspect(&mut self, open: OpenOperation, completion: &mut Completion, now_ns: u64) {
        let f = open.op.f;
        let key = open.op.key.as_ref();
        self.failed.remove(f);
        self.timed_out.remove(&(open.node, f));
        let text = completion.error.as_ref().and_then(|error| error.text.clone()).unwrap_or_default();
        match completion.error.as_ref().map(|error| error.kind.as_str()) {
            None if completion.kind == EventType::Ok => self.fits.note(f, key, &completion.value, now_ns),
            Some(kind) if OpError::is_refusal(kind) => self.fits.note(f, key, &Value::Null, now_ns),
            Some(Completion::UNEXPECTED_RESPONSE) => {
                let text =
                    format!("the result of this request is missing or malformed in the response {text}");
                completion.error = Some(OpError::with_text(MALFORMED_RESPONSE, text.clone()));
                self.malformed.push((open, text));
            }
            Some(FAILED) => drop(self.failed.insert(f, (open, text))),
            Some(TIMEOUT) => drop(self.timed_out.insert((open.node, f), open.request)),
            _ => {}
        }
    }

    /// Fails if the client has never successfully parsed some type of response. A broken cluster excuses the
    /// client's failures.
    pub(super) fn check_client(&self, is_broken: bool) -> Result<(), String> {
        let never_fitted = |(open, _): &&(OpenOperation, String)| {
            self.fits.doubt(open.op.f, open.op.key.as_ref(), open.invoked_ns)
                == Some(SuspectedConfigError::NeverFitted)
        };
        let mut suspect = self.malformed.iter().find(never_fitted);
        if suspect.is_none() && !is_broken {
            suspect = self.failed.values().find(never_fitted);
        }
        let Some((OpenOperation { request, node, .. }, why)) = suspect else { return Ok(()) };
        Err(format!("Service::invoke never succeeded for requests such as {request} to {node}: {why}"))
    }
}
