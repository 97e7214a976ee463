//! The ways in which a process can fail to follow a clock.

use std::sync::atomic::Ordering::Relaxed;

use thiserror::Error;

use super::layout::WallClock;

/// Why a process does not follow its clock. To the others, it would seem to have a skewed one.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
pub enum Escape {
    /// The stub is 64-bit code.
    #[error("it is not a 64-bit program")]
    Architecture,
    /// The stub could not be mapped.
    #[error("it has its own IPC namespace, or no room for the clock in its memory")]
    Unmapped,
    /// The kernel ignores these bits in a traced process, or hides its memory.
    #[error("it is a setuid or setgid program")]
    Privileged,
    /// A process can have only one tracer.
    #[error("it uses ptrace, as a debugger does")]
    Debugger,
    /// The server is in real time.
    #[error("it connects to a server that the test has not started")]
    OutsideServer,
    /// The timer has moved to another descriptor, the tracer was denied access to it, or the deterministic engine has it.
    #[error("it has a timer that cannot be adjusted")]
    Timer,
    /// The stub could not add a filter, or had no stack.
    #[error("it has too many sockets with timeouts, or too many threads that wait")]
    Exhausted,
    /// The kernel stamps packets with the machine's time.
    #[error("it asks for the times of packets")]
    PacketTimes,
    /// The thread's destructors would not run.
    #[error("it cancels a thread in a timed wait")]
    Cancellation,
}

impl Escape {
    const ALL: [Self; 9] = [
        Self::Architecture,
        Self::Unmapped,
        Self::Privileged,
        Self::Debugger,
        Self::OutsideServer,
        Self::Timer,
        Self::Exhausted,
        Self::PacketTimes,
        Self::Cancellation,
    ];
}

impl WallClock {
    /// Tells the node's supervisor that one of its processes has escaped.
    pub fn note_escape(&self, escape: Escape) {
        self.escape.store(escape as usize + 1, Relaxed);
    }

    pub(super) fn escape(&self) -> Option<Escape> {
        Escape::ALL.into_iter().find(|escape| *escape as usize + 1 == self.escape.load(Relaxed))
    }
}
