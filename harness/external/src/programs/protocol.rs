//! The messages of the protocol. `harness/docs/reference/protocol.schema.json` is generated from these types.

use std::collections::BTreeSet;

use ordalia_history::{Event, EventType, Operation, Outcome, Process, Value};
use serde::{Deserialize, Deserializer, Serialize};

/// The only version of the protocol so far.
pub(super) const VERSION: u64 = 1;

/// Go writes an empty slice as `null`.
fn empty_if_null<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(from: D) -> Result<T, D::Error> {
    Option::deserialize(from).map(Option::unwrap_or_default)
}

/// Checks the version in the first line of a program. The error says what was expected.
pub(crate) fn check_version(found: &Value) -> Result<(), String> {
    match *found == VERSION {
        true => Ok(()),
        false => Err(format!("expected \"version\": {VERSION} of the protocol, found {found}")),
    }
}

/// A line from Ordalia to a program.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "snake_case")]
pub(super) enum Request<'a> {
    /// The first request to a workload. The answer is `start_ok`.
    Start {
        /// The source of all random choices of the workload.
        seed: u64,
        /// The number of concurrent clients.
        clients: usize,
        /// The number of nodes.
        nodes: u16,
        /// The number of keys that should be in use at a time, if the user or a search has chosen one.
        keys: Option<u64>,
    },
    /// Asks a workload for the next operations of the load. The answer is `next_ok`.
    Next {
        /// The most operations of the answer. It needs at least one.
        count: usize,
    },
    /// Asks the script of a client for its next step. The answer is `resume_ok` or `wait`.
    Resume {
        /// The number of the client, from 0. It stays the same after an unknown outcome.
        client: usize,
        /// How the last operation of this client has ended. Null at the first step, and after a wait.
        completion: Option<&'a Completed>,
    },
    /// Asks a workload for the operations that follow the heal. The answer is `final_ok`.
    Final {
        /// The keys of all operations that were invoked, each once.
        keys: &'a [Value],
    },
    /// Asks a client to perform an operation. The answer is `invoke_ok` or `error`.
    Invoke {
        /// The name of the operation.
        f: &'a str,
        /// The object, if the workload has named one.
        #[serde(skip_serializing_if = "Option::is_none")]
        key: Option<&'a Value>,
        /// The arguments.
        value: &'a Value,
        /// The process in the history. A number is not used again after an unknown outcome.
        process: u64,
    },
    /// Asks a model for transitions. The answer is `step_ok`.
    Step {
        /// States that the model has given before.
        states: Vec<&'a Value>,
        /// Operations of the history.
        operations: Vec<&'a ModelOperation>,
        /// Pairs of a position in `states` and a position in `operations`.
        steps: Vec<[usize; 2]>,
    },
    /// Asks a checker to judge a history. The answer is `check_ok`.
    Check {
        /// The operations of the clients, in order of invocation.
        operations: Vec<CheckedOperation<'a>>,
    },
}

/// The first line of a program.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(super) struct Ready {
    /// The version of the protocol: 1.
    #[expect(
        dead_code,
        reason = "it is checked before the other fields, which another version may not have"
    )]
    pub version: u64,
    /// Only of a model: the state of each object before its first operation. The default is null.
    #[serde(default)]
    pub init: Value,
    /// Only of a model: the names of the operations that never change the state.
    #[serde(default, deserialize_with = "empty_if_null")]
    pub reads: BTreeSet<String>,
    /// Only of a model: the names of the operations that it also gets if the system has refused them because of the state.
    #[serde(default, deserialize_with = "empty_if_null")]
    pub refusals: BTreeSet<String>,
    /// Only of a model: the further fields that its operations must have.
    #[serde(default, deserialize_with = "empty_if_null")]
    pub needs: BTreeSet<Field>,
    /// Only of a checker: what it demands, as a sentence.
    pub about: Option<String>,
}

/// A field that a model gets only if it asks for it, because equal operations share their transitions.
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

/// A line from a program to Ordalia.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "snake_case", deny_unknown_fields)]
pub(super) enum Answer {
    /// The program has started.
    Ready(Ready),
    /// The workload has taken its settings.
    StartOk {
        /// Whether each client has a script of its own. The workload then gets `resume` in place of `next`.
        #[serde(default)]
        scripts: bool,
    },
    /// The next operations of the load.
    NextOk {
        /// At least one operation.
        operations: Vec<Invocation>,
    },
    /// The next step of a script is an operation.
    ResumeOk {
        /// The operation, which the client invokes as soon as the rate allows it.
        operation: Invocation,
    },
    /// The next step of a script is a wait, after which it is resumed.
    Wait {
        /// The length of the wait, in milliseconds.
        ms: u64,
    },
    /// The operations that follow the heal. Each is repeated until it succeeds.
    FinalOk {
        /// Any number of operations. They may be invoked at the same time.
        #[serde(deserialize_with = "empty_if_null")]
        operations: Vec<Invocation>,
    },
    /// The operation has taken effect.
    #[cfg(test)]
    #[expect(dead_code, reason = "clients have their own reader, for all types of request")]
    InvokeOk {
        /// What the operation has returned, or null.
        result: Value,
    },
    /// Only of a client: the operation has not succeeded.
    #[cfg(test)]
    #[expect(dead_code, reason = "clients have their own reader, for all types of request")]
    Error {
        /// 11 or 14 if the operation has certainly had no effect, and 13 if that is unknown.
        code: u32,
        /// The reason. For an exception it is `TYPE: MESSAGE`.
        text: String,
        /// If the client has caught an exception that it did not expect: `assertion`, `connection`, or `exception` for any other.
        cause: Option<String>,
    },
    /// The transitions of a model.
    StepOk {
        /// One result for each step, in the same order.
        results: Vec<Transition>,
    },
    /// The judgement of a checker.
    CheckOk {
        /// The number of operations whose result has shown the effect of another one. With 0 the verdict is not valid.
        observed: u64,
        /// The violations, and the reasons why the checker cannot decide.
        #[serde(deserialize_with = "empty_if_null")]
        findings: Vec<Reported>,
    },
}

/// An operation of a workload.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(super) struct Invocation {
    /// The name of the operation.
    pub f: String,
    /// The object. Operations on different keys must not affect each other.
    pub key: Option<Value>,
    /// The arguments.
    #[serde(default)]
    pub value: Value,
}

/// The outcome of an operation, with Jepsen's names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(super) enum Ended {
    /// It has taken effect.
    Ok,
    /// It has certainly not taken effect.
    Fail,
    /// It may have taken effect, or may do so at any later time.
    Info,
}

/// The end of an operation, as its script gets it.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Completed {
    /// Whether the operation has taken effect.
    outcome: Ended,
    /// What the operation has returned. Null unless it is ok.
    result: Value,
    /// Why it is not ok.
    error: Option<String>,
}

/// An operation as a model gets it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct ModelOperation {
    /// The name of the operation.
    pub f: String,
    /// The arguments.
    pub value: Value,
    /// What the operation has returned. Null unless it is ok.
    pub result: Value,
    /// It is `fail` only for the `refusals` of the model.
    pub outcome: Ended,
    /// What the model has asked for with `needs`.
    #[serde(flatten)]
    pub needed: Option<Box<Needed>>,
}

/// The fields of an operation that a model can ask for.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Needed {
    /// The object.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    /// The process that has invoked the operation.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<u64>"))]
    pub process: Option<Process>,
    /// The time of the invocation, in nanoseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invoked_ns: Option<u64>,
    /// The time of the completion, in nanoseconds. It is absent if the outcome is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub completed_ns: Option<u64>,
}

/// The result of applying an operation to a state.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected false, [true, state], [false, anything] or {\"error\": text}")]
pub(super) enum Transition {
    /// `false`, as a short form of `[false, null]`.
    Short(bool),
    /// Whether the operation can have its result in this state, and the next state if so.
    Pair(bool, Value),
    /// The model has failed on this step. That ends the check only if the search needs the step.
    Failed {
        /// The traceback.
        error: String,
    },
}

/// An operation as a checker gets it.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct CheckedOperation<'a> {
    /// The position of the operation in the request, from 0.
    index: usize,
    /// The process that has invoked the operation.
    #[cfg_attr(test, schemars(with = "u64"))]
    process: Process,
    /// The name of the operation.
    f: &'a str,
    /// The object, or null.
    key: &'a Option<Value>,
    /// The arguments.
    value: &'a Value,
    /// What the operation has returned. Null unless it is ok.
    result: &'a Value,
    /// Whether the operation has taken effect.
    outcome: Ended,
    /// Why it is not ok.
    error: Option<String>,
    /// The node that was asked.
    node: Option<&'a str>,
    /// The time of the invocation, in nanoseconds.
    invoked_ns: u64,
    /// The time of the completion, in nanoseconds. Null if the outcome is unknown, because the effect may come at any later time.
    completed_ns: Option<u64>,
}

/// A finding of a checker.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(super) struct Reported {
    /// The kind of anomaly, always the same word for the same kind. Shrinking keeps it.
    pub kind: String,
    /// What has happened, as a sentence.
    pub text: String,
    /// The `index` of each operation that shows the finding. The last one has the wrong result.
    #[serde(default, deserialize_with = "empty_if_null")]
    pub operations: Vec<usize>,
    /// Whether this is no violation, but a reason why the checker cannot decide.
    #[serde(default)]
    pub unknown: bool,
}

impl From<Outcome> for Ended {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Ok => Self::Ok,
            Outcome::Fail => Self::Fail,
            Outcome::Info => Self::Info,
        }
    }
}

/// The result of an operation. Other completions repeat the arguments, which a program could take for a result.
fn result_of(operation: &Operation) -> &Value {
    if operation.outcome == Outcome::Ok { &operation.output } else { &Value::Null }
}

fn completed_ns(operation: &Operation) -> Option<u64> {
    if operation.outcome == Outcome::Info { None } else { operation.completed_ns }
}

impl Completed {
    /// The completion in an event of the history; `None` for an invocation.
    pub fn new(event: &Event) -> Option<Self> {
        let (outcome, result) = match event.kind {
            EventType::Invoke => return None,
            EventType::Ok => (Ended::Ok, event.value.clone()),
            EventType::Fail => (Ended::Fail, Value::Null),
            EventType::Info => (Ended::Info, Value::Null),
        };
        Some(Self { outcome, result, error: event.error.as_ref().map(ToString::to_string) })
    }
}

impl ModelOperation {
    pub fn new(operation: &Operation, needs: &BTreeSet<Field>) -> Self {
        let needed = || Needed {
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

    /// One line of the protocol of Ordalia for workloads, clients, models and checkers, version 1.
    #[derive(schemars::JsonSchema)]
    #[serde(untagged)]
    #[expect(dead_code)]
    enum Line<'a> {
        Request(Request<'a>),
        Answer(Answer),
    }

    #[test]
    fn the_published_schema_is_that_of_the_types() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/protocol.schema.json");
        let schema = format!("{:#}\n", Value::from(schemars::schema_for!(Line<'_>)));
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(path, &schema).unwrap();
        }
        assert!(std::fs::read_to_string(path).unwrap() == schema, "UPDATE_GOLDEN=1 writes it again");
    }
}
