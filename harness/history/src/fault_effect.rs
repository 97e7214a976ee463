//! What faults do. Checkers and reports ask for effects, so they understand a kind of fault without knowing its name.

use serde::{Deserialize, Serialize};

/// Something that a fault does to the nodes that it targets, or to the messages between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultEffect {
    /// The process of a node may end at any time during the fault. The node then loses its memory.
    EndsProcess,
    /// The nodes are certainly down from the start of the fault until it is healed.
    KeepsDown,
    /// All nodes of the cluster are down at the start of the fault, and some may return before it is healed.
    StopsCluster,
    /// A process ends between two effects of one step, so only some of its messages are sent.
    InterruptsStep,
    /// A node whose process ends may lose the writes that it has not synced, as in a power failure.
    LosesUnsyncedData,
    /// The nodes do not run until the fault is healed, but they keep their memory.
    Pauses,
    /// Writes of the nodes may block or fail, or their stored data may be damaged.
    DisturbsDisk,
    /// The clocks of the nodes jump, or run fast or slow.
    MovesClock,
    /// Links between nodes carry nothing.
    CutsLinks,
    /// Messages between nodes arrive late.
    DelaysMessages,
    /// Messages between nodes are lost.
    LosesMessages,
    /// Messages between nodes arrive more than once.
    DuplicatesMessages,
    /// Messages between nodes overtake each other.
    ReordersMessages,
    /// Messages or writes that the fault has delayed are still under way after it is healed.
    Lingers,
    /// Clients cannot reach the nodes.
    CutsClients,
    /// The nodes send messages that their protocol does not allow.
    Byzantine,
    /// Nodes are removed from the cluster, and added to it.
    ChangesMembers,
    /// Nodes may be started with another version of their program, which they keep after the fault.
    ChangesVersion,
    /// Commands that the target defines are run. Only the target knows what they do.
    Custom,
    /// An effect that this version of the program does not know.
    #[serde(other)]
    Unknown,
}

impl FaultEffect {
    /// The effects that concern the links between nodes.
    pub const OF_LINKS: &[Self] = &[
        Self::CutsLinks,
        Self::DelaysMessages,
        Self::LosesMessages,
        Self::DuplicatesMessages,
        Self::ReordersMessages,
    ];

    /// The effects of a fault whose events record none, by the name of its kind. Empty if the name is unknown.
    ///
    /// A new kind of fault needs no row here, because its events record its effects.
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
