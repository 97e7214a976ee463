//! Handles waits that have a wall-clock deadline.
//!
//! The kernel would compare the deadline with the true time, and cannot be notified of a later clock jump.
//! The supervisor therefore holds the call and waits on its behalf. It cannot receive futex wake-ups, so it
//! polls the futex periodically.

use std::io;
use std::time::Duration;

use nix::errno::Errno;
use nix::libc;

use super::true_time::BILLION;
use crate::call::Call;
use crate::caller::Caller;
use crate::seccomp::{Condition, Rule, SyscallResponse};

/// The numbers of system calls on x86-64.
const FUTEX: i64 = 202;
const TIMER_SETTIME: i64 = 223;
const CLOCK_NANOSLEEP: i64 = 230;
const MQ_TIMEDSEND: i64 = 242;
const MQ_TIMEDRECEIVE: i64 = 243;
const TIMERFD_SETTIME: i64 = 286;
const FUTEX_WAITV: i64 = 449;

/// The operation behind `pthread_cond_timedwait`, `sem_timedwait` and `pthread_mutex_timedlock`.
const FUTEX_WAIT_UNTIL: i32 = libc::FUTEX_WAIT_BITSET | libc::FUTEX_CLOCK_REALTIME;

/// The operations with priority inheritance that have a deadline.
const FUTEX_PI_OPERATIONS: [i32; 3] = [
    libc::FUTEX_LOCK_PI,
    libc::FUTEX_LOCK_PI2 | libc::FUTEX_CLOCK_REALTIME,
    libc::FUTEX_WAIT_REQUEUE_PI | libc::FUTEX_CLOCK_REALTIME,
];

/// The kernel turns this result into `EINTR` if a handler runs, and otherwise makes the call again (`ERESTARTNOHAND`).
const INTERRUPTED: i64 = -514;

/// The time between two looks is this part of the time that a call has waited, so short waits stay short.
const INTERVAL_DIVISOR: u32 = 8;
const MAX_INTERVAL: Duration = Duration::from_millis(20);

/// A wake-up that leaves the futex unchanged cannot be seen. So a wait ends after this time, which all callers must expect.
const MAX_FUTEX_WAIT: Duration = Duration::from_secs(1);

/// Deadlines with these seconds belong to the wall clock. No machine is up for so long, and later ones mean "never".
const WALL_CLOCK_SECONDS: std::ops::Range<u64> = 1_000_000_000..10_000_000_000;

pub(super) fn rules() -> Vec<Rule> {
    let mut rules = vec![
        Rule::always(CLOCK_NANOSLEEP)
            .only_if(Condition::equal(0, libc::CLOCK_REALTIME))
            .only_if(Condition::has_flag(1, libc::TIMER_ABSTIME)),
        Rule::always(TIMER_SETTIME).only_if(Condition::has_flag(1, libc::TIMER_ABSTIME)),
        Rule::always(TIMERFD_SETTIME).only_if(Condition::has_flag(1, libc::TFD_TIMER_ABSTIME)),
        Rule::always(MQ_TIMEDSEND).only_if(Condition::not_zero(4)),
        Rule::always(MQ_TIMEDRECEIVE).only_if(Condition::not_zero(4)),
        Rule::always(FUTEX_WAITV).only_if(Condition::not_zero(3)),
    ];
    for operation in FUTEX_PI_OPERATIONS.into_iter().chain([FUTEX_WAIT_UNTIL]) {
        let is_operation = Condition::equal(1, operation).ignoring(libc::FUTEX_PRIVATE_FLAG);
        // The C library uses the same operations without a deadline.
        rules.push(Rule::always(FUTEX).only_if(is_operation).only_if(Condition::not_zero(3)));
    }
    rules
}

/// What a call of the [`rules`] asks for.
pub(super) fn call(number: i64, arguments: [u64; 6]) -> Option<Call> {
    let timer = |name, deadline| Call::SetTimer(Timer { name, deadline });
    // An `itimerspec` has the interval first.
    let first_expiry = arguments[2].wrapping_add(16);
    Some(match number {
        FUTEX if arguments[1] as i32 & !libc::FUTEX_PRIVATE_FLAG == FUTEX_WAIT_UNTIL => {
            let futex = Futex { address: arguments[0], expected: arguments[2] as u32 };
            Call::Wait(Wait { deadline: arguments[3], futex: Some(futex) })
        }
        CLOCK_NANOSLEEP => Call::Wait(Wait { deadline: arguments[2], futex: None }),
        FUTEX => timer("a futex with priority inheritance", arguments[3]),
        FUTEX_WAITV => timer("futex_waitv", arguments[3]),
        TIMER_SETTIME => timer("timer_settime", first_expiry),
        TIMERFD_SETTIME => timer("timerfd_settime", first_expiry),
        MQ_TIMEDSEND | MQ_TIMEDRECEIVE => timer("a message queue", arguments[4]),
        _ => return None,
    })
}

/// A deadline that only the kernel can keep, so it does not follow a wrong clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Timer {
    /// The kind of object that has the deadline, for error messages.
    pub name: &'static str,
    /// The address of a `timespec`.
    deadline: u64,
}

impl Timer {
    /// Whether the deadline is a time of the wall clock, and not of the monotonic one.
    pub(crate) fn is_of_wall_clock(self, caller: Caller) -> bool {
        caller.memory().read_words(self.deadline).is_ok_and(|[seconds]| WALL_CLOCK_SECONDS.contains(&seconds))
    }
}

/// A call that waits until a time of the wall clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Wait {
    /// The address of a `timespec`.
    deadline: u64,
    /// Absent for a plain sleep.
    futex: Option<Futex>,
}

/// A wait also ends when the word at this address no longer has the expected value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Futex {
    address: u64,
    expected: u32,
}

/// Where a [`Wait`] stands.
pub(crate) enum Progress {
    /// The deadline has come.
    Due(SyscallResponse),
    /// The wait ends for another reason.
    Ended(SyscallResponse),
    /// It must be looked at again after this time.
    Waiting(Duration),
}

impl Wait {
    /// Looks at a call that has waited for so long. `now_ns` is the time of the node's clock.
    pub(crate) fn progress(self, caller: Caller, now_ns: i64, waited: Duration) -> io::Result<Progress> {
        let [seconds, nanos] = caller.memory().read_words(self.deadline)?.map(|word| word as i64);
        if seconds < 0 || !(0..BILLION).contains(&nanos) {
            // The kernel refuses this deadline.
            return Ok(Progress::Ended(SyscallResponse::Continue));
        }
        if let Some(Futex { address, expected }) = self.futex
            && caller.memory().read_u32(address)? != expected
        {
            return Ok(Progress::Ended(SyscallResponse::Return(0)));
        }
        let rest_ns = seconds.saturating_mul(BILLION).saturating_add(nanos).saturating_sub(now_ns);
        if rest_ns <= 0 {
            let response = if self.futex.is_some() {
                SyscallResponse::Fail(Errno::ETIMEDOUT)
            } else {
                SyscallResponse::Return(0)
            };
            return Ok(Progress::Due(response));
        }
        if !waited.is_zero() && caller.is_held_back_from_signal() {
            return Ok(Progress::Ended(SyscallResponse::Return(INTERRUPTED)));
        }
        if self.futex.is_some() && waited > MAX_FUTEX_WAIT {
            return Ok(Progress::Ended(SyscallResponse::Return(0)));
        }
        let interval = (waited / INTERVAL_DIVISOR).clamp(Duration::from_micros(100), MAX_INTERVAL);
        Ok(Progress::Waiting(interval.min(Duration::from_nanos(rest_ns as u64))))
    }
}
