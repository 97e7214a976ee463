//! Static information about a target.

use std::path::PathBuf;
use std::time::Duration;

use ordalia_nemesis::{FaultCapabilities, FaultKind};
use ordalia_node::FaultModel;
use ordalia_store::record::{ReportedStatusField, TargetSettings};

use crate::FilePatterns;
use crate::placement::Site;
use crate::target::Wiring;

/// Information about a [`Target`](crate::target::Target) that is known before a run.
#[derive(Clone, Debug, Default)]
pub struct TargetInfo {
    /// The target's name, options and bugs, as they are stored in `run.json`.
    pub settings: TargetSettings,
    /// The request types that the target supports.
    pub supports: Vec<String>,
    /// The names of the guarantees that the target claims, such as `linearizable`. If a test specifies no claim, it
    /// uses the first of these that its workload supports.
    pub claims: Vec<String>,
    /// The fault kinds that can be injected into the target.
    pub faults: Vec<FaultKind>,
    /// Target-specific details of what the names in `--faults` mean, such as which kinds `all` includes.
    pub support: FaultCapabilities,
    /// What faults may do to the target's files.
    pub data: DataFaultPolicy,
    /// The target's fault assumptions and triggers.
    pub fault_model: FaultModel,
    /// The names of additional triggers that the target [detects
    /// itself](crate::target::Probes::wait_for_trigger).
    pub own_triggers: Vec<String>,
    /// The status fields that the nodes report, whose invariants can be checked.
    pub reported: Vec<ReportedStatusField>,
    /// Where the nodes run.
    pub site: Site,
    /// How the nodes are connected.
    pub wiring: Wiring,
    /// How long the nodes may take to start and to converge.
    pub timing: StartupTimeout,
    /// Whether to restart a node that exits on its own, as a service manager would. If false, such an exit is
    /// a finding.
    pub has_watchdog: bool,
    /// Whether concurrent tests would interfere with each other by sharing files or ports.
    pub is_exclusive: bool,
    /// Whether tests skip calibration and use the default timing, because their duration and faults are fixed
    /// by convention.
    pub skips_calibration: bool,
    /// Whether each client is a separate process, which limits how many clients a test can run.
    pub has_client_programs: bool,
    /// Whether each run should infer from the responses before the first fault which requests followers serve. False if
    /// the target declares that followers may reject requests.
    pub infers_follower_service: bool,
    /// A note to show the user before the run, such as why link faults are unavailable.
    pub note: Option<String>,
    /// The workload, the model and the checkers that come with the target.
    pub programs: ordalia_store::record::Programs,
}

impl TargetInfo {
    /// Returns the names of the triggers that can be observed in real processes.
    pub fn triggers(&self) -> Vec<String> {
        let polled = self.fault_model.triggers.iter().filter(|trigger| trigger.in_status.is_some());
        polled.map(|trigger| trigger.name.to_owned()).chain(self.own_triggers.clone()).collect()
    }
}

/// Restrictions on what faults may do to a target's files.
#[derive(Clone, Debug, Default)]
pub struct DataFaultPolicy {
    /// The files in a data directory that may be damaged.
    pub damaged_files: FilePatterns,
    /// Paths that are not node data and therefore must not be inside any data directory.
    pub foreign: Vec<PathBuf>,
    /// Whether a power loss preserves unsynced directory entries, unless the fault specifies otherwise.
    pub keeps_names: bool,
}

/// The startup time limits for a target's nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StartupTimeout {
    /// The maximum time for a node to become ready after it starts.
    pub start: Duration,
    /// Whether `start` is only a default. If so, the timeout is extended up to sixfold while the nodes keep
    /// writing to their logs.
    pub is_start_flexible: bool,
}

impl Default for StartupTimeout {
    fn default() -> Self {
        Self { start: Duration::from_secs(20), is_start_flexible: false }
    }
}
