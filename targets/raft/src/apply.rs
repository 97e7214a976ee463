//! Applies committed entries and responds to their clients.

use std::sync::Arc;

use ordalia_node::NodeId;

use crate::bugs::Bug;
use crate::message::{Entry, ForwardResponses, Message, Outcome};
use crate::record::parse_state;
use crate::role::Role;
use crate::session::Sessions;
use crate::{Cx, Raft, StateMachine};

/// Responses grouped by node and incarnation, so that each node receives one message. They are sorted by both.
type ResponsesByNode<R> = Vec<(NodeId, ForwardResponses<R>)>;

impl<S: StateMachine> Raft<S> {
    /// Applies entries up to the commit index. The leader sends each response to the node that forwarded the
    /// command. That node also computes the response when it applies the command itself, and gives its client
    /// whichever of the two is available first.
    pub(crate) fn apply_committed(&mut self, cx: &mut Cx<'_, S>) {
        let mut responses = Vec::new();
        while self.applied_index < self.commit_index {
            let index = self.applied_index + 1;
            let Some(entry) = self.log.get(index).map(Arc::clone) else { break };
            self.applied_index = index;
            if let Some(response) = self.apply_entry(&entry, index) {
                self.respond_to_entry(&entry, response, &mut responses, cx);
            }
        }

        for (node, group) in responses {
            cx.out.send(node, Message::Responses(group));
        }

        // Pending reads may have been waiting for these entries.
        self.serve_reads(cx);

        if self.applied_index.saturating_sub(self.snapshot.index) >= self.settings.snapshot_every {
            self.compact(cx);
        }
    }

    fn apply_entry(&mut self, entry: &Entry<S::Command>, index: u64) -> Option<S::Response> {
        let proposal = entry.proposal.as_ref()?;
        if let Role::Leader(leader) = &mut self.role {
            leader.forwarded.remove(&(proposal.session, proposal.seq));
        }
        if self.settings.bugs.has(Bug::ApplyTwice) {
            return Some(self.machine.apply(&proposal.command));
        }
        // A retried command can appear in the log more than once. The session table ensures that it executes only
        // once.
        self.sessions.apply(proposal, index, &mut self.machine)
    }

    fn respond_to_entry(
        &mut self,
        entry: &Entry<S::Command>,
        response: S::Response,
        responses: &mut ResponsesByNode<S::Response>,
        cx: &mut Cx<'_, S>,
    ) {
        let Some(proposal) = &entry.proposal else { return };
        if proposal.session == self.gateway.session() {
            self.gateway.complete(proposal.seq, Outcome::Response(response), cx);
        } else if self.is_leader() {
            let number = proposal.session.node;
            if let Some(node) = self.peers.iter().find(|peer| peer.number() == number) {
                let incarnation = proposal.session.incarnation;
                let response = (proposal.seq, Outcome::Response(response));
                match responses
                    .binary_search_by_key(&(*node, incarnation), |(node, group)| (*node, group.incarnation))
                {
                    Ok(at) => responses[at].1.list.push(response),
                    Err(at) => {
                        responses.insert(at, (*node, ForwardResponses { incarnation, list: vec![response] }))
                    }
                }
            }
        }
    }

    /// Restores the snapshot and replays the log up to `upto`, as a restart would. This is needed only after a
    /// planted bug has overwritten applied entries.
    pub(crate) fn rebuild(&mut self, upto: u64, cx: &mut Cx<'_, S>) {
        self.machine = S::default();
        self.sessions = Sessions::default();
        if self.snapshot.index > 0
            && let Ok(state) = parse_state::<S>(&self.snapshot.text)
        {
            self.machine = S::restore(state.machine);
            self.sessions = state.sessions;
        }
        self.applied_index = self.snapshot.index;
        self.commit_index = upto.max(self.snapshot.index);
        self.apply_committed(cx);
    }
}
