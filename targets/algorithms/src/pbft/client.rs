//! The PBFT client (§4.1). It runs on the node that a test client connects to, and trusts that replica no
//! more than any other.

use ordalia_node::{NodeId, RequestHandle, Time};
use ordalia_vocabulary::kv::KvRequest;

use crate::pbft::{Message, Out, Pbft};
use crate::state_machine::{CommandId, Outcome};

impl Pbft {
    pub(crate) fn invoke(&mut self, handle: RequestHandle, request: KvRequest, now: Time, out: &mut Out) {
        let request = self.keys.request(self.clients.open(handle, request, now));
        match self.primary(self.views.begun()) {
            primary if primary == self.id => self.on_request(self.id, request, out),
            primary => out.send(primary, Message::Request(request)),
        }
    }

    /// Sends old requests to all replicas, which then watch the primary.
    pub(crate) fn invoke_again(&mut self, now: Time, out: &mut Out) {
        for command in self.clients.overdue(now, out) {
            let request = self.keys.request(command);
            out.send_all(&self.peers, &Message::Request(request.clone()));
            self.on_request(self.id, request, out);
        }
        self.replies.retain(|id, _| self.clients.command(*id).is_some());
    }

    /// Counts the reply of a replica. Of f+1 equal replies, one is from a correct replica. The link shows who sent each.
    pub(crate) fn on_reply(&mut self, from: NodeId, id: CommandId, outcome: Outcome, out: &mut Out) {
        if self.clients.command(id).is_none() {
            return;
        }
        let replies = self.replies.entry(id).or_default();
        replies.insert(from, outcome.clone());
        if replies.values().filter(|other| **other == outcome).count() > self.f()
            && let Some(handle) = self.clients.close(id)
        {
            out.reply(handle, outcome);
        }
    }
}
