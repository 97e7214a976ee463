//! The state machine that Raft replicates.

use std::borrow::Cow;
use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;

/// A deterministic state machine: the same commands in the same order give the same states and responses. It has no
/// clock and no randomness.
pub trait StateMachine: Clone + Debug + Default + PartialEq + 'static {
    /// A command, which changes the state and goes through the log.
    type Command: Clone + Debug + Send + Sync + Serialize + DeserializeOwned + 'static;
    /// A query, which reads the state.
    type Query: Clone + Debug + Send + Sync + Serialize + DeserializeOwned + 'static;
    /// The response to a command or a query.
    type Response: Clone + Debug + PartialEq + Send + Sync + Serialize + DeserializeOwned + 'static;
    /// The whole state, as it is stored in a snapshot.
    type Snapshot: Clone + Serialize + DeserializeOwned;

    /// Whether the leader reports the reads that it served, with [`Raft::take_served`](crate::Raft::take_served).
    const REPORTS_READS: bool = false;

    /// Applies a command.
    fn apply(&mut self, command: &Self::Command) -> Self::Response;

    /// Answers a query.
    fn query(&self, query: &Self::Query) -> Self::Response;

    /// Whether the leader must answer this query even under [`Reads::Local`](crate::Reads::Local).
    fn needs_leader(_query: &Self::Query) -> bool {
        false
    }

    /// Takes a snapshot. It is serialized at once, so it can borrow the state.
    fn snapshot(&self) -> Cow<'_, Self::Snapshot>;

    /// Restores a snapshot.
    fn restore(snapshot: Self::Snapshot) -> Self;

    /// A number that depends on the replicated state and is known at once, such as the number of keys. The simulator
    /// compares it after every step, and the whole state only rarely. 0 means that there is none.
    fn fingerprint(&self) -> u64 {
        0
    }

    /// The approximate size of a command in bytes; it limits the length of messages.
    fn weight(command: &Self::Command) -> usize;
}
