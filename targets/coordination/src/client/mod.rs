//! A client of the ensemble, without I/O, for nodes to embed.
//!
//! A [`Session`] is one session of the service, from its opening to its end. Its inputs are answers, watch events and
//! the time; its outputs are messages to send and [`SessionEvent`]s to process:
//!
//! ```text
//! session.on_answer(from, id, result, now);       // or on_events, or on_tick
//! while let Some(event) = session.next_event() {
//!     let outcome = recipe.on(&event, &mut session);
//! }
//! for (to, message) in session.take_messages() { /* send */ }
//! /* call on_tick after session.until_tick() */
//! ```
//!
//! Guarantees:
//! - A write is executed once, however often its message is sent: it has a number in the session, and one write is
//!   outstanding at a time, in the order of the calls. Reads may overlap with each other and with writes.
//! - Watch events arrive in order, each once, without gaps.
//! - A request is sent again, to the next member, until there is an answer or the session ends. If a write is
//!   unanswered at the end of the session, its outcome is indefinite, because a copy of it may have been executed.
//! - [`Suspended`](SessionEvent::Suspended) comes before the ensemble can have ended the session, by the node's own clock:
//!   the time-out counts from when the last answered heartbeat was sent. A clock that is set back cannot prolong this
//!   time, but a slow clock can. What must be safe even then needs a fencing token.
//!
//! Left out: sessions that survive a restart of the node; monotonic reads when the member changes under `reads local`
//! (use `sync`); and several outstanding writes.

pub(crate) mod clock;
mod request;
mod session;
#[cfg(test)]
mod tests;

use std::time::Duration;

use ordalia_node::Refusal;
use ordalia_vocabulary::coordination::{CoordinationAnswer, Event, SessionNumber};
pub use session::Session;

/// The settings of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionSettings {
    /// After this time without a heartbeat the ensemble ends the session; from 200 ms to 600 s. Heartbeats are sent at
    /// intervals of a third of it; a request that is unanswered after a sixth of it goes to the next member.
    pub timeout: Duration,
    /// The number of the first request. Choose it at random below 2^53 for each session, so that an answer to another
    /// session or an earlier incarnation is not mistaken for one to this session.
    pub first_request: u64,
}

/// Identifies a request in a session until it is answered. It is unique among sessions if their first request numbers
/// are random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CallId(pub(crate) u64);

/// An event of a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SessionEvent {
    /// The session is open.
    Opened {
        /// The number of the new session.
        session: SessionNumber,
    },
    /// A call was answered. The code of an error says whether it is definite. Each call is answered once, at the latest
    /// before the event for the session's end.
    Answered {
        /// The call that is answered.
        call: CallId,
        /// The answer, or an error.
        result: Result<CoordinationAnswer, Refusal>,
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
    /// The session has ended after a call of [`Session::close`].
    Closed,
}

impl SessionEvent {
    /// Whether this is the last event of the session.
    pub fn is_end(&self) -> bool {
        matches!(self, Self::Expired | Self::Closed)
    }

    /// The answer to this call, if the event is one.
    pub fn answer_to(&self, asked: Option<CallId>) -> Option<&Result<CoordinationAnswer, Refusal>> {
        match self {
            Self::Answered { call, result } if Some(*call) == asked => Some(result),
            _ => None,
        }
    }
}
