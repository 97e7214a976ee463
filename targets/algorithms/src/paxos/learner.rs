//! The learner (§2.3). The leader counts the votes, and tells the others up to which slot all are chosen.
//!
//! Snapshots are as in Chandra, Griesemer and Redstone, *Paxos Made Live*, PODC 2007, §5.5.

use ordalia_node::Env;

use crate::paxos::{Ballot, Message, Out, Paxos, Proposal, Record, Slot, Value};
use crate::state_machine::{CommandId, Machine, Outcome};

/// A node that lacks more slots gets the whole state.
const MAX_VALUES: usize = 200;

impl Paxos {
    /// Executes what the node has accepted from this leader. A value of another ballot may not be the chosen one.
    pub(crate) fn learn(&mut self, ballot: Ballot, chosen: Slot, out: &mut Out) {
        while let Some(Proposal(slot, accepted_in, value)) =
            self.acceptor.accepted.get(&(self.machine.applied + 1))
            && *slot <= chosen
            && *accepted_in == ballot
        {
            self.execute(value.clone(), out);
        }
    }

    pub(crate) fn on_heartbeat(&mut self, ballot: Ballot, chosen: Slot, env: &mut Env, out: &mut Out) {
        self.observe(ballot, true, env, out);
        self.learn(ballot, chosen, out);
        if self.machine.applied < chosen {
            out.send(ballot.1, Message::Missing(self.machine.applied));
        }
    }

    pub(crate) fn catch_up(&self, after: Slot) -> Message {
        match after.checked_sub(self.acceptor.floor).and_then(|known| self.log.get(known as usize..)) {
            Some(values) if values.len() <= MAX_VALUES => Message::Chosen(after, values.to_vec()),
            _ => Message::Snapshot(self.machine.clone()),
        }
    }

    pub(crate) fn on_chosen(&mut self, after: Slot, values: Vec<Value>, out: &mut Out) {
        let Some(known) = self.machine.applied.checked_sub(after) else { return };
        for value in values.into_iter().skip(known as usize) {
            self.execute(value, out);
        }
    }

    pub(crate) fn execute(&mut self, value: Value, out: &mut Out) {
        match self.machine.apply(value.as_ref()) {
            Some((id, outcome)) if id.0 == self.id => self.respond(id, outcome, out),
            Some((id, outcome)) if self.proposer.is_some() => out.send(id.0, Message::Result(id, outcome)),
            _ => {}
        }
        self.log.push(value);
        if self.log.len() as u64 >= self.snapshot_every {
            self.snapshot(out);
        }
    }

    pub(crate) fn respond(&mut self, id: CommandId, outcome: Outcome, out: &mut Out) {
        if let Some(handle) = self.clients.close(id) {
            out.reply(handle, outcome);
        }
    }

    pub(crate) fn install(&mut self, state: Machine, env: &mut Env, out: &mut Out) {
        if state.applied > self.machine.applied {
            env.reachable("a snapshot was installed");
            self.machine = state;
            self.snapshot(out);
        }
    }

    fn snapshot(&mut self, out: &mut Out) {
        let acceptor = &mut self.acceptor;
        self.log.clear();
        acceptor.floor = self.machine.applied;
        acceptor.accepted.retain(|slot, _| *slot > acceptor.floor);
        let head = [Record::Started(self.clients.incarnation()), Record::Promised(acceptor.promised)];
        let accepted = acceptor.accepted.values().cloned().map(Record::Accepted);
        out.snapshot(self.machine.to_bytes(), head.into_iter().chain(accepted).collect());
    }
}
