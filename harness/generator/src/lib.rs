//! Workloads: the [`Workload`] trait, and the [`Generator`]s that are known from Jepsen.
//!
//! This crate uses no clock, no global random numbers and no network. So the runner with real processes and the
//! simulator in virtual time use the same workloads. It does not depend on any target.

mod aimed_reads;
mod generator;
pub mod generators;
mod interpreter;
mod probe;
mod routing;
mod shape;
mod workload;

pub use aimed_reads::AimedReads;
pub use generator::{Context, Generator, Next, Op, Thread};
pub use interpreter::{Interpreter, Invocation, Poll, SuspendedLoad};
pub use probe::Probe;
pub use routing::Routing;
pub use shape::{Bursts, LoadShape, MAX_KEYS};
pub use workload::{Completion, Reply, Workload, WorkloadInfo, WorkloadSettings, unsupported};
