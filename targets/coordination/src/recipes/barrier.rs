//! A barrier: clients wait until a node is created or removed.

use ordalia_node::ErrorReply;
use ordalia_vocabulary::coordination::{CoordinationResponse, Stat, WatchMode};

use super::{View, WatchedNode, unexpected};
use crate::client::{Session, SessionEvent};

/// The condition under which a barrier is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenCondition {
    /// The barrier is open while its node does not exist, as in ZooKeeper's recipe.
    WhenAbsent,
    /// The barrier is open while its node exists.
    WhenPresent,
}

/// The outcome of waiting at a barrier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BarrierOutcome {
    /// The barrier is open. The stat of its node is included if the node exists.
    Open(Option<Stat>),
    /// The read failed, and the wait has ended.
    Failed(ErrorReply),
}

/// Waits at a barrier, which is represented by a tree node.
///
/// Guarantees: a client passes only if the barrier was open at some point during its wait. If the barrier
/// opens and stays open, every waiting client passes.
///
/// Limitations: there is no timeout, because it would break the first guarantee. A client may miss a barrier
/// that opens and closes again, so use each path only once. After a client passes, its watch remains until
/// the node changes or the session ends, so remove old barrier nodes.
#[derive(Debug)]
pub struct Barrier {
    node: Option<WatchedNode>,
    opens: OpenCondition,
}

impl Barrier {
    /// Starts waiting at the barrier at `path`.
    pub fn wait(path: impl Into<String>, opens: OpenCondition, session: &mut Session) -> Self {
        Self { node: Some(WatchedNode::new(path, View::Existence, WatchMode::Once, session)), opens }
    }

    /// Processes a session event. Returns the outcome exactly once.
    pub fn on(&mut self, event: &SessionEvent, session: &mut Session) -> Option<BarrierOutcome> {
        let outcome = match (self.node.as_mut()?.on(event, session)?, self.opens) {
            (Ok(CoordinationResponse::Existence { stat: None }), OpenCondition::WhenAbsent) => {
                BarrierOutcome::Open(None)
            }
            (Ok(CoordinationResponse::Existence { stat: Some(stat) }), OpenCondition::WhenPresent) => {
                BarrierOutcome::Open(Some(stat))
            }
            (Ok(CoordinationResponse::Existence { .. }), _) => return None,
            (Ok(response), _) => BarrierOutcome::Failed(unexpected(&response)),
            (Err(refusal), _) => BarrierOutcome::Failed(refusal),
        };
        self.node = None;
        Some(outcome)
    }
}
