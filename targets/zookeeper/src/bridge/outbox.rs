//! The events of a session that its client has not acknowledged.

use std::collections::VecDeque;

use ordalia_vocabulary::coordination::{Event, WatchEventType};

/// The maximum number of unacknowledged events.
const MAX_UNACKNOWLEDGED: usize = 10_000;

/// The events of a session, numbered from 1 without gaps.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    last: u64,
    unacknowledged: VecDeque<Event>,
}

impl Outbox {
    /// Adds an event. The protocol does not include the event's zxid, so `zxid` is the last one known before
    /// it arrived.
    pub fn add(&mut self, path: String, what: WatchEventType, zxid: u64) -> Event {
        self.last = self.last.saturating_add(1);
        let event = Event { number: self.last, zxid, path, what, version: None };
        self.unacknowledged.push_back(event.clone());
        event
    }

    /// Returns whether there are too many unacknowledged events.
    pub fn is_full(&self) -> bool {
        self.unacknowledged.len() >= MAX_UNACKNOWLEDGED
    }

    /// Removes events up to this number.
    pub fn acknowledge(&mut self, seen: u64) {
        while self.unacknowledged.front().is_some_and(|event| event.number <= seen) {
            self.unacknowledged.pop_front();
        }
    }

    /// Returns all unacknowledged events.
    pub fn unacknowledged(&self) -> Vec<Event> {
        self.unacknowledged.iter().cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_kept_until_they_are_acknowledged() {
        let mut outbox = Outbox::default();
        for path in ["/a", "/b", "/c"] {
            outbox.add(path.to_owned(), WatchEventType::Changed, 7);
        }
        outbox.acknowledge(1);
        let numbers =
            |outbox: &Outbox| outbox.unacknowledged().iter().map(|event| event.number).collect::<Vec<_>>();
        assert_eq!(numbers(&outbox), [2, 3]);
        // An older acknowledgement arrives late.
        outbox.acknowledge(0);
        assert_eq!(numbers(&outbox), [2, 3]);
        outbox.acknowledge(9);
        assert_eq!(outbox.add("/d".to_owned(), WatchEventType::Removed, 8).number, 4);
    }
}
