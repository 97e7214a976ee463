//! The latest events of a capture, within a limit of memory.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

/// The length to which old payloads are cut. The start of a large message usually tells what it was.
const TRIMMED_BYTES: usize = 256;

/// An event with payloads.
pub trait CapturedEvent {
    /// Returns the time of the event, in nanoseconds.
    fn time_ns(&self) -> u64;

    /// Returns the payloads, which may be cut short or masked.
    fn payloads(&mut self) -> impl Iterator<Item = &mut Vec<u8>>;
}

/// Events in time order. When the log is full, it first trims the older payloads, and then drops the oldest events.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CaptureLog<T> {
    events: VecDeque<T>,
    complete_after_ns: u64,
    capacity: usize,
    /// The number of events at the front that are already trimmed.
    trimmed: usize,
    /// The memory of those events, and of the others.
    trimmed_bytes: usize,
    whole_bytes: usize,
}

fn memory<T: CapturedEvent>(event: &mut T) -> usize {
    size_of::<T>() + event.payloads().map(|payload| payload.len()).sum::<usize>()
}

impl<T: CapturedEvent> CaptureLog<T> {
    /// Creates an empty log that uses about `capacity` bytes at most.
    pub fn new(capacity: usize) -> Self {
        Self {
            events: VecDeque::new(),
            complete_after_ns: 0,
            capacity,
            trimmed: 0,
            trimmed_bytes: 0,
            whole_bytes: 0,
        }
    }

    /// Appends an event, and makes room for it.
    pub fn push(&mut self, mut event: T) {
        self.whole_bytes += memory(&mut event);
        self.events.push_back(event);
        while self.trimmed_bytes + self.whole_bytes > self.capacity {
            if self.whole_bytes > self.capacity / 2 {
                self.trim_next();
            } else {
                self.drop_oldest();
            }
        }
    }

    /// Notes that events or parts of their payloads are missing at this time.
    pub fn note_gap(&mut self, time_ns: u64) {
        self.complete_after_ns = self.complete_after_ns.max(time_ns);
    }

    /// Returns the time after which nothing is missing.
    pub fn complete_after_ns(&self) -> u64 {
        self.complete_after_ns
    }

    /// Iterates over the events, oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &T> + Clone {
        self.events.iter()
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.events.iter_mut()
    }

    /// Returns all events, and leaves the log empty.
    #[must_use]
    pub fn take(&mut self) -> Self {
        std::mem::replace(self, Self::new(self.capacity))
    }

    fn trim_next(&mut self) {
        let event = &mut self.events[self.trimmed];
        let before = memory(event);
        for payload in event.payloads() {
            payload.truncate(TRIMMED_BYTES);
            payload.shrink_to_fit();
        }
        let after = memory(event);
        let time_ns = event.time_ns();
        self.trimmed += 1;
        self.whole_bytes -= before;
        self.trimmed_bytes += after;
        if after < before {
            self.note_gap(time_ns);
        }
    }

    fn drop_oldest(&mut self) {
        let mut oldest = self.events.pop_front().expect("trimmed events fill half of the log");
        self.trimmed -= 1;
        self.trimmed_bytes -= memory(&mut oldest);
        self.note_gap(oldest.time_ns());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::Transfer;

    /// A log of 10 kB after this many transfers of a length. The first one is at 1 ns, the second at 2 ns, and so on.
    fn log_after(transfers: u64, length: usize) -> CaptureLog<Transfer> {
        let mut log = CaptureLog::new(10_000);
        for sent_ns in 1..=transfers {
            log.push(Transfer { sent_ns, payload: vec![0; length], ..Transfer::default() });
        }
        log
    }

    #[test]
    fn large_payloads_are_trimmed_before_any_event_is_dropped() {
        let log = log_after(3, 4_000);
        assert_eq!(
            Vec::from_iter(log.iter().map(|event| event.payload.len())),
            [TRIMMED_BYTES, 4_000, 4_000]
        );
        assert_eq!(log.complete_after_ns(), 1);
    }

    #[test]
    fn a_full_log_keeps_the_latest_events_and_says_from_when() {
        let log = log_after(1_000, 10);
        let times = Vec::from_iter(log.iter().map(|event| event.sent_ns));
        assert_eq!(times.len(), 10_000 / (size_of::<Transfer>() + 10));
        assert_eq!(times, Vec::from_iter(log.complete_after_ns() + 1..=1_000));
    }

    #[test]
    fn a_payload_larger_than_the_log_is_trimmed() {
        assert_eq!(log_after(1, 20_000).iter().next().unwrap().payload.len(), TRIMMED_BYTES);
    }
}
