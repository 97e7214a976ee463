//! Inputs to the protocol.

use ordalia_node::{NodeId, RequestHandle};

use crate::message::{Message, Op};
use crate::{Configuration, StateMachine};

/// The timers of a Raft node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The election timeout.
    Election,
    /// The leader's next round of heartbeats.
    Heartbeat,
    /// Retries and expires pending client requests.
    Gateway,
}

/// An input to the protocol.
#[derive(Clone, Debug)]
pub enum Event<S: StateMachine> {
    /// A peer's message.
    Message(NodeId, Message<S>),
    /// A client's request.
    Request(RequestHandle, Op<S>),
    /// A command issued by the node itself rather than a client. It is dropped unless the node is the leader
    /// and no leadership transfer is in progress. It is never retried; inspect the state machine to see
    /// whether it took effect.
    Own(S::Command),
    /// A timer fired.
    Timer(Timer),
}

/// The input to one step: either an event or a leader's next membership change action.
pub(crate) enum Work<S: StateMachine> {
    Event(Event<S>),
    Action(Action),
}

/// A leader's next action in a membership change. Each action runs as a separate step, so a step never appends more
/// than one configuration.
#[derive(Debug)]
pub(crate) enum Action {
    /// Starts or stops replicating to learners, or starts their next catch-up round.
    UpdateLearners,
    /// Appends a configuration.
    Append(Configuration),
    /// Responds to the waiting requests if the change is complete, and steps down if the leader is no longer a
    /// member.
    Conclude,
}
