//! Runs one test against real processes: setup, load, faults, healing and the final phase.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! [`run_test`] runs a test and records it in a run directory, and `ordalia_judge::judge_directory` computes
//! the verdict from that directory alone. The system under test is a [`Target`](crate::target::Target), and
//! the operations come from a [`Workload`](ordalia_generator::Workload). This crate does not depend on any
//! particular target or workload.
//!
//! | directory | contents |
//! |---|---|
//! | `run/` | test settings, phases and progress reporting |
//! | `world/` | the running cluster: addresses, startup, status and healing |
//! | `load/` | the clients, which execute a workload's operations |
//! | `faults/` | the injectors, which execute the nemesis's decisions and collect evidence |
//! | `interactive/` | faults and operations requested interactively |
//! | `service/` | the external service that nodes call over HTTP |
//! | `recording/` | the history, the fault log, the controller's log and the node logs |
//! | `live_check/` | checking the history while the test runs |
//! | `blame/` | evidence for attributing failures to the clients, the controller or the nodes |
//! | [`compressed`] | the process in which a test runs on a compressed clock |
//! | [`target`] | the interface to a system under test |
//! | [`placement`] | where the nodes run: locally, on remote hosts, in containers or in an existing cluster |
//! | [`network`] | the links between the nodes |

mod blame;
pub mod compressed;
pub mod doctor;
mod dry_run;
mod error;
mod faults;
mod interactive;
mod live_check;
mod load;
pub mod network;
mod panics;
pub mod placement;
mod recording;
mod run;
mod service;
pub mod target;
mod world;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use dry_run::{Section, dry_run};
pub use error::{NotReadyReason, RunError};
pub use interactive::{
    CommandReceiver, CommandSender, InteractiveCommand, InteractiveError, InteractiveResponse,
};
pub use live_check::LiveCheck;
pub use ordalia_supervisor::{FilePatterns, InterceptOptions};
pub use panics::abort_tests_on_panic;
pub use recording::controller_log::ControllerLog;
pub use recording::recorder::Recorder;
pub use run::check::{check_rotate_leaders, check_test};
pub use run::node_state::{Health, NodeState};
pub use run::observer::{NoopObserver, Observer, Progress};
pub use run::settings::TestSettings;
pub use run::{RecordedTest, adopt_run, create_run, requirements, run_created, run_test};
pub use target::builtin::BuiltInTarget;
pub use world::PANICKED;
pub use world::kept::{KeptCluster, SharedCluster};
pub use world::live::LiveCluster;

/// Locks a mutex, ignoring poisoning. Callers must keep the data consistent after every statement.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
