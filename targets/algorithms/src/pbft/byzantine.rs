//! Byzantine replica behaviour. A Byzantine replica signs its false messages, but only with its own keys.

use ordalia_node::byzantine::{Behaviour, Strategy};
use ordalia_vocabulary::kv::KvResponse;

use crate::pbft::view_change::change_vote;
use crate::pbft::votes::{Certificate, NULL, Phase, Vote};
use crate::pbft::{Message, Pbft, ViewChange};

impl Pbft {
    /// `None` leaves the message to the harness, which drops, delays and duplicates messages.
    pub(crate) fn false_messages(&self, behaviour: Behaviour, message: &Message) -> Option<Vec<Message>> {
        Some(match (behaviour.strategy, message) {
            (Strategy::Silent | Strategy::Delay | Strategy::Replay, _) => return None,
            (Strategy::Equivocate, _) => self.equivocate(behaviour, message),
            // As the primary it says nothing, so that there is a view change.
            (Strategy::Forge, Message::PrePrepare(..)) => Vec::new(),
            (Strategy::Forge, Message::ViewChange(change)) => {
                vec![Message::ViewChange(Box::new(self.forge(change)))]
            }
            (Strategy::Collude, Message::Reply(id, Ok(KvResponse::ReadOk { .. }))) => {
                vec![Message::Reply(*id, Ok(KvResponse::ReadOk { value: "bogus".into() }))]
            }
            (Strategy::Random | Strategy::Flip, Message::Status(_) | Message::Reply(..)) => return None,
            (Strategy::Random | Strategy::Flip, Message::Vote(signed)) => {
                vec![Message::Vote(self.keys.sign(garble(signed.vote, behaviour)))]
            }
            (Strategy::Random | Strategy::Flip, Message::PrePrepare(signed, request)) => {
                vec![Message::PrePrepare(self.keys.sign(garble(signed.vote, behaviour)), request.clone())]
            }
            (Strategy::Random | Strategy::Flip, Message::State(proof, _)) => {
                vec![Message::State(proof.clone(), self.machine.clone())]
            }
            _ => vec![message.clone()],
        })
    }

    /// Tells half of the replicas that each sequence number has the null request. Every replica also gets an immediate
    /// commit vote for the version that it was told.
    fn equivocate(&self, behaviour: Behaviour, message: &Message) -> Vec<Message> {
        let told = |phase, vote: Vote| {
            self.keys.sign(Vote {
                phase,
                digest: if behaviour.deceives() { NULL } else { vote.digest },
                ..vote
            })
        };
        match message {
            Message::PrePrepare(signed, request) => vec![
                Message::PrePrepare(
                    told(Phase::Prepare, signed.vote),
                    if behaviour.deceives() { None } else { request.clone() },
                ),
                Message::Vote(told(Phase::Commit, signed.vote)),
            ],
            Message::Vote(signed) if signed.vote.phase != Phase::Checkpoint => {
                [Phase::Prepare, Phase::Commit].map(|phase| Message::Vote(told(phase, signed.vote))).into()
            }
            _ => vec![message.clone()],
        }
    }

    /// Claims that the null request was prepared at each number, later than anything else.
    fn forge(&self, ViewChange { signed, checkpoint, prepared }: &ViewChange) -> ViewChange {
        let forged = |proof: &Certificate| {
            let vote = Vote { view: signed.vote.view - 1, digest: NULL, ..proof.vote };
            let own = self.keys.sign(vote);
            let in_name_of = |peer: &_| {
                let mut signed = own.clone();
                signed.by = *peer;
                signed
            };
            Certificate {
                vote,
                request: None,
                votes: self.peers.iter().map(in_name_of).chain([own.clone()]).collect(),
            }
        };
        let prepared: Vec<Certificate> = prepared.iter().map(forged).collect();
        ViewChange {
            signed: self.keys.sign(change_vote(signed.vote.view, checkpoint, &prepared)),
            checkpoint: checkpoint.clone(),
            prepared,
        }
    }
}

fn garble(mut vote: Vote, behaviour: Behaviour) -> Vote {
    let bits = if behaviour.strategy == Strategy::Flip { 1 } else { u64::from(behaviour.random >> 23) };
    *[&mut vote.view, &mut vote.sequence, &mut vote.digest[0]][behaviour.random as usize % 3] ^= bits;
    vote
}
