//! Requests to the bridge, and the routing of their replies.

use std::sync::Arc;

use ordalia_coordination::Message;
use ordalia_node::wire::{Envelope, ReplyBody};
use ordalia_node::{Body, NodeId};
use ordalia_vocabulary::coordination::CoordinationRequest;
use tokio::sync::mpsc;

use super::peers::PeerLink;
use super::terms::BridgeResult;

/// The sender of a request.
#[derive(Debug)]
pub(super) struct Requester {
    /// The member whose endpoint got the request.
    pub member: NodeId,
    pub route: Route,
}

/// Where to send the reply.
#[derive(Debug)]
pub(super) enum Route {
    /// The reply goes to another node, with the number of its request.
    Peer(Arc<PeerLink>, u64),
    Client(ClientRoute),
}

/// The connection of a client.
#[derive(Debug)]
pub(super) struct ClientRoute {
    pub lines: mpsc::Sender<String>,
    pub name: String,
    pub msg_id: u64,
}

/// A request to the bridge.
#[derive(Debug)]
pub(super) struct BridgeRequest {
    pub requester: Requester,
    pub body: CoordinationRequest,
}

impl Requester {
    /// Sends the reply. It is lost if the requester has disconnected or is too slow.
    pub fn respond(&self, result: BridgeResult) {
        match &self.route {
            Route::Peer(link, id) => link.send(&Message::Response { id: *id, result }),
            Route::Client(client) => {
                let result = result.map(|response| Body::new(&response));
                client.write(self.member, ReplyBody::new(client.msg_id, result));
            }
        }
    }

    /// Returns the link for events, if the requester is a node.
    pub fn event_link(&self) -> Option<Arc<PeerLink>> {
        match &self.route {
            Route::Peer(link, _) => Some(Arc::clone(link)),
            Route::Client(_) => None,
        }
    }
}

impl ClientRoute {
    /// Writes a reply. It is dropped if the client does not read its replies.
    pub fn write<B: serde::Serialize>(&self, me: NodeId, body: B) {
        let envelope = Envelope { src: me.to_string(), dest: self.name.clone(), body };
        if let Ok(line) = serde_json::to_string(&envelope) {
            let _ = self.lines.try_send(line);
        }
    }
}
