//! Compares a campaign with a baseline, so that continuous integration fails only for a regression.
//!
//! A [`Baseline`] is a file checked in alongside the code. For each cell, it records the timing used to
//! generate schedules, the known violations and why they are accepted, and per-seed metrics. [`compare()`]
//! checks a new run of the campaign against it:
//!
//! - A new violation fails the gate, even if it occurs in only one run.
//! - Native runs use the same schedules as the baseline, so they are compared seed by seed. A seed whose
//!   result changed is rerun, and the change is reported only if every run shows it. This applies to unknown
//!   verdicts, known violations and metrics ([`noise`]).
//! - In virtual time a rerun would be identical, but any code change reshuffles the seeds, so these cells are
//!   compared as statistical samples.
//! - A cell's runs pool their evidence, as in a campaign. An unmet requirement results in an unknown verdict.
//! - A known violation fails the gate if it becomes significantly more frequent. If it disappears, either the
//!   defect was fixed or the checks no longer work.
//!
//! [`markdown`], [`junit`] and [`annotations`] format the report. [`order`] decides which jobs run first if
//! time is limited.

pub mod annotations;
mod baseline;
mod cell_runs;
mod compare;
mod concern;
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
pub use compare::{CONFIRMATIONS, compare};
pub use concern::{GateIssue, GateReport};
pub use metric::Metric;
