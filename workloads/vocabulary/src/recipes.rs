//! Recipes built on a coordination service: locks, elections, counters, queues, membership.
//!
//! A client sends its request to an *agent*: a node that has sessions with the service and runs the recipes. The agent
//! keeps one session for each `owner`.

use ordalia_node::{Key, Value};
use serde::{Deserialize, Serialize};

use crate::coordination::SessionNumber;

/// A request to an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum RecipeRequest {
    /// Acquires a lock.
    Acquire {
        /// The name of the lock.
        key: Key,
        /// The client that acquires the lock.
        owner: String,
    },
    /// Releases a lock.
    Release {
        /// The name of the lock.
        key: Key,
        /// The client that holds the lock.
        owner: String,
        /// The token from [`RecipeResponse::Acquired`].
        token: u64,
    },
    /// Becomes a candidate, and waits to be elected.
    Campaign {
        /// The name of the election.
        key: Key,
        /// The name of the candidate.
        owner: String,
    },
    /// Resigns as leader, or withdraws as candidate.
    Resign {
        /// The name of the election.
        key: Key,
        /// The name of the candidate.
        owner: String,
    },
    /// Reads the leader.
    Leader {
        /// The name of the election.
        key: Key,
    },
    /// Adds to a counter.
    Add {
        /// The name of the counter.
        key: Key,
        /// The number to add.
        delta: i64,
    },
    /// Reads a counter.
    Total {
        /// The name of the counter.
        key: Key,
    },
    /// Appends to a queue.
    Enqueue {
        /// The name of the queue.
        key: Key,
        /// The element to append.
        value: Value,
    },
    /// Removes and returns the first element of a queue. Fails with
    /// [`KeyDoesNotExist`](ordalia_node::ErrorCode::KeyDoesNotExist) if the queue is empty.
    Dequeue {
        /// The name of the queue.
        key: Key,
    },
    /// Returns all changes reported by this owner's persistent watch. The first such request sets the watch.
    WatchLog {
        /// The key that is watched.
        key: Key,
        /// The client that watches.
        owner: String,
    },
    /// Creates an ephemeral node for this owner.
    Hold {
        /// The parent key.
        key: Key,
        /// The client that owns the ephemeral node.
        owner: String,
    },
    /// Lists the owners of the ephemeral nodes under a key.
    Holders {
        /// The parent key.
        key: Key,
    },
    /// Joins a group.
    Join {
        /// The name of the group.
        key: Key,
        /// The client that joins.
        owner: String,
    },
    /// Leaves a group.
    Leave {
        /// The name of the group.
        key: Key,
        /// The client that leaves.
        owner: String,
    },
    /// Lists the members of a group.
    Members {
        /// The name of the group.
        key: Key,
    },
}

impl RecipeRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &[
        "acquire",
        "release",
        "campaign",
        "resign",
        "leader",
        "add",
        "total",
        "enqueue",
        "dequeue",
        "watch_log",
        "hold",
        "holders",
        "join",
        "leave",
        "members",
    ];
}

/// A leader and its epoch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leadership {
    /// The name of the candidate that is the leader.
    pub owner: String,
    /// The leader's epoch, which increases with every election.
    pub epoch: u64,
}

/// An agent's response. Programs defined by a target file name the response type after the request, as in
/// Maelstrom.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum RecipeResponse {
    /// The lock was acquired.
    #[serde(alias = "acquire_ok")]
    Acquired {
        /// The fencing token: it increases with every holder of the lock.
        token: u64,
    },
    /// The lock was released.
    #[serde(alias = "release_ok")]
    Released,
    /// The candidate was elected.
    #[serde(alias = "campaign_ok")]
    Elected {
        /// The leader's epoch, which increases with every election.
        epoch: u64,
    },
    /// The owner is no longer the leader or a candidate.
    #[serde(alias = "resign_ok")]
    Resigned,
    /// The current leader of an election.
    #[serde(alias = "leader_ok")]
    Leads {
        /// The leader with its epoch; `None` if there is no leader.
        leader: Option<Leadership>,
    },
    /// The counter's value after the addition.
    #[serde(alias = "add_ok")]
    Added {
        /// The value of the counter after the addition.
        value: i64,
    },
    /// The counter's value.
    #[serde(alias = "total_ok")]
    TotalIs {
        /// The current value of the counter.
        value: i64,
    },
    /// The element is in the queue.
    #[serde(alias = "enqueue_ok")]
    Enqueued,
    /// The first element, which was removed from the queue.
    #[serde(alias = "dequeue_ok")]
    Dequeued {
        /// The element that was removed from the queue.
        value: Value,
    },
    /// The changes that a watch has reported.
    #[serde(alias = "watch_log_ok")]
    Seen {
        /// The versions of the data, in the order in which they were reported.
        versions: Vec<u64>,
    },
    /// The ephemeral node exists.
    #[serde(alias = "hold_ok")]
    Held {
        /// The session that owns the node.
        session: SessionNumber,
    },
    /// The owners of the ephemeral nodes.
    #[serde(alias = "holders_ok")]
    Holding {
        /// The owners, sorted.
        owners: Vec<String>,
    },
    /// The owner is in the group.
    #[serde(alias = "join_ok")]
    Joined,
    /// The owner is not in the group.
    #[serde(alias = "leave_ok")]
    Left,
    /// The members of the group.
    #[serde(alias = "members_ok")]
    MembersAre {
        /// The members' names, sorted.
        owners: Vec<String>,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_answer_can_be_named_after_its_request() {
        for request in RecipeRequest::TYPES {
            let fields = r#""token": 1, "epoch": 1, "value": 1, "session": 1, "versions": [], "owners": []"#;
            let response = format!(r#"{{"type": "{request}_ok", {fields}}}"#);
            assert!(serde_json::from_str::<RecipeResponse>(&response).is_ok(), "{response}");
        }
    }
}
