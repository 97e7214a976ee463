//! Link faults for [moves](super::Move) that steer a cluster through several phases. Times are in milliseconds.

use std::ops::Range;

use ordalia_node::NodeId;

use super::{MoveBuilder, Span};
use crate::{CutMode, Delay, Fault, FaultKind, Link, Partition, PartitionShape, TimedFault, all_links};

/// Phases overlap by this percentage of the election timeout, so that no held message is delivered between them.
const OVERLAP: u64 = 7;
/// The time allowed for the hub of a star partition to become the leader, as a percentage of the election timeout. The
/// old leader may take the maximum timeout (200%) to step down, and the election may take as long again.
const STAR_ELECTION: u64 = 500;

impl MoveBuilder<'_> {
    /// Uses partitions to make a random voter the leader, if possible. Returns the time at which its
    /// leadership starts.
    pub fn install_leader(&mut self, start_ms: u64) -> u64 {
        let allowed = &self.cluster.allowed;
        let has_leader = allowed.groups.iter().any(|group| group.elects);
        if !has_leader || self.cluster.voters.len() < 3 || !allowed.claimed.contains(&FaultKind::Partition) {
            return start_ms;
        }
        let voters = self.voters_from_leader();
        let end_ms = start_ms + self.cluster.percent(STAR_ELECTION);
        self.star(start_ms..end_ms, &voters[1..]);
        self.leader = Some(voters[0]);
        end_ms
    }

    /// Creates a star partition by cutting all links among `nodes`. Only a node outside that list, the *hub*, can still
    /// reach them all.
    pub(super) fn star(&mut self, time: Range<u64>, nodes: &[NodeId]) {
        let cut = Partition { shape: PartitionShape::Star, ..cut(all_links(nodes), CutMode::Drop) };
        self.add(self.phase(time, cut));
    }

    /// Cuts links, and holds their messages.
    pub(super) fn block(&mut self, time: Range<u64>, links: Vec<Link>) {
        self.add(self.phase(time, cut(links, CutMode::Drop)));
    }

    /// Like [`Self::block`], but starts `delay_ms` after the next election.
    pub(super) fn block_after_election(&mut self, time: Range<u64>, delay_ms: u64, links: Vec<Link>) {
        self.add(self.phase(time, cut(links, CutMode::Drop)).on(TimedFault::NEW_LEADER, delay_ms));
    }

    /// Cuts links and discards their messages, so that they cannot repair the logs in the next phase.
    pub(super) fn reset(&mut self, time: Range<u64>, links: Vec<Link>) {
        self.add(self.phase(time, cut(links, CutMode::Reject)));
    }

    /// Like [`Self::reset`], but starts `delay_ms` after the next election.
    pub(super) fn reset_after_election(&mut self, time: Range<u64>, delay_ms: u64, links: Vec<Link>) {
        self.add(self.phase(time, cut(links, CutMode::Reject)).on(TimedFault::NEW_LEADER, delay_ms));
    }

    pub(super) fn delay(&mut self, time: Range<u64>, delay_ms: u64, links: Vec<Link>) {
        self.add(self.phase(time, Delay { links, delay_ms, jitter_ms: 0 }));
    }

    fn phase(&self, time: Range<u64>, fault: impl Into<Fault>) -> TimedFault {
        Span::between(time.start.saturating_sub(self.cluster.percent(OVERLAP)), time.end).with(fault)
    }
}

/// Creates a partition that cuts exactly these links.
pub(super) fn cut(links: Vec<Link>, mode: CutMode) -> Partition {
    let is_two_way = links.iter().all(|link| links.contains(&Link { from: link.to, to: link.from }));
    let shape = if is_two_way { PartitionShape::Minority } else { PartitionShape::OneWay };
    Partition { shape, links, mode, hub: None }
}
