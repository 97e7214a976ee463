//! Byzantine faults. Of two that overlap on a node, the later one replaces the earlier one.

use ordalia_node::byzantine::{Liar, Order};
use ordalia_node::{Node, NodeId};

use super::Effect;
use crate::world::World;

impl<N: Node> World<'_, N> {
    pub(super) fn begin_lies(&mut self, nodes: &[NodeId], order: Order) -> Effect {
        for id in nodes {
            self.end_liar(*id, |_| true);
            self.node(*id).liar = Some(Liar::new(order));
        }
        Effect::default()
    }

    pub(super) fn end_lies(&mut self, nodes: &[NodeId], fault: u64) -> Effect {
        nodes.iter().for_each(|id| self.end_liar(*id, |order| order.fault == fault));
        Effect::on(&self.nemesis.liars.remove(&fault).unwrap_or_default(), "lied")
    }

    fn end_liar(&mut self, id: NodeId, is_meant: impl Fn(Order) -> bool) {
        if let Some(liar) =
            self.node(id).liar.take_if(|liar| is_meant(liar.order)).filter(|liar| liar.messages > 0)
        {
            self.nemesis.liars.entry(liar.order.fault).or_default().push(id);
        }
    }
}
