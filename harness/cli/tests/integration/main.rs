//! The integration tests of this crate. They are one program, so that the crate is linked once.

#![allow(clippy::unwrap_used, reason = "a test may fail by panicking")]
#![allow(clippy::disallowed_methods, reason = "tests use temporary files")]

mod algorithms;
mod applicable;
mod batch_options;
mod campaign;
mod catalog;
mod check;
mod claims;
mod compare;
mod convert;
mod corpus;
mod coverage;
mod damaged;
mod dependencies;
mod deterministic;
mod effects;
mod elsewhere;
mod end_to_end;
mod errors;
mod formats;
mod gate;
#[cfg(feature = "grpc")]
mod grpc;
mod impostors;
mod isolation;
mod kernel_features;
mod limits;
mod live;
mod locks;
mod own_system;
mod ranges;
mod real;
mod refusals;
mod report;
mod requests;
mod results;
mod resuming;
mod rotate_leaders;
mod run;
mod scripts;
mod shards;
mod sim;
mod support;
mod targeted_reads;
mod transactions;
mod value_sizes;
mod verify;
mod viewing;
