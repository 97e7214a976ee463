//! File timestamps, as the node's clock would have set them.
//!
//! The kernel stamps files with the true time. The supervisor therefore records when the clock was skewed,
//! and shifts timestamps from those periods whenever the node reads them. The files themselves are not
//! modified.

use std::collections::BTreeSet;
use std::time::Duration;

use nix::time::ClockId;

use super::skew::Skew;
use super::true_time::{BILLION, true_time_ns};
use crate::caller::Caller;

/// The time during which a fault was in force, in nanoseconds since 1970 by the true clock.
#[derive(Debug)]
struct Period {
    fault: u64,
    skew: Skew,
    start_ns: i64,
    /// Absent while the fault lasts.
    end_ns: Option<i64>,
}

/// What is needed to turn the time of a file into one of the node's clock.
#[derive(Debug, Default)]
pub(crate) struct FileTimes {
    periods: Vec<Period>,
    /// The times that the node has given to files itself, in nanoseconds since 1970. They come from its clock already.
    given_ns: BTreeSet<i64>,
}

impl FileTimes {
    pub(crate) fn begin(&mut self, fault: u64, skew: Skew) {
        // Files get their times from the coarse clock, which is up to a tick behind.
        let coarse = ClockId::CLOCK_REALTIME_COARSE.now();
        let start_ns = coarse.map_or_else(|_| true_time_ns(), |now| to_ns(now.tv_sec(), now.tv_nsec()));
        self.periods.push(Period { fault, skew, start_ns, end_ns: None });
    }

    pub(crate) fn end(&mut self, fault: u64) {
        for period in self.periods.iter_mut().filter(|period| period.fault == fault) {
            period.end_ns.get_or_insert_with(true_time_ns);
        }
    }

    /// Whether the clock has ever been wrong.
    pub(crate) fn has_periods(&self) -> bool {
        !self.periods.is_empty()
    }

    /// A thread is about to give a file the two `timespec` at this address.
    pub(crate) fn note_given(&mut self, caller: Caller, address: u64) {
        let Ok(words) = caller.memory().read_words::<4>(address) else { return };
        for time in words.chunks(2) {
            self.given_ns.insert(to_ns(time[0] as i64, time[1] as i64));
        }
    }

    /// How far the clock of the node was ahead when a file got this time, in nanoseconds.
    pub(super) fn ahead_ns(&self, time_ns: i64) -> i64 {
        if self.given_ns.contains(&time_ns) {
            return 0;
        }
        let mut ahead_ns = 0_i64;
        for period in &self.periods {
            if (period.start_ns..=period.end_ns.unwrap_or_else(true_time_ns)).contains(&time_ns) {
                let elapsed = Duration::from_nanos((time_ns - period.start_ns) as u64);
                ahead_ns = ahead_ns.saturating_add(period.skew.ahead_ns(elapsed));
            }
        }
        ahead_ns
    }
}

pub(super) fn to_ns(seconds: i64, nanos: i64) -> i64 {
    seconds.saturating_mul(BILLION).saturating_add(nanos)
}
