//! The system calls at which a process on a clock stops for its tracer.

use std::sync::Arc;

use nix::libc::{self, BPF_ALU, BPF_AND, BPF_RET, sock_filter};

use super::UNTRACED_OPEN;
use super::layout::number::*;
use super::layout::{REQUEST, Request, STUB, STUB_BYTES};
use crate::SupervisorError;
use crate::seccomp::bpf::{INSTRUCTION, UNTRACED, argument, load, skip_if, skip_unless, statement};
use crate::seccomp::{self, Condition, Rule};

/// The socket options with which the kernel attaches its own time to each packet.
pub(super) const PACKET_TIME_OPTIONS: [i32; 3] =
    [libc::SO_TIMESTAMP, libc::SO_TIMESTAMPNS, libc::SO_TIMESTAMPING];

/// The filter for a compressed clock, or the smaller one for a clock on which only the wall clocks deviate.
pub(super) fn filter(is_compressed: bool) -> Result<Arc<[sock_filter]>, SupervisorError> {
    let mut rules = for_wall_clocks();
    if is_compressed {
        // The frequent calls come first.
        rules.splice(..0, for_compression());
    }
    seccomp::compile(&rules, stop)
}

/// The filter that a program needs to be started on a clock.
pub(super) fn loader_filter() -> Result<Arc<[sock_filter]>, SupervisorError> {
    seccomp::compile(&[request().only_if(Condition::equal(1, Request::Started as i32))], stop)
}

fn request() -> Rule {
    Rule::always(GETPRIORITY).only_if(Condition::equal(0, REQUEST))
}

/// A call with a pointer to a timeout.
fn timed(number: i64, index: u32) -> Rule {
    Rule::always(number).only_if(Condition::not_zero(index))
}

fn futex(operation: i32, ignored: i32) -> Rule {
    timed(FUTEX, 3).only_if(Condition::equal(1, operation).ignoring(libc::FUTEX_PRIVATE_FLAG | ignored))
}

const ABSOLUTE_FUTEX_WAITS: [i32; 3] =
    [libc::FUTEX_WAIT_BITSET, libc::FUTEX_LOCK_PI2, libc::FUTEX_WAIT_REQUEUE_PI];

fn for_wall_clocks() -> Vec<Rule> {
    let mut rules = Vec::from(ABSOLUTE_FUTEX_WAITS.map(|wait| futex(wait | libc::FUTEX_CLOCK_REALTIME, 0)));
    rules.extend([
        futex(libc::FUTEX_LOCK_PI, 0),
        timed(FUTEX_WAITV, 3),
        timed(FUTEX_WAIT, 4),
        timed(MQ_TIMEDSEND, 4),
        timed(MQ_TIMEDRECEIVE, 4),
        Rule::always(CLOCK_NANOSLEEP).only_if(Condition::has_flag(1, libc::TIMER_ABSTIME)),
        // The CPU-time clocks are 2, 3 and the negative IDs.
        Rule::always(CLOCK_GETTIME)
            .only_if(not(Condition::equal(0, 2).ignoring(1)))
            .only_if(not(is_negative(0))),
        Rule::always(UTIMENSAT).only_if(Condition::not_zero(2)),
        request(),
    ]);
    rules.extend([GETTIMEOFDAY, TIME, STAT, FSTAT, LSTAT, NEWFSTATAT, STATX, PTRACE].map(Rule::always));
    rules.extend([ADJTIMEX, CLOCK_ADJTIME, TIMER_SETTIME, TIMER_GETTIME, TIMER_DELETE].map(Rule::always));
    rules.extend([TIMERFD_CREATE, TIMERFD_SETTIME, TIMERFD_GETTIME].map(Rule::always));
    rules
}

fn for_compression() -> Vec<Rule> {
    let mut rules = vec![futex(libc::FUTEX_WAIT, libc::FUTEX_CLOCK_REALTIME)];
    rules.extend(ABSOLUTE_FUTEX_WAITS.map(|wait| futex(wait, 0)));
    // These take milliseconds, and wait for ever if they are negative.
    for (number, index) in [(EPOLL_WAIT, 3), (EPOLL_PWAIT, 3), (POLL, 2)] {
        rules.push(timed(number, index).only_if(not(is_negative(index))));
    }
    let with_pointer = [
        (EPOLL_PWAIT2, 3),
        (PPOLL, 2),
        (SELECT, 4),
        (PSELECT6, 4),
        (RT_SIGTIMEDWAIT, 2),
        (SEMTIMEDOP, 3),
        (IO_GETEVENTS, 4),
        (IO_PGETEVENTS, 4),
    ];
    rules.extend(with_pointer.map(|(number, index)| timed(number, index)));
    rules.extend(
        [NANOSLEEP, CLOCK_NANOSLEEP, ALARM, SYSINFO, TIMES, LISTEN, CONNECT, IO_URING_SETUP]
            .map(Rule::always),
    );
    rules.extend(
        [SETITIMER, GETITIMER]
            .map(|number| Rule::always(number).only_if(Condition::equal(0, libc::ITIMER_REAL))),
    );
    // The two options differ only in their last bit.
    let is_timeout = Condition::equal(2, libc::SO_RCVTIMEO).ignoring(1);
    let options = PACKET_TIME_OPTIONS.map(|option| Condition::equal(2, option));
    let socket_option = || Rule::always(SETSOCKOPT).only_if(Condition::equal(1, libc::SOL_SOCKET));
    rules.extend([is_timeout].into_iter().chain(options).map(|option| socket_option().only_if(option)));
    // Some files in /proc have times.
    let other_flags = libc::O_ACCMODE | libc::O_CREAT | libc::O_DIRECTORY | libc::O_PATH | UNTRACED_OPEN;
    for (number, index) in [(OPENAT, 2), (OPEN, 1)] {
        rules.push(Rule::always(number).only_if(Condition::equal(index, 0).ignoring(!other_flags)));
    }
    rules
}

fn is_negative(index: u32) -> Condition {
    Condition::has_flag(index, i32::MIN)
}

fn not(condition: Condition) -> Condition {
    Condition { is_negated: true, ..condition }
}

/// The instructions that stop a call for the tracer, unless the stub is carrying it out, or a supervisor has marked it.
fn stop(rule: &Rule) -> Vec<sock_filter> {
    let stop = statement(BPF_RET, libc::SECCOMP_RET_TRACE);
    if rule.number == GETPRIORITY {
        return vec![stop];
    }
    vec![
        load(argument(0) + 4),
        skip_if(UNTRACED, 5),
        load(INSTRUCTION + 4),
        skip_unless(0, 4),
        load(INSTRUCTION),
        statement(BPF_ALU | BPF_AND, !(STUB_BYTES as u32 - 1)),
        skip_unless(STUB as u32, 1),
        statement(BPF_RET, libc::SECCOMP_RET_ALLOW),
        stop,
    ]
}
