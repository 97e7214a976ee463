//! `run.json`: the settings of a run, and how it went.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use ordalia_history::verdict::{Budget, Finding, Message, wording};
use ordalia_node::{Assertions, NodeId};
use serde::{Deserialize, Deserializer, Serialize};

use crate::record::{Ending, NodeLog, Reported, Retry, StateHash};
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

/// Where the nodes of a run were, if they were not children of the controller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placed {
    /// What kind of places they had.
    pub kind: PlacementKind,
    /// The host, the service or the address of each node, from the first one on.
    pub places: Vec<String>,
}

impl fmt::Display for Placed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is = match self.kind {
            PlacementKind::Hosts => "is on the host",
            PlacementKind::Containers => "is the service",
            PlacementKind::Running => "is already running at",
        };
        let each = self.places.iter().zip(1..).map(|(place, number)| format!("n{number} {is} {place}"));
        f.write_str(&Vec::from_iter(each).join(", "))
    }
}

/// A kind of place for nodes.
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

    /// Whether this is the final phase, which had another name in earlier versions.
    pub fn is_final(&self) -> bool {
        [Self::FINAL, "closing"].contains(&self.name.as_str())
    }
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

/// Reads the findings of a run. Earlier versions stored only a time and a sentence for each.
fn findings<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Finding>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected a finding with a property, a kind and a message")]
    enum Stored {
        Typed(Box<Finding>),
        Sentence { property: String, kind: String, time: u64, reason: String },
    }
    let typed = |stored| match stored {
        Stored::Typed(finding) => *finding,
        Stored::Sentence { property, kind, time, reason } => {
            Finding::violation(&property, &kind, Message::from(reason).with([wording::at(time)]))
        }
    };
    Ok(Vec::deserialize(deserializer)?.into_iter().map(typed).collect())
}

/// A process that ended by itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeDeath {
    /// When the end of the process was noticed, in nanoseconds since the start of the load.
    #[serde(deserialize_with = "bounded")]
    pub time: u64,
    /// The node, by name.
    pub node: String,
    /// The exit status, signal or panic that ended the process.
    pub how: Ending,
    /// The last lines of the node's log.
    #[serde(default)]
    pub log_tail: Vec<String>,
}

/// The content of `run.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RunInfo {
    /// The version of Ordalia that made the run.
    pub version: String,
    /// The CRC-32 of the executable's build ID, in hexadecimal. It distinguishes builds of the same version.
    pub binary: String,
    /// True if an unoptimised program made this real run, so that its latencies are too high. Always false in the simulator.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unoptimised: bool,
    /// The command that repeats the run.
    pub command: String,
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
    /// The number of client threads.
    pub concurrency: usize,
    /// The target rate in operations per second; absent for no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<f64>,
    /// The number of objects in use at a time; absent for that of the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<u64>,
    /// The length of written values, in bytes; absent for that of the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_bytes: Option<u64>,
    /// The most reads and writes in one transaction; absent for the default of the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_txn_length: Option<u64>,
    /// The most writes of one key; absent for the default of the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_writes_per_key: Option<u64>,
    /// The duration of the load, in milliseconds.
    pub time_limit_ms: u64,
    /// How long a client waits for an answer, in milliseconds.
    pub client_timeout_ms: u64,
    /// The names of the fault profile; `schedule` if a schedule was given; empty for no faults.
    pub faults: Vec<String>,
    /// Whether the seed of a real run has chosen the kinds of fault, and not the user.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_drawn_kinds: bool,
    /// The mean time between faults, in milliseconds.
    pub fault_interval_ms: u64,
    /// Whether the nodes were connected through proxies.
    pub proxied: bool,
    /// Whether each node had a network namespace instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub namespaces: bool,
    /// Where the nodes were; absent if they were children of the controller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placed: Option<Placed>,
    /// The file that describes the target, as it was named on the command line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target_file: Option<String>,
    /// The workload, the model and the checkers that this file names.
    #[serde(default, skip_serializing_if = "crate::record::Programs::is_empty")]
    pub programs: crate::record::Programs,
    /// The time limit for the recovery after the last heal, in milliseconds; absent in runs of earlier versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub liveness_ms: Option<u64>,
    /// The time limit of the checkers, in milliseconds; absent for the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_time_ms: Option<u64>,
    /// The memory limit of the checkers, in bytes; absent for the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_memory_bytes: Option<u64>,
    /// Whether the run was to end at its first violation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fail_fast: bool,
    /// Whether each node of a real run was to lead in turn in the final phase.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub leaders_in_turn: bool,
    /// The nodes that then led after a round of final reads, in that order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub final_leaders: Vec<NodeId>,
    /// Whether the run was to read acknowledged writes back from the nodes that may have missed them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub aimed_reads: bool,
    /// The number of these reads in a real run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reads_aimed: Option<u64>,
    /// Whether the run was simulated, with virtual time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub simulated: bool,
    /// The phases that were reached.
    #[serde(default)]
    pub phases: Vec<Phase>,
    /// The recovery after the faults; absent if the run ended before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heal: Option<HealInfo>,
    /// What each node served after the final phase. Absent if the cluster did not recover, if the load invoked no
    /// operation, and in runs of earlier versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub probe: Option<ordalia_history::verdict::Probed>,
    /// The processes that ended by themselves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deaths: Vec<NodeDeath>,
    /// The same for a target with a watchdog, which started them again. They are no findings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restarts: Vec<NodeDeath>,
    /// Violations that were found during the run, and not by a checker of the history.
    #[serde(default, deserialize_with = "findings", skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Finding>,
    /// The first violation that a checker found in the history while it grew.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live_violation: Option<Finding>,
    /// The times at which the controller was stopped or overloaded, in order. Clients, proxies and probes did not run then.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stalls: Vec<ordalia_history::verdict::Interval>,
    /// The requests that had timed out, and were sent again with more time. Only external systems get them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub retries: Vec<Retry>,
    /// The names of the nodes that still answered when their processes had been killed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub survivors: Vec<String>,
    /// The names of the nodes that still had damaged data at the end. They may rightly stop, or refuse requests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub damaged: Vec<String>,
    /// The nodes that their supervisors may have treated as no real machine does, by name. Each has a sentence that says how.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub interference: BTreeMap<String, String>,
    /// The logs of the nodes that accept connections and never answer, if the cluster never worked. Those with a traceback
    /// come first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unresponsive: Vec<NodeLog>,
    /// Why the run ended early, if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_early: Option<String>,
    /// The assumptions under which the target's claims hold, in words; absent in runs of earlier versions.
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
    /// What the nodes of a real run report of themselves. The judgement `status` checks its invariants.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reported: Vec<Reported>,
    /// The hashes of the replicas after the final phase.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub states: Vec<StateHash>,
    /// Why a node gave no state when it was last asked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state_error: Option<String>,
    /// What the nodes asserted, and which coverage points they never reached. Violations are in `findings`.
    #[serde(default, skip_serializing_if = "Assertions::is_empty")]
    pub assertions: Assertions,
    /// The messages of the load by their purpose. Only the simulator counts them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub messages: Option<ordalia_history::verdict::MessageCounts>,
    /// The messages of the whole run; absent unless all of them passed through the harness.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traffic: Option<crate::record::Traffic>,
}

impl RunInfo {
    /// The budget of the checkers. It is recorded so that judging the run again gives the same verdict.
    pub fn budget(&self) -> Budget {
        let default = Budget::default();
        Budget {
            time: self.check_time_ms.map_or(default.time, Duration::from_millis),
            memory_bytes: self.check_memory_bytes.unwrap_or(default.memory_bytes),
        }
    }

    /// Whether a violation has ended the run during its load. Then it has no recovery and no final phase.
    pub fn has_failed_fast(&self) -> bool {
        self.fail_fast && self.live_violation.is_some() && self.heal.is_none() && self.ended_early.is_none()
    }

    /// Records the budget of the checkers.
    pub fn set_budget(&mut self, budget: &Budget) {
        self.check_time_ms = Some(u64::try_from(budget.time.as_millis()).unwrap_or(u64::MAX));
        self.check_memory_bytes = Some(budget.memory_bytes);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_findings_of_an_earlier_version_keep_their_time_and_sentence() {
        let mut stored = json!(RunInfo::default());
        stored["findings"] =
            json!([{"property": "vote-rule", "kind": "broken", "time": 7, "reason": "n1 voted twice"}]);
        let [finding] = &RunInfo::deserialize(stored).unwrap().findings[..] else { panic!("one finding") };
        assert_eq!((finding.time_ns(), finding.to_string()), (Some(7), "n1 voted twice".to_owned()));
    }
}
