//! Workloads: the [`Workload`] trait, and the [`Generator`]s that are known from Jepsen.
//!
//! This crate uses no clock, no global random numbers and no network. So the runner with real processes and the
//! simulator in virtual time use the same workloads. It does not depend on any target.
//!
//! # Operations do not depend on replies
//! The kind, key and value of the n-th operation of a load depend only on the seed and n. So the same seed gives the same
//! operations, whatever the cluster replies. Only the client and the time of an operation can differ. The exception is a
//! generator for each client, such as [`generators::per_client`], whose operations follow from the results of earlier ones.

mod convergence;
mod final_reads;
mod generator;
pub mod generators;
mod interpreter;
mod probe;
mod routing;
mod shape;
mod targeted_reads;
mod workload;

pub use convergence::{Agreement, Backlog, Convergence, MAX_COPIES};
pub use final_reads::FinalReads;
pub use generator::{Context, Generator, Next, Op, Thread};
pub use interpreter::{Interpreter, Invocation, Poll, SuspendedLoad};
pub use probe::Probe;
pub use routing::Routing;
pub use shape::{Bursts, LoadShape, MAX_KEYS, MAX_TXN_LENGTH, MAX_WRITES_PER_KEY, ShapeError};
pub use targeted_reads::TargetedReads;
pub use workload::{Completion, DEFAULT_CLAIM, Reply, Workload, WorkloadInfo, WorkloadSettings, unsupported};
