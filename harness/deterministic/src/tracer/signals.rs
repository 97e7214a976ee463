//! Notices the signals that should interrupt a blocked call.
//!
//! The kernel queues a signal for a stopped thread, and delivers it when the thread is resumed. So the engine only has to wake the
//! thread. Reading the masks of a thread is slow, so flags remember where a signal may be pending.

use std::fs::File;
use std::io::Read;

use nix::libc;

use super::Tracer;
use crate::Failure;

/// The signals that do nothing unless they have a handler.
const IGNORED_BY_DEFAULT: u64 =
    bit(libc::SIGCHLD) | bit(libc::SIGURG) | bit(libc::SIGWINCH) | bit(libc::SIGCONT);

/// The bit of a signal from 1 to 64 in a set.
pub(super) const fn bit(signal: i32) -> u64 {
    1 << ((signal - 1) & 63)
}

/// The sets of signals of a thread; see `proc_pid_status(5)`.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Masks {
    for_thread: u64,
    for_process: u64,
    blocked: u64,
    ignored: u64,
    caught: u64,
}

impl Masks {
    pub fn read(tid: i32) -> Self {
        let mut status = [0; 4096];
        let length = File::open(format!("/proc/{tid}/status"))
            .and_then(|mut file| file.read(&mut status))
            .unwrap_or(0);
        let status = String::from_utf8_lossy(&status[..length]);
        // The five sets are on consecutive lines.
        let (_, sets) = status.split_once("\nSigPnd:").unwrap_or_default();
        let mut sets =
            sets.split_whitespace().step_by(2).map(|set| u64::from_str_radix(set, 16).unwrap_or(0));
        let [for_thread, for_process, blocked, ignored, caught] =
            std::array::from_fn(|_| sets.next().unwrap_or(0));
        Self { for_thread, for_process, blocked, ignored, caught }
    }

    pub fn pending(self) -> u64 {
        self.for_thread | self.for_process
    }

    /// The pending signals that interrupt a call. `mask` replaces the blocked signals during calls such as `ppoll`.
    pub fn interrupting(self, mask: Option<u64>) -> u64 {
        // The kernel queues even ignored signals for a thread that is traced.
        let ignored = self.ignored | IGNORED_BY_DEFAULT & !self.caught;
        self.pending() & !mask.unwrap_or(self.blocked) & !ignored
    }
}

impl Tracer {
    /// The masks of a thread. They are all empty if no signal is pending.
    pub(super) fn masks(&mut self, tid: i32) -> Masks {
        let Some(thread) = self.threads.get_mut(&tid) else { return Masks::default() };
        let Some(process) = self.processes.get_mut(&thread.pid) else { return Masks::default() };
        if !thread.may_have_signal && !process.may_have_signal {
            return Masks::default();
        }
        let masks = Masks::read(tid);
        thread.may_have_signal = masks.for_thread != 0;
        process.may_have_signal = masks.for_process != 0;
        masks
    }

    pub(super) fn is_interrupted(&mut self, tid: i32) -> bool {
        self.masks(tid).interrupting(None) != 0
    }

    /// Wakes the threads that may take a signal which was just sent to a process, or to one of its threads.
    pub(super) fn notice_signals(&mut self, pid: i32, tid: Option<i32>) -> Result<(), Failure> {
        let Some(process) = self.processes.get_mut(&pid) else { return Ok(()) };
        let descriptors = process.signal_descriptors.clone();
        if let Some(tid) = tid {
            self.threads.entry(tid).and_modify(|thread| thread.may_have_signal = true);
            self.wake(tid);
        } else if Masks::read(pid).for_process != 0 {
            process.may_have_signal = true;
            // Linux prefers the main thread, and programs such as Python rely on that.
            self.wake_at(pid, self.now_ns);
            for tid in self.threads_of(pid) {
                self.wake(tid);
            }
        } else {
            return Ok(());
        }
        for key in descriptors {
            self.show(key, None, true)?;
        }
        Ok(())
    }

    /// Whether the delivery of a signal to a thread would stop its process.
    pub(super) fn stops_process(&self, tid: i32, signal: i32) -> bool {
        match signal {
            libc::SIGSTOP => true,
            libc::SIGTSTP | libc::SIGTTIN | libc::SIGTTOU => {
                let masks = Masks::read(tid);
                (masks.caught | masks.ignored) & bit(signal) == 0
            }
            _ => false,
        }
    }
}
