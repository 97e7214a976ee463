//! A leader serves a read once a majority has acknowledged a message sent after the read arrived (Ongaro's dissertation
//! §6.4). The result therefore reflects everything that any leader committed before the read arrived.

use ordalia_node::{InvariantInfo, InvariantViolation};

use super::step::Step;
use crate::StateMachine;

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "read-index",
    source: "Ongaro's dissertation §6.4",
    about: "a read reflects every entry that was committed before the read arrived",
    otherwise: "a deposed leader serves stale reads",
};

/// Tracks one node's reads. Only one read is tracked at a time, and reads that arrive in the meantime are not
/// checked.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ReadTracker {
    /// The cluster-wide commit index when this node was last checked.
    committed: u64,
    /// The tracked read's number, and the cluster-wide commit index before that read arrived.
    sampled: Option<(u64, u64)>,
}

impl ReadTracker {
    /// Records the current commit index and returns its value at this node's previous check.
    pub fn update_committed(&mut self, committed: u64) -> u64 {
        std::mem::replace(&mut self.committed, committed)
    }
}

/// Checks the tracked read once it has been served. `committed` is the cluster-wide commit index at this node's
/// previous check, so any read that arrived in this step must reflect at least that index.
pub(super) fn check<S: StateMachine>(
    step: &Step<'_, S>,
    reads: &mut ReadTracker,
    committed: u64,
) -> Result<(), InvariantViolation> {
    let now = &step.now;
    let before = &step.before;
    let arrived_before = if step.restarted() { 0 } else { before.reads_arrived };
    if step.restarted() {
        reads.sampled = None;
    }
    if reads.sampled.is_none() && now.reads_arrived > arrived_before {
        reads.sampled = Some((now.reads_arrived, committed));
    }
    let Some((_, floor)) = reads.sampled.filter(|(number, _)| now.read_served >= *number) else {
        return Ok(());
    };
    reads.sampled = None;
    if now.applied >= floor {
        return Ok(());
    }
    INFO.violated(format!(
        "{} served a read from its state at index {}, but entries up to {floor} were already committed",
        step.id, now.applied
    ))
}
