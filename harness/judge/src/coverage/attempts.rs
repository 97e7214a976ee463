//! Records each failover that was due, and decides when missed failovers prevent a pass.
//!
//! A failover is *due* once a fault has removed only the leader for longer than the system's failover time. It is
//! *missed* if no other node takes over before the fault ends. One miss proves little, because a correct system may
//! still be resolving a split vote at that point. Misses count against a system only if they last much longer than its
//! slowest completed failover, or if they leave many runs with no failover at all.

use std::collections::BTreeMap;
use std::fmt;

use ordalia_history::verdict::text::{duration, many};
use ordalia_nemesis::{Outage, PossibleLeader};
use ordalia_node::NodeId;
use ordalia_store::record::RunInfo;
use serde::{Deserialize, Serialize};

use super::Requirement;

/// A miss is treated as a slow failover unless it outlasts the slowest completed failover by this factor.
const SLOW_FAILOVER_FACTOR: u64 = 2;

/// Misses are considered frequent if at least `1 / FREQUENT_ONE_IN` of the runs have a miss and no completed failover.
const FREQUENT_ONE_IN: u64 = 4;

/// Advice for the case where the missed failovers are merely slow.
const ADVICE: &str = "if the system needs more time, raise --failover-time or lengthen the faults";

/// The result of a failover that was due.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailoverOutcome {
    /// Another node took over.
    Completed,
    /// No node took over, but the run does not prove a liveness violation, usually because the fault ended too soon.
    Missed,
    /// No node took over within the failover limit, and writes stopped. This is a liveness violation.
    Failed,
    /// No failover was observed, but machine overload or a lack of requests may explain why.
    Inconclusive,
}

/// A fault that removed only the leader, and left the other nodes undisturbed for longer than the failover time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailoverAttempt {
    /// The fault's ID in the schedule.
    pub fault: u64,
    /// The fault's label, such as `kill leader (n2)`.
    pub label: String,
    /// How the fault removed the node.
    pub cause: Outage,
    /// The removed leader, or any serving node if the target does not identify its leader.
    pub node: NodeId,
    /// The group that lost its leader, or `None` for the main leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// When the other nodes could begin to take over, in nanoseconds since the start of the load.
    pub start_ns: u64,
    /// How long the failover took, in nanoseconds. If none happened, this is how long the other nodes had to take over.
    pub waited_ns: u64,
    /// Whether another node took over.
    pub outcome: FailoverOutcome,
}

impl FailoverAttempt {
    /// Returns true if the system had enough time to fail over but did not.
    pub fn is_miss(&self) -> bool {
        matches!(self.outcome, FailoverOutcome::Missed | FailoverOutcome::Failed)
    }

    /// Returns the requirement that this attempt satisfies if it completes.
    pub(super) fn requirement(&self) -> Requirement {
        Requirement::Failover { group: self.group.clone(), cause: Some(self.cause) }
    }
}

/// Formats the fault and its timing, as in `kill leader (n2) at 1.20 s, for 3.00 s`.
impl fmt::Display for FailoverAttempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}, for {}", self.label, duration(self.start_ns), duration(self.waited_ns))
    }
}

/// Statistics for the attempts with the same group and cause.
#[derive(Clone, Debug, Default)]
struct Tally {
    /// The duration of the slowest completed failover, in nanoseconds.
    slowest_ns: Option<u64>,
    /// The duration of each miss, in nanoseconds.
    misses_ns: Vec<u64>,
    /// The number of runs that had a miss and no completed failover.
    runs_without_failover: u64,
}

impl Tally {
    /// Returns whether a miss lasted too long to be explained as a slow failover.
    fn is_unexplained(&self, miss_ns: u64) -> bool {
        self.slowest_ns.is_none_or(|slowest_ns| miss_ns > slowest_ns.saturating_mul(SLOW_FAILOVER_FACTOR))
    }

    fn unexplained(&self) -> usize {
        self.misses_ns.iter().filter(|miss_ns| self.is_unexplained(**miss_ns)).count()
    }
}

/// The failover attempts in a run or a batch. Crashes and silent failures (partitions and pauses) are tallied
/// separately, because most systems detect them by different mechanisms.
#[derive(Clone, Debug, Default)]
pub(super) struct FailoverTallies(BTreeMap<Requirement, Tally>);

impl FailoverTallies {
    fn for_run(attempts: &[FailoverAttempt]) -> Self {
        let mut tallies = BTreeMap::<_, Tally>::new();
        for attempt in attempts {
            let tally = tallies.entry(attempt.requirement()).or_default();
            if attempt.is_miss() {
                tally.misses_ns.push(attempt.waited_ns);
            } else if attempt.outcome == FailoverOutcome::Completed {
                tally.slowest_ns = tally.slowest_ns.max(Some(attempt.waited_ns));
            }
            tally.runs_without_failover =
                u64::from(tally.slowest_ns.is_none() && !tally.misses_ns.is_empty());
        }
        Self(tallies)
    }

    pub fn add_run(&mut self, attempts: &[FailoverAttempt]) {
        for (requirement, added) in Self::for_run(attempts).0 {
            let tally = self.0.entry(requirement).or_default();
            tally.slowest_ns = tally.slowest_ns.max(added.slowest_ns);
            tally.misses_ns.extend(added.misses_ns);
            tally.runs_without_failover += added.runs_without_failover;
        }
    }

    /// Returns whether adding a run's attempts would change the tallies.
    pub fn needs(&self, attempts: &[FailoverAttempt]) -> bool {
        Self::for_run(attempts).0.iter().any(|(requirement, added)| {
            let slowest_ns = self.0.get(requirement).and_then(|tally| tally.slowest_ns);
            !added.misses_ns.is_empty() || added.slowest_ns > slowest_ns
        })
    }

    /// Returns the total number of misses.
    pub fn misses(&self) -> usize {
        self.0.values().map(|tally| tally.misses_ns.len()).sum()
    }

    /// Returns whether `tally` has enough misses to prevent a batch of `runs` runs from passing.
    fn has_repeated_misses(&self, tally: &Tally, runs: u64) -> bool {
        let all_unexplained: usize = self.0.values().map(Tally::unexplained).sum();
        let is_frequent =
            tally.runs_without_failover >= 2 && tally.runs_without_failover * FREQUENT_ONE_IN >= runs;
        (tally.unexplained() > 0 && all_unexplained >= 2) || is_frequent
    }

    /// Describes each kind of failover that a batch of `runs` runs missed repeatedly.
    pub fn describe_repeated(&self, runs: u64) -> Vec<String> {
        let mut lines = Vec::new();
        for (requirement, tally) in self.0.iter().filter(|(_, tally)| self.has_repeated_misses(tally, runs)) {
            let longest_ns = tally.misses_ns.iter().max().expect("repeated misses include a miss");
            let mut line = format!(
                "missed failovers: {requirement} was due but did not happen {} in {}, despite up to {}",
                many(tally.misses_ns.len(), "time"),
                many(runs, "run"),
                duration(*longest_ns),
            );
            if let Some(slowest_ns) = tally.slowest_ns {
                line += &format!(" (the others took at most {})", duration(slowest_ns));
            }
            lines.push(format!("{line}; {ADVICE}"));
        }
        lines
    }
}

/// Returns the misses that prevent a single run from passing. For each group and cause, this is the latest miss that
/// lasted too long to be a slow failover. It is excused if it was the run's only such miss and the system failed over
/// afterwards. `attempts` must be in chronological order.
pub(super) fn unresolved_misses<'a>(
    info: &RunInfo,
    attempts: &'a [FailoverAttempt],
) -> Vec<&'a FailoverAttempt> {
    assert!(attempts.is_sorted_by_key(|attempt| attempt.start_ns), "attempts are in chronological order");
    let tallies = FailoverTallies::for_run(attempts);
    let mut unresolved = Vec::new();
    for (requirement, tally) in &tallies.0 {
        let latest = attempts.iter().rposition(|attempt| {
            attempt.requirement() == *requirement
                && attempt.is_miss()
                && tally.is_unexplained(attempt.waited_ns)
        });
        let Some(position) = latest else { continue };
        let miss = &attempts[position];
        if tallies.has_repeated_misses(tally, 1) || !has_failed_over(info, miss, &attempts[position + 1..]) {
            unresolved.push(miss);
        }
    }
    unresolved
}

/// Returns whether the `later` attempts include a failover of the kind that was missed. If the leader is unknown,
/// removing a follower looks like a successful failover, so consecutive attempts must have removed every possible
/// leader.
fn has_failed_over(info: &RunInfo, miss: &FailoverAttempt, later: &[FailoverAttempt]) -> bool {
    let possible_leaders = PossibleLeader::all(&info.all_groups(), miss.group.as_deref());
    let is_comparable = |attempt: &FailoverAttempt| {
        attempt.outcome == FailoverOutcome::Completed && attempt.requirement() == miss.requirement()
    };
    later.split(|attempt| !is_comparable(attempt)).any(|succession| {
        possible_leaders.iter().all(|possible_leader| match possible_leader {
            PossibleLeader::Leader(_) => !succession.is_empty(),
            PossibleLeader::Node(node) => succession.iter().any(|attempt| attempt.node == *node),
        })
    })
}

/// Explains a run's [unresolved miss](unresolved_misses).
pub(super) fn advise_on_miss(miss: &FailoverAttempt) -> String {
    format!("no other node took over during {miss}; {ADVICE}")
}
