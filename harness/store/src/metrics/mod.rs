//! Metrics of a run, and statistics over several runs.
//!
//! [`metrics`] computes the metrics of a recorded run: throughput, latency, availability, the recovery time after
//! each fault, and the number of messages and fsyncs. [`metrics_of`] does the same for a stored run. [`comparison`]
//! compares the runs of several systems, and [`statistics`] has the methods for that. `harness/docs/reference/comparing.md`
//! defines each metric.
//!
//! All functions are pure. This crate reads the record of a run, but runs nothing.

pub mod comparison;
pub mod curves;
mod elections;
mod faults;
mod kind;
mod latencies;
mod latency;
mod load;
mod proportion;
mod run;
pub mod statistics;
mod steady;
mod stored;

pub use faults::{FaultImpact, FaultTransition};
pub use kind::{MetricKind, MetricSummary};
pub use latencies::Latencies;
pub use latency::{Latency, PERCENTILES, Quantiles, quantiles};
pub use proportion::Proportion;
pub use run::{MAX_MEDIAN_LAG, MIN_GAP, Metrics, RunRecord, metrics};
pub use steady::SteadyState;
pub use stored::metrics_of;
