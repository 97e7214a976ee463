//! The monitor's view of one follower.

use ordalia_node::{NodeId, Time};

use super::cause::Cause;
use super::step::Step;
use crate::StateMachine;
use crate::message::{AppendResponse, AppendResult};

/// A summary of a follower's responses in the current term.
#[derive(Debug)]
pub(super) struct Peer {
    pub id: NodeId,
    pub matched: u64,
    pub round: u64,
    pub contact: Time,
    /// The snapshot index and offset of the last chunk sent, while a snapshot transfer is in progress.
    pub chunk: Option<(u64, usize)>,
}

impl Peer {
    pub fn is_reachable<S: StateMachine>(&self, step: &Step<'_, S>) -> bool {
        step.now.since(self.contact) < 2 * step.raft.settings.election_timeout
    }

    pub fn record_response<S: StateMachine>(&mut self, step: &Step<'_, S>) {
        self.contact = step.now;
        match &step.cause {
            Cause::AppendResponse {
                response: AppendResponse { result: AppendResult::Match(index), .. },
                ..
            } => {
                self.matched = self.matched.max(*index);
            }
            Cause::HeartbeatResponse(response) => self.round = self.round.max(response.round),
            _ => {}
        }
    }
}
