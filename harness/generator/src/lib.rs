//! The [`Workload`] trait and Jepsen-style [`Generator`]s.
//!
//! The `ordalia-generator` package is internal. Depend on `ordalia`, and use this API as `ordalia::generator`.
//!
//! This crate does not use clocks, global randomness or the network, so the same workloads run against real
//! processes and in the simulator. It does not depend on any target.
//!
//! # Operations do not depend on replies
//! The kind, key and value of a load's nth operation depend only on the seed and n. The same seed therefore
//! produces the same operations however the cluster responds; only an operation's client and timing can
//! differ. The exception is per-client generators, such as [`generators::per_client`], whose operations
//! depend on earlier results.

mod convergence;
mod final_reads;
mod generator;
pub mod generators;
mod interpreter;
mod probe;
mod routing;
mod sessions;
mod settle;
mod shape;
mod targeted_reads;
mod workload;

pub use convergence::{ConvergenceReads, MAX_COPIES};
pub use final_reads::FinalReadRound;
pub use generator::{Context, Generator, NextOp, Op, Thread};
pub use interpreter::{Interpreter, InterpreterAction, Invocation, SuspendedLoad};
pub use probe::LivenessProbe;
pub use routing::ClientRouting;
pub use settle::{Settle, Settled};
pub use shape::{Bursts, LoadShape, LoadShapeError, MAX_KEYS, MAX_TXN_LENGTH, MAX_WRITES_PER_KEY};
pub use targeted_reads::StaleReadProbes;
pub use workload::{
    Completion, DEFAULT_CLAIM, FinalReadBacklog, ReplicaAgreement, Reply, ValueSizeSupport, Workload,
    WorkloadInfo, WorkloadSettings, unsupported,
};
