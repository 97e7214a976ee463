//! Jepsen's generator combinators, as pure values.
//!
//! ```
//! use ordalia_history::Value;
//! use ordalia_generator::{Op, generators};
//!
//! let write = |number: u64| Op { f: "write", key: None, value: number.into() };
//! let writes = generators::ops((0..).map(write));
//! let paced = generators::stagger(1_000_000, 7, writes);
//! let test = generators::time_limit(60_000_000_000, paced);
//! # let _: Box<dyn ordalia_generator::Generator> = Box::new(test);
//! ```
//!
//! Times are in nanoseconds since the start of the phase.

mod bursts;
mod change;
mod choose;
mod closures;
mod final_phase;
mod keys;
mod per_client;
mod rotation;
mod sequence;
mod source;
#[cfg(test)]
mod testing;
mod threads;
mod timing;

pub use bursts::in_bursts;
pub use change::{filter, map, until_ok};
pub use choose::{any, flip_flop, mix};
pub use final_phase::final_phase;
pub use keys::{concurrent_keys, sequential_keys};
pub use per_client::{ClientGenerator, per_client};
pub use sequence::{chain, cycle, limit, phases, synchronize, then};
pub use source::{once, ops, repeat};
pub use threads::{each_thread, on_threads, reserve};
pub use timing::{delay, idle, sleep, stagger, time_limit};
