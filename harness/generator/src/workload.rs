//! The workload interface.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_history::verdict::{Checker, CheckerInfo, ClaimInfo, VerdictCriteria};
use ordalia_history::{EventType, OpError, Value};
use ordalia_node::{Body, BoxError, ErrorCode, ErrorReply, NodeInfo, Status};
use serde::de::DeserializeOwned;

use crate::{Generator, LoadShape, Op, generators};

/// The value of the `claim` setting that selects the workload's default, whatever the target file claims.
pub const DEFAULT_CLAIM: &str = "default";

/// The settings of a workload.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct WorkloadSettings {
    /// The seed for all of the workload's randomness.
    pub seed: u64,
    /// The number of client threads.
    pub threads: usize,
    /// The number of nodes in the cluster.
    pub nodes: u16,
    /// Operations per second across all threads, or `None` for no limit.
    pub rate: Option<f64>,
    /// The shape of the load.
    pub shape: LoadShape,
}

/// Makes the seed of the pacing different from the seed of the operations.
const PACE_SEED: u64 = 0x7061_6365;

impl WorkloadSettings {
    /// Returns true if the rate is 0, in which case clients are idle until the final phase.
    pub fn is_idle(&self) -> bool {
        self.rate == Some(0.0)
    }

    /// Paces `load` at the requested rate, either steadily or in bursts.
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

/// Describes a workload for the command line and for listings.
#[derive(Clone, Copy, Debug)]
pub struct WorkloadInfo {
    /// The name of the workload on the command line.
    pub name: &'static str,
    /// What the workload tests, in one line.
    pub about: &'static str,
    /// Creates the workload.
    pub make: fn(&WorkloadSettings) -> Box<dyn Workload>,
    /// The request types that a target must support.
    pub requires: &'static [&'static str],
    /// The workload-specific checkers, which `ordalia check` looks up by name. A checker shared by several
    /// workloads is listed by only one of them.
    pub checkers: &'static [CheckerInfo],
}

/// Returns a request type that the workload requires but the target does not support, if any.
pub fn unsupported<'a>(requires: &'a [impl AsRef<str>], supports: &[impl AsRef<str>]) -> Option<&'a str> {
    requires.iter().map(AsRef::as_ref).find(|request| !NodeInfo::includes(supports, request))
}

/// The result of a request, as the client sees it.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// The system replied.
    Response(Body),
    /// The system returned an error.
    Refused(ErrorReply),
    /// Nothing was sent, so the operation definitely had no effect.
    NotSent(OpError),
    /// No reply arrived, so the outcome is indeterminate.
    Lost(OpError),
}

impl Reply {
    /// Parses the response as a `T`, if possible.
    pub fn response<T: DeserializeOwned>(&self) -> Option<T> {
        match self {
            Reply::Response(body) => body.read().ok(),
            _ => None,
        }
    }

    /// Returns the error code, if the system returned an error.
    pub fn refusal(&self) -> Option<ErrorCode> {
        match self {
            Reply::Refused(refusal) => Some(refusal.code),
            _ => None,
        }
    }

    /// Returns true if the system handled the request: it either replied, or returned an error caused by the
    /// request or the data rather than by the node's state.
    pub fn is_handled(&self) -> bool {
        match self {
            Reply::Response(_) => true,
            Reply::Refused(refusal) => OpError::is_refusal(refusal.code.name()),
            Reply::NotSent(_) | Reply::Lost(_) => false,
        }
    }
}

/// An operation's completion, as recorded in the history.
#[derive(Clone, Debug, PartialEq)]
pub struct Completion {
    /// The outcome of the operation: `Ok`, `Fail` or `Info`.
    pub kind: EventType,
    /// The result, in the same format as a completion event's value.
    pub value: Value,
    /// The reason for a `Fail` or `Info`.
    pub error: Option<OpError>,
}

impl Completion {
    /// The error kind for a response that the workload cannot parse. The error text contains the response.
    pub const UNEXPECTED_RESPONSE: &str = "unexpected-response";

    /// Creates a completion for an operation that took effect.
    pub fn ok(value: Value) -> Self {
        Self { kind: EventType::Ok, value, error: None }
    }

    /// Creates a completion for an operation that definitely did not take effect.
    pub fn fail(value: Value, error: OpError) -> Self {
        Self { kind: EventType::Fail, value, error: Some(error) }
    }

    /// Creates a completion for an operation whose outcome is indeterminate.
    pub fn info(value: Value, error: OpError) -> Self {
        Self { kind: EventType::Info, value, error: Some(error) }
    }

    /// Creates a completion for an operation with no usable response: `Fail` if the error is definite, and
    /// `Info` otherwise.
    pub fn without_response(op: &Op, reply: Reply) -> Self {
        let (definite, error) = reason(reply);
        let kind = if definite { EventType::Fail } else { EventType::Info };
        Self { kind, value: op.value.clone(), error: Some(error) }
    }

    /// Creates a completion for a read with no usable response. This is always `Fail`, because reads have no
    /// side effects.
    pub fn unread(op: &Op, reply: Reply) -> Self {
        Self::fail(op.value.clone(), reason(reply).1)
    }
}

/// Why there is no valid reply, and whether the operation certainly had no effect.
fn reason(reply: Reply) -> (bool, OpError) {
    match reply {
        Reply::Response(response) => {
            (false, OpError::with_text(Completion::UNEXPECTED_RESPONSE, response.to_string()))
        }
        Reply::Refused(ErrorReply { code, text }) => (code.is_definite(), refusal_error(code, text)),
        Reply::NotSent(error) => (true, error),
        Reply::Lost(error) => (false, error),
    }
}

/// The error of a refusal in the history: Maelstrom's name of the code, and the text of the node.
fn refusal_error(code: ErrorCode, text: String) -> OpError {
    OpError { kind: code.name().to_owned(), text: (!text.is_empty()).then_some(text) }
}

/// Defines the client operations, how they map to requests and replies, and the checkers for the resulting
/// history. Built-in workloads perform no I/O, so the runner and the simulator share them. A workload's name
/// and required requests are declared in its [`WorkloadInfo`].
pub trait Workload: Send + Sync {
    /// Returns the lower bound for randomized client timeouts. With a shorter timeout, a multi-step operation
    /// would never complete on a slow network.
    fn least_timeout(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns how long a real system may hide acknowledged data after a fault, as a queue does with the messages of a
    /// failed consumer. The default liveness limit is at least this long.
    fn redelivery_time(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns the maximum rate, in operations per second, for tests that do not specify a numeric rate.
    /// Override this if responses grow with the history, so that long tests do not run out of memory.
    fn default_rate(&self) -> Option<f64> {
        None
    }

    /// Returns whether the workload writes values of the requested size; see [`LoadShape::padded`]. If it does
    /// not, `--value-size` is a usage error.
    fn value_size_support(&self) -> ValueSizeSupport {
        ValueSizeSupport::Unsupported
    }

    /// Returns which of the settings `keys`, `max-txn-length`, `max-writes-per-key`, `write-once` and `lock-ttl` the
    /// workload takes from its [`LoadShape`]. Giving one of the others is a usage error.
    fn load_settings(&self) -> &'static [&'static str] {
        &["keys"]
    }

    /// Returns an upper bound for the keys that the first `invoked` operations and the final phase use. The next test on the
    /// same cluster begins there. `None` if the workload does not number its keys from [`LoadShape::first_key`], and so needs an
    /// empty cluster.
    fn key_limit(&self, _invoked: u64) -> Option<u64> {
        None
    }

    /// Returns true if every failed final operation is retried. Otherwise only reads are retried. If true, the
    /// final operations are also repeated while an [eventual](Checker::is_eventual) property does not hold yet.
    fn retries_final_operations(&self) -> bool {
        false
    }

    /// Prepares a workload that depends on external programs. Real runs call this before starting the nodes.
    ///
    /// # Errors
    /// Fails if one of the programs fails. The message is shown to the user.
    fn prepare(&self) -> Result<(), BoxError> {
        Ok(())
    }

    /// Returns the reason the workload cannot continue, if its program has failed. In that case, a real run
    /// ends without a verdict.
    fn failure(&self) -> Option<String> {
        None
    }

    /// Summarizes the system's state in a few words, based on the node statuses. The live view shows this
    /// summary first.
    fn headline(&self, _statuses: &[&Status]) -> Option<String> {
        None
    }

    /// Returns the generator for the load phase, paced at the requested rate. It may be infinite, because the
    /// test's time limit ends the phase.
    fn load(&self) -> Box<dyn Generator>;

    /// Returns true once [`Workload::final_phase`] can be called. If the final operations come from an
    /// external program, the first call requests them, and the result is false until the program responds or
    /// fails. Never blocks.
    fn poll_final_phase(&self) -> bool {
        true
    }

    /// Returns the operations to run after healing and before the [final reads](Self::final_reads). Requests
    /// are routed as in the load phase. `invoked` is the number of operations invoked in the load phase.
    fn final_phase(&self, _invoked: u64) -> Box<dyn Generator> {
        Box::new(generators::ops([]))
    }

    /// Returns the reads that observe all acknowledged data. Each is sent to every serving node, and may be
    /// retried any number of times; see [`ConvergenceReads`](crate::ConvergenceReads). `invoked` is the number of
    /// operations invoked in the load phase.
    fn final_reads(&self, _invoked: u64) -> Vec<Op> {
        Vec::new()
    }

    /// Returns true if the [final reads](Self::final_reads) need a second round after the first has completed.
    /// This is necessary if one write can span several reads: concurrent reads that observe only a part of it
    /// are legal, because it may have taken effect between them.
    fn reads_twice(&self) -> bool {
        false
    }

    /// Returns what is still missing from a final read's result. The result is null if the node rejected the
    /// read because of its data, such as an empty queue. A workload whose checkers reject all stale results
    /// has no backlog.
    fn backlog(&self, _read: &Op, _result: &Value) -> FinalReadBacklog {
        FinalReadBacklog::default()
    }

    /// Returns whether all nodes must agree on the results of the final reads. `claim` is the selected claim,
    /// or `None` for the default.
    fn agreement(&self, _claim: Option<&str>) -> ReplicaAgreement {
        ReplicaAgreement::Ignored
    }

    /// Returns true if replicas may lag under every claim, so that only the final reads show whether they catch up.
    fn is_eventually_consistent(&self) -> bool {
        false
    }

    /// Returns operations to run after the final reads, such as writes that distinguish a stale read from a
    /// lost commit. This is called again each time they complete, until it returns `None` or the liveness
    /// limit expires.
    fn follow_up(&self) -> Option<Box<dyn Generator>> {
        None
    }

    /// Returns true if an operation, such as a lock release, must go to the same node as the previous one.
    fn keeps_node(&self, op: &Op) -> bool {
        let _ = op;
        false
    }

    /// Returns true if an operation must go to the same client program as the previous one, because that
    /// process may hold state for it. A thread has one program per node. This has no effect on other clients.
    fn keeps_client_program(&self, op: &Op) -> bool {
        let _ = op;
        false
    }

    /// Returns a read that observes this operation's effect, if it is a write and the checkers allow extra
    /// reads at any time. [`StaleReadProbes`](crate::StaleReadProbes) require this method.
    fn read_back(&self, op: &Op) -> Option<Op> {
        let _ = op;
        None
    }

    /// Builds the request for an operation. Process numbers are never reused, so `process` can identify an
    /// owner, such as a lock holder.
    fn request(&self, op: &Op, process: u64) -> Body;

    /// Converts a reply to the operation's completion.
    fn complete(&self, op: &Op, request: &Body, reply: Reply) -> Completion;

    /// Returns the checkers for the history, including the default claim's checkers if the workload has
    /// [claims](Self::claims).
    fn checkers(&self) -> Vec<Box<dyn Checker>>;

    /// Returns the claims that a user can select, each listed before any that it implies. Empty if there is
    /// no choice.
    fn claims(&self) -> Vec<ClaimInfo> {
        Vec::new()
    }

    /// Returns true if the checkers test `claim`, or a consequence of it, even though it is not one of the
    /// workload's [claims](Self::claims).
    fn tests_claim(&self, claim: &str) -> bool {
        self.checkers().iter().any(|checker| checker.name() == claim)
    }

    /// Returns the claim implied by a target's options, such as its configured isolation level.
    fn claim_of_options(&self, _options: &BTreeMap<String, String>) -> Option<String> {
        None
    }
}

impl dyn Workload + '_ {
    /// Returns the criteria for judging a test, given the plan's `claim` and the target's `options`.
    pub fn criteria(&self, claim: Option<&str>, options: &BTreeMap<String, String>) -> VerdictCriteria {
        VerdictCriteria::new(self.checkers(), self.claims(), self.chosen_claim(claim, options).as_deref())
    }

    /// Returns whether a test's final reads must agree. Accepts the same arguments as
    /// `criteria`.
    pub fn agreement_under(
        &self,
        claim: Option<&str>,
        options: &BTreeMap<String, String>,
    ) -> ReplicaAgreement {
        let Some(chosen) = self.chosen_claim(claim, options) else { return self.agreement(None) };
        let claim = self.claims().into_iter().find(|claim| claim.has_name(&chosen) && !claim.is_default);
        self.agreement(claim.map(|claim| claim.name))
    }

    fn chosen_claim(&self, claim: Option<&str>, options: &BTreeMap<String, String>) -> Option<String> {
        let named = claim.filter(|name| *name != DEFAULT_CLAIM);
        named.map(str::to_owned).or_else(|| self.claim_of_options(options))
    }
}

/// Whether a workload honours the `value-size` setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueSizeSupport {
    /// The workload needs particular values, or writes none.
    Unsupported,
    /// Values are padded, but one response can contain many of them. The simulator, whose strength is the
    /// number of seeds that it runs, uses large values only on request.
    Costly,
    /// Values are padded, and the simulator may also randomize their size.
    Supported,
}

/// The work that remains after a final read returns.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FinalReadBacklog {
    /// The amount of acknowledged data missing from the result, in any unit. If nonzero, the read is retried
    /// later. A new minimum counts as progress.
    pub missing: u64,
    /// A follow-up read to send immediately to the same node, such as the next poll of a log.
    pub next: Option<Op>,
    /// The state that replicas must [agree](ReplicaAgreement) on, or `None` to compare the result itself.
    pub state: Option<Value>,
    /// Whether the result contains the write that was acknowledged last. Earlier writes that are missing were then overtaken.
    pub has_latest_write: bool,
}

impl FinalReadBacklog {
    /// Creates a backlog for a result that is missing the given amount of acknowledged data.
    pub fn missing(missing: u64) -> Self {
        Self { missing, ..Self::default() }
    }
}

/// Whether all nodes must eventually return the same result for a final read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaAgreement {
    /// Results are not compared, because they may differ, or because the checkers reject any stale result.
    Ignored,
    /// A read is retried while its results differ, but the checkers decide whether a difference is a
    /// violation.
    Awaited,
    /// A read is retried while its results differ, and a persistent difference is a liveness violation.
    Required,
}
