//! Client requests and responses, combining four vocabularies.

use ordalia_node::{Body, BodyError};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use ordalia_vocabulary::leader::{LeaderRequest, LeaderResponse};
use ordalia_vocabulary::recipes::{RecipeRequest, RecipeResponse};
use serde::{Deserialize, Serialize};

/// A client's request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, try_from = "Body")]
pub enum Request {
    /// A request to the tree as a key-value store.
    Kv(KvRequest),
    /// A request about the leader of the cluster.
    Leader(LeaderRequest),
    /// The tree itself, with sessions and watches.
    Coordination(CoordinationRequest),
    /// A request for a recipe, which an agent executes.
    Recipe(RecipeRequest),
}

/// The response to a client's request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ServiceResponse {
    /// The response to a [`Request::Kv`].
    Kv(KvResponse),
    /// The response to a [`Request::Leader`].
    Leader(LeaderResponse),
    /// The response to a [`Request::Coordination`].
    Coordination(CoordinationResponse),
    /// The response to a [`Request::Recipe`].
    Recipe(RecipeResponse),
}

impl Request {
    /// Returns whether the request is read-only and can therefore be sent to several members.
    pub fn is_read_only(&self) -> bool {
        match self {
            Self::Kv(request) => matches!(request, KvRequest::Read { .. }),
            Self::Leader(_) => true,
            Self::Coordination(request) => request.is_read_only(),
            Self::Recipe(_) => false,
        }
    }
}

impl TryFrom<Body> for Request {
    type Error = BodyError;

    fn try_from(body: Body) -> Result<Self, BodyError> {
        match body.kind() {
            kind if KvRequest::TYPES.contains(&kind) => body.read().map(Self::Kv),
            kind if LeaderRequest::TYPES.contains(&kind) => body.read().map(Self::Leader),
            kind if RecipeRequest::TYPES.contains(&kind) => body.read().map(Self::Recipe),
            _ => body.read().map(Self::Coordination),
        }
    }
}
