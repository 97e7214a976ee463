//! The deterministic simulator: the same nodes, clients and faults as with real processes, in one thread and in virtual
//! time.
//!
//! [`simulate`] runs one test. Everything derives from one seed: there is no wall clock, no thread, and no collection
//! without a fixed order. So the same settings give the same run, event by event. Nodes are driven as by the real host
//! (`ordalia-host`): a persisted record is durable before any later effect is executed, and timers fire after the
//! messages that waited.
//!
//! | part | content |
//! |---|---|
//! | `queue` | the event queue, in a total order |
//! | `world/` | nodes, clients, faults and phases, driven by that queue |
//! | `network`, `disk`, `clock` | the parts into which faults are injected |
//! | `trace` | the events of a run |
//! | `swarm`, `choices` | the test that a seed selects, and what it drew in words |
//! | `store`, `verdict` | the run as a directory, and its verdict |
//! | `shrink` | a smaller test that still fails |
//! | `testing` | tools for tests of nodes |
//!
//! # The simulator and the runner share their decisions
//! There is only one implementation of the phases (`ordalia-driver`), of the choice of a node by clients (`generator::Routing`), of finding the leader (in
//! `nemesis`), and of what a run proves (the crate `judge`).

mod choices;
mod clock;
mod disk;
mod late;
mod network;
mod panics;
mod queue;
mod rng;
mod run;
mod settings;
mod shrink;
mod store;
mod swarm;
pub mod testing;
mod trace;
mod verdict;
mod world;

pub use choices::Choices;
use ordalia_generator::Workload;
use ordalia_node::Node;
use ordalia_node::process::{Program, program};
pub use rng::Rng;
pub use run::{Effort, SimRun, first_difference};
pub use settings::{Environment, Latency, SimSettings};
pub use shrink::{ShrinkBudget, ShrinkEnd, Shrunk, Tried, shrink};
pub use swarm::Swarm;
pub use trace::{Happened, TraceEvent};
pub use world::options::check_options;

/// What to record in addition to the history. Each option costs time and memory, but none changes the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Watch {
    /// Whether to sample the status of the nodes, five times per second.
    pub status: bool,
    /// Whether to record the trace of all events.
    pub trace: bool,
}

/// A function that simulates one kind of node. A target passes it to the command line.
pub type Simulate = fn(&SimSettings, &dyn Workload, Watch) -> SimRun;

/// Runs one test with nodes of type `N`.
pub fn simulate<N: Node>(settings: &SimSettings, workload: &dyn Workload, watch: Watch) -> SimRun {
    simulate_program(program::<N>(), settings, workload, watch)
}

/// Runs one test with the processes of any program.
pub fn simulate_program(
    program: &dyn Program,
    settings: &SimSettings,
    workload: &dyn Workload,
    watch: Watch,
) -> SimRun {
    world::World::new(program, settings, workload, watch).run()
}
