//! The proposer (§2.2, §3).
//!
//! With the promises of a majority, it knows every value that may be chosen: for each slot, the one with the highest
//! ballot. It proposes those again, fills the gaps between them with no-ops, and is then free to use all later slots.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ordalia_node::{Env, NodeId, Time};

use crate::paxos::{Ballot, Bug, Message, Out, Paxos, Proposal, Slot, Value, await_leader};
use crate::state_machine::{Command, Machine};

/// The maximum number of open slots (α in the paper), and of commands waiting for a slot.
const WINDOW: usize = 256;

/// The proposer of the ballot [`Paxos::highest`].
#[derive(Debug, Default)]
pub(crate) struct Proposer {
    promises: BTreeSet<NodeId>,
    reported: BTreeMap<Slot, (Ballot, Value)>,
    /// The next free slot, when phase 1 is over.
    pub next: Option<Slot>,
    open: BTreeMap<Slot, PendingProposal>,
    waiting: VecDeque<Command>,
    has_proposed: bool,
}

#[derive(Debug)]
struct PendingProposal {
    value: Value,
    votes: BTreeSet<NodeId>,
    sent: Time,
}

impl Paxos {
    pub(crate) fn campaign(&mut self, env: &mut Env, out: &mut Out) {
        out.trace("become-candidate", format!("after ballot {:?}", self.highest));
        self.has_leader = false;
        self.prepare(env, out);
    }

    pub(crate) fn prepare(&mut self, env: &mut Env, out: &mut Out) {
        let waiting = self.proposer.take().map(|earlier| earlier.waiting).unwrap_or_default();
        self.proposer = Some(Proposer { waiting, ..Proposer::default() });
        self.highest = Ballot(self.highest.0.saturating_add(1), self.id);
        // Its own promise is durable first, so it never uses a ballot twice.
        self.on_prepare(self.highest, self.machine.applied, env, out);
        out.send_all(&self.peers, &Message::Prepare(self.highest, self.machine.applied));
    }

    pub(crate) fn on_promise(
        &mut self,
        (from, ballot): (NodeId, Ballot),
        accepted: Vec<Proposal>,
        state: Option<Machine>,
        env: &mut Env,
        out: &mut Out,
    ) {
        let counts = ballot == self.highest || self.bugs.has(Bug::MixedBallots);
        let majority = self.majority();
        let Some(proposer) = self.proposer.as_mut().filter(|own| counts && own.next.is_none()) else {
            return;
        };
        proposer.promises.insert(from);
        for Proposal(slot, ballot, value) in accepted {
            if proposer.reported.get(&slot).is_none_or(|(known, _)| *known < ballot) {
                proposer.reported.insert(slot, (ballot, value));
            }
        }
        let is_complete = proposer.promises.len() >= majority;
        if let Some(state) = state {
            self.install(state, env, out);
        }
        if is_complete {
            self.take_over(env, out);
        }
    }

    fn take_over(&mut self, env: &mut Env, out: &mut Out) {
        let Some(proposer) = &mut self.proposer else { return };
        let first = *proposer.next.insert(self.machine.applied + 1);
        let mut reported = std::mem::take(&mut proposer.reported);
        if !std::mem::replace(&mut self.has_leader, true) {
            out.trace("become-leader", format!("ballot {:?}", self.highest));
        }
        if self.bugs.has(Bug::OwnValue) {
            return;
        }
        for slot in first..=reported.keys().next_back().copied().unwrap_or(0) {
            env.sometimes("a gap was filled with a no-op", !reported.contains_key(&slot));
            self.propose(reported.remove(&slot).and_then(|(_, value)| value), env, out);
        }
    }

    pub(crate) fn on_command(&mut self, command: Command) {
        let Some(Proposer { open, waiting, .. }) = &mut self.proposer else { return };
        let is_known =
            open.values().flat_map(|open| &open.value).chain(&*waiting).any(|known| known.id == command.id);
        if !is_known {
            waiting.push_back(command);
        }
        if waiting.len() > WINDOW {
            waiting.pop_front();
        }
    }

    pub(crate) fn propose_waiting(&mut self, env: &mut Env, out: &mut Out) {
        let window = if self.prepares_always { 1 } else { WINDOW };
        let may_go_on =
            |own: &&mut Proposer| own.next.is_some() && own.open.len() < window && !own.waiting.is_empty();
        while let Some(proposer) = self.proposer.as_mut().filter(may_go_on) {
            if std::mem::replace(&mut proposer.has_proposed, true) && self.prepares_always {
                self.prepare(env, out);
            } else {
                // One slot at a time is easily overloaded. Oldest first, every client would have given up before its turn.
                let value = if self.prepares_always {
                    proposer.waiting.pop_back()
                } else {
                    proposer.waiting.pop_front()
                };
                self.propose(value, env, out);
            }
        }
    }

    fn propose(&mut self, value: Value, env: &mut Env, out: &mut Out) {
        let Some(Proposer { next: Some(next), open, .. }) = &mut self.proposer else { return };
        open.insert(*next, PendingProposal { value: value.clone(), votes: BTreeSet::new(), sent: env.now() });
        let accept = Message::Accept(Proposal(*next, self.highest, value), self.machine.applied);
        *next += 1;
        out.send_all(&self.peers, &accept);
        self.send(self.id, accept, env, out);
    }

    pub(crate) fn on_accepted(&mut self, from: NodeId, ballot: Ballot, slot: Slot, out: &mut Out) {
        if ballot != self.highest {
            return;
        }
        let Some(proposer) = self.proposer.as_mut() else { return };
        let Some(open) = proposer.open.get_mut(&slot) else { return };
        open.votes.insert(from);
        while let Some(value) = self.take_chosen() {
            self.execute(value, out);
        }
    }

    /// The value of the first open slot, if it is chosen.
    fn take_chosen(&mut self) -> Option<Value> {
        let majority = self.majority();
        let candidates = if self.bugs.has(Bug::GapExecuted) { WINDOW } else { 1 };
        let open = &mut self.proposer.as_mut()?.open;
        let (&slot, _) = open.iter().take(candidates).find(|(_, open)| open.votes.len() >= majority)?;
        open.remove(&slot).map(|open| open.value)
    }

    /// Sends heartbeats and retransmits proposals that have received no response.
    pub(crate) fn lead(&mut self, env: &mut Env, out: &mut Out) {
        let Some(Proposer { next: Some(_), open, .. }) = &mut self.proposer else { return };
        await_leader(self.election_timeout, env, out);
        out.send_all(&self.peers, &Message::Heartbeat(self.highest, self.machine.applied));
        for (slot, open) in
            open.iter_mut().filter(|(_, open)| env.now().since(open.sent) > self.election_timeout / 2)
        {
            open.sent = env.now();
            for peer in self.peers.iter().filter(|peer| !open.votes.contains(peer)) {
                out.send(
                    *peer,
                    Message::Accept(Proposal(*slot, self.highest, open.value.clone()), self.machine.applied),
                );
            }
        }
    }
}
