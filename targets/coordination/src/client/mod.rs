//! An I/O-free ensemble client that nodes can embed.
//!
//! A [`Session`] represents one session with the service over its whole lifetime. Its inputs are responses,
//! watch events and the current time; its outputs are messages to send and [`SessionEvent`]s to process:
//!
//! ```text
//! session.on_response(from, id, result, now);     // or on_events, or on_tick
//! while let Some(event) = session.next_event() {
//!     let outcome = recipe.on(&event, &mut session);
//! }
//! for (to, message) in session.take_messages() { /* send */ }
//! /* call on_tick after session.until_tick() */
//! ```
//!
//! Guarantees:
//! - A write is executed once, however often it is retransmitted. Writes carry a sequence number and are sent
//!   one at a time, in call order. Reads may overlap with each other and with writes.
//! - Watch events are delivered exactly once and in order.
//! - A request is retried on the next member until a response arrives or the session ends. A write that is
//!   still pending when the session ends is indeterminate, because a copy of it may have been executed.
//! - [`Suspended`](SessionEvent::Suspended) is emitted before the ensemble can have expired the session,
//!   according to the node's own clock: the timeout is measured from when the last acknowledged heartbeat was
//!   sent. Setting the clock back cannot extend this period, but a slow clock can. Use a fencing token for
//!   anything that must remain safe in that case.
//!
//! Not implemented: sessions that survive a node restart; monotonic reads across a change of member under
//! `reads local` (use `sync`); and multiple outstanding writes.

pub(crate) mod clock;
mod request;
mod session;
#[cfg(test)]
mod tests;

use std::time::Duration;

use ordalia_node::ErrorReply;
use ordalia_vocabulary::coordination::{CoordinationResponse, Event, SessionNumber};
pub use session::Session;

/// The settings of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionSettings {
    /// How long the session survives without a heartbeat, from 200 ms to 600 s. The heartbeat interval is a
    /// third of this timeout, and a request is retried on the next member after a sixth of it.
    pub timeout: Duration,
    /// The first request number. Choose a random value below 2^53 for each session, so that responses meant
    /// for another session or an earlier incarnation are not mistaken for this session's.
    pub first_request: u64,
}

/// Identifies a pending request within a session. IDs are unique across sessions if their first request
/// numbers are random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CallId(pub(crate) u64);

/// An event emitted by a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SessionEvent {
    /// The session is open.
    Opened {
        /// The number of the new session.
        session: SessionNumber,
    },
    /// A call completed. If it failed, the error code indicates whether the failure is definite. Every call
    /// completes exactly once, before the session's final event.
    Completed {
        /// The call that completed.
        call: CallId,
        /// The response or error.
        result: Result<CoordinationResponse, ErrorReply>,
    },
    /// A watch fired.
    Watch(Event),
    /// The ensemble may have ended the session, or may end it soon. Do nothing that depends on the session.
    Suspended,
    /// The session is still alive, with all its ephemeral nodes and watches.
    Resumed,
    /// The ensemble has ended the session: its ephemeral nodes and watches are gone. Create a new [`Session`] to
    /// continue.
    Expired,
    /// The session has ended after a call to [`Session::close`].
    Closed,
}

impl SessionEvent {
    /// Returns whether this is the session's final event.
    pub fn is_end(&self) -> bool {
        matches!(self, Self::Expired | Self::Closed)
    }

    /// Returns the result if this event completes the given call.
    pub fn response_to(&self, asked: Option<CallId>) -> Option<&Result<CoordinationResponse, ErrorReply>> {
        match self {
            Self::Completed { call, result } if Some(*call) == asked => Some(result),
            _ => None,
        }
    }
}
