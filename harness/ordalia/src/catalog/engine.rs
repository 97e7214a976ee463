//! Other simulators than ours, such as turmoil, below the same schedules, workloads, checkers and shrinker.

use std::fmt::Debug;

use ordalia_nemesis::FaultKind;
use ordalia_node::{NodeInfo, Topology};
use ordalia_sim::{SimRun, SimSettings, Simulate, Watch};

use super::{Catalog, TargetEntry};

/// What simulates the nodes of a target.
#[derive(Clone, Copy, Debug)]
pub enum Simulator {
    /// Our own simulator, for a [`Node`](ordalia_node::Node).
    Own(Simulate),
    /// Another simulator. Such a target has no real processes.
    Engine(&'static dyn Engine),
}

/// A simulator that runs each test in a new process of this program.
pub trait Engine: Debug + Sync {
    /// The kinds of fault that it can inject, in their [coarse](ordalia_nemesis::Support::is_coarse) form.
    fn faults(&self) -> &[FaultKind];

    /// Simulates one test with the workload of this name.
    ///
    /// # Errors
    /// Fails if the run says nothing about the system, for example because the user's code has left the simulation.
    fn simulate(&self, settings: &SimSettings, workload: &str, watch: Watch) -> anyhow::Result<SimRun>;

    /// If [`simulate`](Self::simulate) has started this process for this target and a workload of the catalog, runs that
    /// test and ends the process. Returns true if it was started for another test, and false in any other process.
    fn take_over(&self, catalog: &Catalog) -> bool;
}

impl TargetEntry {
    /// Creates the entry of a target that another engine simulates. It has no workloads yet, and three nodes.
    pub fn of_engine(info: NodeInfo, topology: Topology, engine: &'static dyn Engine) -> Self {
        Self {
            info,
            topology,
            #[cfg(feature = "real")]
            host: None,
            #[cfg(feature = "real")]
            own_transport: None,
            #[cfg(feature = "real")]
            store: None,
            simulator: Simulator::Engine(engine),
            check_options: |_, _| Ok(()),
            workloads: &[],
            shown_by: &[],
            shown_under: &[],
            claims: &[],
            nodes: 3,
        }
    }

    /// The engine of the target, unless our own simulator runs it.
    pub fn engine(&self) -> Option<&'static dyn Engine> {
        match self.simulator {
            Simulator::Own(_) => None,
            Simulator::Engine(engine) => Some(engine),
        }
    }
}

impl Catalog {
    /// Lets each engine [take over](Engine::take_over) this process. Returns true if the process was started for a test that
    /// is not in this catalog; the caller must then do nothing.
    pub fn hand_over(&self) -> bool {
        let engines = self.targets.iter().filter_map(TargetEntry::engine);
        engines.filter(|engine| engine.take_over(self)).count() > 0
    }
}
