//! Test plans, stored runs and the metrics derived from them. This crate does not run tests.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! | module | contents |
//! |---|---|
//! | [`plan`] | a test's settings, and the command that reproduces it |
//! | [`record`] | the files in a run directory |
//! | [`format`](mod@format) | the versions of stored files, and their migrations |
//! | [`metrics`] | per-run metrics, and statistics across runs |
//!
//! # Why run files have their own crate
//! The runner writes these files, and reports, comparisons and the simulator also read or write them. None of
//! those components should have to depend on another just for file names.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests use temporary files"))]

pub mod format;
pub mod metrics;
pub mod plan;
pub mod record;
