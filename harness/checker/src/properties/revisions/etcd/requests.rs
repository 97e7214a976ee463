//! Reads the operations of a report as requests. A range is a transaction of one step.

use std::collections::BTreeSet;

use ordalia_history::{Operation, Outcome, Value};
use serde::de::DeserializeOwned;

use super::messages::{Content, Delete, KeyValue, Put, Step, StepKind, Txn, TxnResponse};
use super::watches::Watch;
use crate::wording::event;
use crate::{Message, message};

#[derive(PartialEq)]
pub(super) enum Request {
    Txn(Txn),
    /// The revocation of this lease, which deletes the keys that are attached to it.
    Revoke(i64),
}

/// A request with its response.
pub(super) struct Exchange<'a> {
    pub operation: &'a Operation,
    pub request: Request,
    pub response: TxnResponse,
    /// The revision of the store after the request.
    pub revision: u64,
    /// The revision that the response is about. It is an earlier one for a range that asks for that.
    pub seen_revision: u64,
    /// Whether the response reports a change to the store. A revocation response does not.
    pub is_change: bool,
}

/// Identical requests with an unknown outcome. They are interchangeable, so only the earliest unused one needs to be
/// tried.
pub(super) struct CrashedRequests {
    pub request: Request,
    /// The indices of their invocations, in order.
    pub invocations: Vec<u64>,
}

/// The requests that may have changed the store or have shown it.
pub(super) struct Requests<'a> {
    pub completed: Vec<Exchange<'a>>,
    pub crashed: Vec<CrashedRequests>,
    pub watches: Vec<Watch>,
}

impl<'a> Requests<'a> {
    /// # Errors
    /// Fails at the first operation that is not understood. The message names its event.
    pub fn read(operations: &'a [Operation]) -> Result<Self, Message> {
        let mut completed = Vec::new();
        let mut indeterminate = Vec::new();
        let mut watches = Vec::new();
        for operation in operations {
            let unsupported = |why: String| {
                message!("{}: cannot interpret this {}: {why}", event(operation.invoke_index), &operation.f)
            };
            if operation.f == "watch" {
                watches.push(Watch::read(operation).map_err(unsupported)?);
                continue;
            }
            let Some(request) = request(operation).map_err(unsupported)? else {
                continue;
            };
            match operation.outcome {
                Outcome::Ok => completed.push(Exchange::new(operation, request).map_err(unsupported)?),
                Outcome::Info if operation.f == "txn" || matches!(request, Request::Revoke(_)) => {
                    indeterminate.push((request, operation.invoke_index));
                }
                Outcome::Info | Outcome::Fail => {}
            }
        }
        let crashed = classes(indeterminate, &completed, &watches);
        Ok(Self { completed, crashed, watches })
    }
}

/// Reads a member of a request or of a response.
pub(super) fn member<T: DeserializeOwned>(message: &Value, name: &str) -> Result<T, String> {
    T::deserialize(&message[name]).map_err(|error| format!("{name}: {error}"))
}

/// The request of an operation; `None` if neither it nor its response is about the keys.
fn request(operation: &Operation) -> Result<Option<Request>, String> {
    let input = &operation.input;
    // The reader of files writes the names of operations in lower case.
    let request = match operation.f.to_ascii_lowercase().as_str() {
        "txn" => Request::Txn(member(input, "Txn")?),
        "range" => {
            let range = member(input, "Range")?;
            let step = Step { kind: StepKind::Range, range, put: Put::default(), delete: Delete::default() };
            Request::Txn(Txn { on_success: vec![step], ..Txn::default() })
        }
        // It shows only the revision.
        "leasegrant" => Request::Txn(Txn::default()),
        "leaserevoke" => Request::Revoke(member(&input["LeaseRevoke"], "LeaseID")?),
        "compact" | "defragment" => return Ok(None),
        _ => {
            return Err(
                "expected range, txn, leaseGrant, leaseRevoke, compact, defragment or watch".to_owned()
            );
        }
    };
    Ok(Some(request))
}

impl<'a> Exchange<'a> {
    fn new(operation: &'a Operation, request: Request) -> Result<Self, String> {
        let output = &operation.output;
        let response = match operation.f.as_str() {
            "txn" => member(output, "Txn")?,
            "range" => TxnResponse { failure: false, results: vec![member(output, "Range")?] },
            _ => TxnResponse::default(),
        };
        let revision = member(output, "Revision")?;
        if revision == 0 {
            return Err("its response has no revision".to_owned());
        }

        let mut seen_revision = revision;
        let mut is_change = false;
        for (at, step) in steps(&request, &response).iter().enumerate() {
            match (step.kind, response.results.get(at)) {
                (StepKind::Put, _) => is_change = true,
                (_, None) => return Err(format!("step {} has no result", at + 1)),
                (StepKind::Delete, Some(result)) => is_change |= result.deleted > 0,
                (StepKind::Range, _) if step.range.revision == 0 => {}
                (StepKind::Range, _) if operation.f == "range" => seen_revision = step.range.revision,
                (StepKind::Range, _) => return Err("one of its steps reads an earlier revision".to_owned()),
            }
        }
        Ok(Self { operation, request, response, revision, seen_revision, is_change })
    }

    /// The keys that the response shows, each with its value if that was asked for.
    pub fn found(&self) -> Vec<(&KeyValue, Option<&Content>)> {
        let mut pairs = Vec::new();
        for (step, result) in steps(&self.request, &self.response).iter().zip(&self.response.results) {
            for found in &result.found {
                pairs.push((found, (!step.range.keys_only).then_some(&found.value)));
            }
        }
        pairs
    }
}

/// The steps that were executed, according to the response.
fn steps<'r>(request: &'r Request, response: &TxnResponse) -> &'r [Step] {
    match request {
        Request::Txn(txn) => txn.branch(response.failure),
        Request::Revoke(_) => &[],
    }
}

/// Groups the requests with an unknown outcome. Values that nobody has seen make no difference, so they are forgotten first.
fn classes(
    indeterminate: Vec<(Request, u64)>,
    completed: &[Exchange<'_>],
    watches: &[Watch],
) -> Vec<CrashedRequests> {
    let mut seen: BTreeSet<&Content> =
        completed.iter().flat_map(Exchange::found).filter_map(|found| found.1).collect();
    seen.extend(watches.iter().flat_map(Watch::values));
    let mut classes: Vec<CrashedRequests> = Vec::new();
    for (mut request, invocation) in indeterminate {
        if let Request::Txn(txn) = &mut request {
            for step in txn.on_success.iter_mut().chain(&mut txn.on_failure) {
                step.put.value.take_if(|value| !seen.contains(&*value));
            }
        }
        match classes.iter_mut().find(|class| class.request == request) {
            Some(class) => class.invocations.push(invocation),
            None => classes.push(CrashedRequests { request, invocations: vec![invocation] }),
        }
    }
    classes
}
