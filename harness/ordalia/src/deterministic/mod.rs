//! Runs tests in the deterministic engine, as selected by the `deterministic` setting.
//!
//! # The runner itself is the first [guest](crate::guest)
//! This process starts an engine, which re-executes this binary to run the test as usual. Clients, workloads,
//! supervisors and target files therefore work unchanged. The run is checked outside the engine, where
//! checker time limits elapse normally.
//!
//! | module | purpose |
//! |---|---|
//! | `job` | the guest's input: the test and its environment |
//! | `environment` | selects the environment variables |
//! | `session` | monitors one engine from outside |
//! | `record` | stores a run, and confirms a finding by rerunning it |
//! | `timeline` | merges logs, traffic, operations and faults into one trace |
//! | `repeat` | replays a stored run, and stops it for a debugger |
//!
//! A run's `engine` directory contains the job, the inputs and the system call trace.

mod environment;
mod job;
mod record;
mod replay;
mod session;
mod timeline;

pub use ordalia_deterministic::serve as serve_engine;
pub(crate) use record::{prove, record};
pub use replay::{OriginalRun, ReplayStopPoint, StoppedReplay};
pub use session::probe;

/// The hidden command with which a program starts the engine. It must call [`serve_engine`].
pub const ENGINE_COMMAND: &str = "engine";
