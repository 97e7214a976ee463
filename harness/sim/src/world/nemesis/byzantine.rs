//! Byzantine faults. If two overlap on a node, the later one replaces the earlier one.

use ordalia_node::NodeId;
use ordalia_node::byzantine::{ByzantineDirective, MessageCorruptor};

use crate::world::World;
use ordalia_nemesis::{AffectedNodes, Outcome};

impl World<'_> {
    pub(super) fn begin_byzantine(&mut self, nodes: &[NodeId], order: ByzantineDirective) -> Outcome {
        for id in nodes {
            self.remove_filter(*id, |_| true);
            self.node(*id).byzantine = Some(MessageCorruptor::new(order));
        }
        Outcome::default()
    }

    pub(super) fn end_byzantine(&mut self, nodes: &[NodeId], fault: u64) -> Outcome {
        for id in nodes {
            self.remove_filter(*id, |order| order.fault == fault);
        }
        Outcome::on(&self.injectors.byzantine.remove(&fault).unwrap_or_default(), AffectedNodes::Byzantine)
    }

    fn remove_filter(&mut self, id: NodeId, is_meant: impl Fn(ByzantineDirective) -> bool) {
        let removed = self.node(id).byzantine.take_if(|filter| is_meant(filter.order));
        if let Some(filter) = removed.filter(|filter| filter.messages > 0) {
            self.injectors.byzantine.entry(filter.order.fault).or_default().push(id);
        }
    }
}
