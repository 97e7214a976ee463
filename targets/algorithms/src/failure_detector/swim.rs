//! SWIM: each node probes one peer per period and piggybacks membership updates on the probes.
//!
//! Source: Abhinandan Das, Indranil Gupta, Ashish Motivala, *SWIM: Scalable Weakly-consistent Infection-style
//! Process Group Membership Protocol*, DSN 2002.
//!
//! - §3.1: a node pings a target. If there is no response, it asks a few peers to ping the target, in case
//!   the link is faulty.
//! - §4.1: every message carries some recent rumours, each of which is sent λ·log n times.
//! - §4.2: an unresponsive target is first marked as *suspect*, and as *dead* only after a timeout. In the
//!   meantime it can *refute* the rumour with a higher *incarnation*, so two nodes that suspect each other
//!   both remain members.
//! - §4.3: targets are chosen round-robin from a shuffled list, so each is probed within 2n−1 periods.
//!
//! In the paper, death is final and a node returns under a new name. Here, a higher incarnation also
//! overrides death, and dead nodes are still probed, so a node can rejoin after a restart or a partition.
//! This requires persisting the incarnation.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{Effects, Env, GlobalClusterState, Invariant, InvariantInfo, NodeConfig, NodeId};
use rand::seq::{IteratorRandom, SliceRandom};
use serde::{Deserialize, Serialize};

use crate::failure_detector::{Bug, Bugs, Detector, FailureDetector, Message, PERIOD};

/// The number of nodes that are asked to ping, the paper's k.
const INDIRECT: usize = 3;
/// The paper's λ: a rumour is passed on λ log₂ n times.
const REPEATS: u32 = 3;
/// The most recent rumours in a message.
const RUMOURS: usize = 16;

type Out = Effects<FailureDetector>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Health {
    Alive,
    Suspect,
    Dead,
}

/// What is known of a node: its incarnation and its health. The greater one overrides the other.
type Belief = (u64, Health);

/// A message with its piggybacked rumours.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Packet {
    kind: Kind,
    probe: Probe,
    rumours: Vec<(NodeId, Belief)>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Kind {
    Ping,
    PingReq,
    Ack,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Probe {
    origin: NodeId,
    target: NodeId,
    period: u64,
}

#[derive(Debug)]
pub(crate) struct Swim {
    id: NodeId,
    /// All nodes, with this one.
    members: BTreeMap<NodeId, Belief>,
    /// When each suspect will be dead.
    deadlines: BTreeMap<NodeId, Duration>,
    suspicion: Duration,
    /// How often the rumour about each node is still sent.
    recent: BTreeMap<NodeId, u32>,
    /// The targets that are left in this turn.
    targets: Vec<NodeId>,
    period: u64,
    pending_probe: Option<Probe>,
    bugs: Bugs,
}

/// log₂ n, rounded up.
pub(crate) fn log2(nodes: usize) -> u32 {
    nodes.next_power_of_two().ilog2()
}

impl Swim {
    pub fn new(config: &NodeConfig, incarnation: u64, suspicion: Duration) -> Self {
        let alive =
            |node: &NodeId| (*node, (if *node == config.id { incarnation } else { 0 }, Health::Alive));
        Self {
            id: config.id,
            members: config.nodes.iter().map(alive).collect(),
            deadlines: BTreeMap::new(),
            suspicion,
            recent: BTreeMap::new(),
            targets: Vec::new(),
            period: 0,
            pending_probe: None,
            bugs: Bugs::among(&config.bugs),
        }
    }

    pub fn trusts(&self, node: NodeId) -> bool {
        self.members[&node].1 != Health::Dead
    }

    /// Returns the worst-case detection time, assuming no help from rumours.
    pub fn detection_time(&self) -> Duration {
        PERIOD * 2 * self.members.len() as u32 + self.suspicion
    }

    pub fn next_period(&mut self, now: Duration, env: &mut Env, out: &mut Out) {
        let silent = self.pending_probe.take().map(|probe| (probe.target, Health::Suspect));
        let expired =
            self.deadlines.iter().filter(|(_, end)| **end <= now).map(|(node, _)| (*node, Health::Dead));
        for (node, health) in expired.chain(silent).collect::<Vec<_>>() {
            self.learn(node, (self.members[&node].0, health), now, out);
        }
        if self.targets.is_empty() {
            self.targets.extend(self.members.keys().filter(|node| **node != self.id));
            self.targets.shuffle(env.rng());
        }
        let Some(target) = self.targets.pop() else { return };
        self.period += 1;
        let probe = *self.pending_probe.insert(Probe { origin: self.id, target, period: self.period });
        self.send(target, Kind::Ping, probe, out);
    }

    pub fn probe_indirectly(&mut self, env: &mut Env, out: &mut Out) {
        let Some(probe) = self.pending_probe.filter(|probe| self.trusts(probe.target)) else { return };
        let others = self
            .members
            .keys()
            .copied()
            .filter(|node| ![self.id, probe.target].contains(node) && self.trusts(*node));
        for helper in others.sample(env.rng(), INDIRECT) {
            self.send(helper, Kind::PingReq, probe, out);
        }
    }

    pub fn receive(
        &mut self,
        from: NodeId,
        Packet { kind, probe, rumours }: Packet,
        now: Duration,
        out: &mut Out,
    ) {
        for (node, belief) in rumours {
            self.learn(node, belief, now, out);
        }
        match kind {
            Kind::Ping => self.send(from, Kind::Ack, probe, out),
            Kind::PingReq => self.send(probe.target, Kind::Ping, probe, out),
            Kind::Ack if probe.origin != self.id => self.send(probe.origin, Kind::Ack, probe, out),
            Kind::Ack => drop(self.pending_probe.take_if(|own| *own == probe)),
        }
    }

    fn learn(&mut self, node: NodeId, mut belief: Belief, now: Duration, out: &mut Out) {
        let Some(&known) = self.members.get(&node).filter(|known| belief > **known) else { return };
        if node == self.id {
            // Only the node itself makes its incarnations, so no rumour has a higher one.
            if belief.0 != known.0 || self.bugs.has(Bug::NoRefutation) {
                return;
            }
            belief = (known.0 + 1, Health::Alive);
            out.persist(belief.0);
        }
        out.trace("believe", format!("{node} is {:?} in incarnation {}", belief.1, belief.0));
        self.members.insert(node, belief);
        self.recent.insert(node, REPEATS * log2(self.members.len()));
        match belief.1 {
            Health::Suspect => self.deadlines.insert(node, now + self.suspicion),
            Health::Alive | Health::Dead => self.deadlines.remove(&node),
        };
    }

    /// Sends a packet. Every packet piggybacks the beliefs about its two endpoints, so a suspect learns of
    /// the suspicion immediately and refutes it in its response.
    fn send(&mut self, to: NodeId, kind: Kind, probe: Probe, out: &mut Out) {
        let mut newest: Vec<(&NodeId, &mut u32)> = self.recent.iter_mut().collect();
        newest.sort_by_key(|(_, left)| Reverse(**left));
        let mut about = vec![self.id, to];
        for (node, left) in newest.into_iter().take(RUMOURS) {
            *left = left.saturating_sub(1);
            about.push(*node);
        }
        self.recent.retain(|_, left| *left > 0);
        let rumours = about.into_iter().filter_map(|node| Some((node, *self.members.get(&node)?))).collect();
        out.send(to, Message::Swim(Packet { kind, probe, rumours }));
    }
}

const INCARNATIONS_RISE: InvariantInfo = InvariantInfo {
    name: "incarnations-rise",
    source: "Das, Gupta, Motivala 2002, §4.2",
    about: "a node's incarnation number never decreases",
    otherwise: "stale rumours override its refutations and it remains marked as dead",
};

pub(crate) fn incarnations_rise() -> Invariant<FailureDetector> {
    let mut last = BTreeMap::new();
    Invariant::new(INCARNATIONS_RISE, move |cluster: &dyn GlobalClusterState<FailureDetector>, changed| {
        if !cluster.is_up(changed) {
            return Ok(());
        }
        let node = cluster.node(changed);
        let Some(Detector::Swim(swim)) = node.map(|node| &node.detector) else { return Ok(()) };
        let own = swim.members[&changed].0;
        match last.insert(changed, own).filter(|before| *before > own) {
            Some(before) => {
                Err(format!("{changed} restarted with incarnation {own} after reaching incarnation {before}"))
            }
            None => Ok(()),
        }
    })
}
