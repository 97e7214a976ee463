//! The facts about a target that are known before a run.

use std::path::PathBuf;
use std::time::Duration;

use ordalia_nemesis::{FaultKind, Support};
use ordalia_node::FaultModel;
use ordalia_store::record::{Reported, TargetSettings};

use crate::FilePatterns;
use crate::placement::Site;
use crate::target::Wiring;

/// The facts about a [`Target`](crate::target::Target) that are known before a run.
#[derive(Clone, Debug, Default)]
pub struct TargetInfo {
    /// The target's name, options and bugs, as they are stored in `run.json`.
    pub settings: TargetSettings,
    /// The types of request that the target supports.
    pub supports: Vec<String>,
    /// The names of the claims that it makes. A test without a claim takes the first one that its workload has.
    pub claims: Vec<String>,
    /// The kinds of fault that can be injected into the target.
    pub faults: Vec<FaultKind>,
    /// What the names of those kinds mean for it.
    pub support: Support,
    /// What faults may do to its files.
    pub data: DataInfo,
    /// The target's assumptions, and its triggers for faults.
    pub fault_model: FaultModel,
    /// The names of further triggers, which the target [watches itself](crate::target::Probes::wait_for_trigger).
    pub own_triggers: Vec<String>,
    /// What the nodes report of themselves, so that its invariants can be checked.
    pub reported: Vec<Reported>,
    /// Where the nodes run.
    pub site: Site,
    /// How the nodes are connected.
    pub wiring: Wiring,
    /// How long the nodes may take to start and to converge.
    pub timing: Timing,
    /// Whether a node that ends by itself is started again, as a service manager would. Otherwise its end is a finding.
    pub has_watchdog: bool,
    /// Whether two tests at a time would share files or ports, and so disturb each other.
    pub is_exclusive: bool,
    /// Whether its tests use the default timing instead of a calibration, because their length and their faults follow a convention.
    pub skips_calibration: bool,
    /// Whether each client is a process, so that a test cannot afford many of them.
    pub has_client_programs: bool,
    /// Whether each run observes what the followers serve. False if the target declares that they may refuse requests.
    pub infers_follower_service: bool,
    /// What the user should know before the run, such as why link faults are not possible.
    pub note: Option<String>,
    /// The workload, the model and the checkers that come with the target.
    pub programs: ordalia_store::record::Programs,
}

impl TargetInfo {
    /// The names of the triggers that can be observed in real processes.
    pub fn triggers(&self) -> Vec<String> {
        let polled = self.fault_model.triggers.iter().filter(|trigger| trigger.in_status.is_some());
        polled.map(|trigger| trigger.name.to_owned()).chain(self.own_triggers.clone()).collect()
    }
}

/// What faults may do to the files of a target.
#[derive(Clone, Debug, Default)]
pub struct DataInfo {
    /// The files in a data directory that may be damaged.
    pub damaged_files: FilePatterns,
    /// Paths that no data directory may contain, because they are no data.
    pub foreign: Vec<PathBuf>,
    /// Whether a power loss keeps the unsynced names in directories, unless its fault says otherwise.
    pub keeps_names: bool,
}

/// How long the nodes of a target may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    /// The longest time from the start of a node until it is ready.
    pub start: Duration,
    /// Whether `start` is only a default. Then the wait goes on as long as the nodes write to their logs, up to six times as long.
    pub is_start_flexible: bool,
}

impl Default for Timing {
    fn default() -> Self {
        Self { start: Duration::from_secs(20), is_start_flexible: false }
    }
}
