//! The event queue, in a total order.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

/// Future events, ordered by time. Events at the same time are handled in the order in which they were added. So one
/// seed always gives the same order.
#[derive(Debug)]
pub(crate) struct Queue<E> {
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
    pub(crate) fn put(&mut self, at_ns: u64, event: E) {
        let key = self.store(at_ns, event);
        self.heap.push(Reverse(key));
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
    fn store(&mut self, at_ns: u64, event: E) -> Key {
        let slot = match self.free.pop() {
            Some(slot) => {
                self.slots[slot as usize] = Some(event);
                slot
            }
            None => {
                self.slots.push(Some(event));
                // More events than that do not fit into memory.
                u32::try_from(self.slots.len() - 1).unwrap_or(u32::MAX)
            }
        };
        self.count += 1;
        Key::new(at_ns, self.count, slot)
    }

    fn next_key(&self) -> Option<Key> {
        let in_heap = self.heap.peek().map(|Reverse(key)| *key);
        let timeout = self.timeouts.front().copied();
        match (in_heap, timeout) {
            (Some(in_heap), Some(timeout)) => Some(in_heap.min(timeout)),
            _ => in_heap.or(timeout),
        }
    }

    /// The time of the next event.
    pub(crate) fn next_at(&self) -> Option<u64> {
        self.next_key().map(Key::at_ns)
    }

    /// Removes the next event and returns it with its time.
    pub(crate) fn take(&mut self) -> Option<(u64, E)> {
        let key = self.next_key()?;
        if self.timeouts.front() == Some(&key) {
            self.timeouts.pop_front();
        } else {
            self.heap.pop();
        }
        let event = self.slots.get_mut(key.slot() as usize)?.take()?;
        self.free.push(key.slot());
        Some((key.at_ns(), event))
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
        let taken: String = std::iter::from_fn(|| queue.take()).map(|(_, event)| event).collect();
        assert_eq!(taken, "abcde");
    }

    #[test]
    fn events_are_ordered_by_time_and_then_by_insertion() {
        let mut queue = Queue::default();
        for (at_ns, event) in [(5, 'c'), (3, 'a'), (5, 'd'), (3, 'b')] {
            queue.put(at_ns, event);
        }
        assert_eq!(queue.next_at(), Some(3));
        let taken: Vec<char> = std::iter::from_fn(|| queue.take()).map(|(_, event)| event).collect();
        assert_eq!(taken, ['a', 'b', 'c', 'd']);
        queue.put(1, 'e');
        assert_eq!((queue.take(), queue.take()), (Some((1, 'e')), None));
    }
}
