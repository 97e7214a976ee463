//! Checks that the tree refines its [specification](super::specification) by applying the committed commands
//! to both and comparing their responses and states.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use ordalia_node::{GlobalClusterState, Invariant, InvariantInfo, NodeId};
use ordalia_raft::message::{Entry, Proposal, SessionId};
use ordalia_raft::{Raft, StateMachine};

use super::specification::{Notices, Specification, agrees, outcome, same, shown};
use crate::tree::Changes;
use crate::tree::command::Command;
use crate::{Ensemble, Tree};

const INFO: InvariantInfo = InvariantInfo {
    name: "sequential-specification",
    source: "ZooKeeper §2.2",
    about: "each command produces the response, state change and watch events that the API specifies",
    otherwise: "all replicas agree on an incorrect state",
};

pub(super) fn invariant<N: 'static>(member: fn(&N) -> Option<&Ensemble>) -> Invariant<N> {
    let mut replica = Replica::default();
    Invariant::new(INFO, move |cluster: &dyn GlobalClusterState<N>, changed: NodeId| {
        let Some(member) = cluster.node(changed).and_then(member) else { return Ok(()) };
        replica.read_log(member.raft());
        replica.catch_up(member.raft()).map_err(|difference| format!("on {changed} {difference}"))
    })
}

/// The specification, as one more replica.
#[derive(Debug, Default)]
struct Replica {
    state: Specification,
    /// A tree that gets the same commands. Members take the changes of theirs before an invariant can see them.
    twin: Tree,
    applied: u64,
    /// The entries after those that are applied. A member may apply and compact an entry in one step, so they are
    /// copied earlier. Only in an ensemble of one member can that be too late; the comparison ends there.
    entries: VecDeque<Arc<Entry<Command>>>,
    /// The last term of the log that they are from.
    term: u64,
    /// For each sender, the lowest number of a command that it waits for, and the executed ones from there on.
    executed: BTreeMap<SessionId, (u64, BTreeSet<u64>)>,
    /// The index at which the whole states are compared next.
    next_comparison: u64,
}

impl Replica {
    /// Follows the log with the latest term, which has all entries that can still be committed.
    fn read_log(&mut self, raft: &Raft<Tree>) {
        let log = raft.log();
        if log.last_term() > self.term && log.base_index() <= self.applied {
            self.term = log.last_term();
            self.entries.clear();
        }
        let last = self.applied + self.entries.len() as u64;
        if log.last_term() == self.term && log.base_index() <= last {
            self.entries.extend(log.after(last).cloned());
        }
    }

    /// Applies what this member has applied, and compares.
    fn catch_up(&mut self, raft: &Raft<Tree>) -> Result<(), String> {
        let missing = raft.applied_index().saturating_sub(self.applied) as usize;
        let last = missing.checked_sub(1).and_then(|last| self.entries.get(last));
        if last.is_none_or(|last| raft.log().term(raft.applied_index()) != Some(last.term)) {
            return Ok(());
        }
        for _ in 0..missing {
            self.applied += 1;
            if let Some(proposal) =
                self.entries.pop_front().as_ref().and_then(|entry| entry.proposal.as_ref())
            {
                self.execute(proposal, raft)?;
            }
        }
        if self.applied < self.next_comparison {
            return Ok(());
        }
        // So a comparison costs the same for each command, whatever the size of the tree.
        self.next_comparison = self.applied + self.state.size();
        self.state.compare(raft.machine())
    }

    fn execute(&mut self, proposal: &Proposal<Command>, raft: &Raft<Tree>) -> Result<(), String> {
        let (oldest, executed) = self.executed.entry(proposal.session).or_default();
        *oldest = proposal.oldest.max(*oldest);
        executed.retain(|seq| *seq >= *oldest);
        if proposal.seq < *oldest || !executed.insert(proposal.seq) {
            return Ok(());
        }
        let action = &proposal.command.action;
        let expected = self.state.apply(action);
        let reply = self.twin.apply(&proposal.command);
        let reply = raft.response_to(proposal).unwrap_or(&reply);
        if !agrees(reply, &expected) {
            let found = outcome(reply.as_ref().map_err(|refusal| refusal.code));
            let expected = outcome(expected.as_ref().map_err(|code| *code));
            return Err(format!("the command {} returned {found}, not {expected}", shown(action)));
        }
        let found = notices(self.twin.take_changes());
        let expected = &self.state.notices;
        same("the list of changed nodes", &found.changed_paths, &expected.changed_paths)
            .and_then(|()| {
                same("the set of sessions with new events", &found.with_events, &expected.with_events)
            })
            .and_then(|()| same("the list of new sessions", &found.opened, &expected.opened))
            .and_then(|()| same("the list of ended sessions", &found.ended, &expected.ended))
            .map_err(|difference| format!("after the command {} {difference}", shown(action)))
    }
}

/// What a member takes from the changes of its tree.
fn notices(changes: Changes) -> Notices {
    if changes.is_empty() {
        return Notices::default();
    }
    Notices {
        opened: changes.opened,
        ended: changes.ended.iter().map(|ended| ended.session).collect(),
        with_events: changes.notified,
        changed_paths: changes.touched.into_iter().map(|(_, touched)| touched.path).collect(),
    }
}
