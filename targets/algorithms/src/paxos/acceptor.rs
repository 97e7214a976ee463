//! The acceptor (§2.2). It persists its promise and accepted proposals before responding.

use std::collections::{BTreeMap, VecDeque};

use ordalia_node::{Env, NodeId};

use crate::paxos::{Ballot, Bug, Message, Out, Paxos, Proposal, Record, Slot};
use crate::state_machine::CommandId;

/// The number of votes that are kept for the invariants.
const VOTES: usize = 4_096;

#[derive(Debug)]
pub(crate) struct Acceptor {
    /// The highest ballot that the acceptor has promised. One promise holds for all slots.
    pub promised: Ballot,
    /// The slots up to this one are chosen, and in the snapshot.
    pub floor: Slot,
    pub accepted: BTreeMap<Slot, Proposal>,
    /// The acceptor's most recent votes since it started, newest first, and its total vote count.
    pub votes: VecDeque<(Slot, Ballot, Option<CommandId>)>,
    pub voted: usize,
}

impl Acceptor {
    pub fn new(floor: Slot) -> Self {
        Self {
            promised: Ballot(0, NodeId::new(1)),
            floor,
            accepted: BTreeMap::new(),
            votes: VecDeque::new(),
            voted: 0,
        }
    }

    pub fn store(&mut self, proposal: Proposal) {
        self.promised = self.promised.max(proposal.1);
        if proposal.0 > self.floor {
            self.accepted.insert(proposal.0, proposal);
        }
    }

    fn vote(&mut self, proposal: Proposal) {
        self.voted += 1;
        self.votes.push_front((proposal.0, proposal.1, proposal.2.as_ref().map(|command| command.id)));
        self.votes.truncate(VOTES);
        self.store(proposal);
    }
}

impl Paxos {
    pub(crate) fn on_prepare(&mut self, ballot: Ballot, after: Slot, env: &mut Env, out: &mut Out) {
        if ballot < self.acceptor.promised {
            return out.send(ballot.1, Message::Reject(self.acceptor.promised));
        }
        self.observe(ballot, false, env, out);
        self.acceptor.promised = ballot;
        let write = if self.bugs.has(Bug::ForgetPromise) { Out::write_behind } else { Out::persist };
        write(out, Record::Promised(ballot));
        let state = (self.machine.applied > after).then(|| self.machine.clone());
        let accepted = self.acceptor.accepted.range(after.max(self.machine.applied).saturating_add(1)..);
        self.send(
            ballot.1,
            Message::Promise(ballot, accepted.map(|(_, proposal)| proposal.clone()).collect(), state),
            env,
            out,
        );
    }

    pub(crate) fn on_accept(&mut self, proposal: Proposal, chosen: Slot, env: &mut Env, out: &mut Out) {
        let Proposal(slot, ballot, _) = proposal;
        if ballot < self.acceptor.promised && !self.bugs.has(Bug::AcceptBelowPromise) {
            return out.send(ballot.1, Message::Reject(self.acceptor.promised));
        }
        self.observe(ballot, true, env, out);
        out.persist(Record::Accepted(proposal.clone()));
        self.acceptor.vote(proposal);
        self.learn(ballot, chosen, out);
        self.send(ballot.1, Message::Accepted(ballot, slot), env, out);
    }
}
