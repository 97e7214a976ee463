//! State machines that have applied the same entries are identical (§2). Fingerprints are compared after every
//! step. Full states, including client sessions, are compared after each restart or snapshot installation, and at
//! exponentially increasing intervals.

use ordalia_node::{InvariantInfo, InvariantViolation, NodeId};

use super::step::Step;
use crate::{Raft, StateMachine};

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "replica-consistency",
    source: "Raft §2",
    about: "state machines that have applied the same entries are identical",
    otherwise: "the result of a read depends on which node is the leader or whether it has restarted",
};

/// The applied index of the first periodic full comparison. The index doubles for each subsequent one.
const FIRST_FULL_COMPARISON: u64 = 256;

/// The state used to compare replicas.
#[derive(Debug)]
pub(super) struct Replicas {
    /// The fingerprint at each applied index (0 if none was observed), and the first node that reported it.
    fingerprints: Vec<(u64, u16)>,
    /// For each node, whether its state has been restored since its last full comparison.
    restored: Vec<bool>,
    next: u64,
}

impl Default for Replicas {
    fn default() -> Self {
        Self { fingerprints: Vec::new(), restored: Vec::new(), next: FIRST_FULL_COMPARISON }
    }
}

/// Compares this node's state with other replicas. `lookup` returns a node if its state is currently observable.
pub(super) fn check<'a, S: StateMachine>(
    step: &Step<'_, S>,
    replicas: &mut Replicas,
    lookup: &dyn Fn(NodeId) -> Option<&'a Raft<S>>,
) -> Result<(), InvariantViolation> {
    let position = step.id.index();
    let applied = step.now.applied;
    if position >= replicas.restored.len() {
        replicas.restored.resize(position + 1, false);
    }
    // Detect a snapshot installation: the snapshot has changed, and the log starts exactly where the snapshot ends.
    let is_installed = step.now.snapshot != step.before.snapshot && step.now.snapshot == step.now.base;
    replicas.restored[position] |= step.restarted() || is_installed;
    if applied == 0 || (applied == step.before.applied && !replicas.restored[position]) {
        return Ok(());
    }
    compare_fingerprints(step, &mut replicas.fingerprints)?;
    if !replicas.restored[position] && applied < replicas.next {
        return Ok(());
    }
    let mut equal = (1..).zip(step.nodes).filter(|(_, summary)| summary.applied == applied);
    let other = equal.find_map(|(number, _)| {
        let other = NodeId::new(number);
        Some((other, lookup(other).filter(|raft| other != step.id && raft.applied_index == applied)?))
    });
    let Some((other, raft)) = other else { return Ok(()) };
    replicas.restored[position] = false;
    while replicas.next <= applied {
        replicas.next *= 2;
    }
    let has_same_state = raft.machine == step.raft.machine;
    if has_same_state && raft.sessions == step.raft.sessions {
        return Ok(());
    }
    let what = if has_same_state { "client sessions" } else { "state machines" };
    INFO.violated(format!("{} and {other} have applied {applied} entries, but their {what} differ", step.id))
}

fn compare_fingerprints<S: StateMachine>(
    step: &Step<'_, S>,
    fingerprints: &mut Vec<(u64, u16)>,
) -> Result<(), InvariantViolation> {
    let applied = step.now.applied;
    let new = step.raft.machine.fingerprint();
    let position = applied as usize;
    if new == 0 {
        return Ok(());
    }
    if position >= fingerprints.len() {
        fingerprints.resize(position + 1, (0, 0));
    }
    let (found, by) = &mut fingerprints[position];
    if *found == 0 {
        *found = new;
        *by = step.id.number();
    }
    if *found == new {
        return Ok(());
    }
    let node = step.id;
    INFO.violated(format!(
        "{node} and n{by} have applied {applied} entries, but the sizes of their states differ"
    ))
}
