//! The three phases (§4.2).
//!
//! A request is *prepared* after the pre-prepare and 2f prepares, at which point no other request can take
//! its sequence number in this view. It is *committed* after 2f+1 commits, which ensures that it carries over
//! to every later view.

use std::collections::BTreeMap;

use ordalia_node::NodeId;

use crate::pbft::log::Slot;
use crate::pbft::votes::{Certificate, Phase, Request, SignedVote, Vote, digest_of};
use crate::pbft::{Bug, Message, Out, Pbft, Record};
use crate::state_machine::{CommandId, Outcome};

impl Pbft {
    pub(crate) fn on_request(&mut self, from: NodeId, request: Request, out: &mut Out) {
        let id = request.0.id;
        if !self.machine.is_done(id) {
            self.pending.entry(id).or_insert((request, None));
        } else if let Some(outcome) = self.machine.result(id)
            && from == id.0
        {
            self.reply(id, outcome.clone(), out);
        }
    }

    /// As the primary, gives the pending requests their numbers, up to the high water mark.
    pub(crate) fn propose(&mut self, out: &mut Out) {
        let view = self.views.current;
        if !self.views.is_active() || self.primary(view) != self.id {
            return;
        }
        let last =
            self.log.iter().rfind(|(_, slot)| slot.is_taken_in(view)).map_or(0, |(sequence, _)| *sequence);
        for sequence in last.max(self.views.floor).max(self.low_mark()) + 1..=self.proposal_mark() {
            let Some((request, proposed)) =
                self.pending.values_mut().find(|(_, proposed)| *proposed != Some(view))
            else {
                return;
            };
            *proposed = Some(view);
            let request = Some(request.clone());
            let signed = self.keys.sign(Vote {
                phase: Phase::Prepare,
                view,
                sequence,
                digest: digest_of(request.as_ref()),
            });
            self.accept(signed.clone(), request.clone(), out);
            out.send_all(&self.peers, &Message::PrePrepare(signed, request));
        }
    }

    pub(crate) fn on_pre_prepare(&mut self, signed: SignedVote, request: Option<Request>, out: &mut Out) {
        let view = self.views.current;
        let sequence = signed.vote.sequence;
        let is_free = sequence > self.views.floor
            && self.is_within_marks(sequence)
            && !self.log.get(&sequence).is_some_and(|slot| slot.is_taken_in(view));
        let expected = Vote { phase: Phase::Prepare, view, sequence, digest: digest_of(request.as_ref()) };
        let is_authentic = || {
            self.keys.verify(&signed)
                && request.as_ref().is_none_or(|request| self.keys.is_authentic(request))
        };
        if self.views.is_active()
            && is_free
            && (signed.by, signed.vote) == (self.primary(view), expected)
            && is_authentic()
        {
            self.accept(signed, request, out);
        }
    }

    pub(crate) fn accept(&mut self, signed: SignedVote, request: Option<Request>, out: &mut Out) {
        out.persist(Record::PrePrepared(signed.clone(), request.clone()));
        let sequence = signed.vote.sequence;
        self.log.entry(sequence).or_default().pre_prepare = Some((signed, request));
        self.prepare(sequence, out);
    }

    /// Casts the votes that its disk has for a sequence number in this view.
    pub(crate) fn prepare(&mut self, sequence: u64, out: &mut Out) {
        let slot = self.log.get(&sequence).filter(|slot| slot.is_taken_in(self.views.current));
        let Some(Slot { pre_prepare: Some((signed, _)), prepared, .. }) = slot else { return };
        let (signed, was_prepared) =
            (signed.clone(), prepared.as_ref().is_some_and(|proof| proof.vote == signed.vote));
        if signed.by != self.id {
            self.cast(signed.vote, out);
        }
        if was_prepared {
            self.cast(Vote { phase: Phase::Commit, ..signed.vote }, out);
        }
        self.on_vote(signed, out);
    }

    fn cast(&mut self, vote: Vote, out: &mut Out) {
        let signed = self.keys.sign(vote);
        out.send_all(&self.peers, &Message::Vote(signed.clone()));
        self.on_vote(signed, out);
    }

    pub(crate) fn on_vote(&mut self, signed: SignedVote, out: &mut Out) {
        let Vote { phase, view, sequence, .. } = signed.vote;
        if view < self.views.current || !self.is_within_marks(sequence) {
            return;
        }
        let slot = self.log.entry(sequence).or_default();
        match phase {
            Phase::Prepare => slot.prepares.insert(signed.by, signed),
            Phase::Commit => slot.commits.insert(signed.by, signed),
            _ => return,
        };
        self.advance(sequence, out);
    }

    fn advance(&mut self, sequence: u64, out: &mut Out) {
        let quorum = self.quorum();
        let ignores_digest = self.bugs.has(Bug::DigestIgnored);
        let Some(slot) = self.log.get_mut(&sequence).filter(|slot| slot.is_taken_in(self.views.current))
        else {
            return;
        };
        let Some((SignedVote { vote: prepare, .. }, request)) = &slot.pre_prepare else { return };
        let commit = Vote { phase: Phase::Commit, ..*prepare };
        let certificate = |vote: Vote, received: &BTreeMap<NodeId, SignedVote>| {
            let votes = received
                .values()
                .filter(|signed| signed.vote == vote || ignores_digest && signed.vote.view == vote.view);
            (votes.clone().count() >= quorum).then(|| Certificate {
                vote,
                request: request.clone(),
                votes: votes.cloned().collect(),
            })
        };
        if slot.prepared.as_ref().is_none_or(|proof| proof.vote != *prepare) {
            let Some(proof) = certificate(*prepare, &slot.prepares) else { return };
            out.persist(Record::Prepared(proof.clone()));
            slot.prepared = Some(proof);
            self.cast(commit, out);
        } else if slot.committed.is_none() {
            slot.committed = certificate(commit, &slot.commits);
            self.execute(out);
        }
    }

    pub(crate) fn execute(&mut self, out: &mut Out) {
        while let Some(Slot { committed: Some(proof), .. }) = self.log.get(&(self.machine.applied + 1)) {
            let result = self.machine.apply(proof.request.as_ref().map(|request| &*request.0));
            if let Some((id, outcome)) = result {
                self.reply(id, outcome, out);
            }
            self.forget_done();
            self.checkpoint_if_due(out);
        }
    }

    /// Removes the pending requests that were executed. If there are any, the primary works.
    pub(crate) fn forget_done(&mut self) {
        let before = self.pending.len();
        self.pending.retain(|id, _| !self.machine.is_done(*id));
        if self.pending.len() < before && self.views.is_active() {
            self.views.on_progress();
        }
    }

    fn reply(&mut self, id: CommandId, outcome: Outcome, out: &mut Out) {
        if id.0 == self.id {
            self.on_reply(self.id, id, outcome, out)
        } else {
            out.send(id.0, Message::Reply(id, outcome))
        }
    }
}
