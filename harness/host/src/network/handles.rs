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

/// The handles of a connection. The upper half of a handle is the number of the connection.
#[derive(Debug)]
pub(crate) struct PendingRequests {
    connection: u32,
    next: Cell<u32>,
    unanswered: RefCell<HashMap<u32, PendingRequest>>,
}

impl PendingRequests {
    /// Creates the empty set of handles of a connection.
    pub(crate) fn new(connection: u32) -> Self {
        Self { connection, next: Cell::new(0), unanswered: RefCell::default() }
    }

    /// Issues a handle for a request, or returns `None` if too many requests are pending.
    pub(crate) fn issue(&self, pending: PendingRequest) -> Option<RequestHandle> {
        let mut unanswered = self.unanswered.borrow_mut();
        if unanswered.len() >= MAX_UNANSWERED {
            return None;
        }
        let handle = self.next.get();
        self.next.set(handle.wrapping_add(1));
        unanswered.insert(handle, pending);
        Some(RequestHandle(u64::from(self.connection) << 32 | u64::from(handle)))
    }

    /// The number of the connection of a handle.
    pub(crate) fn connection_of(handle: RequestHandle) -> u32 {
        (handle.0 >> 32) as u32
    }

    /// Removes a handle's request, or returns `None` if it has already received a response.
    pub(crate) fn redeem(&self, handle: RequestHandle) -> Option<PendingRequest> {
        self.unanswered.borrow_mut().remove(&(handle.0 as u32))
    }

    /// Whether no requests are pending.
    pub(crate) fn all_answered(&self) -> bool {
        self.unanswered.borrow().is_empty()
    }
}
