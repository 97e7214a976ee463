//! The messages between the nodes of the cluster.

use ordalia_node::ErrorReply;
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, Event, SessionNumber};
use serde::{Deserialize, Serialize};

use crate::{Request, ServiceResponse, Tree};

/// A message. The members of the ensemble use Raft among themselves. Other nodes send requests to any member; each
/// sender numbers its own requests.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "of", rename_all = "snake_case")]
pub enum Message {
    /// A Raft message between members.
    Raft(ordalia_raft::message::Message<Tree>),
    /// A request to a member.
    Ask {
        /// The request's number.
        id: u64,
        /// The request to execute.
        request: CoordinationRequest,
    },
    /// A member's response to [`Ask`](Self::Ask).
    #[serde(rename = "answer")]
    Response {
        /// The request's number.
        id: u64,
        /// The response or error.
        result: Result<CoordinationResponse, ErrorReply>,
    },
    /// A client request that the sender forwards to a member.
    Relay {
        /// The request's number.
        id: u64,
        /// The client's request.
        request: Request,
        /// For a write, the member incarnation that may execute it. Any other incarnation responds with
        /// [`Incarnation`](Self::Incarnation), because it cannot tell whether a copy was executed before it
        /// started.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        incarnation: Option<u64>,
    },
    /// A member's response to a relayed write that was addressed to a different incarnation.
    Incarnation {
        /// The request's number.
        id: u64,
        /// The member's current incarnation.
        incarnation: u64,
    },
    /// A member's response to [`Relay`](Self::Relay).
    Relayed {
        /// The request's number.
        id: u64,
        /// The response or error.
        result: Result<ServiceResponse, ErrorReply>,
    },
    /// Watch events pushed by a member. If this message is lost, a heartbeat response redelivers the events.
    Events {
        /// The session whose watches fired.
        session: SessionNumber,
        /// The events, in order and without gaps.
        events: Vec<Event>,
    },
}
