//! The rule for every wait on the system under test: try again for as long as there is progress.
//!
//! The caller makes the attempts and decides what counts as progress. All times are in nanoseconds, on the caller's clock.

/// The shortest pause between two attempts. The pause grows to a quarter of the time without progress.
const MIN_PAUSE_NS: u64 = 250_000_000;

/// How a wait has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Settled {
    /// The system has done what was awaited.
    Done,
    /// The system has used up the patience without progress. This is evidence against it.
    Stuck,
    /// The wait has reached its cap while the system still made progress. This is evidence of nothing.
    StillMoving,
}

/// One wait. Progress renews its patience.
#[derive(Clone, Copy, Debug)]
pub struct Settle {
    start_ns: u64,
    progress_ns: u64,
    patience_ns: u64,
    cap_ns: u64,
}

impl Settle {
    /// Begins a wait. Unless progress can happen only a limited number of times, it also needs a [cap](Self::with_cap).
    pub fn new(start_ns: u64, patience_ns: u64) -> Self {
        Self { start_ns, progress_ns: start_ns, patience_ns, cap_ns: u64::MAX }
    }

    /// Limits the length of the whole wait.
    #[must_use]
    pub fn with_cap(self, cap_ns: u64) -> Self {
        Self { cap_ns, ..self }
    }

    /// Returns the same wait with another patience.
    #[must_use]
    pub fn with_patience(self, patience_ns: u64) -> Self {
        Self { patience_ns, ..self }
    }

    /// Returns the longest time without progress.
    pub fn patience_ns(&self) -> u64 {
        self.patience_ns
    }

    /// Renews the patience.
    pub fn note_progress(&mut self, now_ns: u64) {
        self.progress_ns = now_ns;
    }

    /// Returns the time since the last progress, or since the start.
    pub fn stalled_ns(&self, now_ns: u64) -> u64 {
        now_ns.saturating_sub(self.progress_ns)
    }

    /// Returns when the patience runs out, unless there is progress before.
    pub fn deadline_ns(&self) -> u64 {
        self.progress_ns.saturating_add(self.patience_ns)
    }

    /// Returns how the wait ends after an attempt, or `None` if it needs another one.
    ///
    /// The limits apply to the time at which the attempt began, so that a slow attempt cannot use up the system's time.
    pub fn outcome(&self, begun_ns: u64, is_done: bool) -> Option<Settled> {
        if is_done {
            Some(Settled::Done)
        } else if begun_ns >= self.deadline_ns() {
            Some(Settled::Stuck)
        } else if begun_ns.saturating_sub(self.start_ns) >= self.cap_ns {
            Some(Settled::StillMoving)
        } else {
            None
        }
    }

    /// Returns when the next attempt is due, given the end of the last one.
    pub fn retry_ns(&self, ended_ns: u64) -> u64 {
        let pause_ns = MIN_PAUSE_NS.max(self.stalled_ns(ended_ns) / 4);
        ended_ns.saturating_add(pause_ns).min(self.deadline_ns())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    /// Waits for a system that makes progress until some time, and returns the outcome with its time in seconds.
    fn wait(moves_until_s: u64, done_at_s: u64) -> (Settled, u64) {
        let mut settle = Settle::new(0, 10 * SECOND).with_cap(60 * SECOND);
        let mut now_ns = 0;
        loop {
            if now_ns <= moves_until_s * SECOND {
                settle.note_progress(now_ns);
            }
            match settle.outcome(now_ns, now_ns >= done_at_s * SECOND) {
                Some(settled) => return (settled, now_ns / SECOND),
                None => now_ns = settle.retry_ns(now_ns),
            }
        }
    }

    #[test]
    fn progress_renews_the_patience_up_to_the_cap() {
        assert_eq!(wait(0, 99), (Settled::Stuck, 10));
        assert_eq!(wait(25, 99), (Settled::Stuck, 35));
        assert_eq!(wait(50, 50), (Settled::Done, 50));
        assert_eq!(wait(99, 99), (Settled::StillMoving, 60));
    }

    #[test]
    fn a_slow_attempt_that_began_in_time_is_followed_by_a_last_one() {
        let settle = Settle::new(0, 10 * SECOND);
        assert_eq!(settle.outcome(9 * SECOND, false), None);
        assert!(settle.retry_ns(30 * SECOND) <= 30 * SECOND);
    }
}
