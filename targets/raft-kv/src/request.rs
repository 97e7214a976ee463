//! Requests of clients and their answers: to the store, and about the leader.

use ordalia_node::{Body, BodyError, joined};
use ordalia_vocabulary::kv::{KvAnswer, KvRequest};
use ordalia_vocabulary::leader::{LeaderAnswer, LeaderRequest};
use ordalia_vocabulary::txn::{Txn, TxnOk};
use serde::{Deserialize, Serialize};

/// A client's request.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Body")]
pub enum Request {
    /// A request to the key-value store.
    Kv(KvRequest),
    /// A transaction.
    Txn(Txn),
    /// A request about the leader of the cluster.
    Leader(LeaderRequest),
}

/// The answer to a client's request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Answer {
    /// The answer to a [`Request::Kv`].
    Kv(KvAnswer),
    /// The answer to a [`Request::Txn`].
    Txn(TxnOk),
    /// The answer to a [`Request::Leader`].
    Leader(LeaderAnswer),
}

impl Request {
    /// The types on the wire.
    pub const TYPES: &'static [&'static str] = joined!(KvRequest::TYPES, LeaderRequest::TYPES, Txn::TYPES);
}

impl TryFrom<Body> for Request {
    type Error = BodyError;

    fn try_from(body: Body) -> Result<Self, BodyError> {
        match LeaderRequest::TYPES.contains(&body.kind()) {
            true => body.read().map(Self::Leader),
            false if Txn::TYPES.contains(&body.kind()) => body.read().map(Self::Txn),
            false => body.read().map(Self::Kv),
        }
    }
}
