//! Verdicts and the checker interface.
//!
//! A [`Checker`] checks a [`History`] and returns a [`Judgement`], which consists of a [`Verdict`] (valid <
//! unknown < invalid) and its [`Finding`]s. A [`LinearizabilityChecker`] also produces detailed results and
//! proves them with a [`Certificate`]. The checkers in this crate measure outages and recovery. The pass
//! criteria are in the `ordalia-judge` crate. Consistency checkers are in the `ordalia-checker` crate, which
//! is slow to compile, or alongside the workloads that use them. Use [`Findings`] and [`wording`] to write a
//! custom checker.

mod availability;
pub mod certificate;
mod checker;
mod claim;
mod core;
pub mod details;
mod evidence;
mod examination;
mod final_reads;
mod finding;
mod history;
mod judgement;
mod kind;
mod lattice;
mod linearizability;
mod metric;
mod online;
mod probed;
mod progress;
mod quantile;
mod recovery;
mod source;
pub mod text;
mod unit;
mod visualization;
pub mod wording;

pub use availability::{Availability, Gap, Gaps, Unavailability};
pub use certificate::Certificate;
pub use checker::{Budget, Checker, CheckerInfo, EvidenceFile, Inputs, TestVerdict};
pub use claim::{ClaimInfo, Criteria, JudgedClaim, WeakerClaims};
pub use evidence::{LINEARIZATION, MINIMAL, evidence, examine_with_evidence};
pub use examination::{Examination, Failure, KeyExamination, Unsupported};
pub use final_reads::{Divergence, FinalReadResults, NodeReads};
pub use finding::{Facts, Finding, Findings, Interval, Message, MessageWriter, Part};
pub use history::{History, Scope, View, clients};
pub use judgement::Judgement;
pub use kind::{
    READ_ONLY_TXN, WRITING_TXN, is_read_step, objects_read, objects_shown, only_reads, operation_kind,
    rows_read,
};
pub use lattice::Verdict;
pub use linearizability::LinearizabilityChecker;
pub use metric::{Better, Measured, MessageCounts, Metric};
pub use online::{OnlineChecker, OnlineStatus, Reread};
pub use probed::{Attempts, Probed, ProbedNode};
pub use progress::Progress;
pub use quantile::quantile;
pub use recovery::{Answers, FaultRecovery, Recoveries, Recovery, recoveries};
pub use source::OperationSource;
pub use unit::Unit;
pub use visualization::{KeyVisualization, Visualization};

pub use self::core::{Core, Shrunk};
pub use crate::message;
