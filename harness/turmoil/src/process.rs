//! Gives each run its own process by re-executing the current binary.
//!
//! tokio, `rand` and the standard library keep seeds and counters in globals, so a second run in the same
//! process would diverge from the first. A separate process can also be terminated if the service blocks.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::process::{CommandExt, parent_id};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::{env, thread};

use anyhow::{Context, anyhow, ensure};
use ordalia_sim::{RecordingOptions, SimRun, SimSettings};
use serde::{Deserialize, Serialize};

/// The environment variable with the directory of the three files below.
const DIRECTORY: &str = "ORDALIA_SIMULATION";
const JOB: &str = "job.json";
const RESULT: &str = "result.json";
const OUTPUT: &str = "output.log";

/// How many of the last lines of its output are shown if a process fails.
const SHOWN_LINES: usize = 15;

/// The process that waits for the result of this one.
static PARENT: OnceLock<u32> = OnceLock::new();

/// The one run of a process.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Job {
    /// Which test of the program it belongs to.
    pub test: String,
    pub workload: String,
    pub settings: SimSettings,
    pub recording: RecordingOptions,
}

impl Job {
    /// The job for which this process was started, if any.
    pub(crate) fn for_this_process() -> Option<Self> {
        let file = directory()?.join(JOB);
        PARENT.get_or_init(parent_id);
        let job =
            fs::read(&file).map_err(anyhow::Error::from).and_then(|json| Ok(serde_json::from_slice(&json)?));
        Some(job.unwrap_or_else(|why| {
            give_up(&format!("{DIRECTORY} is set, but {} has no job: {why}", file.display()))
        }))
    }

    /// Hands over the result, and ends the process without running destructors. The service may still hold locks.
    pub(crate) fn finish(result: &Result<SimRun, String>) -> ! {
        let directory = directory().unwrap_or_default();
        if PARENT.get() != Some(&parent_id()) {
            // Nobody else would remove the files. They are named, because the variable might be set to anything.
            for name in [JOB, OUTPUT].iter() {
                drop(fs::remove_file(directory.join(name)));
            }
            std::process::exit(fs::remove_dir(directory).is_err().into());
        }
        let file = directory.join(RESULT);
        let written = serde_json::to_vec(result).map_err(Into::into).and_then(|json| fs::write(file, json));
        match written {
            Ok(()) => std::process::exit(0),
            Err(why) => give_up(&format!("cannot write the result of the simulation: {why}")),
        }
    }
}

/// Ends the process without a result. The parent shows its last output.
fn give_up(why: &str) -> ! {
    let _ = writeln!(io::stderr(), "{why}");
    std::process::exit(254)
}

fn directory() -> Option<PathBuf> {
    env::var_os(DIRECTORY).map(PathBuf::from)
}

/// Starts this program so that it reaches the same test again.
#[derive(Debug)]
pub(crate) struct Launcher {
    arguments: Vec<OsString>,
}

impl Launcher {
    /// The test harness names the thread of a test after its function. Any other program gets its own arguments again.
    pub(crate) fn for_this_thread() -> Self {
        let arguments = match thread::current().name().filter(|name| *name != "main") {
            Some(test) => {
                [test, "--exact", "--include-ignored", "--nocapture", "--quiet"].map(Into::into).into()
            }
            None => env::args_os().skip(1).collect(),
        };
        Self { arguments }
    }

    pub(crate) fn run(&self, job: &Job) -> anyhow::Result<SimRun> {
        ensure!(directory().is_none(), "a simulation cannot start another one");
        let files = tempfile::Builder::new()
            .prefix("ordalia-turmoil")
            .tempdir()
            .context("cannot create a temporary directory")?;
        fs::write(files.path().join(JOB), serde_json::to_vec(job)?)?;
        let log = File::create(files.path().join(OUTPUT))?;
        // The link still works when cargo has replaced the file.
        let status = Command::new("/proc/self/exe")
            .args(&self.arguments)
            .env(DIRECTORY, files.path())
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            // An interrupt lets the runs in progress finish.
            .process_group(0)
            .status()
            .context("cannot re-execute the current binary")?;
        let output =
            || fs::read(files.path().join(OUTPUT)).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        let Ok(json) = fs::read(files.path().join(RESULT)) else {
            return Err(anyhow!(
                "the simulation process exited without a result ({status}). The service must not exit \
                 or abort, and the program must reach the same test each time it runs. Last output:\n{}",
                last_lines(&output()?)
            ));
        };
        let result: Result<SimRun, String> =
            serde_json::from_slice(&json).context("cannot read the result of the simulation")?;
        let run = result.map_err(anyhow::Error::msg)?;
        let output = || output().map(|text| text.trim_start_matches("\nrunning 1 test\n").to_owned());
        Ok(SimRun { output: if job.recording.trace { output()? } else { String::new() }, ..run })
    }
}

fn last_lines(text: &str) -> String {
    let lines = Vec::from_iter(text.lines().filter(|line| !line.is_empty()));
    lines[lines.len().saturating_sub(SHOWN_LINES)..].join("\n")
}
