//! What faults do. Checkers and reports ask for effects, so they understand a kind of fault without knowing its name.

use serde::{Deserialize, Serialize};

/// An effect that a fault has on the nodes it targets, or on messages between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultEffect {
    /// A node's process may be terminated at any time during the fault, losing its in-memory state.
    EndsProcess,
    /// The nodes are guaranteed to be down from the start of the fault until it is healed.
    KeepsDown,
    /// The entire cluster is down at the start of the fault, and some nodes may restart before it is healed.
    StopsCluster,
    /// A process is terminated partway through a step, so only some of its messages are sent.
    InterruptsStep,
    /// A terminated node may lose unsynced writes, as in a power loss.
    LosesUnsyncedData,
    /// The nodes are suspended until the fault is healed, but keep their in-memory state.
    Pauses,
    /// Single threads or processes of the nodes stall briefly, while the others keep running.
    StallsThreads,
    /// The nodes' disk writes may block or fail, or their stored data may be corrupted.
    DisturbsDisk,
    /// The nodes' clocks jump, or run fast or slow.
    MovesClock,
    /// Links between nodes are cut.
    CutsLinks,
    /// Messages between nodes arrive late.
    DelaysMessages,
    /// Messages between nodes are lost.
    LosesMessages,
    /// Messages between nodes arrive more than once.
    DuplicatesMessages,
    /// Messages between nodes are reordered.
    ReordersMessages,
    /// Messages or writes delayed by the fault are still in flight after it is healed.
    Lingers,
    /// Clients cannot reach the nodes.
    CutsClients,
    /// The nodes send messages that their protocol does not allow.
    Byzantine,
    /// Nodes are added to and removed from the cluster.
    ChangesMembers,
    /// Nodes may be started with a different software version, which they keep running after the fault.
    ChangesVersion,
    /// The fault runs target-defined commands, whose effects are known only to the target.
    Custom,
    /// An effect that this version of Ordalia does not recognize.
    #[serde(other)]
    Unknown,
}

impl FaultEffect {
    /// The effects that apply to links between nodes.
    pub const OF_LINKS: &[Self] = &[
        Self::CutsLinks,
        Self::DelaysMessages,
        Self::LosesMessages,
        Self::DuplicatesMessages,
        Self::ReordersMessages,
    ];

    /// Returns the effects of the named fault kind, for histories whose events do not record them. The result
    /// is empty if the name is unknown.
    ///
    /// New fault kinds do not need an entry here, because their events record their effects.
    pub fn for_unrecorded(kind: &str) -> &'static [Self] {
        match kind {
            "kill" => &[Self::EndsProcess, Self::KeepsDown],
            "restart-all" => &[Self::EndsProcess, Self::StopsCluster],
            "crash" => &[Self::EndsProcess, Self::InterruptsStep],
            "disk" => &[Self::EndsProcess, Self::DisturbsDisk, Self::Lingers],
            "pause" => &[Self::Pauses],
            "partition" => &[Self::CutsLinks],
            "delay" => &[Self::DelaysMessages, Self::Lingers],
            "bandwidth" => &[Self::DelaysMessages],
            "hold" => &[Self::DelaysMessages, Self::ReordersMessages],
            "loss" => &[Self::LosesMessages],
            "duplicate" => &[Self::DuplicatesMessages],
            "reorder" => &[Self::ReordersMessages],
            "replay" => &[Self::DuplicatesMessages, Self::DelaysMessages],
            "client-cut" => &[Self::CutsClients],
            "byzantine" => &[Self::Byzantine],
            _ if kind.starts_with("clock") => &[Self::MovesClock],
            _ => &[],
        }
    }
}
