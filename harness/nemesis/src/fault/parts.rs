//! The components of a fault: targets, roles, links, link changes and injections.

use std::fmt;

use ordalia_node::NodeId;
use ordalia_node::byzantine::Strategy;
use serde::{Deserialize, Serialize};

use crate::{DiskFault, UnsyncedDataLoss, Version};

/// A directed link between two nodes, written `["n1","n2"]` in JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "(NodeId, NodeId)", into = "(NodeId, NodeId)")]
pub struct Link {
    /// The node that sends on this link.
    pub from: NodeId,
    /// The node that receives on this link.
    pub to: NodeId,
}

impl Link {
    /// Returns the link in the opposite direction.
    #[must_use]
    pub fn reversed(self) -> Link {
        Link { from: self.to, to: self.from }
    }

    /// Returns the links to cut so that `leader` is isolated and only `hub` can reach the others, which makes
    /// `hub` the likely successor.
    pub fn for_succession(nodes: &[NodeId], leader: NodeId, hub: NodeId) -> Vec<Link> {
        let links = nodes.iter().flat_map(|from| nodes.iter().map(|to| Link { from: *from, to: *to }));
        let stays_open =
            |ends: [NodeId; 2]| ends[0] == ends[1] || ends.contains(&hub) && !ends.contains(&leader);
        links.filter(|link| !stays_open([link.from, link.to])).collect()
    }
}

impl From<(NodeId, NodeId)> for Link {
    fn from((from, to): (NodeId, NodeId)) -> Self {
        Self { from, to }
    }
}

impl From<Link> for (NodeId, NodeId) {
    fn from(link: Link) -> Self {
        (link.from, link.to)
    }
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}→{}", self.from, self.to)
    }
}

/// The nodes that a fault targets: `{"nodes": ["n1"]}` or `{"role": "leader"}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Targets {
    /// The nodes with these ids.
    Nodes(Vec<NodeId>),
    /// The node that has this role when the fault begins.
    Role(Role),
}

/// A role, which is resolved to a node when a fault begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// The leader in the highest term.
    Leader,
    /// The node at which the fault's [trigger](crate::TimedFault::trigger) fired.
    Trigger,
}

/// How a cut link treats messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CutMode {
    /// Messages are held, as by a firewall that drops packets: connections stay open, but nothing is delivered.
    #[default]
    Drop,
    /// Connections are reset.
    Reject,
    /// Messages are held, and delivered when the cut is healed. Unlike with [`Self::Drop`], new connections still
    /// succeed, so TCP backoff does not delay the senders after the cut.
    Stall,
    /// Like [`Self::Stall`], but the connections are reset when the cut ends, and their messages are lost.
    Discard,
    /// Like [`Self::Discard`], but only the senders see the reset. The held messages arrive late, after newer ones.
    Abandon,
}

impl CutMode {
    /// Returns the closest mode that a packet-level network can implement: [`Self::Drop`] or [`Self::Reject`].
    #[must_use]
    pub fn for_packets(self) -> Self {
        match self {
            Self::Drop | Self::Stall | Self::Abandon => Self::Drop,
            Self::Reject | Self::Discard => Self::Reject,
        }
    }
}

/// The nodes that currently have a role.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Roles {
    /// The leader, if one is known.
    pub leader: Option<NodeId>,
    /// The node at which the fault's [trigger](crate::TimedFault::trigger) fired, if it has fired.
    pub trigger: Option<NodeId>,
    /// The link that carried the triggering message, if a message fired the trigger.
    pub message: Option<Link>,
}

/// A fault with its roles resolved. These are the only operations that the runner and the simulator implement; every
/// fault kind is built from them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Injection {
    /// Kill these nodes. Healing restarts them.
    Kill(Vec<NodeId>),
    /// Pause these nodes. Healing resumes them.
    Pause(Vec<NodeId>),
    /// Stall individual threads of these nodes at system calls, until the fault is healed.
    Stall {
        /// The nodes whose threads stall.
        nodes: Vec<NodeId>,
        /// The maximum duration of one stall, in milliseconds.
        stall_ms: u64,
    },
    /// Cut all clients off from these nodes.
    CutClients(Vec<NodeId>),
    /// Repeatedly reset the client connections of these nodes, until the fault is healed.
    ResetClients {
        /// The nodes whose client connections are reset.
        nodes: Vec<NodeId>,
        /// When the connections are reset.
        resets: crate::ConnectionResets,
    },
    /// Delay the traffic between all clients and these nodes, until the fault is healed.
    DelayClients {
        /// The nodes whose client connections are slow.
        nodes: Vec<NodeId>,
        /// The longest delay in each direction, in milliseconds.
        delay_ms: u64,
    },
    /// Kill each of these nodes while it is handling an input; see [`Crash`](crate::Crash). Healing restarts them.
    Crash {
        /// The nodes to kill.
        nodes: Vec<NodeId>,
        /// How many more effects, such as sends and disk writes, each node performs before it is killed.
        after: u64,
        /// See [`Crash::point`](crate::Crash::point).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        point: Option<crate::CrashPoint>,
        /// See [`Crash::loses`](crate::Crash::loses).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        loses: Option<UnsyncedDataLoss>,
    },
    /// Kill these nodes and discard their unsynced data. Healing restarts them.
    PowerLoss {
        /// The nodes that lose power.
        nodes: Vec<NodeId>,
        /// Which of the unsynced data is lost.
        loses: UnsyncedDataLoss,
        /// Whether unsynced file creations, renames and removals are lost too. If absent, the target's setting applies.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        directories: Option<bool>,
    },
    /// Make these nodes Byzantine until the fault is healed.
    Byzantine {
        /// The nodes that become Byzantine.
        nodes: Vec<NodeId>,
        /// What the nodes do to their messages.
        strategy: Strategy,
    },
    /// Modify these links until the fault is healed. Changes from overlapping faults are cumulative.
    Links {
        /// The directed links to change.
        links: Vec<Link>,
        /// What happens to the messages on each of the links.
        change: LinkChange,
    },
    /// Skew these nodes' clocks. Healing removes the drift. Drift from overlapping faults is cumulative.
    Clock {
        /// The nodes whose clocks are changed.
        nodes: Vec<NodeId>,
        /// How far the clocks jump ahead, in milliseconds; negative if they jump back.
        jump_ms: i64,
        /// The drift in parts per million.
        drift_ppm: i64,
        /// If nonzero, wall clocks jump back and forth at this interval, in milliseconds.
        #[serde(default, skip_serializing_if = "crate::fault::parts::is_zero")]
        strobe_ms: u64,
    },
    /// Inject a disk fault on these nodes. Healing repairs the disks and restarts any nodes that the fault
    /// terminated.
    Disk {
        /// The nodes whose disks are affected.
        nodes: Vec<NodeId>,
        /// What happens to the disks.
        fault: DiskFault,
    },
    /// Remove these nodes from the cluster. Healing adds them back. [`RemovedMembers`](crate::RemovedMembers) combines
    /// overlapping faults.
    Leave {
        /// The nodes that leave.
        nodes: Vec<NodeId>,
        /// Whether each node is removed only when the previous one rejoins.
        one_by_one: bool,
    },
    /// Perform a rolling restart. Injecting this does nothing; each node is restarted when the fault is healed for that
    /// node.
    Restart {
        /// The nodes, in the order in which they are restarted.
        nodes: Vec<NodeId>,
        /// The version to run after the restart, if it changes.
        to: Option<Version>,
        /// See [`Upgrade::when`](crate::Upgrade::when).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        when: Option<crate::ShutdownMoment>,
    },
    /// Start a target-defined fault. Healing stops it.
    Custom {
        /// The fault's target-defined name.
        name: String,
        /// The nodes to apply the fault to.
        nodes: Vec<NodeId>,
        /// See [`Custom::repeats`](crate::Custom::repeats).
        #[serde(default, skip_serializing_if = "is_zero")]
        repeats: u64,
    },
}

/// A change to a link's behaviour.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LinkChange {
    /// Nothing is delivered.
    Cut(CutMode),
    /// Messages are delayed.
    Delay {
        /// The delay of every message, in milliseconds.
        delay_ms: u64,
        /// The maximum random extra delay, in milliseconds.
        jitter_ms: u64,
    },
    /// Messages are lost with this probability.
    Loss(f64),
    /// Messages are duplicated with this probability.
    Duplicate(f64),
    /// Messages are delayed with this probability, so that later ones overtake them.
    Reorder(f64),
    /// The bandwidth is limited to this number of bytes per second.
    Bandwidth(u64),
    /// The link stalls at first, and then has limited bandwidth.
    Jam {
        /// The bandwidth after the jam, in bytes per second.
        bytes_per_s: u64,
        /// How long the link stalls after its first message, in milliseconds.
        jam_ms: u64,
    },
    /// Messages of one type are held until the fault is healed. Types are indexed from 0 in order of first
    /// appearance on the link.
    Hold(u8),
    /// Messages are captured with this probability, and redelivered when the fault is healed.
    Replay(f64),
}

impl Injection {
    /// Returns the affected nodes, or `None` for a link injection.
    pub fn nodes(&self) -> Option<&[NodeId]> {
        match self {
            Injection::Kill(nodes)
            | Injection::Pause(nodes)
            | Injection::Stall { nodes, .. }
            | Injection::CutClients(nodes)
            | Injection::ResetClients { nodes, .. }
            | Injection::DelayClients { nodes, .. }
            | Injection::Crash { nodes, .. }
            | Injection::PowerLoss { nodes, .. }
            | Injection::Byzantine { nodes, .. }
            | Injection::Clock { nodes, .. }
            | Injection::Leave { nodes, .. }
            | Injection::Restart { nodes, .. }
            | Injection::Custom { nodes, .. }
            | Injection::Disk { nodes, .. } => Some(nodes),
            Injection::Links { .. } => None,
        }
    }

    /// Returns the nodes that this injection takes out of `cluster`. A link injection takes out a node if it affects
    /// all of the node's outgoing links, or all of its incoming links. In a two-node cluster that holds for both nodes,
    /// so only the first is returned.
    pub fn removed(&self, cluster: &[NodeId]) -> Vec<NodeId> {
        let Injection::Links { links, .. } = self else {
            return self.nodes().expect("every other injection has nodes").to_vec();
        };
        let is_isolated = |node: &NodeId| {
            let mut others = cluster.iter().copied().filter(|other| other != node);
            others.clone().all(|to| links.contains(&Link { from: *node, to }))
                || others.all(|from| links.contains(&Link { from, to: *node }))
        };
        let mut removed = Vec::from_iter(cluster.iter().copied().filter(is_isolated));
        if cluster.len() == 2 {
            removed.truncate(1);
        }
        removed
    }

    /// Removes the first node from this injection, and returns an injection for that node alone. Returns `None` for a
    /// single-node or link injection.
    pub(crate) fn split_first(&mut self) -> Option<Self> {
        let mut first = self.clone();
        let first_nodes = first.nodes_mut()?;
        let rest = self.nodes_mut()?;
        if rest.len() < 2 {
            return None;
        }
        first_nodes.truncate(1);
        rest.remove(0);
        Some(first)
    }

    fn nodes_mut(&mut self) -> Option<&mut Vec<NodeId>> {
        match self {
            Injection::Kill(nodes)
            | Injection::Pause(nodes)
            | Injection::Stall { nodes, .. }
            | Injection::CutClients(nodes)
            | Injection::ResetClients { nodes, .. }
            | Injection::DelayClients { nodes, .. }
            | Injection::Crash { nodes, .. }
            | Injection::PowerLoss { nodes, .. }
            | Injection::Byzantine { nodes, .. }
            | Injection::Clock { nodes, .. }
            | Injection::Leave { nodes, .. }
            | Injection::Restart { nodes, .. }
            | Injection::Custom { nodes, .. }
            | Injection::Disk { nodes, .. } => Some(nodes),
            Injection::Links { .. } => None,
        }
    }
}

impl Roles {
    /// Returns the node that has the role, if known.
    pub fn who(&self, role: Role) -> Option<NodeId> {
        match role {
            Role::Leader => self.leader,
            Role::Trigger => self.trigger,
        }
    }
}

impl Targets {
    /// Returns the targeted nodes, or `None` if no node is known to have the role.
    pub fn resolve(&self, roles: &Roles) -> Option<Vec<NodeId>> {
        match self {
            Targets::Nodes(nodes) => Some(nodes.clone()),
            Targets::Role(role) => roles.who(*role).map(|node| vec![node]),
        }
    }

    /// Returns the union of two node lists, or `None` if either side is a role.
    pub(crate) fn joined(&self, other: &Self) -> Option<Self> {
        match (self, other) {
            (Targets::Nodes(a), Targets::Nodes(b)) => Some(Targets::Nodes(union(a, b))),
            _ => None,
        }
    }
}

pub(crate) fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// The sorted union of two lists.
pub(crate) fn union<T: Copy + Ord>(a: &[T], b: &[T]) -> Vec<T> {
    let mut merged = [a, b].concat();
    merged.sort_unstable();
    merged.dedup();
    merged
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn multi_node_injection_can_be_split() {
        let mut kill = Injection::Kill(NodeId::all(2));
        assert_eq!(kill.split_first(), Some(Injection::Kill(vec![NodeId::new(1)])));
        assert_eq!(kill, Injection::Kill(vec![NodeId::new(2)]));
        assert_eq!(kill.split_first(), None);
        let mut cut = Injection::Links { links: Vec::new(), change: LinkChange::Loss(0.5) };
        assert_eq!(cut.split_first(), None);
    }
}
