//! Compares a campaign with a baseline, so that continuous integration fails only for a regression.
//!
//! A [`Baseline`] is a file that is kept with the code. It lists the known findings with their reasons, and the
//! share of answered operations, recovery time and latency of each cell over several repetitions. [`compare()`] compares a new run of the
//! campaign with it:
//!
//! - A new violation fails, and so does a verdict that became unknown.
//! - A known finding fails if it has a new kind, or if it is more frequent than chance explains.
//! - A known finding must be found again. If it is missing, either the defect was fixed, or the checks do not work
//!   any more.
//! - A metric fails if it is worse by more than the noise in the baseline ([`noise`]). If the machine was busier too, the
//!   result is unknown.
//!
//! [`markdown`], [`junit`] and [`annotations`] format the report. [`order`] decides which jobs run first if time is
//! limited.

pub mod annotations;
mod baseline;
mod cell_runs;
mod compare;
mod findings;
#[cfg(test)]
mod fixtures;
pub mod junit;
pub mod markdown;
mod metric;
pub mod noise;
pub mod order;
mod rates;
mod words;

pub use baseline::{Baseline, BaselineError, CellBaseline, KnownFinding, VERSION};
pub use cell_runs::CellRuns;
pub use compare::{Concern, GateReport, compare};
pub use metric::Metric;
