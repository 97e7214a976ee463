//! The kinds of evidence.

use std::collections::BTreeSet;

use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::disk::{ActivitySinceError, DamageSite, LostData};
use super::process::{Exit, PauseEvidence, StartEvidence, StopEvidence};
use crate::{CrashPointHit, LinkChange, RecoveryWaitOutcome, Version};

/// One piece of [`Evidence`](crate::Evidence). Its field names are shown to users in reports.
///
/// Items are stored without a tag, and load as the first variant whose required fields are present. A new variant
/// therefore needs a distinctive required field, and a sample in the tests of the `evidence` module.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum EvidenceItem {
    /// The fault waited for the cluster to recover before it started.
    RecoveryWait(RecoveryWaitOutcome),
    /// The fault waited for a trigger before it was healed.
    HealTrigger {
        /// False if the fault reached its maximum duration first.
        trigger_fired: bool,
        /// The node that fired the trigger.
        #[serde(skip_serializing_if = "Option::is_none")]
        trigger_node: Option<NodeId>,
    },
    /// The fault affected these nodes.
    Nodes(AffectedNodes),
    /// The injector skipped a node, usually because of another fault.
    Skipped {
        /// The skipped node.
        node: NodeId,
        /// The reason, such as `is down`.
        left_alone: String,
    },

    /// A process was started.
    Start(StartEvidence),
    /// A process was killed or shut down.
    Stop(StopEvidence),
    /// A process was paused or resumed.
    Pause(PauseEvidence),
    /// A node responded while it should have been killed or paused, which shows that the fault did not take effect.
    Responded {
        /// The node that responded.
        node: NodeId,
        /// The number of requests that it responded to.
        answered: u64,
    },
    /// A node was restarted with the other version's executable. Used if the node cannot report its version.
    ProgramChange {
        /// The restarted node.
        node: NodeId,
        /// The version that it now runs.
        version: Version,
        /// The path of that version's program.
        program: String,
    },
    /// A node reported a different version after a restart.
    VersionChange {
        /// The restarted node.
        node: NodeId,
        /// The version that it now runs.
        version: Version,
        /// What it reported before the restart.
        from: String,
        /// What it reported after the restart.
        to: String,
    },
    /// The cluster confirmed the membership changes.
    Membership {
        /// The fault's nodes that left the cluster.
        removed_and_added: Vec<NodeId>,
        /// The nodes that were not members when the fault ended.
        still_absent: BTreeSet<NodeId>,
    },

    /// The supervisor interfered with a node's system calls.
    Syscalls {
        /// The supervised node.
        node: NodeId,
        /// The number of affected calls: those that were delayed, made to fail, cut short, or given a skewed time.
        calls: u64,
        /// The last skewed time that the node read, in milliseconds since the Unix epoch.
        #[serde(skip_serializing_if = "Option::is_none")]
        read_ms: Option<i64>,
        /// How far that reading was ahead of the true time, in milliseconds.
        #[serde(skip_serializing_if = "Option::is_none")]
        ahead_ms: Option<i64>,
        /// Present if a transient disk error affected a call.
        #[serde(skip_serializing_if = "Option::is_none")]
        since_error: Option<ActivitySinceError>,
        /// Whether the node was restarted after that error.
        #[serde(skip_serializing_if = "Option::is_none")]
        restarted: Option<bool>,
    },
    /// An unmodified program crashed at a crash point, or reached none.
    CrashPoint(CrashPointHit),
    /// A node's unsynced data was discarded.
    DataLoss {
        /// The node that lost power, or whose syncs failed.
        node: NodeId,
        /// What was discarded.
        lost: Box<LostData>,
    },
    /// A node's files were damaged while it was down.
    Damage {
        /// The node that owns the files.
        node: NodeId,
        /// Where the damage is.
        damaged: DamageSite,
    },
    /// A node refused to start on damaged data.
    DamageDetected {
        /// The node that detected the damage.
        node: NodeId,
        /// Always true. The field identifies this variant in the untagged JSON.
        refused: bool,
        /// Whether the damage could be undone.
        repaired: bool,
    },

    /// A custom fault took effect: its `proof` check, defined in the target file, now passes.
    CustomStarted {
        /// The probed node.
        node: NodeId,
        /// The output of the `proof` check before the fault, possibly truncated.
        before: String,
        /// The output of the `proof` check during the fault, possibly truncated.
        after: String,
    },
    /// A custom fault was healed: its `proof` check no longer passes.
    CustomStopped {
        /// The probed node.
        node: NodeId,
        /// Always true. The field identifies this variant in the untagged JSON.
        stopped: bool,
    },
    /// The result of a custom fault that is meant to make its node exit, for example at a failpoint.
    CustomExit {
        /// The node with the failpoint.
        node: NodeId,
        /// How the process exited, or `None` if it did not reach the failpoint.
        #[serde(deserialize_with = "Option::deserialize")]
        exit: Option<Exit>,
    },

    /// A rule was applied to some links.
    LinkRule {
        /// The number of links.
        links: usize,
        /// The change to each link.
        rule: LinkChange,
    },
    /// The proxies' counters during a link fault.
    ProxyTraffic {
        /// What the fault does to messages, such as `cut` or `lost`.
        kind: String,
        /// The number of messages that the links delivered.
        delivered: u64,
        /// The number of messages that the nodes sent.
        offered: u64,
        /// The counters per link.
        links: Vec<LinkMessageCounts>,
    },
    /// The packet filter's counters during a link fault.
    PacketTraffic {
        /// The number of packets that passed the filter.
        packets_passed: u64,
        /// The number of packets that the filter dropped.
        packets_dropped: u64,
        /// The number of packets that were delayed, duplicated or reordered. Absent for cuts and losses.
        #[serde(skip_serializing_if = "Option::is_none")]
        packets_affected: Option<u64>,
        /// The counters per link.
        links: Vec<LinkPacketCounts>,
    },
    /// A partition held packets in a queue instead of dropping them.
    HeldPackets {
        /// The number of queued packets.
        packets_held: u64,
    },
    /// The user's commands cut links in a system that was already running.
    CutLinks {
        /// The links whose `reaches` command succeeded before the cut, and failed after it.
        no_longer_reached: Vec<String>,
    },
    /// The counters of the proxies between the clients and the nodes.
    ClientTraffic {
        /// The number of bytes that the clients sent through the proxies since the previous `client-cut` fault.
        sent_bytes: u64,
        /// The number of connections that were reset.
        resets: u64,
    },
    /// The simulator's counters during a link fault.
    SimulatedTraffic {
        /// The number of messages that faults affected on the links.
        messages_affected: u64,
        /// The message types that a `hold` fault held back.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        held_types: BTreeSet<String>,
    },
    /// A simulated disk was slow.
    SlowWrites {
        /// The number of delayed writes.
        writes_slowed: u64,
    },

    /// An item that this version does not recognize. It is only displayed, and injectors never create it.
    #[serde(skip_deserializing)]
    Unknown(Value),
}

/// The nodes that a fault affected. The variant says what happened to them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AffectedNodes {
    /// Nodes that were killed, or crashed in the middle of a step.
    Killed(Vec<NodeId>),
    /// Nodes that were paused.
    Stopped(Vec<NodeId>),
    /// Nodes that were restarted with a slow disk.
    Restarted(Vec<NodeId>),
    /// Nodes that exited because a write failed.
    EndedOnAWrite(Vec<NodeId>),
    /// Nodes whose stored data was damaged.
    Damaged(Vec<NodeId>),
    /// Nodes whose clocks were skewed.
    ClocksChanged(Vec<NodeId>),
    /// Nodes that tampered with a message.
    Byzantine(Vec<NodeId>),
    /// Nodes that were removed from the cluster.
    Removed(Vec<NodeId>),
}

/// The messages on one proxied link during a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkMessageCounts {
    /// The link's sender and receiver, for display.
    pub link: String,
    /// The total number of delivered messages when the fault started.
    pub delivered_before: u64,
    /// The total number of delivered messages when the fault ended.
    pub delivered_after: u64,
    /// The number of messages dropped in between.
    pub dropped: u64,
    /// The number of messages duplicated in between.
    pub duplicated: u64,
    /// The number of messages reordered in between.
    pub reordered: u64,
}

/// The packets on one filtered link during a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkPacketCounts {
    /// The link's sender and receiver, for display.
    pub link: String,
    /// The number of packets that passed the filter.
    pub passed: u64,
    /// The number of packets that the filter dropped.
    pub dropped: u64,
}
