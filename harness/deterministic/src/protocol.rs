//! The protocol between the controller and the engine process: one JSON value per line, over a pipe.
//!
//! The controller sends the [`Settings`], followed by an empty line once it has opened the guest directory.
//! Any further byte requests an interrupt.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::{CodeLocation, Failure, Inputs};

/// The directory in which guests store files that should outlive the run. It is in memory, so inode numbers
/// and listings are reproducible.
pub const GUEST_DIRECTORY: &str = "/run/ordalia";

/// The file in the [`GUEST_DIRECTORY`] that captures the first guest's standard output and standard error.
pub const GUEST_OUTPUT: &str = "output.log";

/// A virtual host that guests run on. Each host has its own random stream, and its own network if it has an
/// address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Host(pub u16);

impl Host {
    /// The host of the first guest. Its threads never stall.
    pub const FIRST: Self = Self(0);

    /// The environment variable that holds a host number. A program executed with this variable belongs to
    /// that host, as do its descendants.
    pub const VARIABLE: &str = "ORDALIA_GUEST_HOST";
}

/// The configuration for one deterministic run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// The seed for all random choices.
    pub seed: u64,
    /// The initial wall-clock time, in seconds since the Unix epoch; see
    /// [`next_start_date_s`](crate::next_start_date_s).
    pub start_date_s: u32,
    /// The polling loops in which a thread yields to other threads; see [`Settings::learn`].
    pub breakpoints: Vec<CodeLocation>,
    /// The first guest's program and arguments. The run ends when this guest exits.
    pub command: Vec<String>,
    /// All environment variables of the first guest.
    pub environment: BTreeMap<String, String>,
    /// The working directory of the first guest. The guests write to a private copy of it, and all other files of the machine are
    /// read-only.
    pub working_directory: PathBuf,
    /// Paths that remain visible. Guests see an empty `/tmp` and `/run`, except for entries that contain one
    /// of these paths.
    pub visible: Vec<PathBuf>,
    /// The initial contents of the [`GUEST_DIRECTORY`], by file name.
    pub files: BTreeMap<String, String>,
    /// An existing directory for the [`Records`](crate::Records).
    pub records: PathBuf,
    /// A file name prefix. Every write to a matching file is [recorded](crate::FileWrite) along with its
    /// text.
    pub quoted_files: Option<String>,
    /// The [trace](crate::Records::trace) of an earlier run. The run fails at the first call that differs from it.
    pub expected_trace: Option<PathBuf>,
    /// The time, on the guests' monotonic clock, at which to stop the run and write [core
    /// files](crate::Records::cores).
    pub stop_at_ns: Option<u64>,
}

impl Settings {
    /// Adds a breakpoint if a run has ended in a new polling loop. Returns true if the run should then be restarted.
    pub fn learn(&mut self, ending: &TerminationReason) -> bool {
        const MAX_BREAKPOINTS: usize = 16;
        let TerminationReason::Failed(Failure::Spins { breakpoint: Some(location), .. }) = ending else {
            return false;
        };
        let is_new = self.breakpoints.len() < MAX_BREAKPOINTS && !self.breakpoints.contains(location);
        if is_new {
            self.breakpoints.push(CodeLocation::clone(location));
        }
        is_new
    }
}

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TerminationReason {
    /// The first guest exited with this status. If it was killed by a signal, the status is 128 plus the
    /// signal number.
    Exited(i32),
    /// The run has reached [`Settings::stop_at_ns`].
    Stopped,
    /// The engine could not continue.
    Failed(Failure),
}

/// The summary that the engine reports at the end of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// How the run ended.
    pub ending: TerminationReason,
    /// The number of system calls that the engine handled.
    pub calls: u64,
    /// A hash of all handled system calls, covering their times, threads and results, and the bytes written
    /// or sent.
    pub digest: u64,
    /// The virtual time since the start of the first guest.
    pub elapsed_ns: u64,
    /// The stall frequency chosen by the seed: one in this many calls was followed by a stall. 0 means no
    /// stalls.
    pub stall_odds: u64,
    /// What the run depends on besides its settings.
    pub inputs: Box<Inputs>,
    /// The names of uncommon system calls that Linux supports but the engine rejected, on any host except the
    /// first.
    pub refused_calls: Vec<String>,
    /// For each host, the first loop in which a thread has spun for more than a virtual second. These did not end the run.
    pub long_spins: Vec<Failure>,
}

impl Summary {
    /// The summary of a run of which nothing else is known.
    pub(crate) fn failed(failure: Failure) -> Self {
        let ending = TerminationReason::Failed(failure);
        Self {
            ending,
            calls: 0,
            digest: 0,
            elapsed_ns: 0,
            stall_odds: 0,
            inputs: Box::default(),
            refused_calls: Vec::new(),
            long_spins: Vec::new(),
        }
    }
}

/// A line from the engine to the controller.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Message {
    /// The sandbox exists, and no guest has started yet.
    Ready,
    /// A text of the first guest.
    Told(String),
    Ended(Summary),
}

impl Message {
    /// Writes the message to standard output.
    #[expect(clippy::disallowed_methods, reason = "standard output is a pipe to the controller")]
    pub fn send(&self) -> io::Result<()> {
        let mut line = serde_json::to_vec(self)?;
        line.push(b'\n');
        let mut pipe = io::stdout().lock();
        pipe.write_all(&line)?;
        pipe.flush()
    }
}
