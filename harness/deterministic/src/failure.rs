//! Why the engine could not finish a run. None of this says anything about the guests' correctness.

use std::path::PathBuf;
use std::{fmt, io};

use serde::{Deserialize, Serialize};

use crate::Host;

/// Identifies a guest thread in error messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Guest {
    /// The path of the thread's executable.
    pub program: String,
    /// The host that the thread runs on.
    pub host: Host,
    /// The id of the thread, as the guests see it.
    pub thread: i32,
}

/// An instruction in a program or a shared library.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodeLocation {
    /// The absolute path of the file.
    pub file: PathBuf,
    /// The instruction's byte offset in the file.
    pub offset: u64,
}

/// Why the engine could not finish a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Failure {
    /// This machine cannot run the engine, for the given reason.
    #[error("the deterministic engine cannot run here: {0}")]
    Unavailable(String),
    /// A guest used a feature that the engine cannot make deterministic.
    #[error("{guest} uses {call}, which the deterministic engine does not support")]
    Unsupported {
        /// The caller.
        guest: Guest,
        /// The unsupported system call or feature.
        call: String,
    },
    /// A thread is spinning in a loop that makes no system calls.
    #[error("{guest} keeps looping in {symbol} without a system call; its last call was {call}")]
    Spins {
        /// The thread.
        guest: Guest,
        /// The thread's last system call.
        call: String,
        /// The function and file that contain the loop, if known.
        symbol: String,
        /// The location at which a restarted run can yield to other threads, or `None` if that would not
        /// help.
        breakpoint: Option<Box<CodeLocation>>,
    },
    /// A thread sleeps in the kernel, where no other thread can wake it.
    #[error("{guest} is blocked in {call} in a way that the deterministic engine does not support")]
    Blocked {
        /// The thread.
        guest: Guest,
        /// The system call.
        call: String,
    },
    /// The run differs from the [expected one](crate::Settings::expected_trace).
    #[error("system call {number} differs from the first run, at {:.6} s: {difference}", *elapsed_ns as f64 / 1e9)]
    Diverged {
        /// The one-based number of the first call that differs.
        number: u64,
        /// The virtual time since the start of the first guest.
        elapsed_ns: u64,
        /// The program and the call in this run, and the call in the first run.
        difference: String,
    },
    /// No thread can ever run again.
    #[error("all threads are blocked without a timeout; the first is {guest}, in {call}")]
    Deadlock {
        /// The main thread of the first guest.
        guest: Guest,
        /// The system call that the thread is blocked in.
        call: String,
    },
    /// The controller has [aborted](crate::Engine::abort) the run.
    #[error("the test was interrupted, and was aborted because it did not stop in time")]
    Aborted,
    /// The engine itself failed, with the given error.
    #[error("the deterministic engine failed: {0}")]
    Internal(String),
}

impl Failure {
    /// Returns a function that makes an internal failure of the error of a step.
    pub(crate) fn internal<E: Into<io::Error>>(step: &str) -> impl Fn(E) -> Self {
        move |error| Self::Internal(format!("cannot {step}: {}", error.into()))
    }

    /// The same for a step that a machine may forbid.
    pub(crate) fn unavailable<E: Into<io::Error>>(step: &str) -> impl Fn(E) -> Self {
        move |error| Self::Unavailable(format!("cannot {step}: {}", error.into()))
    }
}

impl fmt::Display for Guest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host {
            Host::FIRST => write!(f, "{} (thread {})", self.program, self.thread),
            Host(number) => write!(f, "{} (n{number}, thread {})", self.program, self.thread),
        }
    }
}
