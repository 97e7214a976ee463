//! The interface of checkers that follow a history while it grows.

use crate::verdict::{EvidenceFile, Finding, History, Judgement};
use crate::{Operation, Value};

/// Reloads the operations on the given keys as a history whose events keep their original indices. Returns
/// `None` if this is not possible.
pub type HistoryReloader<'a> = dyn Fn(&[Option<Value>]) -> Option<History> + 'a;

/// The progress of an [`OnlineChecker`].
#[derive(Clone, Debug, Default, PartialEq)]
pub struct OnlineCheckerStatus {
    /// The number of completed operations checked so far.
    pub checked: u64,
    /// The keys that are no longer checked incrementally, and are deferred to [`OnlineChecker::finish`].
    pub deferred: Vec<Option<Value>>,
    /// The first violation that holds regardless of any later events.
    pub violation: Option<Finding>,
}

/// An incremental checker that sees each operation once, in event order, and discards what it has already
/// checked. It is used for running tests and for stored histories that do not fit in memory. It reaches the
/// same verdict as the [`Checker`](crate::verdict::Checker) that created it.
///
/// It receives the operations in that checker's scope, which [`EventPairer`](crate::EventPairer) builds from events.
pub trait OnlineChecker: Send {
    /// Handles an operation's invocation.
    fn invoked(&mut self, operation: &Operation);

    /// Handles an operation's completion. At the end of the history, this is also called for operations that
    /// never completed.
    fn completed(&mut self, operation: &Operation);

    /// Performs any outstanding work and returns the check's progress.
    fn status(&mut self) -> OnlineCheckerStatus;

    /// Finishes the check. Invalid and undecided keys are reloaded so that they can be checked and explained
    /// in full.
    fn finish(self: Box<Self>, reread: &HistoryReloader<'_>) -> (Judgement, Vec<EvidenceFile>);
}
