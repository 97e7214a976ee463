//! The messages exchanged with external programs. `harness/docs/reference/protocol.schema.json` is generated from
//! these types.

use std::collections::BTreeSet;

use ordalia_history::{Event, EventType, Operation, Outcome, Process, Value};
use serde::{Deserialize, Deserializer, Serialize};

/// The current protocol version.
pub(super) const VERSION: u64 = 1;

/// Deserializes `null` as the default value, because Go encodes an empty slice as `null`.
fn empty_if_null<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(from: D) -> Result<T, D::Error> {
    Option::deserialize(from).map(Option::unwrap_or_default)
}

/// Checks the version in a program's `ready` message. The error describes what was expected.
pub(crate) fn check_version(found: &Value) -> Result<(), String> {
    match *found == VERSION {
        true => Ok(()),
        false => Err(format!("expected protocol \"version\": {VERSION}, found {found}")),
    }
}

/// A message from Ordalia to a program.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "snake_case")]
pub(super) enum Request<'a> {
    /// The first request sent to a workload, which responds with `start_ok`.
    Start {
        /// The seed for all of the workload's random choices.
        seed: u64,
        /// The number of concurrent clients.
        clients: usize,
        /// The number of nodes.
        nodes: u16,
        /// The number of keys to use concurrently, if the user or a search specified one.
        keys: Option<u64>,
    },
    /// Requests the next batch of operations from a workload, which responds with `next_ok`.
    Next {
        /// The maximum number of operations to return. The response must contain at least one.
        count: usize,
    },
    /// Requests the next step of a client's script. The workload responds with `resume_ok` or `wait`.
    Resume {
        /// The zero-based client number. It does not change after an indeterminate outcome.
        client: usize,
        /// The outcome of this client's previous operation. Null for the first step and after a wait.
        completion: Option<&'a ScriptCompletion>,
    },
    /// Requests the operations to run after all faults are healed. The workload responds with `final_ok`.
    Final {
        /// The distinct keys of all operations invoked so far.
        keys: &'a [Value],
    },
    /// Tells a client to perform an operation. The client responds with `invoke_ok` or `error`.
    Invoke {
        /// The name of the operation.
        f: &'a str,
        /// The key to operate on, if the workload specified one.
        #[serde(skip_serializing_if = "Option::is_none")]
        key: Option<&'a Value>,
        /// The operation's arguments.
        value: &'a Value,
        /// The process number in the history. A process number is never reused after an indeterminate
        /// outcome.
        process: u64,
    },
    /// Requests state transitions from a model, which responds with `step_ok`.
    Step {
        /// States that the model returned earlier.
        states: Vec<&'a Value>,
        /// Operations from the history.
        operations: Vec<&'a ModelOperation>,
        /// The steps to evaluate. Each pairs an index into `states` with an index into `operations`.
        steps: Vec<[usize; 2]>,
    },
    /// Sends a history to a checker for analysis. The checker responds with `check_ok`.
    Check {
        /// The client operations, in invocation order.
        operations: Vec<CheckedOperation<'a>>,
    },
}

/// The first message that a program prints.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(super) struct ReadyMessage {
    /// The protocol version, which must be 1.
    #[expect(
        dead_code,
        reason = "checked before deserialization, because other versions may have different fields"
    )]
    pub version: u64,
    /// Models only: the initial state of each object. Defaults to null.
    #[serde(default)]
    pub init: Value,
    /// Models only: the names of operations that never change the state.
    #[serde(default, deserialize_with = "empty_if_null")]
    pub reads: BTreeSet<String>,
    /// Models only: the names of operations that are passed to the model even when the system rejected them
    /// because of its current state.
    #[serde(default, deserialize_with = "empty_if_null")]
    pub refusals: BTreeSet<String>,
    /// Models only: additional fields to include in each operation.
    #[serde(default, deserialize_with = "empty_if_null")]
    pub needs: BTreeSet<Field>,
    /// Checkers only: a one-sentence description of the property being checked.
    pub about: Option<String>,
    /// Checkers only: the findings that may be resolved by waiting. The final operations are repeated until
    /// there are no such findings or the liveness limit expires.
    #[serde(default, deserialize_with = "empty_if_null")]
    pub eventual: EventualFindings,
}

/// The findings of a checker that concern an eventual property.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected true, false or a list of finding kinds for \"eventual\"")]
pub(super) enum EventualFindings {
    /// All findings if true, and none if false.
    All(bool),
    /// The findings of these kinds. All others are safety violations.
    Kinds(BTreeSet<String>),
}

impl Default for EventualFindings {
    fn default() -> Self {
        Self::All(false)
    }
}

/// An operation field that is sent to a model only on request, because identical operations share cached
/// transitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(super) enum Field {
    /// `key`.
    Key,
    /// `process`.
    Process,
    /// `invoked_ns` and `completed_ns`.
    Time,
}

/// A message from a program to Ordalia.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "snake_case", deny_unknown_fields)]
pub(super) enum Response {
    /// The program has started.
    Ready(ReadyMessage),
    /// The workload has accepted its settings.
    StartOk {
        /// Whether each client runs its own script. If so, the workload receives `resume` requests instead of
        /// `next` requests.
        #[serde(default)]
        scripts: bool,
    },
    /// The next batch of operations for the load phase.
    NextOk {
        /// At least one operation.
        operations: Vec<Invocation>,
    },
    /// The script's next step is an operation.
    ResumeOk {
        /// The operation, which the client invokes as soon as the rate limit allows.
        operation: Invocation,
    },
    /// The script pauses, and is resumed after the specified time.
    Wait {
        /// How long to wait, in milliseconds.
        ms: u64,
    },
    /// The operations to run after all faults are healed. Each is retried until it succeeds.
    FinalOk {
        /// Zero or more operations, which may be invoked concurrently.
        #[serde(deserialize_with = "empty_if_null")]
        operations: Vec<Invocation>,
    },
    /// The operation took effect.
    #[cfg(test)]
    #[expect(dead_code, reason = "only in the schema; client responses are parsed elsewhere")]
    InvokeOk {
        /// The operation's return value, or null.
        result: Value,
    },
    /// The operation did not succeed. Only clients send this message.
    #[cfg(test)]
    #[expect(dead_code, reason = "only in the schema; client responses are parsed elsewhere")]
    Error {
        /// The error code: 11 or 14 if the operation definitely had no effect, or 13 if its outcome is
        /// indeterminate.
        code: u32,
        /// The error message. For an exception, the format is `TYPE: MESSAGE`.
        text: String,
        /// Set if the client caught an unexpected exception: `assertion`, `connection`, or `exception` for
        /// all other kinds.
        cause: Option<String>,
    },
    /// The transitions computed by a model.
    StepOk {
        /// One result per step, in request order.
        results: Vec<Transition>,
    },
    /// A checker's results.
    CheckOk {
        /// The number of operations that observed the effect of another operation. If this is 0, the verdict
        /// cannot be valid.
        observed: u64,
        /// Any violations found, and any reasons why the checker could not reach a verdict.
        #[serde(deserialize_with = "empty_if_null")]
        findings: Vec<ReportedFinding>,
    },
}

/// An operation generated by a workload.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(super) struct Invocation {
    /// The name of the operation.
    pub f: String,
    /// The key to operate on. Operations on different keys must not affect each other.
    pub key: Option<Value>,
    /// The operation's arguments.
    #[serde(default)]
    pub value: Value,
}

/// The outcome of an operation, using Jepsen's terminology.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(super) enum OperationOutcome {
    /// The operation took effect.
    Ok,
    /// The operation definitely did not take effect.
    Fail,
    /// The operation may have taken effect, or may still take effect at any later time.
    Info,
}

/// An operation's completion, as reported to the script that invoked it.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct ScriptCompletion {
    /// Whether the operation took effect.
    outcome: OperationOutcome,
    /// The operation's return value. Null unless the outcome is `ok`.
    result: Value,
    /// The error, if the outcome is not `ok`.
    error: Option<String>,
}

/// An operation, as passed to a model.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct ModelOperation {
    /// The name of the operation.
    pub f: String,
    /// The operation's arguments.
    pub value: Value,
    /// The operation's return value. Null unless the outcome is `ok`.
    pub result: Value,
    /// The operation's outcome. It can be `fail` only for operations listed in the model's `refusals`.
    pub outcome: OperationOutcome,
    /// The fields that the model requested in `needs`.
    #[serde(flatten)]
    pub needed: Option<Box<OptionalFields>>,
}

/// The optional operation fields that a model can request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct OptionalFields {
    /// The operation's key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    /// The process that invoked the operation.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<u64>"))]
    pub process: Option<Process>,
    /// The invocation time, in nanoseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invoked_ns: Option<u64>,
    /// The completion time, in nanoseconds. Omitted for an indeterminate operation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub completed_ns: Option<u64>,
}

/// The result of applying an operation to a state.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected false, [true, state], [false, anything] or {\"error\": text}")]
pub(super) enum Transition {
    /// `false`, which is shorthand for `[false, null]`.
    Short(bool),
    /// Whether the operation's result is legal in this state and, if so, the next state.
    Pair(bool, Value),
    /// The model raised an error on this step. The check is aborted only if the search actually needs the
    /// step.
    Failed {
        /// The traceback.
        error: String,
    },
}

/// An operation, as passed to a checker.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct CheckedOperation<'a> {
    /// The operation's zero-based index in the request.
    index: usize,
    /// The process that invoked the operation.
    #[cfg_attr(test, schemars(with = "u64"))]
    process: Process,
    /// The name of the operation.
    f: &'a str,
    /// The operation's key, or null.
    key: &'a Option<Value>,
    /// The operation's arguments.
    value: &'a Value,
    /// The operation's return value. Null unless the outcome is `ok`.
    result: &'a Value,
    /// Whether the operation took effect.
    outcome: OperationOutcome,
    /// The error, if the outcome is not `ok`.
    error: Option<String>,
    /// The node that the request was sent to.
    node: Option<&'a str>,
    /// The invocation time, in nanoseconds.
    invoked_ns: u64,
    /// The completion time, in nanoseconds. Null for an indeterminate operation, which may take effect at any
    /// later time.
    completed_ns: Option<u64>,
}

/// A finding reported by a checker.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(super) struct ReportedFinding {
    /// A stable identifier for the kind of anomaly. Shrinking preserves this kind.
    pub kind: String,
    /// A one-sentence description of what happened.
    pub text: String,
    /// The `index` of each operation involved in the finding. The operation with the incorrect result comes
    /// last.
    #[serde(default, deserialize_with = "empty_if_null")]
    pub operations: Vec<usize>,
    /// True if the finding explains why the checker could not reach a verdict, rather than reporting a
    /// violation.
    #[serde(default)]
    pub unknown: bool,
}

impl From<Outcome> for OperationOutcome {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Ok => Self::Ok,
            Outcome::Fail => Self::Fail,
            Outcome::Info => Self::Info,
        }
    }
}

/// Returns an operation's result, or null unless it succeeded. The output of a failed or indeterminate operation
/// repeats its arguments, which a program could mistake for a result.
fn result_of(operation: &Operation) -> &Value {
    if operation.outcome == Outcome::Ok { &operation.output } else { &Value::Null }
}

fn completed_ns(operation: &Operation) -> Option<u64> {
    if operation.outcome == Outcome::Info { None } else { operation.completed_ns }
}

impl ScriptCompletion {
    /// Extracts the completion from a history event. Returns `None` for an invocation.
    pub fn new(event: &Event) -> Option<Self> {
        let (outcome, result) = match event.kind {
            EventType::Invoke => return None,
            EventType::Ok => (OperationOutcome::Ok, event.value.clone()),
            EventType::Fail => (OperationOutcome::Fail, Value::Null),
            EventType::Info => (OperationOutcome::Info, Value::Null),
        };
        Some(Self { outcome, result, error: event.error.as_ref().map(ToString::to_string) })
    }
}

impl ModelOperation {
    pub fn new(operation: &Operation, needs: &BTreeSet<Field>) -> Self {
        let needed = || OptionalFields {
            key: needs.contains(&Field::Key).then(|| operation.key.clone().unwrap_or_default()),
            process: needs.contains(&Field::Process).then_some(operation.process),
            invoked_ns: needs.contains(&Field::Time).then_some(operation.invoked_ns),
            completed_ns: if needs.contains(&Field::Time) { completed_ns(operation) } else { None },
        };
        Self {
            f: operation.f.to_string(),
            value: operation.input.clone(),
            result: result_of(operation).clone(),
            outcome: operation.outcome.into(),
            needed: (!needs.is_empty()).then(|| Box::new(needed())),
        }
    }
}

impl<'a> CheckedOperation<'a> {
    pub fn new((index, operation): (usize, &'a Operation)) -> Self {
        Self {
            index,
            process: operation.process,
            f: &operation.f,
            key: &operation.key,
            value: &operation.input,
            result: result_of(operation),
            outcome: operation.outcome.into(),
            error: operation.error.as_ref().map(ToString::to_string),
            node: operation.node.as_deref(),
            invoked_ns: operation.invoked_ns,
            completed_ns: completed_ns(operation),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One line of Ordalia's protocol for workloads, clients, models and checkers, version 1.
    #[derive(schemars::JsonSchema)]
    #[serde(untagged)]
    #[expect(dead_code)]
    enum Line<'a> {
        Request(Request<'a>),
        Response(Response),
    }

    #[test]
    fn published_schema_is_up_to_date() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/protocol.schema.json");
        let schema = format!("{:#}\n", Value::from(schemars::schema_for!(Line<'_>)));
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(path, &schema).unwrap();
        }
        assert!(
            std::fs::read_to_string(path).unwrap() == schema,
            "set UPDATE_GOLDEN=1 to regenerate the schema"
        );
    }
}
