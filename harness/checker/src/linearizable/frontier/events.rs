//! The events of a history, in order.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// The next event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    /// The call at this position of the history is invoked.
    Invoke(usize),
    /// The operation in this slot completes.
    Complete(usize),
}

/// Invocations and completions, ordered by event index. Only the completions of pending operations are
/// stored, so no list of events is needed.
///
/// At equal indices invocations come first, because that allows more orders. Only hand-written calls have
/// equal indices.
#[derive(Clone, Debug, Default)]
pub(super) struct Events {
    next: usize,
    due: BinaryHeap<Reverse<(u64, usize)>>,
}

impl Events {
    /// The next event; `None` at the end. `invoke` is the index of the next invocation, if there is one.
    pub(super) fn next(&mut self, invoke: Option<u64>) -> Option<Event> {
        if let Some(Reverse((complete, slot))) = self.due.peek().copied()
            && invoke.is_none_or(|invoke| complete < invoke)
        {
            self.due.pop();
            return Some(Event::Complete(slot));
        }
        invoke?;
        self.next += 1;
        Some(Event::Invoke(self.next - 1))
    }

    /// The number of calls that are invoked.
    pub(super) fn invoked(&self) -> usize {
        self.next
    }

    /// Skips the invocations before that call.
    pub(super) fn begin_at(&mut self, call: usize) {
        self.next = call;
    }

    /// Adds the completion of an operation.
    pub(super) fn expect(&mut self, complete: u64, slot: usize) {
        self.due.push(Reverse((complete, slot)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn at_equal_indices_invocations_come_first() {
        let mut events = Events::default();
        assert_eq!(events.next(Some(1)), Some(Event::Invoke(0)));
        events.expect(5, 7);
        assert_eq!(events.next(Some(5)), Some(Event::Invoke(1)));
        assert_eq!(events.next(Some(6)), Some(Event::Complete(7)));
        assert_eq!(events.next(Some(6)), Some(Event::Invoke(2)));
        assert_eq!(events.next(None), None);
    }
}
