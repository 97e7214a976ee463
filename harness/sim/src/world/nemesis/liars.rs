//! Byzantine faults. Of two that overlap on a node, the later one replaces the earlier one.

use ordalia_node::NodeId;
use ordalia_node::byzantine::{Liar, Order};

use crate::world::World;
use ordalia_nemesis::Outcome;

impl World<'_> {
    pub(super) fn begin_lies(&mut self, nodes: &[NodeId], order: Order) -> Outcome {
        for id in nodes {
            self.end_liar(*id, |_| true);
            self.node(*id).liar = Some(Liar::new(order));
        }
        Outcome::default()
    }

    pub(super) fn end_lies(&mut self, nodes: &[NodeId], fault: u64) -> Outcome {
        nodes.iter().for_each(|id| self.end_liar(*id, |order| order.fault == fault));
        Outcome::on(&self.injectors.liars.remove(&fault).unwrap_or_default(), "lied")
    }

    fn end_liar(&mut self, id: NodeId, is_meant: impl Fn(Order) -> bool) {
        if let Some(liar) =
            self.node(id).liar.take_if(|liar| is_meant(liar.order)).filter(|liar| liar.messages > 0)
        {
            self.injectors.liars.entry(liar.order.fault).or_default().push(id);
        }
    }
}
