//! Clock faults: clocks jump forward, or run fast or slow. They are monotonic, so a backward jump is ignored
//! and only its correction applies.

use ordalia_node::NodeId;

use crate::world::World;
use ordalia_nemesis::{AffectedNodes, Outcome};

impl World<'_> {
    pub(super) fn begin_drift(
        &mut self,
        fault: u64,
        nodes: &[NodeId],
        jump_ms: i64,
        drift_ppm: i64,
    ) -> Outcome {
        let mut hit = Vec::new();
        for id in nodes {
            let now_ns = self.now_ns;
            let node = &mut self.nodes[id.index()];
            node.clock.jump(now_ns, ahead_ns(jump_ms));
            node.drifts_ppm.insert(fault, drift_ppm);
            self.update_drift(*id);
            // The fault has an effect only on a running process.
            hit.extend(self.nodes[id.index()].is_up().then_some(*id));
        }
        Outcome::on(&hit, AffectedNodes::ClocksChanged)
    }

    pub(super) fn end_drift(&mut self, fault: u64, nodes: &[NodeId], jump_ms: i64) -> Outcome {
        for id in nodes {
            self.nodes[id.index()].clock.jump(self.now_ns, ahead_ns(jump_ms.saturating_neg()));
            self.nodes[id.index()].drifts_ppm.remove(&fault);
            self.update_drift(*id);
        }
        Outcome::default()
    }

    /// Sets the rate of a clock from its own drift and the drift of all faults.
    fn update_drift(&mut self, id: NodeId) {
        let now_ns = self.now_ns;
        let node = &mut self.nodes[id.index()];
        let faults_ppm = node.drifts_ppm.values().fold(0_i64, |sum, ppm| sum.saturating_add(*ppm));
        node.clock.set_drift(now_ns, node.own_drift_ppm.saturating_add(faults_ppm));
        self.reset_wake(id);
    }
}

fn ahead_ns(jump_ms: i64) -> u64 {
    u64::try_from(jump_ms).unwrap_or(0).saturating_mul(1_000_000)
}
