//! One test against real processes: set-up, load, faults, heal, final phase.
//!
//! [`run_test`] runs a test and records it in a directory. Then [`judge_directory`](ordalia_store::record::judge_directory) reaches a
//! verdict from that directory alone. The system under test is a [`Target`](crate::target::Target), the operations come
//! from a [`Workload`](ordalia_generator::Workload). This crate depends on no particular target or workload.
//!
//! | part | content |
//! |---|---|
//! | `test` | the phases, in order |
//! | `world` | the processes, ports and links of one test |
//! | `load`, `clients` | the clients, which run the operations of a workload |
//! | `recorder`, `journal` | the history, and the log of the faults |
//! | `faults/` | the injectors, which carry out the decisions of the nemesis and collect evidence |
//! | `interactive/` | faults and operations that a person asks for |
//! | `monitor` | polls the status of the nodes |
//! | `external/` | the external service that nodes call over HTTP |
//! | `disks` | the number of fsync calls of the nodes |
//! | `audit`, `stalls`, `stopped`, `timeouts`, `unresponsive` | evidence of who is to blame: the clients, the controller, or the nodes |
//! | `heal` | heals all faults and checks that the cluster recovers |

mod audit;
mod builtin;
mod clients;
mod counts;
mod disks;
pub mod doctor;
mod error;
mod external;
mod faults;
mod heal;
mod interactive;
mod journal;
mod live;
mod load;
mod logs;
mod monitor;
pub mod network;
mod node_state;
mod observer;
pub mod placement;
mod recorder;
mod settings;
mod stalls;
mod stopped;
pub mod target;
mod test;
mod timeouts;
mod unresponsive;
mod wires;
mod world;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use builtin::BuiltIn;
pub use error::{NotReady, RunError};
pub use interactive::{Done, Order, OrderError, Orders, Remote};
pub use live::Live;
pub use node_state::{Health, NodeState};
pub use observer::{Observer, Progress, Silent};
pub use recorder::Recorder;
pub use settings::TestSettings;
pub use test::{check_test, run_test};
pub use world::PANICKED;

/// Locks a mutex, and ignores poisoning: the data is consistent after every statement.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
