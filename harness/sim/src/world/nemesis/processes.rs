//! Process faults: processes are killed and restarted, between steps or within one, or paused and continued.

use ordalia_node::NodeId;

use crate::world::World;
use ordalia_nemesis::{AffectedNodes, Outcome};

impl World<'_> {
    pub(super) fn begin_kill(&mut self, fault: u64, nodes: &[NodeId]) -> Outcome {
        let hit: Vec<NodeId> =
            nodes.iter().copied().filter(|node| self.kill_and_keep_down(*node, fault)).collect();
        Outcome::on(&hit, AffectedNodes::Killed)
    }

    pub(super) fn end_kill(&mut self, fault: u64, nodes: &[NodeId]) -> Outcome {
        for node in nodes {
            self.allow_start(*node, fault);
        }
        Outcome::default()
    }

    pub(super) fn begin_pause(&mut self, fault: u64, nodes: &[NodeId]) -> Outcome {
        let hit: Vec<NodeId> = nodes.iter().copied().filter(|node| self.pause(*node, fault)).collect();
        Outcome::on(&hit, AffectedNodes::Stopped)
    }

    pub(super) fn end_pause(&mut self, fault: u64, nodes: &[NodeId]) -> Outcome {
        for node in nodes {
            self.resume(*node, fault);
        }
        Outcome::default()
    }

    pub(super) fn begin_crash(&mut self, fault: u64, nodes: &[NodeId], after: u64) -> Outcome {
        self.injectors.crashes.extend(nodes.iter().map(|node| ((*node, fault), after)));
        Outcome::default()
    }

    pub(super) fn end_crash(&mut self, fault: u64, nodes: &[NodeId]) -> Outcome {
        for node in nodes {
            self.injectors.crashes.remove(&(*node, fault));
        }
        Outcome::on(&self.start_ended(fault, nodes), AffectedNodes::Killed)
    }

    /// A node is about to carry out an effect. Kills it if a fault strikes there.
    pub(in crate::world) fn crash_if_due(&mut self, id: NodeId) -> bool {
        let mut crashes = self.injectors.crashes.range_mut((id, 0)..=(id, u64::MAX));
        let Some((&(_, fault), left)) = crashes.next() else { return false };
        if *left > 0 {
            *left -= 1;
            return false;
        }
        self.injectors.crashes.remove(&(id, fault));
        self.kill_and_keep_down(id, fault);
        true
    }

    /// Starts the nodes that this fault has ended, and returns them.
    pub(super) fn start_ended(&mut self, fault: u64, nodes: &[NodeId]) -> Vec<NodeId> {
        let was_ended = |id: &NodeId| self.nodes[id.index()].killed_by.contains(&fault);
        let ended: Vec<NodeId> = nodes.iter().copied().filter(was_ended).collect();
        for id in &ended {
            self.allow_start(*id, fault);
        }
        ended
    }

    /// Kills a node, and keeps it down until this fault ends.
    pub(super) fn kill_and_keep_down(&mut self, id: NodeId, fault: u64) -> bool {
        let killed = self.kill(id, "killed");
        self.nodes[id.index()].killed_by.push(fault);
        killed
    }

    /// Starts a node that this fault kept down, unless another fault still keeps it down.
    pub(super) fn allow_start(&mut self, id: NodeId, fault: u64) {
        let node = &mut self.nodes[id.index()];
        node.killed_by.retain(|by| *by != fault);
        if node.killed_by.is_empty() {
            self.start(id);
        }
    }
}
