//! Tracks the requests sent to nodes and validates their responses.

use std::collections::BTreeMap;

use ordalia_generator::Reply;
use ordalia_history::OpError;
use ordalia_node::{ErrorCode, NodeId, Value};
use ordalia_store::record::MALFORMED_RESPONSE;
use tokio::sync::oneshot;

use super::switch::HUB_CLIENT;
use crate::clients::parse_maelstrom_reply;

/// A node and the number of times it has been started.
pub(super) type Incarnation = (NodeId, u32);

/// The minimum number of recent requests to remember. Late responses to older requests are dropped unchecked.
const MAX_REMEMBERED: usize = 1 << 15;

struct Call {
    client: String,
    node: NodeId,
    kind: String,
    waiting: Option<oneshot::Sender<Reply>>,
    responder: Option<Incarnation>,
}

/// The requests sent so far. They are numbered from 1, and each request's number is its `msg_id`.
#[derive(Default)]
pub(super) struct Calls {
    /// Recent requests, plus any older ones that a client is still waiting for.
    remembered: BTreeMap<u64, Call>,
    count: u64,
    /// Whether a fault has duplicated a message, in which case a forwarded request may receive two responses.
    pub has_duplicates: bool,
    served: u64,
    completed: u64,
}

impl Calls {
    pub fn count(&self) -> u64 {
        self.count
    }

    pub fn open(&mut self, client: &str, node: NodeId, kind: &str) -> (u64, oneshot::Receiver<Reply>) {
        let (waiting, response) = oneshot::channel();
        self.count += 1;
        if self.count.is_multiple_of(MAX_REMEMBERED as u64) {
            let is_awaited = |call: &Call| call.waiting.as_ref().is_some_and(|waiting| !waiting.is_closed());
            self.remembered.retain(|id, call| id + MAX_REMEMBERED as u64 > self.count || is_awaited(call));
        }
        self.remembered.insert(
            self.count,
            Call {
                client: client.to_owned(),
                node,
                kind: kind.to_owned(),
                waiting: Some(waiting),
                responder: None,
            },
        );
        (self.count(), response)
    }

    fn get(&mut self, id: u64) -> Option<&mut Call> {
        self.remembered.get_mut(&id)
    }

    /// Delivers a reply to a client, unless the client already has one or has timed out.
    pub fn complete(&mut self, id: u64, reply: Reply) {
        let _ = self.get(id).and_then(|call| call.waiting.take()).map(|waiting| waiting.send(reply));
    }

    /// Handles a message addressed to a client and returns the request ID. Fails if the message is not a
    /// valid response.
    ///
    /// Any node may respond, and a new leader may respond again. A second response is an error only if it
    /// comes from the same process.
    pub(crate) fn handle_response(
        &mut self,
        from: Incarnation,
        client: &str,
        body: &Value,
    ) -> Result<u64, String> {
        let id = body["in_reply_to"]
            .as_u64()
            .ok_or("expected \"in_reply_to\" with the msg_id of a request in a message to a client")?;
        if (1..=self.count).contains(&id) && !self.remembered.contains_key(&id) {
            return Ok(id);
        }
        let has_duplicates = self.has_duplicates;
        let call = self
            .get(id)
            .filter(|call| call.client == client)
            .ok_or_else(|| format!("it responded to msg_id {id}, which {client} never sent"))?;
        if call.responder.replace(from) == Some(from) && !has_duplicates {
            return Err(format!("it responded twice to the {} request with msg_id {id}", call.kind));
        }
        let reply = match parse_maelstrom_reply(&call.kind, body) {
            // Record a malformed response instead of aborting. The runner later decides whether it indicates a setup
            // error or a bug in the program.
            Err(why) if client != HUB_CLIENT => {
                let text = format!("{why}, found {}", crate::excerpt(&body.to_string()));
                Reply::Lost(OpError::with_text(MALFORMED_RESPONSE, text))
            }
            reply => reply?,
        };
        self.complete(id, reply);
        Ok(id)
    }

    /// Abandons all requests that are pending on a node.
    pub fn abandon(&mut self, node: NodeId) {
        for waiting in self
            .remembered
            .values_mut()
            .filter(|call| call.node == node)
            .filter_map(|call| call.waiting.take())
        {
            let _ = waiting.send(Reply::Lost(OpError::with_text(
                "connection-closed",
                "the node exited before responding",
            )));
        }
    }

    pub fn record_completion(&mut self, reply: &Reply) {
        // A failed cas or a missing key counts as served, but an aborted transaction does not.
        let is_aborted = reply.refusal() == Some(ErrorCode::TxnConflict);
        self.completed += 1;
        self.served += u64::from(reply.is_handled() && !is_aborted);
    }

    /// Returns the number of client requests that were served, and the number that completed with any outcome.
    pub fn served(&self) -> (u64, u64) {
        (self.served, self.completed)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn old_requests_are_evicted_unless_awaited() {
        let mut calls = Calls::default();
        let node = NodeId::new(1);
        let (awaited, mut reply) = calls.open("c0", node, "write");
        for _ in 0..3 * MAX_REMEMBERED {
            drop(calls.open("c1", node, "write"));
        }
        assert!(calls.remembered.len() <= 2 * MAX_REMEMBERED);
        let mut respond = |client, id: u64| {
            calls.handle_response((node, 1), client, &json!({"type": "write_ok", "in_reply_to": id}))
        };
        assert_eq!((respond("c0", awaited), respond("c1", 2)), (Ok(awaited), Ok(2)));
        assert!(respond("c1", u64::MAX).is_err() && reply.try_recv().unwrap().is_handled());
    }
}
