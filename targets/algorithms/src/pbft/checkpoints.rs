//! Checkpoints (§4.3). One is *stable* when a quorum has the same state; then the log before it is dropped.
//!
//! Replicas vote only between two *water marks* above it. So a Byzantine primary cannot use up the sequence numbers.

use crate::pbft::log::Checkpoints;
use crate::pbft::votes::{Phase, SignedVote, Vote, digest};
use crate::pbft::{Message, Out, Pbft, Record};
use crate::state_machine::Machine;

/// The sequence numbers between two checkpoints.
const PERIOD: u64 = 64;

fn vote_for(state: &Machine) -> Vote {
    Vote { phase: Phase::Checkpoint, view: 0, sequence: state.applied, digest: digest(state) }
}

impl Pbft {
    pub(crate) fn low_mark(&self) -> u64 {
        self.checkpoints.stable.applied
    }

    pub(crate) fn is_within_marks(&self, sequence: u64) -> bool {
        sequence > self.low_mark() && sequence <= self.low_mark() + 3 * PERIOD
    }

    /// The primary stays a period below the high water mark, because the backups may be a checkpoint behind.
    pub(crate) fn proposal_mark(&self) -> u64 {
        self.low_mark() + 2 * PERIOD
    }

    pub(crate) fn checkpoint_if_due(&mut self, out: &mut Out) {
        if self.machine.applied.is_multiple_of(PERIOD) {
            let signed = self.keys.sign(vote_for(&self.machine));
            self.checkpoints.own.insert(self.machine.applied, (signed.clone(), self.machine.clone()));
            out.send_all(&self.peers, &Message::Vote(signed.clone()));
            self.on_checkpoint(signed, out);
        }
    }

    pub(crate) fn on_checkpoint(&mut self, signed: SignedVote, out: &mut Out) {
        let sequence = signed.vote.sequence;
        if !self.is_within_marks(sequence) {
            return;
        }
        let votes = self.checkpoints.votes.entry(sequence).or_default();
        votes.insert(signed.by, signed);
        let Some((own, state)) = self.checkpoints.own.get(&sequence) else { return };
        let proof: Vec<SignedVote> = votes.values().filter(|other| other.vote == own.vote).cloned().collect();
        if proof.len() >= self.quorum() {
            self.stabilize(proof, state.clone(), out);
        }
    }

    /// State transfer, for a replica that has missed what the others have dropped.
    pub(crate) fn on_state(&mut self, proof: Vec<SignedVote>, state: Machine, out: &mut Out) {
        if state.applied <= self.low_mark() || !self.keys.proves(&proof, vote_for(&state), self.quorum()) {
            return;
        }
        if state.applied > self.machine.applied {
            self.machine = state.clone();
            self.forget_done();
        }
        self.stabilize(proof, state, out);
        self.execute(out);
    }

    fn stabilize(&mut self, proof: Vec<SignedVote>, state: Machine, out: &mut Out) {
        let next = state.applied + 1;
        self.log = self.log.split_off(&next);
        let mut records = vec![
            Record::Started(self.clients.incarnation()),
            Record::Stable(proof.clone()),
            Record::Left(self.views.current),
        ];
        records.extend(self.views.newest.clone().map(Record::Began));
        for slot in self.log.values() {
            records.extend(
                slot.pre_prepare.clone().map(|(signed, request)| Record::PrePrepared(signed, request)),
            );
            records.extend(slot.prepared.clone().map(Record::Prepared));
        }
        out.snapshot(state.to_bytes(), records);
        let Checkpoints { own, votes, .. } = &mut self.checkpoints;
        self.checkpoints =
            Checkpoints { stable: state, proof, own: own.split_off(&next), votes: votes.split_off(&next) };
    }
}
