//! Runs unmodified Linux programs so that a seed repeats their run exactly, without root.
//!
//! An [`Engine`] runs a command and all its descendants, the *guests*. Only one thread of all guests runs at a time, from one
//! system call to the next. Time is virtual: a call takes microseconds, computing takes no time, and the clock jumps when all
//! threads wait. The seed decides which thread is next, when a thread stalls, and all random bytes.
//!
//! | module | does |
//! |---|---|
//! | `engine` | starts the process of the engine, and reads the files of the guests from outside |
//! | `control` | lets the first guest define hosts and disturb the links between them |
//! | `inputs` | records what a run depends on besides its seed |
//! | `tracer` | is that process: the sandbox, the scheduler, and the emulated system calls |
//! | `network` | TCP and UDP in virtual time |
//! | `time`, `random` | the clock, and the random streams |
//!
//! # Why `ptrace`
//! Seccomp notifications are a few microseconds cheaper, but they show no results, registers or signals, and cannot emulate
//! `rdtsc`. A preloaded library misses static programs, such as those of Go. A hypervisor needs `/dev/kvm` and a guest image.
//!
//! # What it cannot see
//! Threads are switched only at system calls, so a race between two calls never happens. Latencies are made up. Only x86-64 is
//! supported; on other processors the crate builds, and an engine fails with [`Failure::Unavailable`].

// Without the tracer, nothing uses the network and the clock.
#![cfg_attr(not(target_arch = "x86_64"), allow(dead_code, unused_imports))]

mod control;
mod engine;
mod failure;
mod inputs;
mod network;
mod protocol;
mod random;
mod records;
mod time;
#[cfg(target_arch = "x86_64")]
mod tracer;

use std::io;

pub use control::{Control, LinkCounts, Relay};
pub use engine::{Engine, Event, copy_directory, copy_new_lines};
pub use failure::{CodeLocation, Failure, Guest};
pub use inputs::Inputs;
pub use protocol::{Ending, GUEST_DIRECTORY, GUEST_OUTPUT, Host, Settings, Summary};
pub use records::{FileWrite, Output, Records, Transmission};
pub use time::next_start_date_s;

/// The whole work of the process that [`Engine::start`] starts. The process must not have a second thread.
///
/// # Errors
/// Fails only if the controller cannot be reached. It is told of all other failures.
pub fn serve() -> io::Result<()> {
    #[cfg(target_arch = "x86_64")]
    let summary = tracer::serve();
    #[cfg(not(target_arch = "x86_64"))]
    let summary =
        Err(Failure::Unavailable(format!("it needs an x86-64 processor, found {}", std::env::consts::ARCH)));

    protocol::Message::Ended(summary.unwrap_or_else(Summary::failed)).send()
}
