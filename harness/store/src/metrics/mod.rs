//! Figures of a run, and statistics over several runs.
//!
//! [`figures`] computes the figures of a recorded run: throughput, latency, availability, the recovery time after
//! each fault, and the number of messages and fsyncs. [`figures_of`] does the same for a stored run. [`comparison`]
//! compares the runs of several systems, and [`statistics`] has the methods for that. `harness/docs/comparing.md`
//! defines each figure.
//!
//! All functions are pure. This crate reads the record of a run, but runs nothing.

pub mod comparison;
pub mod curves;
mod faults;
mod figures;
mod latency;
mod load;
pub mod statistics;
mod stored;

pub use faults::{AfterFault, Mark};
pub use figures::{Figures, MIN_GAP, RunRecord, figures};
pub use latency::{Latency, Quantiles, quantiles};
pub use stored::{MeasureError, figures_of};
