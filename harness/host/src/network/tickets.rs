//! A connection's pending requests.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::Rc;

use ordalia_node::RequestHandle;

/// The maximum number of pending requests. Exceeding it closes the connection.
const MAX_UNANSWERED: usize = 64 * 1024;

/// The client of a request, and its `msg_id`.
#[derive(Debug)]
pub(crate) struct PendingRequest {
    pub(crate) client: Rc<str>,
    pub(crate) msg_id: u64,
}

/// The tickets of a connection. The upper half of a ticket is the number of the connection.
#[derive(Debug)]
pub(crate) struct Tickets {
    connection: u32,
    next: Cell<u32>,
    unanswered: RefCell<HashMap<u32, PendingRequest>>,
}

impl Tickets {
    /// Creates the empty set of tickets of a connection.
    pub(crate) fn new(connection: u32) -> Self {
        Self { connection, next: Cell::new(0), unanswered: RefCell::default() }
    }

    /// Issues a ticket for a request, or returns `None` if too many requests are pending.
    pub(crate) fn issue(&self, pending: PendingRequest) -> Option<RequestHandle> {
        let mut unanswered = self.unanswered.borrow_mut();
        if unanswered.len() >= MAX_UNANSWERED {
            return None;
        }
        let ticket = self.next.get();
        self.next.set(ticket.wrapping_add(1));
        unanswered.insert(ticket, pending);
        Some(RequestHandle(u64::from(self.connection) << 32 | u64::from(ticket)))
    }

    /// The number of the connection of a ticket.
    pub(crate) fn connection_of(ticket: RequestHandle) -> u32 {
        (ticket.0 >> 32) as u32
    }

    /// Removes a ticket's request, or returns `None` if it has already received a response.
    pub(crate) fn redeem(&self, ticket: RequestHandle) -> Option<PendingRequest> {
        self.unanswered.borrow_mut().remove(&(ticket.0 as u32))
    }

    /// Whether no requests are pending.
    pub(crate) fn all_answered(&self) -> bool {
        self.unanswered.borrow().is_empty()
    }
}
