//! Client requests and responses for store operations, leader queries and membership changes.

use ordalia_node::{Body, BodyError, ReconfigureRequest, joined};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use ordalia_vocabulary::leader::{LeaderRequest, LeaderResponse};
use ordalia_vocabulary::scan::{Scan, ScanOk};
use ordalia_vocabulary::txn::{Txn, TxnOk};
use serde::{Deserialize, Serialize};

/// A client's request.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Body")]
pub enum Request {
    /// A request to the key-value store.
    Kv(KvRequest),
    /// A range scan.
    Scan(Scan),
    /// A transaction.
    Txn(Txn),
    /// A query for the current leader.
    Leader(LeaderRequest),
    /// A membership change request.
    Reconfigure(ReconfigureRequest),
}

/// The response to a client's request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum RaftKvResponse {
    /// The response to a [`Request::Kv`].
    Kv(KvResponse),
    /// The response to a [`Request::Scan`].
    Scan(ScanOk),
    /// The response to a [`Request::Txn`].
    Txn(TxnOk),
    /// The response to a [`Request::Leader`].
    Leader(LeaderResponse),
    /// The response to a [`Request::Reconfigure`].
    Reconfigure(ReconfigureOk),
}

/// Confirms that the requested membership is committed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "type", rename = "reconfigure_ok")]
pub struct ReconfigureOk {}

impl Request {
    /// The wire `type` of every supported request.
    pub const TYPES: &'static [&'static str] =
        joined!(KvRequest::TYPES, LeaderRequest::TYPES, Txn::TYPES, &[ReconfigureRequest::TYPE, Scan::TYPE]);
}

impl TryFrom<Body> for Request {
    type Error = BodyError;

    fn try_from(body: Body) -> Result<Self, BodyError> {
        Self::try_from(&body)
    }
}

impl TryFrom<&Body> for Request {
    type Error = BodyError;

    fn try_from(body: &Body) -> Result<Self, BodyError> {
        match LeaderRequest::TYPES.contains(&body.kind()) {
            true => body.read().map(Self::Leader),
            false if Txn::TYPES.contains(&body.kind()) => body.read().map(Self::Txn),
            false if body.kind() == ReconfigureRequest::TYPE => body.read().map(Self::Reconfigure),
            false if body.kind() == Scan::TYPE => body.read().map(Self::Scan),
            false => body.read().map(Self::Kv),
        }
    }
}
