//! Checkers of properties: linearizability of many models, and other consistency properties.
//!
//! To check a concurrent data structure, write its [`Sequential`] model and give its operations to a [`Recorder`].
//!
//! The interface of all checkers and their verdicts are in the crate `ordalia_history::verdict`, and are exported here
//! as well. A checker knows nothing of processes, networks or targets.

mod components;
mod initial;
mod key_range;
pub mod linearizable;
pub mod models;
pub mod properties;
mod recorder;
mod shutdown;
pub mod transactions;

pub use initial::{NoValue, initial_value};
pub use linearizable::{Linearizable, linearizability_checker};
pub use ordalia_history::verdict::{
    Answers, Availability, Budget, Certificate, Checker, CheckerInfo, ClaimInfo, Criteria, FaultRecovery,
    Findings, Gap, History, Inputs, Judgement, Measured, Message, Metric, Progress, Recovery, Scope,
    TestVerdict, Unit, Verdict, View, WRITING_TXN, certificate, clients, message, recoveries, wording,
};
pub use recorder::{Pending, Recorder, Sequential};
pub use shutdown::{abort_all_searches, is_shutting_down};

/// The checkers of this crate: the name in a verdict, and a short description.
pub const CHECKERS: [(&str, &str); 4] = [
    ("linearizable", "each operation seems to take effect at one moment between invocation and completion"),
    (
        "stats",
        "each kind of operation was answered, and succeeded, often enough to prove something, and reads saw writes",
    ),
    ("availability", "how much was answered, and when nothing was; never invalid by itself"),
    ("recovery", "how soon after each heal each kind of operation succeeded again"),
];
