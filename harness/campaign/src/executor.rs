//! The interface for running a job, implemented by the crate that provides the targets and workloads.

use ordalia_node::BoxError;
use ordalia_store::record::DiskFull;

use crate::{Cell, Job, Row};

/// The outcome of a job.
#[derive(Clone, Debug, PartialEq)]
pub enum JobOutcome {
    /// The job is done. This includes a test that could not be completed: [`Row::failed`].
    Done(Box<Row>),
    /// The job was interrupted and will be rerun. Its run directory, if any, is marked as having ended early.
    Interrupted(Option<String>),
    /// The results disk is full. The campaign stops, and reruns the job when it is resumed.
    DiskFull(DiskFull),
}

/// Runs jobs, possibly several concurrently on separate threads.
pub trait JobExecutor: Sync {
    /// Runs one job. Once the run directory is created, calls `recording` with its path relative to the
    /// results directory.
    fn execute(&self, cell: &Cell, job: Job, recording: &(dyn Fn(&str) + Sync)) -> JobOutcome;

    /// Marks a run as abandoned after its controller died. `directory` comes from the journal and is relative
    /// to the results directory.
    ///
    /// # Errors
    /// Fails if the directory is outside the results directory or cannot be written.
    fn abandon(&self, directory: &str) -> Result<(), BoxError>;

    /// Returns the result of an abandoned run if what it recorded already shows a violation. Repeating such a job could hide
    /// an intermittent bug.
    fn recover_violation(&self, cell: &Cell, seed: u64, directory: &str) -> Option<Row>;
}
