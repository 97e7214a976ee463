//! The simulators of targets: ours, and others such as turmoil. All use the same schedules, workloads, checkers and shrinker.

use std::fmt::{self, Debug};

use ordalia_generator::Workload;
use ordalia_nemesis::{FaultCapabilities, FaultKind, Injector, TimedFault};
use ordalia_node::process::Program;
use ordalia_node::{NodeInfo, Topology};
use ordalia_sim::{RecordingOptions, SimRun, SimSettings, simulate_program};

use super::{Catalog, TargetEntry};

/// What a simulator can do.
#[derive(Clone, Debug)]
pub struct SimulatorCapabilities {
    /// The fault kinds that the simulator can inject.
    pub faults: Vec<FaultKind>,
    /// The supported fault variants, and the kinds that sweeps use.
    pub support: FaultCapabilities,
    /// The triggers that it observes for every target.
    pub triggers: &'static [&'static str],
    /// Whether the clocks of the nodes can drift apart.
    pub has_clock_drift: bool,
    /// Whether tests run in the calling process. Otherwise each test re-executes this binary, which creates
    /// its own workload.
    pub is_in_process: bool,
}

/// Runs the tests of one target in virtual time.
pub trait Simulator: Debug + Sync {
    /// Returns this simulator's capabilities.
    fn abilities(&self) -> SimulatorCapabilities;

    /// Simulates one test. An out-of-process simulator looks up the workload by `name`.
    ///
    /// # Errors
    /// Fails if the run provides no information about the system, for example because user code escaped the
    /// simulation.
    fn simulate(
        &self,
        settings: &SimSettings,
        name: &str,
        workload: &dyn Workload,
        recording: RecordingOptions,
    ) -> anyhow::Result<SimRun>;

    /// Returns the program of the nodes if this is our simulator, which can store a run while it simulates it.
    fn program(&self) -> Option<&'static dyn Program> {
        None
    }

    /// If [`simulate`](Self::simulate) spawned this process for this target and one of the catalog's
    /// workloads, runs that test and exits. Returns true if the process was spawned for a different test, and
    /// false in any other process.
    fn take_over(&self, _catalog: &Catalog) -> bool {
        false
    }
}

/// Our simulator, for one type of [`Node`](ordalia_node::Node).
pub(super) struct NodeSimulator(pub &'static dyn Program);

impl Debug for NodeSimulator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("NodeSimulator").finish_non_exhaustive()
    }
}

impl Simulator for NodeSimulator {
    fn program(&self) -> Option<&'static dyn Program> {
        Some(self.0)
    }

    fn abilities(&self) -> SimulatorCapabilities {
        SimulatorCapabilities {
            faults: Injector::kinds(&[Injector::Simulator]),
            support: FaultCapabilities::for_simulator(),
            triggers: &[
                TimedFault::MESSAGE,
                TimedFault::RESTART,
                TimedFault::ACKNOWLEDGED,
                TimedFault::DISK_WRITE,
            ],
            has_clock_drift: true,
            is_in_process: true,
        }
    }

    fn simulate(
        &self,
        settings: &SimSettings,
        _: &str,
        workload: &dyn Workload,
        recording: RecordingOptions,
    ) -> anyhow::Result<SimRun> {
        Ok(simulate_program(self.0, settings, workload, recording))
    }
}

impl TargetEntry {
    /// Creates the entry for a simulation-only target, with three nodes and no workloads.
    pub fn simulated(info: NodeInfo, topology: Topology, simulator: &'static dyn Simulator) -> Self {
        Self {
            info,
            topology,
            #[cfg(feature = "real")]
            host: None,
            #[cfg(feature = "real")]
            own_transport: None,
            #[cfg(feature = "real")]
            store: None,
            simulator,
            has_real_nodes: false,
            check_options: |_, _| Ok(()),
            workloads: &[],
            shown_by: &[],
            on_request: &[],
            shown_under: &[],
            claims: &[],
            nodes: 3,
        }
    }
}

#[doc(hidden)]
impl Catalog {
    /// Lets each simulator [take over](Simulator::take_over) this process. Returns true if the process was started for a test that
    /// is not in this catalog; the caller must then do nothing.
    pub fn hand_over(&self) -> bool {
        let mut is_for_another_test = false;
        for target in &self.targets {
            is_for_another_test |= target.simulator.take_over(self);
        }
        is_for_another_test
    }
}
