//! External causes of missing responses, and the evidence for each.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use ordalia_history::verdict::text::many;
use ordalia_history::verdict::wording::{listed, node, span};
use ordalia_history::verdict::{
    Finding, FindingEvidence, Interval, Message, OperationSource, Verdict, message,
};
use ordalia_history::{Name, Operation};

use ordalia_nemesis::{Fault, Schedule, TimedFault};

use ordalia_store::record::{CLIENT_ENDED, Retry, RunInfo};

use crate::{KIND_NOT_RECOVERED, WRITES_STOPPED};

/// The finding kind that replaces a timing finding if the controller was suspended or overloaded.
pub const CONTROLLER_STALLED: &str = "controller-stalled";

const MS: u64 = 1_000_000;
/// A controller stall explains the failures in a time span only if it covers at least `1 / STALL_REACH` of that span.
const STALL_REACH: u64 = 4;
/// The minimum stall that can excuse a missed deadline. Shorter stalls occur on any busy machine.
const LONG_STALL_NS: u64 = 1_000 * MS;

/// Returns whether the controller was stalled for much of `window`, in which case the nodes probably were too.
pub fn is_significantly_stalled(info: &RunInfo, window: Interval) -> bool {
    let stalled_ns = info.stalled_ns(window);
    stalled_ns > 0 && stalled_ns.saturating_mul(STALL_REACH) >= window.end_ns.saturating_sub(window.start_ns)
}

/// Why the system is not to blame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The controller was suspended or overloaded.
    Stall,
    /// The client program exited before responding.
    ClientEnded,
    /// The client timeout was too short, or there is no evidence that it was long enough.
    ShortTimeout,
    /// A server survived when its command was killed, so the restart launched a second instance.
    Survivor,
    /// A node's data is damaged, so it is not required to serve.
    Damage,
    /// A node may still be waiting for a deadline that it computed while its wall clock was far ahead.
    Clock,
    /// A link between two running nodes is still cut, on a network that the harness does not own.
    Unhealed,
}

/// The causes that can apply to an individual operation. Later entries win ties.
const OPERATION_CAUSES: [Cause; 3] = [Cause::ClientEnded, Cause::ShortTimeout, Cause::Stall];

/// A set of client operations that received no response.
#[derive(Default)]
pub(super) struct MissingResponses {
    pub count: usize,
    pub timed_out: usize,
    /// How many operations each cause in [`OPERATION_CAUSES`] explains.
    explained: [usize; OPERATION_CAUSES.len()],
}

impl MissingResponses {
    /// Returns the most common cause, provided that most of the operations are explained.
    pub fn main_cause(&self) -> Option<Cause> {
        let (cause, _) = OPERATION_CAUSES
            .into_iter()
            .zip(self.explained)
            .max_by_key(|(_, count)| *count)
            .expect("there is at least one cause");
        (2 * self.explained.iter().sum::<usize>() > self.count).then_some(cause)
    }
}

/// Looks up external causes in a run's records. The history is read only if a finding requires it.
pub(super) struct CauseEvidence<'a> {
    info: &'a RunInfo,
    history: &'a dyn OperationSource,
    schedule: &'a Schedule,
    kinds_with_responses: OnceCell<BTreeSet<Name>>,
}

impl<'a> CauseEvidence<'a> {
    pub fn new(info: &'a RunInfo, schedule: &'a Schedule, history: &'a dyn OperationSource) -> Self {
        Self { info, schedule, history, kinds_with_responses: OnceCell::new() }
    }

    /// Returns the operations since `from_ns` that received no response, restricted to the finding's nodes
    /// and operation types if it specifies any.
    pub fn missing_responses(&self, facts: &FindingEvidence, from_ns: u64) -> MissingResponses {
        let kinds = self.kinds(|op| !op.received_response() && facts.operations.contains(&op.invoke_index));
        let is_at_node = |op: &Operation| facts.nodes.iter().any(|node| op.node.as_deref() == Some(node));
        let mut missing_responses = MissingResponses::default();
        self.history.each_of_clients(&mut |op| {
            let is_relevant =
                (facts.nodes.is_empty() || is_at_node(op)) && (kinds.is_empty() || kinds.contains(&op.f));
            if is_relevant && !op.received_response() && op.invoked_ns >= from_ns {
                let cause = self.explain(op);
                missing_responses.count += 1;
                missing_responses.timed_out += usize::from(self.timed_out(op));
                for (count, known) in missing_responses.explained.iter_mut().zip(OPERATION_CAUSES) {
                    *count += usize::from(cause == Some(known));
                }
            }
        });
        missing_responses
    }

    /// Returns the types of the client operations that satisfy `is_chosen`.
    fn kinds(&self, is_chosen: impl Fn(&Operation) -> bool) -> BTreeSet<Name> {
        let mut kinds = BTreeSet::new();
        self.history.each_of_clients(&mut |op| {
            if is_chosen(op) {
                kinds.insert(op.f.clone());
            }
        });
        kinds
    }

    fn has_response(&self, f: &str) -> bool {
        self.kinds_with_responses.get_or_init(|| self.kinds(Operation::received_response)).contains(f)
    }

    /// The end of the last phase, in nanoseconds since the start of the load.
    pub fn end_ns(&self) -> u64 {
        self.info.phases.last().map_or(0, |phase| phase.end_ns)
    }

    /// The end of the probe, or of the last phase if there was no probe.
    pub fn probe_end_ns(&self) -> u64 {
        self.probe().map_or(self.end_ns(), |probe| probe.end_ns)
    }

    pub fn is_compressed(&self) -> bool {
        self.info.plan.is_compressed()
    }

    pub fn timeout_ns(&self) -> u64 {
        self.info.client_timeout_ms().saturating_mul(MS)
    }

    fn timed_out(&self, op: &Operation) -> bool {
        op.latency_ns().is_some_and(|latency_ns| latency_ns >= self.timeout_ns())
    }

    pub fn is_significantly_stalled(&self, window: Interval) -> bool {
        is_significantly_stalled(self.info, window)
    }

    /// Returns whether the controller was stalled for much of the liveness probe, which runs after the history ends.
    pub fn stalled_in_probe(&self) -> bool {
        self.probe().is_some_and(|probe| {
            self.info.stalled_ns(probe) >= LONG_STALL_NS && self.is_significantly_stalled(probe)
        })
    }

    fn probe(&self) -> Option<Interval> {
        let start_ns = self.end_ns();
        let took_ns = self.info.probe.as_ref()?.took_ns;
        Some(Interval { start_ns, end_ns: start_ns.saturating_add(took_ns) })
    }

    /// Returns whether a long stall left the nodes too little time before `end_ns`.
    pub fn stalled_shortly_before(&self, end_ns: u64) -> bool {
        let mut stalled_ns = 0_u64;
        // Sum the stalls backwards from `end_ns`, until they make up a significant fraction of the elapsed time.
        for stall in self.info.stalls.iter().rev().filter(|stall| stall.start_ns < end_ns) {
            stalled_ns = stalled_ns.saturating_add(stall.end_ns.min(end_ns).saturating_sub(stall.start_ns));
            if stalled_ns >= LONG_STALL_NS
                && stalled_ns.saturating_mul(STALL_REACH) >= end_ns - stall.start_ns
            {
                return true;
            }
        }
        false
    }

    /// Returns the external cause, if any, of a failure to recover after healing, or of a late recovery if `is_late`.
    pub fn explain_heal(&self, is_late: bool) -> Option<Cause> {
        let phase = self.info.phases.iter().find(|phase| phase.name == "heal")?;
        let window = Interval { start_ns: phase.start_ns, end_ns: phase.end_ns };
        let unstalled_ms = self.info.heal.as_ref()?.took_ms.saturating_sub(self.info.stalled_ns(window) / MS);
        let was_in_time = is_late && unstalled_ms <= self.info.liveness_ms();
        if was_in_time || self.is_significantly_stalled(window) {
            return Some(Cause::Stall);
        }
        if !self.info.survivors.is_empty() {
            return Some(Cause::Survivor);
        }
        self.lasting_fault()
    }

    /// Returns a cause that explains any missing response after healing. The affected node may be the leader
    /// or be required for a quorum.
    pub fn lasting_fault(&self) -> Option<Cause> {
        // Trust a report of a cut link only for nodes that are not local processes and are not proxied. A proxied link
        // also looks cut if the system simply sends nothing over it.
        let is_tested = self.info.placed.is_some() && !self.info.proxied;
        let is_cut =
            is_tested && self.info.heal.as_ref().is_some_and(|heal| !heal.network_problems.is_empty());
        if is_cut {
            return Some(Cause::Unhealed);
        }
        if !self.info.damaged.is_empty() {
            return Some(Cause::Damage);
        }

        let limit_ms = self.info.liveness_ms();
        let jumps_far_ahead = |timed: &TimedFault| match &timed.fault {
            Fault::Clock(clock) => u64::try_from(clock.jump_ms).is_ok_and(|ms| ms >= limit_ms),
            _ => false,
        };
        self.schedule.faults.iter().any(jumps_far_ahead).then_some(Cause::Clock)
    }

    /// Returns the external cause, if any, of an operation's missing response.
    fn explain(&self, op: &Operation) -> Option<Cause> {
        if has_client_ended(op) {
            return Some(Cause::ClientEnded);
        }
        if !self.timed_out(op) {
            return None;
        }
        let end_ns = op.completed_ns.expect("an operation that timed out has completed");
        if self.is_significantly_stalled(Interval { start_ns: op.invoked_ns, end_ns }) {
            return Some(Cause::Stall);
        }
        let at_node = || self.info.retries.iter().filter(|retry| op.node.as_deref() == Some(&retry.node));
        let retry = at_node().find(|retry| op.f == retry.f)?;
        let is_slow = self.is_late_response(retry)
            || at_node().any(|retry| retry.early && self.is_late_response(retry));
        // A retry that also times out does not prove a hang, because timed-out requests pile up in a slow server. Blame
        // the node only if the timeout is known to have been long enough before: either this request type received a
        // response earlier, or another type did and now times out as well.
        // On a used cluster, an earlier test may show that.
        let has_worked_earlier =
            |finding: &Finding| [WRITES_STOPPED, KIND_NOT_RECOVERED].contains(&&*finding.kind);
        let has_stopped = self.info.findings.iter().any(has_worked_earlier)
            || self.has_response(&op.f)
            || at_node().any(|retry| !retry.answered && self.has_response(&retry.f));
        (is_slow || !has_stopped).then_some(Cause::ShortTimeout)
    }

    /// Returns whether every node responded to a retried request, but only after the client timeout. False if
    /// `nodes` is empty.
    pub fn are_slow(&self, nodes: &[String]) -> bool {
        let is_slow = |node: &String| {
            self.info.retries.iter().any(|retry| retry.node == *node && self.is_late_response(retry))
        };
        !nodes.is_empty() && nodes.iter().all(is_slow)
    }

    fn is_late_response(&self, retry: &Retry) -> bool {
        retry.answered && retry.waited_ms >= self.info.client_timeout_ms()
    }

    /// Returns the finding that reports a cause. It is identical for all judgements, so it is displayed only once.
    pub fn finding(&self, cause: Cause) -> Finding {
        let (kind, message) = match cause {
            Cause::Stall => {
                // Include the probe, which runs after the last phase.
                let end_ns = self.probe_end_ns();
                let stalled = span(self.info.stalled_ns(Interval { start_ns: 0, end_ns }));
                let total = span(end_ns);
                let advice = "so the system's timing cannot be judged; use an idle machine, fewer nodes or a \
                     lower rate";
                (
                    CONTROLLER_STALLED,
                    message!(
                        "the controller was suspended or overloaded for {} out of {}, {advice}",
                        stalled,
                        total
                    ),
                )
            }
            Cause::ClientEnded => {
                let mut ended = 0_u64;
                self.history.each_of_clients(&mut |op| ended += u64::from(has_client_ended(op)));
                let requests = many(ended, "request");
                (
                    CLIENT_ENDED,
                    message!("the client program exited during {requests}; see nodes/*/clients.log"),
                )
            }
            Cause::ShortTimeout => ("client-timeout", self.describe_timeout()),
            Cause::Clock => (
                "clock-ahead",
                message!(
                    "not all requests were served, but a timer set while a clock was far ahead may \
                     still be pending"
                ),
            ),
            Cause::Unhealed => {
                let problems = listed(self.info.heal.iter().flat_map(|heal| &heal.network_problems));
                (
                    super::NETWORK_NOT_HEALED,
                    message!("healing failed, so the system is not required to recover: {}", problems),
                )
            }
            Cause::Damage => {
                let nodes = listed(self.info.damaged.iter().map(|name| node(name)));
                (
                    "damaged-data",
                    message!(
                        "not all requests were served, which is acceptable given the damaged data on {}",
                        nodes
                    ),
                )
            }
            Cause::Survivor => {
                let nodes = listed(self.info.survivors.iter().map(|name| node(name)));
                (
                    "kill-survived",
                    message!("{} survived a kill, so restarting its command proves nothing", nodes),
                )
            }
        };
        Finding::new(Verdict::Unknown, kind, message)
    }

    fn describe_timeout(&self) -> Message {
        let timeout = span(self.timeout_ns());
        let retries = self.info.retries.iter();
        match retries.clone().filter(|retry| self.is_late_response(retry)).max_by_key(|retry| retry.waited_ms)
        {
            Some(Retry { node: name, f, waited_ms, .. }) => message!(
                "{} took {} to respond to a {f}, but clients time out after {}; raise --client-timeout",
                node(name),
                span(waited_ms.saturating_mul(MS)),
                timeout
            ),
            None => {
                let kinds = retries.map(|retry| retry.f.as_str()).filter(|f| !self.has_response(f));
                let kinds = listed(kinds.collect::<BTreeSet<_>>());
                message!(
                    "no {} ever received a response within {}; if the system is slow, raise \
                     --client-timeout",
                    kinds,
                    timeout
                )
            }
        }
    }
}

fn has_client_ended(op: &Operation) -> bool {
    op.has_error(CLIENT_ENDED)
}
