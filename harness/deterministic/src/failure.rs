//! Why the engine could not finish a run. None of this says anything about the guests' correctness.

use std::path::PathBuf;
use std::{fmt, io};

use serde::{Deserialize, Serialize};

use crate::Host;

/// A thread of a guest, for a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Guest {
    /// The path of its executable.
    pub program: String,
    /// The host of its process.
    pub host: Host,
    /// The id of the thread, as the guests see it.
    pub thread: i32,
}

/// An instruction in a program or a shared library.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodeLocation {
    /// The absolute path of the file.
    pub file: PathBuf,
    /// The offset in that file, in bytes.
    pub offset: u64,
}

/// Why the engine could not finish a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Failure {
    /// This machine cannot run the engine. The text says why.
    #[error("the deterministic engine cannot run here: {0}")]
    Unavailable(String),
    /// A guest has asked for something that the engine cannot make deterministic.
    #[error("{guest} uses {call}, which the deterministic engine does not support")]
    Unsupported {
        /// The caller.
        guest: Guest,
        /// The system call, or the feature of a call.
        call: String,
    },
    /// A thread stays in a loop that makes no system call.
    #[error("{guest} keeps looping in {symbol} without a system call; its last call was {call}")]
    Spins {
        /// The thread.
        guest: Guest,
        /// Its last system call.
        call: String,
        /// The function and the file of the loop, as far as they are known.
        symbol: String,
        /// Where a restarted run can let other threads run. `None` if that would not help.
        breakpoint: Option<Box<CodeLocation>>,
    },
    /// A thread sleeps in the kernel, where no other thread can wake it.
    #[error("{guest} waits in {call} in a way that the deterministic engine does not support")]
    Blocked {
        /// The thread.
        guest: Guest,
        /// The system call.
        call: String,
    },
    /// The run differs from the [expected one](crate::Settings::expected_trace).
    #[error("system call {number} differs from the first run, at {:.6} s: {difference}", *elapsed_ns as f64 / 1e9)]
    Diverged {
        /// The number of the first call that differs, from 1.
        number: u64,
        /// The virtual time since the start of the first guest.
        elapsed_ns: u64,
        /// The program and the call in this run, and the call in the first run.
        difference: String,
    },
    /// No thread can ever run again.
    #[error("all threads wait without a timeout; the first is {guest}, in {call}")]
    Deadlock {
        /// The main thread of the first guest.
        guest: Guest,
        /// Its system call.
        call: String,
    },
    /// The controller has [aborted](crate::Engine::abort) the run.
    #[error("the test was interrupted, and was aborted because it did not stop in time")]
    Aborted,
    /// The engine itself has failed. The text says how.
    #[error("the deterministic engine has failed: {0}")]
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
