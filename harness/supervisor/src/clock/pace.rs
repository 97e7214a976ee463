//! The clock's own thread, which adapts the rate and delivers the expiries of timers.

use std::sync::PoisonError;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use super::layout::{RATE_UNIT, TICK_NS};
use super::timeline::real_ns;
use super::{Escape, Inner};
use crate::lock;

/// The share of its time for which the busiest node may be busy.
const TARGET_SHARE: f64 = 0.75;
/// Above this share, a node may have a backlog of any length.
const SATURATED_SHARE: f64 = 0.9;

/// The rate is halved for each saturated tick after the first. A burst of work of any length then seems longer by at most four
/// ticks at the earlier rate.
const FALL: f64 = 0.5;
/// The most that the rate otherwise changes in one tick.
const STEP: f64 = 1.6;
/// The weight of the last tick in the average demand. Single ticks vary too much to follow them.
const SMOOTHING: f64 = 0.4;

/// The current rate, and what limits it.
#[derive(Debug)]
pub(super) struct Pace {
    rate: f64,
    /// The average share for which the busiest node would be busy at the rate 1.
    demand: f64,
    was_saturated: bool,
    /// The highest rate for now, in [`RATE_UNIT`]s. It never exceeds the timeline's rate.
    pub limit: i64,
    /// The real time before which the rate is 1.
    held_until_ns: i64,
}

impl Pace {
    pub fn new() -> Self {
        Self { rate: 1.0, demand: 0.0, was_saturated: false, limit: RATE_UNIT, held_until_ns: 0 }
    }

    fn hold(&mut self, span_ns: i64) {
        self.held_until_ns = self.held_until_ns.max(real_ns().saturating_add(span_ns));
    }

    /// The highest rate that is allowed at this real time.
    fn ceiling(&self, now_ns: i64) -> f64 {
        if now_ns >= self.held_until_ns { self.limit as f64 / RATE_UNIT as f64 } else { 1.0 }
    }

    /// Returns the next rate in [`RATE_UNIT`]s, given the share of the last tick for which the busiest node was busy.
    fn adapt(&mut self, share: f64, ceiling: f64) -> i64 {
        self.demand += SMOOTHING * (share.min(1.0) / self.rate - self.demand);
        let is_saturated = share >= SATURATED_SHARE;
        let wanted = match std::mem::replace(&mut self.was_saturated, is_saturated) && is_saturated {
            true => self.rate * FALL,
            false => (TARGET_SHARE / self.demand).clamp(self.rate / STEP, self.rate * STEP),
        };
        self.rate = wanted.clamp(1.0, ceiling);
        (self.rate * RATE_UNIT as f64) as i64
    }
}

impl Inner {
    /// Keeps the rate at 1 for this much real time, starting at once.
    pub(super) fn hold(&self, span_ns: i64) {
        lock(&self.pace).hold(span_ns);
        self.set_rate(0.0);
    }

    fn set_rate(&self, share: f64) {
        let mut pace = lock(&self.pace);
        let ceiling = if lock(&self.escape).is_some() { 1.0 } else { pace.ceiling(real_ns()) };
        self.timeline().set_rate(pace.adapt(share, ceiling));
    }

    /// Runs until the clock is dropped.
    pub(super) fn keep_pace(&self) {
        let mut last_tick_ns = real_ns();
        while !self.is_over.load(Relaxed) {
            let elapsed_ns = real_ns() - last_tick_ns;
            // While the clock keeps to real time, measuring only forgets the threads that have exited.
            let tick_ns = if lock(&self.pace).limit > RATE_UNIT || !self.is_compressed() {
                TICK_NS
            } else {
                10 * TICK_NS
            };
            if elapsed_ns >= tick_ns {
                last_tick_ns += elapsed_ns;
                let share = lock(&self.load).measure(elapsed_ns);
                self.set_rate(share);
                if lock(&self.timers).has_lost_timer() {
                    self.note_escape("a process".into(), Escape::Timer);
                }
            }

            let mut timers = lock(&self.timers);
            let (now_ns, segment) = self.timeline().moment();
            let next_ns = timers.expire(now_ns + segment.ahead_at(now_ns));
            let look_ns = next_ns.map_or(i64::MAX, |left_ns| now_ns + segment.real_span(now_ns, left_ns));
            timers.next_look_ns = look_ns.min(last_tick_ns + tick_ns);
            let pause = Duration::from_nanos((timers.next_look_ns - real_ns()).max(0) as u64);
            drop(self.wake.wait_timeout(timers, pause).unwrap_or_else(PoisonError::into_inner));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rate after so many ticks, if the nodes are busy for this share of the time at the rate 1.
    fn settle(pace: &mut Pace, ticks: usize, demand: f64) -> f64 {
        for _ in 0..ticks {
            pace.adapt((demand * pace.rate).min(1.0), 20.0);
        }
        pace.rate
    }

    #[test]
    fn the_rate_follows_the_load() {
        let mut pace = Pace::new();
        assert_eq!(settle(&mut pace, 12, 0.0), 20.0);
        assert_eq!(settle(&mut pace, 6, 1.0), 1.0);
        assert_eq!(settle(&mut pace, 50, 0.125).round(), 6.0);
    }

    #[test]
    fn a_hold_keeps_real_time_until_it_ends() {
        let mut pace = Pace { limit: 20 * RATE_UNIT, ..Pace::new() };
        pace.hold(TICK_NS);
        let ceilings = [-1, 0].map(|offset_ns| pace.ceiling(pace.held_until_ns + offset_ns));
        assert_eq!(ceilings, [1.0, 20.0]);
    }
}
