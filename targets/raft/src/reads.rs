//! Reads that bypass the log: ReadIndex and leases (Ongaro's dissertation §6.4).
//!
//! A read waits until a majority acknowledges a heartbeat round sent after the read arrived. This proves that
//! no later leader committed anything before the read arrived, so the leader can serve it from its applied
//! state. One round serves all reads that were waiting when it was sent. Only one such round is in flight at
//! a time, so batches grow under load. A new leader first commits an entry from its own term, because until
//! then it does not know which entries are committed.
//!
//! With leases, the leader serves reads without a new round for a short time after each confirmed one. This is safe
//! because the voters that acknowledged that round will not vote for another node until the minimum election
//! timeout has elapsed.

use crate::bugs::Bug;
use crate::message::{ForwardResponses, Message, Outcome};
use crate::replication::{majority_of, sent_at};
use crate::role::{PendingRead, Requester, Role};
use crate::{Cx, Raft, Reads, StateMachine};

impl<S: StateMachine> Raft<S> {
    /// Queues a read on the leader. Returns false if this node is not the leader or the queue is full.
    pub(crate) fn start_read(&mut self, requester: Requester, query: S::Query, cx: &mut Cx<'_, S>) -> bool {
        let has_lease = self.has_valid_lease(cx);
        let Role::Leader(leader) = &mut self.role else { return false };
        if leader.reads.len() >= self.settings.max_reads {
            return false;
        }

        // A round sent before the read arrived does not prove that this node is still the leader, so the read waits
        // for the next round. A lease read is assigned round 0, which is always considered confirmed.
        let is_round_in_flight = leader.reads.back().is_some_and(|read| read.round <= leader.round)
            || leader.reads.front().is_some_and(|read| read.round <= leader.round);
        let round = if has_lease { 0 } else { leader.round + 1 };
        self.read_counts.arrived += 1;
        leader.reads.push_back(PendingRead { requester, query, round, number: self.read_counts.arrived });

        // Start a round only if none is in flight for earlier reads. Otherwise, `confirm_rounds` or the heartbeat
        // timer starts the next one.
        if has_lease {
            cx.reachable("a read did not wait, thanks to a lease");
            self.serve_reads(cx);
        } else if !is_round_in_flight {
            self.send_round(cx);
        }
        true
    }

    /// Returns whether the leader holds a valid lease, which lets it serve reads without a heartbeat round.
    fn has_valid_lease(&self, cx: &Cx<'_, S>) -> bool {
        let bugs = self.settings.bugs;
        if bugs.has(Bug::StaleRead) {
            return true;
        }

        let Role::Leader(leader) = &self.role else { return false };
        let Some((_, sent)) = leader.confirmed else { return false };
        let is_recent = cx.now().since(sent) < self.settings.lease() || bugs.has(Bug::LeaseForever);
        // A leadership transfer revokes the lease, because the resulting election bypasses leader stickiness.
        let is_revoked = (leader.lease_revoked || leader.transfer.is_some()) && !bugs.has(Bug::LeaseKept);
        self.settings.reads == Reads::Lease && is_recent && !is_revoked
    }

    /// Updates the last round acknowledged by a majority.
    pub(crate) fn confirm_rounds(&mut self, cx: &mut Cx<'_, S>) {
        let quorum = self.quorum(cx);
        let is_voter = self.is_voter(self.id);
        let Role::Leader(leader) = &mut self.role else { return };

        // Find the latest round acknowledged by a majority. There is nothing to do if it is already
        // confirmed.
        let own_round = is_voter.then_some(leader.round);
        let Some((unconfirmed, _)) = leader.rounds.front() else { return };
        let round = majority_of(leader, own_round, quorum, unconfirmed - 1, |progress| progress.acked_round);
        let Some(sent) = sent_at(&mut leader.rounds, round) else { return };
        leader.confirmed = Some((round, sent));
        self.serve_reads(cx);

        let Role::Leader(leader) = &self.role else { return };
        // Reads that arrived in the meantime share the next round.
        let needs_next_round = leader.reads.back().is_some_and(|read| read.round > leader.round);
        let is_round_in_flight =
            leader.reads.iter().any(|read| read.round <= leader.round && read.round > round);
        if needs_next_round && !is_round_in_flight {
            self.send_round(cx);
        }
    }

    /// Serves the reads whose heartbeat round has been confirmed.
    pub(crate) fn serve_reads(&mut self, cx: &mut Cx<'_, S>) {
        let bugs = self.settings.bugs;
        let Role::Leader(leader) = &mut self.role else { return };

        // A read must reflect every committed entry, so serve nothing until they have all been applied. A new
        // leader learns which entries are committed only by committing its no-op.
        let has_applied_noop = self.applied_index >= leader.noop_index || bugs.has(Bug::NoNoopRead);
        let is_all_applied = self.applied_index >= self.commit_index;
        if !has_applied_noop || !is_all_applied || leader.reads.is_empty() {
            if !has_applied_noop && !leader.reads.is_empty() {
                cx.reachable("a read waited for a new leader's first commit");
            }
            return;
        }

        // Serve the confirmed reads from the applied state. They are not always at the front, because a lease read can
        // overtake earlier reads.
        let confirmed = leader.confirmed.map_or(0, |(round, _)| round);
        let mut position = 0;
        while let Role::Leader(leader) = &mut self.role
            && let Some(waiting) = leader.reads.range(position..).position(|read| read.round <= confirmed)
            && let Some(PendingRead { requester, query, number, .. }) =
                leader.reads.remove(position + waiting)
        {
            position += waiting;
            self.read_counts.served = self.read_counts.served.max(number);
            let response = self.machine.query(&query);
            if S::REPORTS_READS {
                self.served.push(query);
            }
            self.respond(requester, Outcome::Response(response), cx);
        }
    }

    /// Responds to a request, directly or through the node that forwarded it.
    pub(crate) fn respond(
        &mut self,
        requester: Requester,
        outcome: Outcome<S::Response>,
        cx: &mut Cx<'_, S>,
    ) {
        if requester.node == self.id {
            return self.gateway.complete(requester.seq, outcome, cx);
        }
        let list = vec![(requester.seq, outcome)];
        cx.out.send(
            requester.node,
            Message::Responses(ForwardResponses { incarnation: requester.session.incarnation, list }),
        );
    }
}
