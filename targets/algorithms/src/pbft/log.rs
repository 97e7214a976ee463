//! What a replica keeps: a slot for each sequence number, and the checkpoints that replace old slots.

use std::collections::BTreeMap;

use ordalia_node::NodeId;

use crate::pbft::votes::{Certificate, Request, SignedVote};
use crate::state_machine::Machine;

/// What a replica knows of one sequence number.
#[derive(Debug, Default)]
pub(crate) struct Slot {
    pub pre_prepare: Option<(SignedVote, Option<Request>)>,
    /// The newest vote of each replica.
    pub prepares: BTreeMap<NodeId, SignedVote>,
    pub commits: BTreeMap<NodeId, SignedVote>,
    pub prepared: Option<Certificate>,
    pub committed: Option<Certificate>,
}

impl Slot {
    pub fn is_taken_in(&self, view: u64) -> bool {
        self.pre_prepare.as_ref().is_some_and(|(signed, _)| signed.vote.view == view)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Checkpoints {
    pub stable: Machine,
    /// The votes for the stable checkpoint; empty for the initial state.
    pub proof: Vec<SignedVote>,
    /// The replica's own checkpoints after the stable one, by sequence number.
    pub own: BTreeMap<u64, (SignedVote, Machine)>,
    /// The votes of all replicas for checkpoints after the stable one.
    pub votes: BTreeMap<u64, BTreeMap<NodeId, SignedVote>>,
}
