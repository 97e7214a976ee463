//! What the controller and the process of the engine tell each other: one JSON value on each line of a pipe.
//!
//! The controller sends the [`Settings`], and an empty line when it has opened the directory of the guests. Any further byte asks
//! for an interruption.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::{CodeLocation, Failure, Inputs};

/// The directory in which guests store what is to be kept. It is in memory, where inode numbers and listings are repeatable.
pub const GUEST_DIRECTORY: &str = "/run/ordalia";

/// The file in the [`GUEST_DIRECTORY`] that has the standard output and the standard error of the first guest.
pub const GUEST_OUTPUT: &str = "output.log";

/// A machine of the guests. Each host has its own random bytes, and its own network if it has an address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Host(pub u16);

impl Host {
    /// The host of the first guest. Its threads never stall.
    pub const FIRST: Self = Self(0);

    /// The environment variable with the number of a host. A program that is executed with it belongs to that host, with all
    /// that it starts.
    pub const VARIABLE: &str = "ORDALIA_GUEST_HOST";
}

/// What the engine runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// The seed of all choices.
    pub seed: u64,
    /// The wall clock at the start, in seconds since 1970; see [`next_start_date_s`](crate::next_start_date_s).
    pub start_date_s: u32,
    /// The polling loops in which a thread lets others run; see [`Settings::learn`].
    pub breakpoints: Vec<CodeLocation>,
    /// The program of the first guest, and its arguments. The run ends with this guest.
    pub command: Vec<String>,
    /// All environment variables of the first guest.
    pub environment: BTreeMap<String, String>,
    /// The working directory of the first guest. The guests write to a private copy of it, and all other files of the machine are
    /// read-only.
    pub working_directory: PathBuf,
    /// The guests get an empty `/tmp` and `/run`, except for the entries that contain one of these paths.
    pub visible: Vec<PathBuf>,
    /// The files that the [`GUEST_DIRECTORY`] has at the start, by name.
    pub files: BTreeMap<String, String>,
    /// An existing directory for the [`Records`](crate::Records).
    pub records: PathBuf,
    /// All writes to files whose names begin like this are [recorded](crate::FileWrite), with their text.
    pub quoted_files: Option<String>,
    /// The [trace](crate::Records::trace) of an earlier run. The run fails at the first call that differs from it.
    pub expected_trace: Option<PathBuf>,
    /// A time on the monotonic clock of the guests at which the run stops, and leaves [core files](crate::Records::cores).
    pub stop_at_ns: Option<u64>,
}

impl Settings {
    /// Adds a breakpoint if a run has ended in a new polling loop. Returns true if the run should then be restarted.
    pub fn learn(&mut self, ending: &Ending) -> bool {
        const MAX_BREAKPOINTS: usize = 16;
        let Ending::Failed(Failure::Spins { breakpoint: Some(location), .. }) = ending else { return false };
        let is_new = self.breakpoints.len() < MAX_BREAKPOINTS && !self.breakpoints.contains(location);
        if is_new {
            self.breakpoints.push(CodeLocation::clone(location));
        }
        is_new
    }
}

/// How a run has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ending {
    /// The first guest has ended with this status. For a signal it is 128 plus the signal's number.
    Exited(i32),
    /// The run has reached [`Settings::stop_at_ns`].
    Stopped,
    /// The engine could not go on.
    Failed(Failure),
}

/// What the engine says at the end of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// How the run has ended.
    pub ending: Ending,
    /// The number of system calls that the engine has decided.
    pub calls: u64,
    /// A hash of these calls: their times, threads and results, and the bytes that they have written or sent.
    pub digest: u64,
    /// The virtual time since the start of the first guest.
    pub elapsed_ns: u64,
    /// One in so many calls was followed by a stall. The seed decides that, and 0 means none.
    pub stall_odds: u64,
    /// What the run depends on besides its settings.
    pub inputs: Box<Inputs>,
    /// The names of the unusual calls that the engine has failed on other hosts than the first, although Linux has them.
    pub refused_calls: Vec<String>,
    /// For each host, the first loop in which a thread has spun for more than a virtual second. These did not end the run.
    pub long_spins: Vec<Failure>,
}

impl Summary {
    /// The summary of a run of which nothing else is known.
    pub(crate) fn failed(failure: Failure) -> Self {
        let ending = Ending::Failed(failure);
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
    /// Writes it to the standard output.
    pub fn send(&self) -> io::Result<()> {
        let mut line = serde_json::to_vec(self)?;
        line.push(b'\n');
        let mut pipe = io::stdout().lock();
        pipe.write_all(&line)?;
        pipe.flush()
    }
}
