//! The result of a check.

use ordalia_checker::TestVerdict;
use ordalia_history::{LoadedHistory, Operations, Outcome};
use serde::Serialize;

/// The result of [`Check::run`](super::Check::run).
#[derive(Debug)]
#[non_exhaustive]
pub struct HistoryCheckResult {
    /// The judgements from all checkers, which identify events as the input file does.
    pub verdict: TestVerdict,
    /// What was checked.
    pub kind: CheckedHistoryKind,
    /// How the file was read, with the notices about that. The events are not kept.
    pub source: LoadedHistory,
}

/// The kind of history that was checked.
#[derive(Clone, Copy, Debug)]
pub enum CheckedHistoryKind {
    /// Operations on objects.
    Objects(ClientOutcomeCounts),
    /// Transactions.
    Transactions {
        /// True if real-time order can be checked.
        has_invocations: bool,
        /// True if session order can be checked.
        has_sessions: bool,
    },
    /// Nothing, because the isolation level is not supported.
    Unsupported,
}

/// Counts of client operations by outcome.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct ClientOutcomeCounts {
    /// The number of operations that succeeded.
    pub ok: u64,
    /// The number of operations that definitely had no effect.
    pub fail: u64,
    /// The number of indeterminate operations.
    pub info: u64,
}

impl ClientOutcomeCounts {
    pub(super) fn new(operations: Operations<'_>) -> Self {
        let mut outcomes = Self::default();
        for (.., outcome) in operations.briefs().filter(|(process, ..)| process.is_client()) {
            match outcome {
                Outcome::Ok => outcomes.ok += 1,
                Outcome::Fail => outcomes.fail += 1,
                Outcome::Info => outcomes.info += 1,
            }
        }
        outcomes
    }
}
