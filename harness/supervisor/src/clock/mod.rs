//! A node's wall clock.
//!
//! Programs read the time through the vDSO, without a system call. Each new program therefore receives a
//! [`Patch`] that forces a system call, which the supervisor handles. The machine's clock is never changed,
//! and neither is the node's monotonic clock, because the kernel compares deadlines with its own.
//!
//! A program also observes the wall clock when it waits for a [`deadline`] or reads [`file_times`]. Both
//! follow the skewed clock; otherwise the node would see two inconsistent clocks, which cannot happen on a
//! real machine.

mod deadline;
mod file_times;
mod skew;
mod stat;
mod true_time;
mod vdso;

use std::io;

pub(crate) use deadline::{Progress, Timer, Wait};
pub(crate) use file_times::FileTimes;
use nix::libc;
pub use skew::Skew;
pub(crate) use stat::Stat;
use true_time::BILLION;
pub(crate) use true_time::true_time_ns;
pub(crate) use vdso::Patch;
pub use vdso::{auxiliary_value, vdso_function};

use crate::call::Call;
use crate::caller::Caller;
use crate::seccomp::{Condition, Rule};

/// The numbers of system calls on x86-64, the only processor with a [`Patch`].
const GETTIMEOFDAY: i64 = 96;
const ARCH_PRCTL: i64 = 158;
const TIME: i64 = 201;
const CLOCK_GETTIME: i64 = 228;
const UTIMENSAT: i64 = 280;

/// Every C library and the runtime of Go ask `arch_prctl` for this before they run any other code.
const ARCH_SET_FS: i32 = 0x1002;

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
    pub(crate) fn respond(self, caller: Caller, ahead_ns: i64) -> io::Result<(i64, i64)> {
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
    rules.push(Rule::always(UTIMENSAT).only_if(Condition::not_zero(2)));
    rules
}

/// What a call of the [`rules`] asks for.
pub(crate) fn call(number: i64, arguments: [u64; 6]) -> Call {
    match number {
        CLOCK_GETTIME => Call::ReadClock(Reading::Timespec(arguments[1])),
        GETTIMEOFDAY => Call::ReadClock(Reading::Timeval(arguments[0])),
        TIME => Call::ReadClock(Reading::Seconds(arguments[0])),
        ARCH_PRCTL => Call::Start,
        UTIMENSAT => Call::SetFileTimes { address: arguments[2] },
        _ => deadline::call(number, arguments)
            .or_else(|| stat::call(number, arguments).map(Call::Stat))
            .unwrap_or(Call::Other),
    }
}
