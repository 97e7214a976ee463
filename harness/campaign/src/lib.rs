//! Runs many tests as one batch.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! Every [`batch`] yields one [`Row`] per run, can be resumed from a journal, and can be divided into
//! [`shard`]s. The most general kind of batch is a campaign: a matrix of tests defined in a TOML file.
//!
//! | part | content |
//! |---|---|
//! | [`batch`] | the loop of every batch, with its budget and its journal |
//! | `cell`, `plan`, `expectation` | the tests of a campaign, and what they must show |
//! | `file/` | the TOML file |
//! | `catalog` | the interface to the targets, workloads and faults, to check the file |
//! | `executor` | the interface to run one test |
//! | `work` | the order of the tests, and when they end |
//! | `directory` | the stored campaign |
//! | `row`, `checker_verdict`, `outcome`, `detection`, `unreached`, `summary` | the results |
//! | `labels` | the short names under which cells are displayed |
//! | `division`, `scheduled` | the shards of a campaign, and the resources that a scheduler gives them |
//! | [`junit`] | the results of a batch as test cases |
//! | `gate` | the comparison with a baseline |
//! | [`shard`] | the results of tests that ran on several machines, and their merge |
//!
//! This crate depends on no particular target, workload or fault, and does not run tests itself.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests use temporary files"))]

pub mod batch;
mod catalog;
mod cell;
mod checker_verdict;
mod detection;
mod directory;
mod distinct;
mod division;
mod error;
mod executor;
mod expectation;
#[cfg(feature = "files")]
mod file;
pub mod format;
#[cfg(feature = "files")]
pub mod gate;
pub mod junit;
mod labels;
mod outcome;
mod plan;
mod row;
mod scheduled;
pub mod shard;
mod summary;
mod unreached;
mod work;

pub use catalog::PlanCatalog;
pub use cell::{Cell, Job};
pub use checker_verdict::{CheckerVerdict, Diagnosis, HARNESS, link_to_run, not_valid, not_valid_by_kind};
pub use detection::FirstDetection;
pub use directory::{CampaignDirectory, StoredCampaign};
pub use distinct::DistinctFinding;
pub use division::{CampaignSettings, ShardAllocation};
pub use error::CampaignError;
pub use executor::{JobExecutor, JobOutcome};
pub use expectation::Expectation;
#[cfg(feature = "files")]
pub use file::{FileError, file_schema, parse_plan, read_plan, read_schedulers};
pub use labels::CellLabels;
pub use outcome::{CampaignOutcome, CampaignStopReason};
pub use plan::{FailFast, Plan, PlanRecord};
pub use row::{Record, Row};
pub use scheduled::{KubernetesSettings, SchedulerSettings, SlurmSettings, WorkerResources};
pub use summary::{
    CellSummary, Finding, FirstOccurrence, GateOutcome, MedianEstimate, PlanId, Results, RunCounts, Summary,
};
pub use unreached::UnreachedCoveragePoints;
pub use work::{CampaignObserver, CampaignRunner, Limits, NextRound};
