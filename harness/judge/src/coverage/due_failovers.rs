//! Finds the failovers that were due in a run, and decides whether each one happened.

use std::ops::Range;
use std::time::Duration;

use ordalia_history::nanos;
use ordalia_history::verdict::wording::{at, node, span};
use ordalia_history::verdict::{Finding, Interval, Verdict, message};
use ordalia_nemesis::{Injection, Outage, PossibleLeader, both_ways};
use ordalia_node::{NodeGroup, NodeId};
use ordalia_store::plan::FailoverExpectation;
use ordalia_store::record::RunInfo;

use super::attempts::{FailoverAttempt, FailoverOutcome};
use super::derive::failover_groups;
use super::disturbances::Disturbances;
use super::failovers::{FailoverEvidence, has_stalled};
use super::faults::EffectiveFault;

/// The kind of liveness finding for a quorum that did not take over.
pub(crate) const NO_FAILOVER: &str = "no-failover";

/// The minimum failover limit. A missed failover is a liveness violation only if it lasts at least as long as
/// the limit.
const MIN_LIMIT_NS: u64 = 10_000_000_000;

/// The failover limit is at least this multiple of both the expected and the slowest observed failover time.
const LIMIT_FACTOR: u64 = 3;

impl FailoverEvidence<'_> {
    /// Returns every failover that was due, in chronological order.
    pub fn attempts(&self, disturbances: &Disturbances) -> Vec<FailoverAttempt> {
        let groups = self.info.all_groups();
        // A simulated target needs a majority, so two nodes cannot fail over.
        if self.info.simulated && !NodeGroup::has_spare_elector(&groups) {
            return Vec::new();
        }

        let mut attempts = Vec::new();
        for group in failover_groups(self.info) {
            for possible_leader in PossibleLeader::all(&groups, group.as_deref()) {
                for fault in self.faults.counted() {
                    attempts.extend(self.attempt(fault, &possible_leader, group.as_ref(), disturbances));
                }
            }
        }
        attempts.sort_by_key(|attempt| attempt.start_ns);

        for position in 0..attempts.len() {
            let attempt = &attempts[position];
            if self.limit_ns(attempt, &attempts).is_some_and(|limit_ns| attempt.waited_ns >= limit_ns) {
                attempts[position].outcome = FailoverOutcome::Failed;
            }
        }
        attempts
    }

    /// Returns the attempt that a fault caused, or `None` if no failover was due.
    fn attempt(
        &self,
        fault: &EffectiveFault<'_>,
        possible_leader: &PossibleLeader,
        group: Option<&String>,
        disturbances: &Disturbances,
    ) -> Option<FailoverAttempt> {
        // No failover is due during a round (one of several back-to-back partitions), because the other nodes may still
        // be restarting or recovering from the previous round.
        if fault.timed.round.is_some() {
            return None;
        }
        let cause = fault.timed.outage()?;
        let node = match possible_leader {
            PossibleLeader::Leader(electing) => self.leadership.leader_at(fault.window.start_ns, electing)?,
            PossibleLeader::Node(node) => *node,
        };
        if !removes_only(fault.injection.as_ref()?, node, self.info.nodes) {
            return None;
        }
        let active_ns = fault.active_ns.start..fault.active_ns.end.min(self.writes.load_end_ns);
        let gaps = disturbances.gaps(active_ns, Some(fault.timed.id));
        let mut span_ns = gaps.into_iter().max_by_key(|gap| gap.end - gap.start)?;

        let outcome = match self.takeover_ns(fault, possible_leader, node, &span_ns) {
            Some(takeover_ns) => {
                span_ns = span_ns.start.min(takeover_ns)..takeover_ns.min(span_ns.end);
                FailoverOutcome::Completed
            }
            None if span_ns.end - span_ns.start < due_ns(self.info) => return None,
            None if self.shows_miss(fault, possible_leader, node, &span_ns) => FailoverOutcome::Missed,
            None => FailoverOutcome::Inconclusive,
        };
        Some(FailoverAttempt {
            fault: fault.timed.id,
            label: fault.window.label.clone(),
            cause,
            node,
            group: group.cloned(),
            start_ns: span_ns.start,
            waited_ns: span_ns.end - span_ns.start,
            outcome,
        })
    }

    /// Returns when the other nodes took over from `removed_node`, or `None` if they did not.
    fn takeover_ns(
        &self,
        fault: &EffectiveFault<'_>,
        possible_leader: &PossibleLeader,
        removed_node: NodeId,
        span_ns: &Range<u64>,
    ) -> Option<u64> {
        if let PossibleLeader::Leader(_) = possible_leader {
            let change = self.change_caused_by(fault, removed_node)?;
            return (!has_stalled(self.info, change, fault, self.writes)).then_some(change.time_ns);
        }
        if !self.continues_without(removed_node, fault) {
            return None;
        }
        let mut writes = self.writes.within(fault.active_ns.clone()).iter();
        let first = writes
            .find(|write| write.invoked_ns >= fault.active_ns.start && write.node != Some(removed_node));
        // A read-only workload has no such write, so treat its takeover as immediate.
        Some(first.map_or(span_ns.start, |write| write.completed_ns))
    }

    /// Returns whether the lack of a takeover is evidence against the system.
    fn shows_miss(
        &self,
        fault: &EffectiveFault<'_>,
        possible_leader: &PossibleLeader,
        removed_node: NodeId,
        span_ns: &Range<u64>,
    ) -> bool {
        if self.info.was_overloaded_during(Interval { start_ns: span_ns.start, end_ns: span_ns.end }) {
            return false;
        }
        // If the injector saw a failover, this is not a miss. The status monitor can overlook a new leader that the
        // next fault removes immediately.
        if self.faults.ended_at_failover(fault.timed) {
            return false;
        }
        let mut late_ns = second_half(span_ns);
        if let PossibleLeader::Leader(_) = possible_leader {
            let Some(change) = self.change_caused_by(fault, removed_node) else { return true };
            late_ns.start = late_ns.start.max(change.time_ns);
        }
        // Only failed requests prove that the other nodes were not serving.
        self.writes.failed_within(late_ns).any(|write| write.node != Some(removed_node))
    }

    /// Returns how long a miss must last to be a liveness violation, or `None` if it can never be one.
    fn limit_ns(&self, miss: &FailoverAttempt, attempts: &[FailoverAttempt]) -> Option<u64> {
        // A miss is never a violation in a two-node cluster, because the remaining node is not a quorum.
        if !miss.is_miss() || self.info.nodes < 3 {
            return None;
        }
        // In the second half of the miss, some writes must have failed and none succeeded. A system that keeps
        // acknowledging writes is live, regardless of which node is the leader.
        let late_ns = second_half(&(miss.start_ns..miss.start_ns + miss.waited_ns));
        if !self.writes.within(late_ns.clone()).is_empty()
            || self.writes.failed_within(late_ns).next().is_none()
        {
            return None;
        }

        // Not every replicated system is designed to fail over, so require evidence that this one is.
        let has_leader = self.info.has_leader;
        let comparable = attempts.iter().filter(|other| {
            other.outcome == FailoverOutcome::Completed
                && other.group == miss.group
                && (has_leader || other.node == miss.node)
        });
        let slowest_ns = comparable.map(|other| other.waited_ns).max();
        let has_failover_time = matches!(self.info.plan.failover_time, Some(FailoverExpectation::After(_)));
        if slowest_ns.is_none() && !(has_leader && has_failover_time) {
            return None;
        }

        Some(nanos(failover_limit(self.info)).max(slowest_ns.unwrap_or(0).saturating_mul(LIMIT_FACTOR)))
    }
}

/// Returns how long a missed failover must last to be a liveness violation, unless other failovers have been slow too.
pub fn failover_limit(info: &RunInfo) -> Duration {
    let liveness_ns = info.liveness_ms().saturating_mul(1_000_000);
    Duration::from_nanos(due_ns(info).saturating_mul(LIMIT_FACTOR).max(liveness_ns).max(MIN_LIMIT_NS))
}

/// Returns the liveness violation for the first failed attempt, if there is one.
pub(crate) fn failed_failover(attempts: &[FailoverAttempt]) -> Option<Finding> {
    let failed = attempts.iter().find(|attempt| attempt.outcome == FailoverOutcome::Failed)?;
    let state = match failed.cause {
        Outage::Crash => "down",
        Outage::Silence => "unreachable",
    };
    let why = message!(
        "{} was {state} for {} from {}, but no other node took over and accepted writes, although all of them \
         were up and connected; if a failover may take that long, raise --failover-time",
        node(&failed.node.to_string()),
        span(failed.waited_ns),
        at(failed.start_ns)
    );
    let mut finding = Finding::new(Verdict::Invalid, NO_FAILOVER, why);
    finding.rule = Some("a connected quorum takes over from a leader that has failed".to_owned());
    finding.facts.add_time(failed.start_ns + failed.waited_ns);
    finding.faults = vec![failed.fault];
    Some(finding)
}

/// Returns how long the leader must be unavailable before a failover is due, in nanoseconds.
fn due_ns(info: &RunInfo) -> u64 {
    // Allow a 5% margin: injection takes time, so a fault is active for slightly less than its planned duration.
    let planned_ns =
        info.plan.system_timing().unwrap_or_default().shortest_failover_ms().saturating_mul(1_000_000);
    planned_ns - planned_ns / 20
}

fn second_half(span_ns: &Range<u64>) -> Range<u64> {
    span_ns.start.midpoint(span_ns.end)..span_ns.end
}

/// Returns whether an injection fully removes `removed_node` and leaves all other nodes up and connected. A one-way
/// partition does not qualify, because the leader's heartbeats may still arrive.
fn removes_only(injection: &Injection, removed_node: NodeId, nodes: u16) -> bool {
    let mut others = NodeId::all(nodes);
    let Injection::Links { links, .. } = injection else {
        return injection.removed(&others) == [removed_node];
    };
    others.retain(|other| *other != removed_node);
    let isolation = both_ways(&[removed_node], &others);
    links.len() == isolation.len() && isolation.iter().all(|link| links.contains(link))
}
