//! The process in which a test runs on a compressed clock, or on a cluster that outlives it.
//!
//! The runner is on such a clock itself, so its clients, probes, faults and history need no code of their own for it. The
//! controller stays in real time, and talks to the runner over a socket.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command};
use std::time::Duration;

use nix::sys::prctl;
use nix::sys::signal::Signal;
use ordalia_supervisor::SupervisorError;
use ordalia_supervisor::clock::max_rate;
pub use ordalia_supervisor::clock::{Clock, wait};

use crate::placement::{allow_many_files, janitor};

/// Lengthens the interval of a chore that keeps up with real work, such as checking the size of a log. A compressed clock
/// would make it needlessly frequent.
pub(crate) fn chore_interval(interval: Duration) -> Duration {
    interval * max_rate().div_ceil(2)
}

/// Starts a runner, on a clock if there is one, and returns it with the controller's end of their socket. The runner is killed
/// when the calling thread ends. Only [`wait`] may wait for it.
///
/// # Errors
/// Fails if the program cannot be started or traced.
pub fn spawn(mut command: Command, clock: Option<&Clock>) -> io::Result<(Child, UnixStream)> {
    let (outer, inner) = UnixStream::pair()?;
    // The terminal's signals are for the controller, which stops the test in order.
    command.stdin(OwnedFd::from(inner)).process_group(0);
    if let Some(clock) = clock {
        // The clock keeps one file open for each thread.
        allow_many_files();
        clock.admit_runner(&mut command);
    }
    Ok((command.spawn()?, outer))
}

/// Returns the runner's end of the socket, which no program that it starts inherits.
///
/// # Errors
/// Fails if there is no standard input.
pub fn connect() -> io::Result<UnixStream> {
    prctl::set_pdeathsig(Signal::SIGKILL)?;
    let socket = io::stdin().as_fd().try_clone_to_owned()?;
    nix::unistd::dup2_stdin(File::open("/dev/null")?)?;
    Ok(socket.into())
}

/// Makes the waits of this thread, and of all that it starts, follow the clock.
///
/// # Errors
/// Fails if the kernel does not let the clock intercept them.
pub fn follow_clock() -> Result<(), SupervisorError> {
    // These calls fail once the controller has died, and a janitor must work then.
    janitor::start_from_here()?;
    ordalia_supervisor::clock::follow()
}
