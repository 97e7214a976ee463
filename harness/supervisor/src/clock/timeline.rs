//! The clock as seen from outside: changing its rate, and looking up the past.

use std::sync::atomic::Ordering::{Acquire, Relaxed, Release, SeqCst};

use nix::time::ClockId;

use super::layout::{BILLION, RATE_UNIT, Segment, Timeline};

/// Reads one of this process's clocks, in nanoseconds.
pub(super) fn read_ns(clock: ClockId) -> i64 {
    clock.now().map_or(0, |now| now.tv_sec() * BILLION + now.tv_nsec())
}

/// The machine's monotonic time.
pub(super) fn real_ns() -> i64 {
    read_ns(ClockId::CLOCK_MONOTONIC)
}

/// How far another clock of the machine is ahead of its monotonic clock.
pub(super) fn offset_ns(clock: ClockId) -> i64 {
    if clock == ClockId::CLOCK_MONOTONIC { 0 } else { read_ns(clock) - real_ns() }
}

impl Timeline {
    fn len(&self) -> usize {
        self.version.load(Acquire) / 2
    }

    /// Starts a segment with this rate. Only one thread may call this. Once the timeline is full, the last rate lapses.
    pub(super) fn set_rate(&self, rate: i64) {
        let index = self.len();
        let last = index.checked_sub(1).map(|last| self.segment(last));
        if index == Self::CAPACITY || (rate == RATE_UNIT && last.is_some_and(|last| last.rate == RATE_UNIT)) {
            return;
        }
        // No reader may use the old rate for a time after the start of the new one, or its clock could go back.
        self.version.fetch_add(1, SeqCst);
        let start_ns = real_ns();
        let values = [start_ns, last.map_or(0, |last| last.ahead_at(start_ns)), rate];
        for (field, value) in self.segments[index].iter().zip(values) {
            field.store(value, Relaxed);
        }
        self.version.fetch_add(1, Release);
    }

    /// Returns the machine's monotonic time, and the segment that it belongs to.
    pub(super) fn moment(&self) -> (i64, Segment) {
        loop {
            if let Some(moment) = self.try_read(real_ns) {
                return moment;
            }
            std::thread::yield_now();
        }
    }

    /// The monotonic time of the processes on this clock.
    pub(super) fn now_ns(&self) -> i64 {
        let (real_ns, segment) = self.moment();
        real_ns + segment.ahead_at(real_ns)
    }

    /// How far the clock was ahead at a monotonic time of the machine.
    pub(super) fn ahead_at(&self, real_ns: i64) -> i64 {
        let begun =
            self.segments[..self.len()].partition_point(|[start_ns, ..]| start_ns.load(Relaxed) <= real_ns);
        begun.checked_sub(1).map_or(0, |index| self.segment(index).ahead_at(real_ns))
    }
}

#[cfg(test)]
mod tests {
    use super::super::layout::TICK_NS;
    use super::super::shared::{Shared, StubAndTimeline};
    use super::*;

    #[test]
    fn the_clock_never_goes_back_while_its_rate_changes() {
        let shared = Shared::<StubAndTimeline>::new().unwrap();
        let timeline = &shared.timeline;
        timeline.set_rate(RATE_UNIT);
        std::thread::scope(|scope| {
            let change =
                || (0..100_000).for_each(|index| timeline.set_rate((1 + index % 2 * 19) * RATE_UNIT));
            let writer = std::thread::Builder::new().spawn_scoped(scope, change).unwrap();
            let mut last_ns = 0;
            while !writer.is_finished() {
                let now_ns = timeline.now_ns();
                assert!(std::mem::replace(&mut last_ns, now_ns) <= now_ns);
            }
        });
    }

    #[test]
    fn a_rate_lapses_unless_it_is_renewed() {
        let shared = Shared::<StubAndTimeline>::new().unwrap();
        shared.timeline.set_rate(11 * RATE_UNIT);
        let start_ns = shared.timeline.segment(0).start_ns;
        let ahead =
            [-1, 1, 2, 1_000].map(|ticks| shared.timeline.ahead_at(start_ns + ticks * TICK_NS) / TICK_NS);
        assert_eq!(ahead, [0, 10, 20, 20]);
    }
}
