//! Recovers from message loss. Each replica periodically reports its progress, and its peers retransmit if it
//! stalls.
//!
//! Source: Castro and Liskov, *Practical Byzantine Fault Tolerance and Proactive Recovery*, ACM TOCS 20(4),
//! 2002.

use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

use crate::pbft::votes::{Certificate, Phase};
use crate::pbft::{Message, Out, Pbft};

/// The most sequence numbers whose votes are sent again at a time.
const BATCH: usize = 32;

/// The progress of a replica, which it reports to its peers.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Progress {
    view: u64,
    begun: u64,
    stable: u64,
    executed: u64,
}

impl Pbft {
    pub(crate) fn report(&self, out: &mut Out) {
        let view = self.views.current;
        let begun = self.views.begun();
        out.send_all(
            &self.peers,
            &Message::Status(Progress {
                view,
                begun,
                stable: self.low_mark(),
                executed: self.machine.applied,
            }),
        );
        // The client may not reach the primary, which must not be blamed for that.
        let primary = self.primary(begun);
        if primary != self.id {
            for (request, _) in self.pending.values().take(BATCH) {
                out.send(primary, Message::Request(request.clone()));
            }
        }
    }

    pub(crate) fn on_status(&mut self, from: NodeId, theirs: Progress, out: &mut Out) {
        let Some(before) = self.progress.insert(from, theirs) else { return };
        if let Some(new) = self.views.newest.as_ref()
            && theirs.begun < self.views.begun()
        {
            out.send(from, Message::NewView(new.clone()));
        }
        if before.executed != theirs.executed {
            return;
        }
        if let Some(change) = self.views.changes.get(&self.id)
            && !self.views.is_active()
        {
            out.send(from, Message::ViewChange(Box::new(change.clone())));
        }
        if theirs.stable < self.low_mark() {
            out.send(from, Message::State(self.checkpoints.proof.clone(), self.checkpoints.stable.clone()));
        }
        for (signed, _) in self.checkpoints.own.values() {
            out.send(from, Message::Vote(signed.clone()));
        }
        self.send_log(from, theirs, out);
    }

    fn send_log(&self, to: NodeId, theirs: Progress, out: &mut Out) {
        let slots = self.log.range(theirs.executed.saturating_add(1)..).map(|(_, slot)| slot);
        let proofs: Vec<Certificate> = slots.clone().filter_map(|slot| slot.committed.clone()).collect();
        if !proofs.is_empty() {
            out.send(to, Message::Committed(proofs));
        }
        for slot in slots.filter(|slot| slot.committed.is_none() && slot.is_taken_in(theirs.view)).take(BATCH)
        {
            if let Some((signed, request)) =
                slot.pre_prepare.clone().filter(|(signed, _)| signed.by == self.id)
            {
                out.send(to, Message::PrePrepare(signed, request));
            }
            let own = [&slot.prepares, &slot.commits].into_iter().filter_map(|votes| votes.get(&self.id));
            for signed in own {
                out.send(to, Message::Vote(signed.clone()));
            }
        }
    }

    pub(crate) fn on_committed(&mut self, proofs: Vec<Certificate>, out: &mut Out) {
        for proof in proofs {
            let sequence = proof.vote.sequence;
            if sequence > self.machine.applied
                && self.is_within_marks(sequence)
                && self.keys.certifies(&proof, Phase::Commit, self.quorum())
            {
                self.log.entry(sequence).or_default().committed.get_or_insert(proof);
                self.execute(out);
            }
        }
    }
}
