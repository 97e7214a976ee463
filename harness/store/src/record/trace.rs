//! The format of `trace.jsonl`, the events of a simulated or a deterministic run.

use ordalia_history::EventType;
use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

use ordalia_history::numbers::bounded;

/// An event of a simulated or a deterministic run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TraceEvent {
    /// Nanoseconds of virtual time since the start of the simulation.
    #[serde(deserialize_with = "bounded")]
    pub at: u64,
    /// What happened.
    #[serde(flatten)]
    pub what: TraceEventKind,
}

/// The kind of a trace event. Message and request numbers link related events.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "what", rename_all = "kebab-case")]
pub enum TraceEventKind {
    /// A process started.
    Up {
        /// The node whose process started.
        node: NodeId,
    },
    /// A process exited.
    Down {
        /// The node whose process ended.
        node: NodeId,
        /// Why the process ended, in words.
        why: String,
    },
    /// A process was paused.
    Paused {
        /// The node that was paused.
        node: NodeId,
    },
    /// A process was resumed.
    Resumed {
        /// The node that was resumed.
        node: NodeId,
    },
    /// A message was sent.
    Sent {
        /// The node that sent the message.
        node: NodeId,
        /// The node that the message was sent to.
        to: NodeId,
        /// The number that identifies the message in the trace.
        message: u64,
        /// The message as text.
        text: String,
    },
    /// A message was received.
    Received {
        /// The node that received the message.
        node: NodeId,
        /// The node that sent the message.
        from: NodeId,
        /// The number that identifies the message in the trace.
        message: u64,
    },
    /// A message was lost, or delayed by a partition.
    Lost {
        /// The node that sent the message.
        node: NodeId,
        /// The node that the message was sent to.
        to: NodeId,
        /// The number that identifies the message in the trace.
        message: u64,
    },
    /// A timer fired.
    Timer {
        /// The node whose timer fired.
        node: NodeId,
        /// The timer's name.
        timer: String,
    },
    /// A write became durable.
    Synced {
        /// The node whose write became durable.
        node: NodeId,
    },
    /// The node wrote a trace event.
    Traced {
        /// The node that wrote the trace event.
        node: NodeId,
        /// The name of the trace event, from a small set of names.
        event: String,
        /// The details of the trace event, as free text.
        detail: String,
        /// The term of the node at that time, if it has terms.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        term: Option<u64>,
    },
    /// A program of the node wrote a line to its log.
    Logged {
        /// The node whose log has the line.
        node: NodeId,
        /// The log line, without its line terminator.
        line: String,
    },
    /// The node added an event to the history.
    NodeEvent {
        /// The node that performed the operation.
        node: NodeId,
        /// The slot of the operation: a logical thread of the node.
        slot: u16,
        /// The type of the event, and the operation: `invoke post`.
        text: String,
    },
    /// The node sent an HTTP call to the external service.
    HttpCall {
        /// The node that made the HTTP call.
        node: NodeId,
        /// The node's number for the call.
        call: u64,
        /// The URL that was called.
        url: String,
    },
    /// A client sent a request.
    Asked {
        /// The node that the request was sent to.
        node: NodeId,
        /// The client thread.
        thread: usize,
        /// The number that identifies the request in the trace.
        call: u64,
        /// The request as text.
        text: String,
    },
    /// A node received the request.
    Heard {
        /// The node that received the request.
        node: NodeId,
        /// The number that identifies the request in the trace.
        call: u64,
    },
    /// A node replied.
    Replied {
        /// The node that replied.
        node: NodeId,
        /// The number that identifies the request in the trace.
        call: u64,
        /// The reply as text.
        text: String,
    },
    /// The client's operation completed.
    Ended {
        /// The client thread.
        thread: usize,
        /// The number that identifies the request in the trace.
        call: u64,
        /// The type of the completion.
        outcome: EventType,
        /// The error, or else the result.
        text: String,
        /// Whether the reply of the node ended the operation. After a timeout or a broken connection the client does not
        /// know what the node did.
        #[serde(default)]
        replied: bool,
    },
    /// A fault started, ended, or had no effect.
    Fault {
        /// The fault's number in the schedule.
        fault: u64,
        /// The fault, and its phase.
        text: String,
    },
}

impl TraceEventKind {
    /// The detail of a [`TraceEventKind::Traced`] that the node has not written itself.
    const FROM_STATUS: &str = "(according to its status)";

    /// Creates an event for a role or term change observed in a node's status.
    pub fn role(node: NodeId, role: &str, term: Option<u64>) -> Self {
        Self::Traced { node, event: format!("become-{role}"), detail: Self::FROM_STATUS.to_owned(), term }
    }
}
