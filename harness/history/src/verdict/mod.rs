//! Verdicts and the checker interface.
//!
//! A [`Checker`] checks a [`History`] and returns a [`Judgement`], which consists of a [`Verdict`] (valid <
//! unknown < invalid) and its [`Finding`]s. A [`LinearizabilityChecker`] also produces detailed results and
//! proves them with a [`Certificate`]. The checkers in this crate measure outages and recovery. The pass
//! criteria are in the `ordalia-judge` crate. Consistency checkers are in the `ordalia-checker` crate, which
//! is slow to compile, or alongside the workloads that use them. Use [`FindingCollector`] and [`wording`] to write a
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
#[doc(hidden)]
pub mod text;
mod unit;
mod visualization;
#[doc(hidden)]
pub mod wording;

pub use availability::{AvailabilityChecker, AvailabilityGap, AvailabilityGapFinder, AvailabilityGapSummary};
pub use certificate::Certificate;
pub use checker::{Budget, Checker, CheckerInfo, CheckerInputs, EvidenceFile, TestVerdict};
pub use claim::{CheckedClaim, ClaimInfo, VerdictCriteria, WeakerClaimVerdicts};
pub use evidence::{LINEARIZATION, MINIMAL, evidence, examine_with_evidence};
pub use examination::{
    KeyLinearizabilityAnalysis, LinearizabilityAnalysis, LinearizabilityFailure, UnsupportedOperation,
};
pub use final_reads::{FinalReadResults, NodeFinalReads, ReplicaDivergence};
pub use finding::{
    Finding, FindingCollector, FindingEvidence, Interval, Message, MessagePart, MessageWriter,
};
pub use history::{CheckerScope, History, HistoryView, clients};
pub use judgement::Judgement;
pub use kind::{
    LONG_TXN, MULTI_KEY_TXN, READ_ONLY_TXN, WRITING_TXN, is_read_step, objects_read, objects_shown,
    only_reads, operation_kind, probe_kind, rows_read,
};
pub use lattice::Verdict;
pub use linearizability::LinearizabilityChecker;
pub use metric::{Metric, MetricDirection, MetricInputs, NetworkMessageCounts};
pub use online::{HistoryReloader, OnlineChecker, OnlineCheckerStatus};
pub use probed::{LivenessProbeOutcomes, LivenessProbeResults, NodeLivenessResults};
pub use progress::CheckProgress;
pub use quantile::quantile;
pub use recovery::{
    FaultRecovery, FaultRecoverySummary, RecoveryTimeChecker, ResponsesAfterFaults, recoveries,
};
pub use source::OperationSource;
pub use unit::MetricUnit;
pub use visualization::{KeyVisualization, LinearizabilityVisualization};

pub use self::core::{FailingSubhistory, ShrunkHistory};
pub use crate::message;
