//! The CPU time and the peak memory of one process.
//!
//! The kernel reports the peak memory only as the maximum over all children of a process. So this program starts itself
//! for each measurement, with the command `usage`, and that process has only one child.

use std::ffi::OsString;
use std::io::{self, Write};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, bail};
use nix::sys::resource::{Resource, UsageWho, getrusage, setrlimit};
use nix::sys::time::TimeValLike;

/// The most memory that a measured program may allocate, so that it cannot exhaust the machine.
const MEMORY_LIMIT_BYTES: u64 = 12 << 30;

/// A process's resource usage and exit status.
#[derive(Clone, Debug)]
pub struct Usage {
    /// User and system time of all its threads.
    pub cpu: Duration,
    /// The peak resident set size.
    pub peak_bytes: u64,
    /// The exit status, or `None` if the process was killed by a signal, for example at the CPU time limit.
    pub status: Option<i32>,
    /// The standard output.
    pub output: String,
}

/// Runs a command with a CPU time limit, in seconds.
///
/// # Errors
/// Fails if the command cannot be started.
pub fn measure(command: &[OsString], seconds: u64) -> anyhow::Result<Usage> {
    let mut parent = Command::new(std::env::current_exe()?);
    let ended = parent.args(["usage", &seconds.to_string(), "--"]).args(command).output()?;
    let report = String::from_utf8_lossy(&ended.stderr);
    let [micros, kibibytes, status] = report.split_whitespace().collect::<Vec<_>>()[..] else {
        bail!("{}", report.trim());
    };
    Ok(Usage {
        cpu: Duration::from_micros(micros.parse()?),
        peak_bytes: kibibytes.parse::<u64>()? * 1024,
        status: status.parse().ok(),
        output: String::from_utf8_lossy(&ended.stdout).into_owned(),
    })
}

/// Runs a command as the only child of this process, and prints what [`measure`] reads.
///
/// # Errors
/// Fails if the limits cannot be set, or if the command cannot be started.
pub fn report(seconds: u64, command: &[OsString]) -> anyhow::Result<()> {
    let (program, args) = command.split_first().context("expected a command")?;
    setrlimit(Resource::RLIMIT_CPU, seconds, seconds)?;
    setrlimit(Resource::RLIMIT_DATA, MEMORY_LIMIT_BYTES, MEMORY_LIMIT_BYTES)?;
    let status = Command::new(program).args(args).stderr(Stdio::null()).status();
    let status = status.with_context(|| format!("cannot start {}", program.display()))?;
    let used = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    let micros = (used.user_time() + used.system_time()).num_microseconds();
    let status = status.code().map_or("signal".to_owned(), |code| code.to_string());
    Ok(writeln!(io::stderr(), "{micros} {} {status}", used.max_rss())?)
}
