//! The timers of a node.

use std::collections::VecDeque;

use crate::Time;

/// Deadlines by name. Timers with the same deadline fire in the order in which they were set.
///
/// Sorted queues need much less code for each type of name than trees. They are fast because most nodes have few timers,
/// and those with one for each request add and remove them near the ends.
pub(super) struct Timers<T> {
    by_name: VecDeque<(T, Due)>,
    by_time: VecDeque<(T, Due)>,
    set_so_far: u64,
}

/// The deadline of a timer, and the number of timers that were set until then.
type Due = (Time, u64);

impl<T: Copy + Ord> Timers<T> {
    pub(super) fn new() -> Self {
        Self { by_name: VecDeque::new(), by_time: VecDeque::new(), set_so_far: 0 }
    }

    /// Sets a timer, and replaces one with the same name.
    pub(super) fn set(&mut self, timer: T, deadline: Time) {
        self.set_so_far += 1;
        let due = (deadline, self.set_so_far);
        match self.find(timer) {
            Ok(at) => {
                let replaced = std::mem::replace(&mut self.by_name[at].1, due);
                self.by_time.remove(self.position(replaced));
            }
            Err(at) => self.by_name.insert(at, (timer, due)),
        }
        self.by_time.insert(self.position(due), (timer, due));
    }

    /// Cancels a timer, if it is set.
    pub(super) fn cancel(&mut self, timer: T) {
        if let Some((_, due)) = self.find(timer).ok().and_then(|at| self.by_name.remove(at)) {
            self.by_time.remove(self.position(due));
        }
    }

    /// The deadline and the name of the timer that fires next.
    pub(super) fn first(&self) -> Option<(Time, &T)> {
        self.by_time.front().map(|(timer, (deadline, _))| (*deadline, timer))
    }

    /// Removes the timer that fires next.
    pub(super) fn pop(&mut self) -> Option<T> {
        let (timer, _) = *self.by_time.front()?;
        self.cancel(timer);
        Some(timer)
    }

    /// The number of timers that are set.
    pub(super) fn len(&self) -> usize {
        self.by_name.len()
    }

    fn find(&self, timer: T) -> Result<usize, usize> {
        self.by_name.binary_search_by(|(name, _)| name.cmp(&timer))
    }

    fn position(&self, due: Due) -> usize {
        self.by_time.partition_point(|(_, other)| *other < due)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(nanos: u64) -> Time {
        Time::from_nanos(nanos)
    }

    #[test]
    fn timers_fire_in_order_of_their_deadlines() {
        let mut timers = Timers::new();
        timers.set('b', at(20));
        timers.set('z', at(10));
        timers.set('a', at(10));
        assert_eq!(timers.first(), Some((at(10), &'z')), "same deadline: the one that was set first");
        assert_eq!([timers.pop(), timers.pop()], [Some('z'), Some('a')]);
        assert_eq!((timers.first(), timers.len()), (Some((at(20), &'b')), 1));
    }

    #[test]
    fn setting_a_timer_again_replaces_its_deadline() {
        let mut timers = Timers::new();
        timers.set('a', at(10));
        timers.set('b', at(20));
        timers.set('a', at(30));
        assert_eq!([timers.pop(), timers.pop(), timers.pop()], [Some('b'), Some('a'), None]);
    }

    #[test]
    fn a_cancelled_timer_does_not_fire() {
        let mut timers = Timers::new();
        timers.set('a', at(10));
        timers.cancel('a');
        timers.cancel('b');
        assert_eq!((timers.len(), timers.pop()), (0, None));
    }
}
