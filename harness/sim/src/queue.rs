//! The event queue, in a total order.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

/// An event is due soon if it is at most this many nanoseconds ahead.
const SOON_NS: u64 = 20_000_000;

/// The longest list of events that are due soon. An insertion takes linear time, so further events go to the heap.
const MAX_SOON: usize = 32;

/// Future events, ordered by time. Events at the same time are handled in the order in which they were added. So one
/// seed always gives the same order.
#[derive(Debug)]
pub(crate) struct Queue<E> {
    /// The keys of events that are due soon, in descending order. Most events are such messages and writes, and a short list
    /// is faster for them than a heap that also holds all timers and faults.
    soon: Vec<Key>,
    /// The time of the last event that was taken.
    now_ns: u64,
    heap: BinaryHeap<Reverse<Key>>,
    /// The keys of timeouts, in ascending order. They would otherwise make up most of the heap.
    timeouts: VecDeque<Key>,
    /// The events, stored outside the heap so that it only has to move keys.
    slots: Vec<Option<E>>,
    free: Vec<u32>,
    /// The number of events that were ever added. The limit on the events of a test keeps it far from overflowing.
    count: u32,
}

/// The time, the sequence number and the slot of an event, packed so that keys are compared without branches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Key(u128);

impl Key {
    /// Greater than the key of any event.
    const NEVER: Self = Self(u128::MAX);

    fn new(at_ns: u64, sequence: u32, slot: u32) -> Self {
        Self(u128::from(at_ns) << 64 | u128::from(sequence) << 32 | u128::from(slot))
    }

    fn at_ns(self) -> u64 {
        (self.0 >> 64) as u64
    }

    fn slot(self) -> u32 {
        self.0 as u32
    }
}

impl<E> Default for Queue<E> {
    fn default() -> Self {
        Self {
            soon: Vec::new(),
            now_ns: 0,
            heap: BinaryHeap::new(),
            timeouts: VecDeque::new(),
            slots: Vec::new(),
            free: Vec::new(),
            count: 0,
        }
    }
}

impl<E> Queue<E> {
    /// Adds an event at a time, in nanoseconds of the world's clock.
    #[inline]
    pub(crate) fn put(&mut self, at_ns: u64, event: E) {
        let key = self.store(at_ns, event);
        self.insert(key);
    }

    fn insert(&mut self, key: Key) {
        if key.at_ns().saturating_sub(self.now_ns) > SOON_NS || self.soon.len() >= MAX_SOON {
            return self.heap.push(Reverse(key));
        }
        let mut position = self.soon.len();
        self.soon.push(key);
        while position > 0 && self.soon[position - 1] < key {
            self.soon[position] = self.soon[position - 1];
            position -= 1;
        }
        self.soon[position] = key;
    }

    /// Like [`Self::put`], but faster if successive calls have ascending times, as timeouts of one length do.
    pub(crate) fn put_timeout(&mut self, at_ns: u64, event: E) {
        let key = self.store(at_ns, event);
        if self.timeouts.back().is_none_or(|last| *last < key) {
            self.timeouts.push_back(key);
        } else {
            self.heap.push(Reverse(key));
        }
    }

    /// Puts an event into a free slot, and returns its key.
    #[inline]
    fn store(&mut self, at_ns: u64, event: E) -> Key {
        let slot = self.free.pop().unwrap_or_else(|| self.add_slot());
        self.slots[slot as usize].get_or_insert(event);
        self.count += 1;
        Key::new(at_ns, self.count, slot)
    }

    #[cold]
    fn add_slot(&mut self) -> u32 {
        self.slots.push(None);
        // More events than that do not fit into memory.
        u32::try_from(self.slots.len() - 1).unwrap_or(u32::MAX)
    }

    /// The first keys of the events that are due soon, of the timeouts, and of the heap.
    #[inline]
    fn first_keys(&self) -> [Key; 3] {
        let in_heap = self.heap.peek().map(|Reverse(key)| key);
        [self.soon.last(), self.timeouts.front(), in_heap].map(|key| key.copied().unwrap_or(Key::NEVER))
    }

    /// Whether no event is pending.
    pub(crate) fn is_empty(&self) -> bool {
        self.free.len() == self.slots.len()
    }

    /// Removes the next event and returns it with its time, unless that time is after `until_ns`.
    #[inline]
    pub(crate) fn take(&mut self, until_ns: u64) -> Option<(u64, E)> {
        let [soon, timeout, in_heap] = self.first_keys();
        let key = soon.min(timeout).min(in_heap);
        if key == Key::NEVER || key.at_ns() > until_ns {
            return None;
        }
        if key == soon {
            self.soon.pop();
        } else if key == timeout {
            self.timeouts.pop_front();
        } else {
            self.heap.pop();
        }
        self.now_ns = key.at_ns();
        self.free.push(key.slot());
        Some((key.at_ns(), self.slots[key.slot() as usize].take()?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_are_ordered_like_other_events() {
        let mut queue = Queue::default();
        queue.put(5, 'b');
        queue.put_timeout(5, 'c');
        queue.put(5, 'd');
        queue.put_timeout(9, 'e');
        queue.put_timeout(3, 'a');
        let taken: String = std::iter::from_fn(|| queue.take(u64::MAX)).map(|(_, event)| event).collect();
        assert_eq!(taken, "abcde");
    }

    #[test]
    fn the_order_does_not_depend_on_where_an_event_is_kept() {
        let mut queue = Queue::default();
        let mut expected = Vec::new();
        for number in 0..10 * MAX_SOON as u64 {
            let at_ns = number * 7 % 11 * (SOON_NS / 4);
            queue.put(at_ns, number);
            expected.push((at_ns, number));
        }
        expected.sort_unstable();
        assert_eq!(Vec::from_iter(std::iter::from_fn(|| queue.take(u64::MAX))), expected);
        assert!(queue.is_empty());
    }

    #[test]
    fn events_are_ordered_by_time_and_then_by_insertion() {
        let mut queue = Queue::default();
        for (at_ns, event) in [(5, 'c'), (3, 'a'), (5, 'd'), (3, 'b')] {
            queue.put(at_ns, event);
        }
        assert_eq!(queue.take(2), None);
        let taken: Vec<char> = std::iter::from_fn(|| queue.take(u64::MAX)).map(|(_, event)| event).collect();
        assert_eq!(taken, ['a', 'b', 'c', 'd']);
        queue.put(1, 'e');
        assert_eq!((queue.take(u64::MAX), queue.take(u64::MAX)), (Some((1, 'e')), None));
    }
}
