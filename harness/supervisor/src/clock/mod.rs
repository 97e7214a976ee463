//! The wall clock of a node.
//!
//! Programs read the time in the vDSO, without a system call. So each new program gets a [`Patch`] that makes the call after
//! all, and the supervisor answers it. The clock of the machine is never changed, and neither is the monotonic clock of the
//! node: the kernel compares deadlines with its own.
//!
//! A program also meets the wall clock when it waits for a [`deadline`], and in the [`file_times`]. These follow the wrong clock
//! too. Otherwise the node would have two clocks that disagree, which no real machine has.

mod deadline;
mod file_times;
mod stat;
mod vdso;

use std::io;
use std::time::{Duration, SystemTime};

pub(crate) use deadline::{Progress, Timer, Wait};
pub(crate) use file_times::FileTimes;
use nix::libc;
use serde::{Deserialize, Serialize};
pub(crate) use stat::Stat;
pub(crate) use vdso::Patch;

use crate::call::{Call, Condition, Rule};
use crate::caller::Caller;

/// The numbers of system calls on x86-64, the only processor with a [`Patch`].
const GETTIMEOFDAY: i64 = 96;
const ARCH_PRCTL: i64 = 158;
const TIME: i64 = 201;
const CLOCK_GETTIME: i64 = 228;

/// Every C library and the runtime of Go ask `arch_prctl` for this before they run any other code.
const ARCH_SET_FS: i32 = 0x1002;

const BILLION: i64 = 1_000_000_000;

/// How a wall clock is wrong.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Skew {
    /// How far it is ahead from the start, in milliseconds; negative if it is behind.
    pub offset_ms: i64,
    /// How fast it gains, in parts per million; negative if it loses.
    pub drift_ppm: i64,
    /// If this is not 0, the offset comes and goes, each for so many milliseconds.
    pub strobe_ms: u64,
}

impl Skew {
    pub(crate) fn ahead_ns(self, elapsed: Duration) -> i64 {
        let is_off =
            elapsed.as_millis().checked_div(self.strobe_ms.into()).is_some_and(|period| period % 2 == 1);
        let offset_ns = if is_off { 0 } else { self.offset_ms.saturating_mul(1_000_000) };
        // A millionth of a millisecond is a nanosecond.
        let drift_ns = elapsed.as_micros() as i128 * i128::from(self.drift_ppm) / 1_000;
        offset_ns.saturating_add(drift_ns.clamp(i64::MIN.into(), i64::MAX.into()) as i64)
    }
}

/// A call that reads the wall clock, with the address for its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reading {
    Timespec(u64),
    Timeval(u64),
    /// The address may be null, because the seconds are returned too.
    Seconds(u64),
}

impl Reading {
    /// Gives the caller a time that is so far ahead. Returns that time in nanoseconds since 1970, and the result of the call.
    pub(crate) fn answer(self, caller: Caller, ahead_ns: i64) -> io::Result<(i64, i64)> {
        let time_ns = true_time_ns().saturating_add(ahead_ns).max(0);
        let seconds = time_ns / BILLION;
        let nanos = time_ns % BILLION;
        let result = match self {
            Self::Timespec(address) => caller.write_words(address, &[seconds, nanos]).map(|()| 0),
            Self::Timeval(address) => caller.write_words(address, &[seconds, nanos / 1_000]).map(|()| 0),
            Self::Seconds(0) => Ok(seconds),
            Self::Seconds(address) => caller.write_words(address, &[seconds]).map(|()| seconds),
        };
        Ok((time_ns, result?))
    }
}

/// The time of the machine, in nanoseconds since 1970.
pub(crate) fn true_time_ns() -> i64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos() as i64
}

pub(crate) fn rules() -> Vec<Rule> {
    let mut rules = vec![
        Rule::always(CLOCK_GETTIME).only_if(Condition::equal(0, libc::CLOCK_REALTIME)),
        Rule::always(CLOCK_GETTIME).only_if(Condition::equal(0, libc::CLOCK_REALTIME_COARSE)),
        Rule::always(GETTIMEOFDAY),
        Rule::always(TIME),
        Rule::always(ARCH_PRCTL).only_if(Condition::equal(0, ARCH_SET_FS)),
    ];
    rules.extend(deadline::rules());
    rules.extend(stat::rules());
    rules
}

/// What a call of the [`rules`] asks for.
pub(crate) fn call(number: i64, arguments: [u64; 6]) -> Call {
    match number {
        CLOCK_GETTIME => Call::ReadClock(Reading::Timespec(arguments[1])),
        GETTIMEOFDAY => Call::ReadClock(Reading::Timeval(arguments[0])),
        TIME => Call::ReadClock(Reading::Seconds(arguments[0])),
        ARCH_PRCTL => Call::Start,
        _ => {
            deadline::call(number, arguments).or_else(|| stat::call(number, arguments)).unwrap_or(Call::Other)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offset_drift_and_strobe_add_up() {
        let skew = Skew { offset_ms: -500, drift_ppm: 100_000, strobe_ms: 1_000 };
        let ahead_ms = [0, 900, 1_000, 2_000].map(|ms| skew.ahead_ns(Duration::from_millis(ms)) / 1_000_000);
        assert_eq!(ahead_ms, [-500, -410, 100, -300]);
    }
}
