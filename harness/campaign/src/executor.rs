//! The interface to run a job. The crate with the targets and workloads implements it.

use ordalia_node::BoxError;

use crate::{Cell, Job, JobResult};

/// The outcome of a job.
#[derive(Clone, Debug, PartialEq)]
pub enum JobOutcome {
    /// The job is done. This includes a test that could not be completed: [`JobResult::failed`].
    Done(Box<JobResult>),
    /// The job was interrupted, and will be run again. If it has left a directory, that is marked as ended early.
    Interrupted(Option<String>),
}

/// Runs jobs. Several may run at once, each on its own thread.
pub trait JobExecutor: Sync {
    /// Runs one job. `recording` is called with the run's directory, relative to the directory of results, when it is
    /// created.
    fn execute(&self, cell: &Cell, job: Job, recording: &(dyn Fn(&str) + Sync)) -> JobOutcome;

    /// The command that repeats a job.
    fn repeat(&self, cell: &Cell, job: Job) -> String;

    /// Marks the directory of a run whose controller died. `directory` is from the journal, relative to the directory of results.
    ///
    /// # Errors
    /// Fails if the directory is outside of the results, or cannot be written.
    fn abandon(&self, directory: &str) -> Result<(), BoxError>;
}
