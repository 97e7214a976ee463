//! Tests in the deterministic engine: the setting `deterministic`.
//!
//! # The runner itself is the first guest
//! This process starts an engine, and the engine starts this program again, which then runs the test as it always does. So clients,
//! workloads, supervisors and target files need no second version. The run is judged outside, because inside the time limit
//! of a checker would hardly advance.
//!
//! | module | does |
//! |---|---|
//! | `job` | what the guest is given: the test, and the environment |
//! | `environment` | chooses the environment variables |
//! | `guest` | runs the test inside, and reports its progress |
//! | `session` | follows one engine from outside |
//! | `record` | stores a run, and proves a finding by running it again |
//! | `timeline` | merges the logs, the traffic, the operations and the faults into one trace |
//! | `repeat` | repeats a stored run, and stops it for a debugger |
//!
//! The directory `engine` of a run has the job, the inputs and the trace of system calls.

mod environment;
mod guest;
mod job;
mod record;
mod repeat;
mod secrets;
mod session;
mod timeline;

pub use guest::serve_guest;
pub use ordalia_deterministic::serve as serve_engine;
pub(crate) use record::{prove, record};
pub use repeat::{Original, StopAt, Stopped};
pub use session::probe;

/// The hidden commands with which a program starts the engine, and the engine starts the program. They must call [`serve_engine`]
/// and [`serve_guest`].
pub const ENGINE_COMMAND: &str = "engine";
/// See [`ENGINE_COMMAND`].
pub const GUEST_COMMAND: &str = "guest";
