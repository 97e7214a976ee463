//! A leader answers a read when a majority has answered a message that it sent after the read arrived (thesis §6.4). So no
//! other leader can have committed anything before the read arrived that the answer does not show.

use ordalia_node::{InvariantInfo, Violation};

use super::step::Step;
use crate::StateMachine;

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "read-index",
    source: "Ongaro's dissertation §6.4",
    about: "the answer to a read shows everything that was committed before the read arrived",
    otherwise: "a deposed leader answers with old values",
};

/// The reads of one node. Only one at a time is followed.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Reads {
    /// The last index that was committed anywhere when this node was last checked.
    committed: u64,
    /// A read that is not answered yet: its number, and what was committed before it arrived.
    followed: Option<(u64, u64)>,
}

impl Reads {
    /// Notes what is committed now, and returns what was at the last check of this node.
    pub fn note_committed(&mut self, committed: u64) -> u64 {
        std::mem::replace(&mut self.committed, committed)
    }
}

/// `committed` is the last index that was committed anywhere at the last check of this node, so before the reads that are
/// new now.
pub(super) fn check<S: StateMachine>(
    step: &Step<'_, S>,
    reads: &mut Reads,
    committed: u64,
) -> Result<(), Violation> {
    let now = &step.now;
    let before = &step.before;
    let arrived_before = if step.restarted() { 0 } else { before.reads_arrived };
    if step.restarted() {
        reads.followed = None;
    }
    if reads.followed.is_none() && now.reads_arrived > arrived_before {
        reads.followed = Some((now.reads_arrived, committed));
    }
    let Some((_, floor)) = reads.followed.filter(|(number, _)| now.read_served >= *number) else {
        return Ok(());
    };
    reads.followed = None;
    if now.applied >= floor {
        return Ok(());
    }
    INFO.violated(format!(
        "{} answered a read with its state at index {}, but entries up to {floor} were committed before",
        step.id, now.applied
    ))
}
