//! One test against real processes: set-up, load, faults, heal, final phase.
//!
//! [`run_test`] runs a test and records it in a directory. Then `ordalia_judge::judge_directory` reaches a
//! verdict from that directory alone. The system under test is a [`Target`](crate::target::Target), the operations come
//! from a [`Workload`](ordalia_generator::Workload). This crate depends on no particular target or workload.
//!
//! | directory | content |
//! |---|---|
//! | `run/` | the settings of a test, its phases in order, and its progress |
//! | `world/` | the running cluster: its addresses, start, status and heal |
//! | `load/` | the clients, which run the operations of a workload |
//! | `faults/` | the injectors, which carry out the decisions of the nemesis and collect evidence |
//! | `interactive/` | faults and operations that a person asks for |
//! | `service/` | the external service that nodes call over HTTP |
//! | `recording/` | the history, the log of the faults, and the logs of the nodes |
//! | `live_check/` | the check of the history while it grows |
//! | `blame/` | evidence of who has failed: the clients, the controller, or the nodes |
//! | [`target`] | the interface to a system under test |
//! | [`placement`] | where the nodes run: here, on hosts, in containers, or already |
//! | [`network`] | the links between the nodes |

mod blame;
pub mod doctor;
mod dry_run;
mod error;
mod faults;
mod interactive;
mod live_check;
mod load;
pub mod network;
pub mod placement;
mod recording;
mod run;
mod service;
pub mod target;
mod world;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use dry_run::{Section, dry_run};
pub use error::{NotReady, RunError};
pub use interactive::{Done, Order, OrderError, Orders, Remote};
pub use live_check::LiveCheck;
pub use ordalia_supervisor::FilePatterns;
pub use recording::recorder::Recorder;
pub use run::check::{check_rotate_leaders, check_test};
pub use run::node_state::{Health, NodeState};
pub use run::observer::{Observer, Progress, Silent};
pub use run::settings::TestSettings;
pub use run::{create_run, requirements, run_test};
pub use target::builtin::BuiltIn;
pub use world::PANICKED;
pub use world::live::Live;

/// Locks a mutex, and ignores poisoning: the data is consistent after every statement.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
