//! When each node was down, according to the faults in a history.

use std::collections::BTreeMap;

use ordalia_history::{Event, FaultEffect, FaultWindow, fault_windows};

/// The faults of a history.
pub(crate) struct Outages {
    /// All faults, in order of their start.
    pub all: Vec<FaultWindow>,
    /// For each node, the faults that may have ended its process.
    crashes: BTreeMap<String, Vec<FaultWindow>>,
}

impl Outages {
    pub fn new(events: &[Event]) -> Self {
        let all = fault_windows(events);
        let mut crashes: BTreeMap<String, Vec<FaultWindow>> = BTreeMap::new();
        for fault in all.iter().filter(|fault| fault.has(FaultEffect::EndsProcess)) {
            let alone = FaultWindow { nodes: Vec::new(), ..fault.clone() };
            for node in &fault.nodes {
                crashes.entry(node.clone()).or_default().push(alone.clone());
            }
        }
        Self { all, crashes }
    }

    /// Returns the earliest fault that definitely keeps `node` down at `at_ns`.
    pub fn kill(&self, node: &str, at_ns: u64) -> Option<&FaultWindow> {
        self.crashes
            .get(node)?
            .iter()
            .find(|fault| fault.has(FaultEffect::KeepsDown) && fault.overlaps(at_ns, at_ns))
    }

    /// Returns whether `node` may have been down at any time between `from_ns` and `to_ns`.
    pub fn may_be_down(&self, node: &str, from_ns: u64, to_ns: u64) -> bool {
        self.crashes.get(node).is_some_and(|faults| faults.iter().any(|fault| fault.overlaps(from_ns, to_ns)))
    }

    /// Returns the number of nodes that may be down at `at_ns`.
    pub fn down(&self, at_ns: u64) -> usize {
        self.crashes.keys().filter(|node| self.may_be_down(node, at_ns, at_ns)).count()
    }
}
