//! The interface of workloads.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_history::verdict::{Checker, CheckerInfo, ClaimInfo, Criteria};
use ordalia_history::{EventType, OpError, Value};
use ordalia_node::{Body, BoxError, ErrorCode, NodeInfo, Refusal, Status};
use serde::de::DeserializeOwned;

use crate::{Agreement, Backlog, Generator, LoadShape, Op, generators};

/// The value of the `claim` setting that selects the workload's default, whatever the target file claims.
pub const DEFAULT_CLAIM: &str = "default";

/// The settings of a workload.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct WorkloadSettings {
    /// The seed of all random numbers in the workload.
    pub seed: u64,
    /// The number of client threads.
    pub threads: usize,
    /// The number of nodes of the cluster.
    pub nodes: u16,
    /// Operations per second of all threads; `None` for no limit.
    pub rate: Option<f64>,
    /// The shape of the load.
    pub shape: LoadShape,
}

/// Makes the seed of the pacing different from the seed of the operations.
const PACE_SEED: u64 = 0x7061_6365;

impl WorkloadSettings {
    /// Whether the rate is 0, so that clients are silent until the final phase.
    pub fn is_idle(&self) -> bool {
        self.rate == Some(0.0)
    }

    /// The load with the requested rate, steady or in bursts.
    pub fn paced(&self, load: impl Generator + 'static) -> Box<dyn Generator> {
        if self.is_idle() {
            return Box::new(generators::idle());
        }
        let Some(rate) = self.rate else { return Box::new(load) };
        let steady = generators::stagger((1e9 / rate) as u64, self.seed ^ PACE_SEED, load);
        match self.shape.bursts {
            Some(bursts) => Box::new(generators::in_bursts(bursts, steady)),
            None => Box::new(steady),
        }
    }
}

/// A workload for the command line and for lists.
#[derive(Clone, Copy, Debug)]
pub struct WorkloadInfo {
    /// The name of the workload on the command line.
    pub name: &'static str,
    /// What the workload tests, in one line.
    pub about: &'static str,
    /// Creates the workload.
    pub make: fn(&WorkloadSettings) -> Box<dyn Workload>,
    /// The types of request that a target must support.
    pub requires: &'static [&'static str],
    /// The checkers that the workload adds to the general ones. `ordalia check` finds them by their names. A checker that
    /// several workloads share is listed by only one of them.
    pub checkers: &'static [CheckerInfo],
}

/// A type of request that a workload requires and a target does not support, if there is one.
pub fn unsupported<'a>(requires: &'a [impl AsRef<str>], supports: &[impl AsRef<str>]) -> Option<&'a str> {
    requires.iter().map(AsRef::as_ref).find(|request| !NodeInfo::includes(supports, request))
}

/// The result of a request, as the client sees it.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// The system replied.
    Answer(Body),
    /// The system refused.
    Refused(Refusal),
    /// Nothing was sent, so the operation certainly had no effect.
    NotSent(OpError),
    /// There was no reply, so the outcome is unknown.
    Lost(OpError),
}

impl Reply {
    /// The reply as a typed value, if it has this type.
    pub fn answer<T: DeserializeOwned>(&self) -> Option<T> {
        match self {
            Reply::Answer(body) => body.read().ok(),
            _ => None,
        }
    }

    /// Why the system refused, if it did.
    pub fn refusal(&self) -> Option<ErrorCode> {
        match self {
            Reply::Refused(refusal) => Some(refusal.code),
            _ => None,
        }
    }

    /// Whether the system handled the request: it replied, or refused because of the request or the data, not because
    /// of the state of the node.
    pub fn is_answered(&self) -> bool {
        match self {
            Reply::Answer(_) => true,
            Reply::Refused(refusal) => OpError::is_refusal(refusal.code.name()),
            Reply::NotSent(_) | Reply::Lost(_) => false,
        }
    }
}

/// How an operation ends in the history.
#[derive(Clone, Debug, PartialEq)]
pub struct Completion {
    /// The outcome of the operation: `Ok`, `Fail` or `Info`.
    pub kind: EventType,
    /// The result, in the format of the value of a completion.
    pub value: Value,
    /// The reason of a `Fail` or `Info`.
    pub error: Option<OpError>,
}

impl Completion {
    /// The kind of error of an operation whose answer the workload cannot read. Its text is the answer.
    pub const UNEXPECTED_ANSWER: &str = "unexpected-answer";

    /// The completion of an operation that took effect.
    pub fn ok(value: Value) -> Self {
        Self { kind: EventType::Ok, value, error: None }
    }

    /// The operation certainly did not take effect.
    pub fn fail(value: Value, error: OpError) -> Self {
        Self { kind: EventType::Fail, value, error: Some(error) }
    }

    /// The completion of an operation whose outcome is unknown.
    pub fn info(value: Value, error: OpError) -> Self {
        Self { kind: EventType::Info, value, error: Some(error) }
    }

    /// The completion of an operation without a reply: `Fail` if the error is definite, `Info` otherwise.
    pub fn unanswered(op: &Op, reply: Reply) -> Self {
        let (definite, error) = reason(reply);
        let kind = if definite { EventType::Fail } else { EventType::Info };
        Self { kind, value: op.value.clone(), error: Some(error) }
    }

    /// The completion of a read without a reply: always `Fail`, because a read changes nothing.
    pub fn unread(op: &Op, reply: Reply) -> Self {
        Self::fail(op.value.clone(), reason(reply).1)
    }
}

/// Why there is no valid reply, and whether the operation certainly had no effect.
fn reason(reply: Reply) -> (bool, OpError) {
    match reply {
        Reply::Answer(answer) => {
            (false, OpError::with_text(Completion::UNEXPECTED_ANSWER, answer.to_string()))
        }
        Reply::Refused(Refusal { code, text }) => (code.is_definite(), refusal_error(code, text)),
        Reply::NotSent(error) => (true, error),
        Reply::Lost(error) => (false, error),
    }
}

/// The error of a refusal in the history: Maelstrom's name of the code, and the text of the node.
fn refusal_error(code: ErrorCode, text: String) -> OpError {
    OpError { kind: code.name().to_owned(), text: (!text.is_empty()).then_some(text) }
}

/// A workload: the operations of the clients, their requests, the meaning of the replies, and the checkers of the
/// history. A built-in one does no I/O, so the runner and the simulator use the same workloads. Its name and the
/// requests that it needs are in its [`WorkloadInfo`].
pub trait Workload: Send + Sync {
    /// The shortest time-out that may be drawn for the clients. An operation of several steps would never be answered in
    /// less time on a slow network.
    fn least_timeout(&self) -> Duration {
        Duration::ZERO
    }

    /// The highest rate, in operations per second, of a test whose rate is not given as a number. A workload has one if
    /// its answers grow with the history, so that a long test would otherwise need too much memory.
    fn default_rate(&self) -> Option<f64> {
        None
    }

    /// Whether each final operation is repeated if it fails. Otherwise only reads are.
    fn repeats_final_operations(&self) -> bool {
        false
    }

    /// Prepares a workload that depends on other programs. Real runs call it before they start the nodes.
    ///
    /// # Errors
    /// Fails if one of the programs does. The text is for the user.
    fn prepare(&self) -> Result<(), BoxError> {
        Ok(())
    }

    /// Why the workload cannot go on, if its program has failed. A real run then ends without a verdict.
    fn failure(&self) -> Option<String> {
        None
    }

    /// The state of the system in a few words, from what its nodes say of themselves. The live view leads with it.
    fn headline(&self, _statuses: &[&Status]) -> Option<String> {
        None
    }

    /// The load, with the requested rate. It may be endless, because the time limit of the test ends it.
    fn load(&self) -> Box<dyn Generator>;

    /// Whether [`Workload::final_phase`] can be called. If the final operations come from a program, the first call asks for
    /// them, and the result is false until the program has answered or failed. It never waits.
    fn poll_final_phase(&self) -> bool {
        true
    }

    /// The operations that follow the heal and precede the [final reads](Self::final_reads). Clients choose their nodes as in
    /// the load. `invoked` is the number of operations of the load.
    fn final_phase(&self, _invoked: u64) -> Box<dyn Generator> {
        Box::new(generators::ops([]))
    }

    /// The reads that show the acknowledged data. Each is sent to every serving node, and may be repeated any number of times;
    /// see [`Convergence`](crate::Convergence). `invoked` is the number of operations of the load.
    fn final_reads(&self, _invoked: u64) -> Vec<Op> {
        Vec::new()
    }

    /// What the result of a final read still lacks. The result is null if the node refused the read because of its data, for
    /// example because a queue is empty. A workload whose checkers reject any stale result has no backlog.
    fn backlog(&self, _read: &Op, _result: &Value) -> Backlog {
        Backlog::default()
    }

    /// Whether the final reads must have the same results at all nodes. `claim` is the name of the chosen claim, if it is not
    /// the default.
    fn agreement(&self, _claim: Option<&str>) -> Agreement {
        Agreement::Ignored
    }

    /// Further operations after the final reads, such as writes that tell a stale read from a lost commit. This is called again
    /// after they have completed, until it returns `None` or the liveness limit has passed.
    fn follow_up(&self) -> Option<Box<dyn Generator>> {
        None
    }

    /// Whether an operation must go to the same node as the one before it, such as the release of a lock.
    fn keeps_node(&self, op: &Op) -> bool {
        let _ = op;
        false
    }

    /// The read that shows the effect of this operation, if it is a write and the checkers allow more reads at any time.
    /// Only such a workload has [`TargetedReads`](crate::TargetedReads).
    fn read_back(&self, op: &Op) -> Option<Op> {
        let _ = op;
        None
    }

    /// The request of an operation of a process. Processes are never reused, so the process can be used as the name of an
    /// owner, for example of a lock.
    fn request(&self, op: &Op, process: u64) -> Body;

    /// The completion of an operation for this reply.
    fn complete(&self, op: &Op, request: &Body, reply: Reply) -> Completion;

    /// The checkers that judge the history, with those of the default claim if the workload has [claims](Self::claims).
    fn checkers(&self) -> Vec<Box<dyn Checker>>;

    /// The claims from which a user can choose, each before those that it implies. Empty if there is no choice.
    fn claims(&self) -> Vec<ClaimInfo> {
        Vec::new()
    }

    /// Whether the checkers test a claim that is not among the workload's [claims](Self::claims), or a consequence of it.
    fn tests_claim(&self, claim: &str) -> bool {
        self.checkers().iter().any(|checker| checker.name() == claim)
    }

    /// The name of the claim that a target makes with these options, such as the isolation level that it runs at.
    fn claim_of_options(&self, _options: &BTreeMap<String, String>) -> Option<String> {
        None
    }
}

impl dyn Workload + '_ {
    /// What a test is judged by. `claim` is that of its plan, and `options` are those of its target.
    pub fn criteria(&self, claim: Option<&str>, options: &BTreeMap<String, String>) -> Criteria {
        Criteria::new(self.checkers(), self.claims(), self.chosen_claim(claim, options).as_deref())
    }

    /// Whether the final reads of a test must agree. It takes the same arguments as [`criteria`](Self::criteria).
    pub fn agreement_under(&self, claim: Option<&str>, options: &BTreeMap<String, String>) -> Agreement {
        let Some(chosen) = self.chosen_claim(claim, options) else { return self.agreement(None) };
        let claim = self.claims().into_iter().find(|claim| claim.has_name(&chosen) && !claim.is_default);
        self.agreement(claim.map(|claim| claim.name))
    }

    fn chosen_claim(&self, claim: Option<&str>, options: &BTreeMap<String, String>) -> Option<String> {
        let named = claim.filter(|name| *name != DEFAULT_CLAIM);
        named.map(str::to_owned).or_else(|| self.claim_of_options(options))
    }
}
