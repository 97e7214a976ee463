//! Raft's rules for servers (Figure 2, plus the extensions in Ongaro's dissertation), which a monitor checks at
//! every step of a node.
//!
//! An [invariant](crate::invariants) fails only once damage is done, which often requires several faults in a
//! particular order. A rule fails at the step that makes the damage possible, such as counting a vote from an old
//! term or confirming a read with an older heartbeat. The monitor independently tracks what the node received, sent
//! and stored, so it does not have to trust the node's own bookkeeping. It needs no access to other nodes, so it
//! also works with real processes.

/// Returns a violation of `$rule` unless the condition holds. The message completes a sentence whose subject is the
/// node.
macro_rules! ensure {
    ($rule:expr, $condition:expr, $($text:tt)+) => {
        let holds: bool = $condition;
        if !holds {
            return $rule.violated(format!($($text)+));
        }
    };
}

mod cause;
mod clients;
mod durability;
mod election;
mod follower;
mod leader;
mod membership;
mod observation;
mod peer;
mod reads;
mod replication;
mod snapshots;
mod step;
mod transfer;

use ordalia_node::{InvariantInfo, InvariantViolation, Time};
use step::{State, Step};

use crate::role::Role;
use crate::{Raft, StateMachine};

/// Every rule that the monitor checks.
pub(crate) const INFOS: &[InvariantInfo] = &[
    election::TERMS,
    election::VOTES,
    election::ROLES,
    election::TIMEOUT,
    durability::INFO,
    follower::INFO,
    leader::COMMIT,
    leader::HEARTBEATS,
    replication::INFO,
    reads::INFO,
    transfer::INFO,
    snapshots::INSTALL,
    snapshots::COMPACTION,
    clients::INFO,
    membership::CHANGE,
    membership::LEARNERS,
];

/// Tracks one incarnation of a node and checks its steps against the rules.
#[derive(Debug)]
pub(crate) struct Monitor {
    state: State,
    election: election::Election,
    disk: durability::Disk,
    incoming: snapshots::IncomingSnapshot,
    leadership: Option<leader::Leadership>,
}

impl Monitor {
    /// Creates the monitor for a node that has just started.
    pub fn new<S: StateMachine>(raft: &Raft<S>, now: Time) -> Self {
        let state = State::new(raft);
        let election = election::Election::new(now);
        let disk = durability::Disk::new(&state);
        Self { state, election, disk, incoming: snapshots::IncomingSnapshot::default(), leadership: None }
    }

    fn check<S: StateMachine>(&mut self, step: &Step<'_, S>) -> Result<(), InvariantViolation> {
        if !step.is_routine() {
            self.election.check(step, self.leadership.as_ref())?;
            follower::check(step)?;
            snapshots::check(step, &mut self.incoming)?;
            self.disk.check(step)?;
            membership::check_responses(step)?;
        }
        clients::check(step)?;
        let Role::Leader(leader) = &step.raft.role else {
            self.leadership = None;
            return Ok(());
        };
        self.leadership.get_or_insert_with(|| leader::Leadership::new(step)).check(step, leader)
    }
}
