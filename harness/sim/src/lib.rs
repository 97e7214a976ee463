//! The deterministic simulator, which runs the same nodes, clients and faults as a real test, on one thread
//! and in virtual time.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! [`simulate`] runs one test. Everything derives from a single seed, with no wall clock, threads or
//! unordered collections, so the same settings reproduce the same run event for event. Nodes are driven just
//! as the real host (`ordalia-host`) drives them: a persisted record is durable before any later effect
//! executes, and timers fire after queued messages.
//!
//! | module | purpose |
//! |---|---|
//! | `queue` | the totally ordered event queue |
//! | `world/` | the nodes, clients, faults and phases driven by that queue |
//! | `network`, `disk`, `clock` | the components that faults are injected into |
//! | `trace` | a run's events |
//! | `swarm`, `choices` | generates a test from a seed, and describes its sampled settings |
//! | `store`, `verdict` | writes the run directory, and computes the verdict |
//! | `shrink` | finds a smaller test that still fails |
//! | `testing` | utilities for testing nodes |
//!
//! # The simulator and the runner share their logic
//! Both use the same implementation of test phases (`ordalia-driver`), client routing (`generator::ClientRouting`),
//! leader detection (`nemesis`) and verdicts (the `judge` crate).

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

pub use choices::SampledSettings;
use ordalia_generator::Workload;
use ordalia_node::Node;
use ordalia_node::process::{Program, program};
pub use rng::Rng;
pub use run::{SimRun, SimStats, first_difference};
pub use settings::{Environment, Latency, SimSettings};
pub use shrink::{ShrinkAttempt, ShrinkBudget, SimShrinkResult, SimShrinkStopReason, shrink};
pub use store::{simulate_into, trace_until};
pub use swarm::Swarm;
pub use trace::{TraceEvent, TraceEventKind};
pub use world::options::check_options;

/// What to record in addition to the history. Each option costs time and memory, but none changes the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct RecordingOptions {
    /// Whether to sample the status of the nodes, five times per second.
    pub status: bool,
    /// Whether to record the trace of all events.
    pub trace: bool,
}

/// A function that simulates one kind of node. A target passes it to the command line.
pub type SimulateFn = fn(&SimSettings, &dyn Workload, RecordingOptions) -> SimRun;

/// Runs one test with nodes of type `N`.
pub fn simulate<N: Node>(
    settings: &SimSettings,
    workload: &dyn Workload,
    recording: RecordingOptions,
) -> SimRun {
    simulate_program(program::<N>(), settings, workload, recording)
}

/// Runs one test with the processes of any program.
pub fn simulate_program(
    program: &dyn Program,
    settings: &SimSettings,
    workload: &dyn Workload,
    recording: RecordingOptions,
) -> SimRun {
    world::World::new(program, settings, workload, recording).run()
}
