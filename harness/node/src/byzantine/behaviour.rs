//! The ways in which a Byzantine node can treat a message.

use serde::{Deserialize, Serialize};

use crate::NodeId;

/// What a Byzantine node does to its messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Strategy {
    /// One number in each message is altered.
    Random,
    /// One bit in each message is flipped.
    Flip,
    /// Messages are sent late.
    Delay,
    /// Nothing is sent.
    Silent,
    /// Half of the peers receive a different message than the others.
    Equivocate,
    /// An earlier message of the same type is sent instead.
    Replay,
    /// All Byzantine nodes send the same false message.
    Collude,
    /// Proofs and timestamps are forged, in messages that contain them.
    Forge,
}

/// The Byzantine behaviour to apply to one message.
#[derive(Clone, Copy, Debug)]
pub struct Behaviour {
    /// How to falsify the message.
    pub strategy: Strategy,
    /// The peer to which the message is sent.
    pub to: NodeId,
    /// A per-message random number, for strategies that make a choice.
    pub random: u32,
}

impl Behaviour {
    /// Returns true if the receiver is in the half of the cluster that equivocation deceives. All Byzantine
    /// nodes choose the same half.
    pub fn deceives(self) -> bool {
        self.to.number() % 2 == 1
    }
}
