//! The settings of one test.

use std::path::PathBuf;
use std::time::Duration;

use ordalia_generator::{LoadShape, WorkloadSettings};
use ordalia_nemesis::Schedule;
use ordalia_store::plan::TestPlan;
use serde::{Deserialize, Serialize};

use crate::SharedCluster;

/// All settings of one test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TestSettings {
    /// The test plan. Unset values use the defaults for real processes, and only the first seed is used.
    pub plan: TestPlan,
    /// The fault schedule, which also determines the number of nodes.
    pub schedule: Schedule,
    /// The results directory, which contains all runs.
    pub results: PathBuf,
    /// The command that reproduces the test.
    pub command: String,
    /// True if the user has consented to the [hazards](Self::hazards) of this test.
    pub allows_hazards: bool,
    /// Whether the fault kinds were chosen at random rather than by the user. If so, a kind that has no effect does not
    /// prevent the test from passing.
    pub has_sampled_kinds: bool,
    /// Whether the target declares that it has no failover, or is not replicated. The plan's failover time does not
    /// affect this.
    pub lacks_failover: bool,
    /// The request types that the target file declares but the workload does not send.
    #[serde(default)]
    pub unsent_requests: Vec<String>,
    /// Whether the run is a calibration. If so, it waits up to the plan's `recovery-time` for the cluster to
    /// recover from each fault, and the load phase ends as soon as a wait times out, a node exits or the
    /// preload fails.
    pub is_calibration: bool,
    /// Set if the system's speed is unknown, so that the plan's liveness limit is only an upper bound. Once the system
    /// has recovered, the limit is reduced in proportion to the time taken so far, but not below this value.
    #[serde(default)]
    pub min_liveness: Option<Duration>,
    /// Present if the cluster may have served earlier tests, and stays up for later ones if it is healthy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<SharedCluster>,
}

impl TestSettings {
    /// Returns the seed for all random choices.
    pub fn seed(&self) -> u64 {
        self.plan.seeds.get(0).unwrap_or_default()
    }

    /// Returns the test's workload settings.
    pub fn workload(&self) -> WorkloadSettings {
        let first_key = self.cluster.as_ref().map_or(0, |cluster| cluster.first_key);
        WorkloadSettings {
            seed: self.seed(),
            threads: self.threads(),
            nodes: self.schedule.nodes,
            rate: self.plan.real_rate().0,
            shape: LoadShape { first_key, ..self.plan.load_shape() },
        }
    }

    /// Returns whether a fault may outlast its planned end in order to await a failover. It may not if the user has fixed the
    /// length of the load or of the faults, or if the schedule is from a file. A replay thus has the durations of its original.
    pub(crate) fn awaits_failovers(&self) -> bool {
        self.schedule.tail_ms.is_some() && self.plan.schedule.is_none() && self.plan.fault_duration.is_none()
    }

    /// The number of client threads.
    pub(crate) fn threads(&self) -> usize {
        self.plan.real_concurrency().total(self.schedule.nodes)
    }

    /// How long nodes may take to shut down before they are killed.
    pub(crate) const STOP_GRACE: Duration = Duration::from_secs(2);

    /// How long to wait for a leader before starting the load.
    pub(crate) const SETTLE_LIMIT: Duration = Duration::from_secs(10);
}
