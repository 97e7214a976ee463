//! `run.json`: the settings of a run, and how it went.

use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZeroUsize;

use ordalia_history::verdict::{Budget, Finding, Interval};
use ordalia_node::{Assertions, NodeId};
use serde::{Deserialize, Serialize};

use crate::format::RUN;
use crate::plan::{TestPlan, ValueError, span};
use crate::record::{
    ConfinedPath, ExitReason, NodeLog, RecordError, ReportedStatusField, Retry, StateHash, read_versioned,
};
use ordalia_history::numbers::bounded;

/// The target and how it was started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TargetSettings {
    /// The name of the target.
    pub name: String,
    /// The options of the target that differ from their defaults.
    #[serde(default)]
    pub options: BTreeMap<String, String>,
    /// The names of the planted bugs.
    #[serde(default)]
    pub bugs: Vec<String>,
}

/// Where a run's nodes were deployed, if they were not child processes of the controller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacementInfo {
    /// The kind of deployment.
    pub kind: PlacementKind,
    /// Each node's host, service or address, in node order.
    pub places: Vec<String>,
}

impl fmt::Display for PlacementInfo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is = match self.kind {
            PlacementKind::Hosts => "is on host",
            PlacementKind::Containers => "is the service",
            PlacementKind::Running => "is already running at",
        };
        let phrases = self.places.iter().zip(1..).map(|(place, number)| format!("n{number} {is} {place}"));
        f.write_str(&Vec::from_iter(phrases).join(", "))
    }
}

/// How nodes are deployed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PlacementKind {
    /// Other machines, over ssh.
    Hosts,
    /// The services of a Compose file.
    Containers,
    /// A system that was already running.
    Running,
}

/// A phase of the run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Phase {
    /// The name of the phase: `load`, `heal` or `final`.
    pub name: String,
    /// The start of the phase, in nanoseconds since the start of the load.
    #[serde(deserialize_with = "bounded")]
    pub start_ns: u64,
    /// The end of the phase, in nanoseconds since the start of the load.
    #[serde(deserialize_with = "bounded")]
    pub end_ns: u64,
}

impl Phase {
    /// The name of the phase after the heal, in which clients read the final state.
    pub const FINAL: &str = "final";
}

/// Why a run stopped repeating its final reads for its eventual properties.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EventualWait {
    /// All eventual properties held.
    Satisfied,
    /// A property did not hold, and there was no progress for the liveness limit.
    Expired,
    /// The system was still making progress at the overall time limit.
    CutOff,
    /// Another violation was found, a checker failed, or the run was interrupted.
    Abandoned,
    /// A property did not hold, but the workload has no final operations that can be repeated.
    NothingToRepeat,
}

/// How the cluster recovered after all faults were healed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealInfo {
    /// The time from the heal until the cluster had recovered, in milliseconds.
    pub took_ms: u64,
    /// What had not recovered within the time limit; empty if everything had.
    #[serde(default)]
    pub problems: Vec<String>,
    /// Links without traffic after the heal. They are proxies of the harness, so this is not the cluster's fault.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub network_problems: Vec<String>,
}

/// A process that exited unexpectedly.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeDeath {
    /// When the end of the process was noticed, in nanoseconds since the start of the load.
    #[serde(deserialize_with = "bounded")]
    pub time: u64,
    /// The node, by name.
    pub node: String,
    /// The exit status, signal or panic that ended the process.
    pub how: ExitReason,
    /// The last lines of the node's log.
    #[serde(default)]
    pub log_tail: Vec<String>,
    /// Whether the process exited before it had become ready.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_starting: bool,
}

/// The content of `run.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RunInfo {
    /// The version of the format of the run's files.
    pub format: RunFormat,
    /// The Ordalia version that recorded the run.
    pub version: String,
    /// The CRC-32 of the executable's build ID, in hexadecimal. It distinguishes builds of the same version.
    pub binary: String,
    /// True if this real run used an unoptimised build, which inflates latencies. Always false in the
    /// simulator.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unoptimised: bool,
    /// The command that reproduces the run.
    pub command: String,
    /// The commit of the system under test.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<crate::record::Commit>,
    /// When the run started, as RFC 3339 in UTC.
    pub started: String,
    /// The system under test.
    pub target: TargetSettings,
    /// The workload's name.
    pub workload: String,
    /// The seed of everything random in the run.
    pub seed: u64,
    /// The number of nodes.
    pub nodes: u16,
    /// The groups of the nodes. Empty if all nodes are in one group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<ordalia_node::NodeGroup>,
    /// Whether some of the nodes elect a leader.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_leader: bool,
    /// Whether the target declares that it has no failover. Its plan may have the failover time of another side of a comparison.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_failover: bool,
    /// The test plan, with defaults and randomized settings filled in.
    pub plan: TestPlan,
    /// Whether the nodes were connected through proxies.
    pub proxied: bool,
    /// Whether each node had a network namespace instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub namespaces: bool,
    /// Where the nodes were; absent if they were children of the controller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placed: Option<PlacementInfo>,
    /// The file that describes the target, as it was named on the command line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target_file: Option<String>,
    /// The workload, model and checkers specified by the target file.
    #[serde(default, skip_serializing_if = "crate::record::Programs::is_empty")]
    pub programs: crate::record::Programs,
    /// The leader for each round of final reads, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub final_leaders: Vec<NodeId>,
    /// The number of targeted reads, for real runs that enable them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub targeted_read_count: Option<u64>,
    /// The length of the longest string in a write that was acknowledged during the load phase, in bytes. Only real runs
    /// measure it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub largest_value_bytes: Option<u64>,
    /// Whether a running node removed, replaced or shortened a data file. Absent unless the target is durable and runs
    /// natively on the controller's machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub has_compacted: Option<bool>,
    /// The types of request that the target file declares, but that the workload does not send.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unsent_requests: Vec<String>,
    /// Whether the run was simulated, with virtual time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub simulated: bool,
    /// Present if the run was made in the deterministic engine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub determinism: Option<crate::record::DeterministicRunInfo>,
    /// Present if the run was made on a compressed clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compressed_time: Option<crate::record::CompressedTime>,
    /// The number of tests that the cluster had served before this one. Their settings are in the run's `earlier` directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier_tests: Option<NonZeroUsize>,
    /// The time from the start of the first node until the cluster worked, in milliseconds. Absent in the simulator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start_ms: Option<u64>,
    /// How fast the system accepted the preloaded data, in bytes per second. Absent unless it accepted all of it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preload_rate: Option<u64>,
    /// The same for the keys of `preload-keys`, in keys per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preload_key_rate: Option<u64>,
    /// Why the requested data could not be preloaded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preload_error: Option<String>,
    /// What the nodes returned for the preloaded keys after the faults. Absent if they were not read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preload_check: Option<crate::record::PreloadCheck>,
    /// How long clients kept invoking operations, in milliseconds, if this was determined by the faults
    /// rather than the time limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load_ms: Option<u64>,
    /// The phases that were reached.
    #[serde(default)]
    pub phases: Vec<Phase>,
    /// The recovery after the faults; absent if the run ended before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heal: Option<HealInfo>,
    /// How the final reads at each serving node ended. Absent if the workload has none, or if the run ended before them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub final_reads: Option<ordalia_history::verdict::FinalReadResults>,
    /// How the wait for eventual properties ended. Absent if there are none, or if the cluster did not recover.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub eventual_wait: Option<EventualWait>,
    /// Whether every node served all of its requests before the first fault. A lasting refusal is then not due to a node's role.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub followers_served: bool,
    /// What each node served after the final phase. Absent if the cluster did not recover, or if the load invoked no
    /// operation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub probe: Option<ordalia_history::verdict::LivenessProbeResults>,
    /// The processes that exited unexpectedly.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deaths: Vec<NodeDeath>,
    /// The processes that exited and were restarted by the target's watchdog. These are not findings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restarts: Vec<NodeDeath>,
    /// Violations that were found during the run, and not by a checker of the history.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Finding>,
    /// The first violation that a checker found while the history was still being recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live_violation: Option<Finding>,
    /// Whether the run was stopped before the end of its final phase, after a violation or an interrupt.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_cut_short: bool,
    /// The times at which the controller was stopped or overloaded, in order. Clients, proxies and probes did not run then.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stalls: Vec<Interval>,
    /// The mean lateness of the controller's timers, in microseconds, which increases on a busy machine.
    /// Absent in virtual time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub controller_delay_us: Option<u64>,
    /// The requests that timed out and were retried with a longer timeout. Applies only to external systems.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub retries: Vec<Retry>,
    /// The nodes that still responded after their processes were killed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub survivors: Vec<String>,
    /// The nodes whose data was still corrupt at the end. They may legitimately stop or reject requests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub damaged: Vec<String>,
    /// The nodes whose supervisors may have interfered with them unrealistically, each with an explanation.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub interference: BTreeMap<String, String>,
    /// Logs from nodes that accept connections but never respond, if the cluster never became available. Logs
    /// with a traceback come first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unresponsive: Vec<NodeLog>,
    /// Why the run ended early, if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_early: Option<String>,
    /// The assumptions under which the target's claims hold, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assumptions: Option<String>,
    /// The kinds of fault in the schedule that break an assumption. Under them the target claims nothing, and a finding is
    /// expected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub beyond_assumptions: Vec<String>,
    /// The names of the invariants that were checked after every step of a simulated run. Their violations are in
    /// `findings`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub invariants: Vec<String>,
    /// The status values that nodes report in a real run. The `status` checker verifies their invariants.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reported: Vec<ReportedStatusField>,
    /// The hashes of the replicas after the final phase.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub states: Vec<StateHash>,
    /// Why the last query for a node's state failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state_error: Option<String>,
    /// What the nodes asserted, and which coverage points they never reached. Violations are in `findings`.
    #[serde(default, skip_serializing_if = "Assertions::is_empty")]
    pub assertions: Assertions,
    /// The messages of the load by their purpose. Only the simulator counts them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub messages: Option<ordalia_history::verdict::NetworkMessageCounts>,
    /// The messages of the whole run; absent unless all of them passed through the harness.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traffic: Option<crate::record::Traffic>,
}

impl RunInfo {
    /// The [controller delay](Self::controller_delay_us) above which a machine is overloaded. An idle machine has about 1 ms.
    pub const OVERLOAD_DELAY_US: u64 = 10_000;

    /// Returns true if the machine was too busy for the timing within a window to say anything about the system: the
    /// controller was late throughout the run, or stalled for more than a tenth of the window.
    pub fn was_overloaded_during(&self, window: Interval) -> bool {
        self.controller_delay_us > Some(Self::OVERLOAD_DELAY_US)
            || self.stalled_ns(window) > window.end_ns.saturating_sub(window.start_ns) / 10
    }

    /// Applies [`Self::was_overloaded_during`] to all phases of the run.
    pub fn was_overloaded(&self) -> bool {
        let end_ns = self.phases.last().map_or(0, |phase| phase.end_ns);
        self.was_overloaded_during(Interval { start_ns: 0, end_ns })
    }

    /// Returns how long the controller was stalled within a time window, in nanoseconds.
    pub fn stalled_ns(&self, window: Interval) -> u64 {
        let later = &self.stalls[self.stalls.partition_point(|stall| stall.end_ns <= window.start_ns)..];
        let mut total_ns = 0_u64;
        for stall in later.iter().take_while(|stall| stall.start_ns < window.end_ns) {
            let overlap_ns =
                stall.end_ns.min(window.end_ns).saturating_sub(stall.start_ns.max(window.start_ns));
            total_ns = total_ns.saturating_add(overlap_ns);
        }
        total_ns
    }

    /// Records the groups of the nodes, if there are several.
    #[must_use]
    pub fn with_groups(self, groups: &[ordalia_node::NodeGroup]) -> Self {
        let has_leader = groups.iter().any(|group| group.elects);
        Self { has_leader, groups: if groups.len() > 1 { groups.to_vec() } else { Vec::new() }, ..self }
    }

    /// Returns the node groups, even if there is only one.
    pub fn all_groups(&self) -> Vec<ordalia_node::NodeGroup> {
        if !self.groups.is_empty() {
            self.groups.clone()
        } else if self.has_leader {
            ordalia_node::NodeGroup::all_electing(self.nodes)
        } else {
            ordalia_node::NodeGroup::all_leaderless(self.nodes)
        }
    }

    /// Returns the name of a node's group, or `None` if all nodes are in one group.
    pub fn group_of(&self, node: NodeId) -> Option<&str> {
        self.groups.iter().find(|group| group.nodes.contains(&node)).map(|group| group.name.as_str())
    }

    /// Returns the name of a node's replica set. Terms, leaders and states are compared only within a replica
    /// set.
    pub fn replica_set_of(&self, node: NodeId) -> &str {
        let group = self.groups.iter().find(|group| group.nodes.contains(&node));
        group.map_or("", |group| group.replica_set.as_ref().unwrap_or(&group.name))
    }

    /// Returns true if a node can be the main leader: either it is in the first replica set that elects a
    /// leader, or there is only one group.
    pub fn elects_main_leader(&self, node: NodeId) -> bool {
        let main = self.groups.iter().find(|group| group.elects).and_then(|group| group.nodes.first());
        main.is_none_or(|member| self.replica_set_of(*member) == self.replica_set_of(node))
    }

    /// Reads a `run.json`.
    ///
    /// # Errors
    /// Fails if the file cannot be read, is malformed, or was stored by a newer version of Ordalia.
    pub fn read(file: &ConfinedPath) -> Result<Self, RecordError> {
        read_versioned(&RUN, file, "run settings")
    }

    /// Returns the number of client threads.
    pub fn concurrency(&self) -> usize {
        self.plan.real_concurrency().total(self.nodes)
    }

    /// Returns the offered rate in operations per second, or `None` if unlimited.
    pub fn rate(&self) -> Option<f64> {
        self.plan.real_rate().0
    }

    /// Returns how long clients kept invoking operations, in milliseconds, assuming that the run did not end
    /// early.
    pub fn load_duration_ms(&self) -> u64 {
        self.load_ms.unwrap_or(self.time_limit_ms())
    }

    /// Returns the planned duration of the load phase, in milliseconds.
    pub fn time_limit_ms(&self) -> u64 {
        span::in_ms(self.plan.time_limit())
    }

    /// Returns how long a client waits for a response, in milliseconds.
    pub fn client_timeout_ms(&self) -> u64 {
        span::in_ms(self.plan.real_client_timeout())
    }

    /// Returns the time limit for recovery after the last heal, in milliseconds.
    pub fn liveness_ms(&self) -> u64 {
        span::in_ms(self.plan.liveness())
    }

    /// Returns true if a violation stopped the run early, in which case some faults, the recovery and the
    /// final phase may be missing.
    pub fn has_failed_fast(&self) -> bool {
        self.plan.fail_fast && self.live_violation.is_some() && self.ended_early.is_none()
    }

    /// Records the budget of the checkers, so that judging the run again gives the same verdict.
    pub fn set_budget(&mut self, budget: &Budget) {
        self.plan.check_time = Some(budget.time);
        self.plan.check_memory = Some(budget.memory_bytes);
    }
}

/// The current version of the [run format](RUN). Any other number fails to deserialize, so an older run cannot be read without
/// its migrations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "u64", try_from = "u64")]
pub struct RunFormat;

impl From<RunFormat> for u64 {
    fn from(_: RunFormat) -> Self {
        RUN.current.into()
    }
}

impl TryFrom<u64> for RunFormat {
    type Error = ValueError;

    fn try_from(number: u64) -> Result<Self, ValueError> {
        if number == u64::from(Self) {
            Ok(Self)
        } else {
            Err(ValueError::Unknown(format!("unknown format {number}")))
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(content: &serde_json::Value) -> Result<RunInfo, RecordError> {
        let directory = tempfile::tempdir().unwrap();
        let file = ConfinedPath::new(directory.path()).join("run.json");
        file.write(content.to_string()).unwrap();
        RunInfo::read(&file)
    }

    #[test]
    fn a_run_in_a_newer_format_is_not_read() {
        let mut later = json!(RunInfo::default());
        assert_eq!(read(&later).unwrap(), RunInfo::default());
        later["format"] = json!(RUN.current + 1);
        assert!(matches!(read(&later), Err(RecordError::Version(_))));
    }

    #[test]
    fn a_damaged_run_in_this_format_is_malformed() {
        let damaged = json!({"version": "0.1.0", "format": RUN.current});
        assert!(matches!(read(&damaged), Err(RecordError::Shape { .. })));
    }
}
