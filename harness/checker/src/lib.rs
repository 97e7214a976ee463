//! Checkers for linearizability, with a range of built-in models, and for other consistency properties.
//!
//! The `ordalia-checker` package is internal. Depend on `ordalia`, and use this API as `ordalia::checker`.
//!
//! To check a concurrent data structure, write a [`SequentialSpec`] model for it and record its operations with a
//! [`Recorder`].
//!
//! The checker interface and the verdict types are defined in `ordalia_history::verdict` and re-exported
//! here. Checkers are independent of processes, networks and targets.

mod components;
mod initial;
mod key_range;
pub mod linearizable;
pub mod models;
pub mod properties;
mod recorder;
mod shutdown;
pub mod transactions;

pub use initial::{ParseInitialValueError, initial_value};
pub use linearizable::{Linearizable, linearizability_checker};
pub use ordalia_history::verdict::{
    AvailabilityChecker, AvailabilityGap, Budget, Certificate, CheckProgress, Checker, CheckerInfo,
    CheckerInputs, CheckerScope, ClaimInfo, FaultRecovery, FindingCollector, History, HistoryView, Judgement,
    Message, Metric, MetricInputs, MetricUnit, RecoveryTimeChecker, ResponsesAfterFaults, TestVerdict,
    Verdict, VerdictCriteria, WRITING_TXN, certificate, clients, message, recoveries, wording,
};
pub use recorder::{PendingOperation, Recorder, SequentialSpec};
pub use shutdown::{abort_all_searches, is_shutting_down};

/// This crate's checkers, each with its name in verdicts and a short description.
pub const CHECKERS: [(&str, &str); 4] = [
    (
        "linearizable",
        "each operation appears to take effect atomically between its invocation and its completion",
    ),
    (
        "stats",
        "each operation type had enough responses and successes for a meaningful test, and reads \
         observed writes",
    ),
    (
        "availability",
        "measures the response rate and any periods of unavailability; never makes a run invalid",
    ),
    ("recovery", "measures how long each operation type took to succeed again after a fault was healed"),
];
