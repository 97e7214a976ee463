//! The queue of inputs for the core.

use std::cell::RefCell;
use std::collections::VecDeque;

use tokio::sync::Notify;

use crate::driver::Inbound;

/// The inputs in order of arrival. The network and the core share one thread, so there is no lock.
#[derive(Debug)]
pub(crate) struct Inbox {
    waiting: RefCell<VecDeque<Inbound>>,
    limit: usize,
    filled: Notify,
}

impl Inbox {
    /// An empty inbox for at most `limit` inputs.
    pub(crate) fn new(limit: usize) -> Self {
        Self { waiting: RefCell::default(), limit, filled: Notify::new() }
    }

    /// Adds an input; false if the inbox is full.
    #[must_use]
    pub(crate) fn push(&self, input: Inbound) -> bool {
        let mut waiting = self.waiting.borrow_mut();
        if waiting.len() >= self.limit {
            return false;
        }
        waiting.push_back(input);
        self.filled.notify_one();
        true
    }

    /// Adds the reply to a call of the node itself. The limit does not apply.
    pub(crate) fn push_own(&self, input: Inbound) {
        self.waiting.borrow_mut().push_back(input);
        self.filled.notify_one();
    }

    /// Removes the oldest input.
    pub(crate) fn pop(&self) -> Option<Inbound> {
        self.waiting.borrow_mut().pop_front()
    }

    /// Whether there are no inputs.
    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.borrow().is_empty()
    }

    /// Waits until an input was added since the last call.
    pub(crate) async fn filled(&self) {
        self.filled.notified().await;
    }
}
