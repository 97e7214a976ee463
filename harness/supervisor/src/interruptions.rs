//! Notices when a watched call may have failed with `EINTR` only because it was watched.
//!
//! Once the supervisor has received a call, no signal interrupts it. But the kernel has no way to protect the moment before.
//! If a signal comes then, the call is usually made again. It fails if the handler of that signal lacks `SA_RESTART`, even if it
//! is a call that never fails like this on a real machine, such as a write to a file.
//!
//! A process that installs such a handler is therefore traced, so that its calls can be [restarted](crate::restarts). Where
//! that is impossible, the supervisor never sees the failed call. But the kernel numbers all calls, so the next one shows a gap.
//! Before Linux 5.19, even a received call can be interrupted, which leaves no gap. There, any call may have failed.

use nix::libc;

use crate::caller::Caller;
use crate::seccomp::{Condition, Rule, protects_received_calls};

/// The handlers of these signals are no sign of a risk: they come to end the process, or never during a call.
const HARMLESS_SIGNALS: [i32; 10] = [
    libc::SIGINT,
    libc::SIGQUIT,
    libc::SIGTERM,
    libc::SIGABRT,
    libc::SIGBUS,
    libc::SIGFPE,
    libc::SIGILL,
    libc::SIGSEGV,
    libc::SIGSYS,
    libc::SIGTRAP,
];

/// The calls that set a handler, and the exit after an error. That may be the only call after a gap.
pub(crate) fn rules() -> [Rule; 2] {
    [
        Rule::always(libc::SYS_rt_sigaction).only_if(Condition::not_zero(1)),
        Rule::always(libc::SYS_exit_group).only_if(Condition::not_zero(0)),
    ]
}

/// What the gaps between the calls of a node mean.
#[derive(Debug, Default)]
pub(crate) struct Interruptions {
    /// The signals whose latest handler lacks `SA_RESTART`. Bit 0 is for signal 1.
    risky_signals: u64,
    /// Whether the harness is pausing or ending the node. That leaves gaps, but makes no call fail.
    is_stopping: bool,
    /// Whether the node was stopped since its last call.
    was_stopped: bool,
    /// The number of gaps at which a call may have failed.
    count: u64,
}

impl Interruptions {
    /// A thread is about to set the action of a signal, which is at this address. Returns whether its handler could make
    /// calls fail.
    pub(crate) fn note_action(&mut self, caller: Caller, signal: i32, address: u64) -> bool {
        if !(1..=64).contains(&signal) || HARMLESS_SIGNALS.contains(&signal) {
            return false;
        }
        let Ok([handler, flags]) = caller.memory().read_words(address) else { return false };
        if [libc::SIG_DFL, libc::SIG_IGN].contains(&(handler as usize)) {
            return false;
        }
        let bit = 1 << (signal - 1);
        if flags & libc::SA_RESTART as u64 == 0 {
            self.risky_signals |= bit;
        } else {
            self.risky_signals &= !bit;
        }
        self.risky_signals & bit != 0
    }

    /// A call has arrived, perhaps after a gap.
    pub(crate) fn note_call(&mut self, caller: Caller, follows_gap: bool) {
        let is_explained = self.is_stopping || std::mem::take(&mut self.was_stopped);
        let may_follow_failure = follows_gap || !protects_received_calls();
        if !may_follow_failure || is_explained || self.risky_signals == 0 || caller.is_traced_by_supervisor()
        {
            return;
        }
        // The handler may belong to another process of the node, such as the shell that has started it.
        if caller.caught_signals().is_ok_and(|caught| caught & self.risky_signals != 0) {
            self.count += 1;
        }
    }

    /// The harness is about to pause or end the node.
    pub(crate) fn note_stop(&mut self) {
        self.is_stopping = true;
    }

    /// The node is about to run again.
    pub(crate) fn note_run(&mut self) {
        self.was_stopped = std::mem::take(&mut self.is_stopping);
    }

    /// Says what may have happened to the node, if anything.
    pub(crate) fn describe(&self) -> Option<String> {
        let why = "a signal interrupted a system call that was waiting for the supervisor, so the call may \
             have failed with EINTR; install the signal handlers with SA_RESTART, or omit the crash, \
             power-loss, disk, clock and pause:thread faults";
        (self.count > 0).then(|| why.to_owned())
    }
}
