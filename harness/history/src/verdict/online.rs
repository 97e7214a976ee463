//! The interface of checkers that follow a history while it grows.

use crate::verdict::{EvidenceFile, Finding, History, Judgement};
use crate::{Operation, Value};

/// Reads the operations on some keys again, as a history whose events keep their indexes. `None` if that is not possible.
pub type Reread<'a> = dyn Fn(&[Option<Value>]) -> Option<History> + 'a;

/// How far an [`OnlineChecker`] is.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct OnlineStatus {
    /// The number of completed operations that are decided.
    pub checked: u64,
    /// The keys that are not followed any further. Only [`OnlineChecker::finish`] decides them.
    pub deferred: Vec<Option<Value>>,
    /// The first violation that no later event can excuse.
    pub violation: Option<Finding>,
}

/// A checker that sees each operation once, in the order of the events, and forgets what it has decided. It serves a test
/// that still runs, and a stored history that is too long for the memory. Its verdict is that of the
/// [`Checker`](crate::verdict::Checker) that made it.
///
/// It is told of the operations in the scope of that checker. [`Pairing`](crate::Pairing) makes them from events.
pub trait OnlineChecker: Send {
    /// An operation has begun.
    fn invoked(&mut self, operation: &Operation);

    /// An operation has ended. At the end of the history this is also called for the operations without a completion.
    fn completed(&mut self, operation: &Operation);

    /// Does the work that was put off, and says how far the check is.
    fn status(&mut self) -> OnlineStatus;

    /// Ends the history. Keys that are invalid or undecided are read again, to be decided and explained as a whole.
    fn finish(self: Box<Self>, reread: &Reread<'_>) -> (Judgement, Vec<EvidenceFile>);
}
