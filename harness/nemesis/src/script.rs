//! Helps presets to build their faults.

use ordalia_node::NodeId;

use crate::links::all_links;
use crate::rng::Rng;
use crate::{CutMode, Delay, Fault, Kill, Partition, PartitionShape, Role, Targets, TimedFault};

/// The faults of a preset so far.
pub(crate) struct Script<'a> {
    pub(crate) nodes: &'a [NodeId],
    pub(crate) rng: &'a mut Rng,
    pub(crate) duration_ms: u64,
    pub(crate) faults: Vec<TimedFault>,
}

impl Script<'_> {
    /// Adds a fault. It ends with the load at the latest.
    pub(crate) fn add(&mut self, at_ms: u64, for_ms: u64, fault: impl Into<Fault>) {
        let for_ms = for_ms.min(self.duration_ms.saturating_sub(at_ms));
        if for_ms > 0 {
            self.faults.push(TimedFault::new(at_ms, for_ms, fault));
        }
    }

    /// Delays messages on all links by random times.
    pub(crate) fn delay(&mut self, at_ms: u64, for_ms: u64, delay_ms: u64, jitter_ms: u64) {
        self.add(at_ms, for_ms, Delay { links: all_links(self.nodes), delay_ms, jitter_ms });
    }

    pub(crate) fn kill_leader(&mut self, at_ms: u64, for_ms: u64) {
        self.add(at_ms, for_ms, Kill { targets: Targets::Role(Role::Leader) });
    }

    pub(crate) fn cut(&mut self, at_ms: u64, for_ms: u64, shape: PartitionShape) {
        let links = shape.cut(self.nodes, self.rng);
        self.add(at_ms, for_ms, Partition { shape, links, mode: CutMode::Drop, hub: None });
    }
}
