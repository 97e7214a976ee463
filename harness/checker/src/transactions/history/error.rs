//! Why an event is refused.

use ordalia_history::Process;

/// The graph has three bits less than an [`Id`] for its vertices, and several vertices for each transaction.
pub(super) const MAX_OPERATIONS: usize = 1 << 27;

/// The error returned when a [`TransactionHistoryBuilder`](super::TransactionHistoryBuilder) rejects an event or a transaction.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TransactionEventError {
    /// This process invoked a transaction before its previous one completed.
    #[error("process {0} invokes a transaction while its previous one is still open")]
    AlreadyOpen(Process),
    /// This process completes a transaction that it has not invoked.
    #[error("process {0} completes a transaction that it has not invoked")]
    NothingOpen(Process),
    /// The event is an invocation, but earlier transactions had only completions.
    #[error("expected invocations for all transactions or for none, but an earlier transaction has none")]
    MixedInvocations,
    /// The micro-operations are malformed or do not match the invocation. The message describes what was
    /// expected.
    #[error("{0}")]
    Malformed(String),
    /// The history is too large for the checker.
    #[error("expected at most {MAX_OPERATIONS} transactions and micro-operations")]
    TooLarge,
}
