//! Runs unmodified Linux programs deterministically, so that a seed reproduces a run exactly. Root is not
//! required.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! An [`Engine`] runs a command and all its descendants, which are called *guests*. Only one guest thread
//! runs at a time, from one system call to the next. Time is virtual: a system call takes microseconds,
//! computation takes no time, and the clock jumps forward when all threads are blocked. The seed determines
//! the thread schedule, thread stalls and all random bytes.
//!
//! | module | purpose |
//! |---|---|
//! | `engine` | starts the engine process and reads the guests' files from outside |
//! | `control` | lets the first guest define hosts and inject faults into the links between them |
//! | `inputs` | records what a run depends on besides its seed |
//! | `tracer` | the engine process: the sandbox, the scheduler and the emulated system calls |
//! | `network` | TCP and UDP in virtual time |
//! | `time`, `random` | the clock and the random streams |
//!
//! # Why `ptrace`
//! Seccomp notifications are a few microseconds cheaper, but they do not expose results, registers or
//! signals, and cannot emulate `rdtsc`. A preloaded library does not work with statically linked programs,
//! such as Go binaries. A hypervisor requires `/dev/kvm` and a guest image.
//!
//! # Limitations
//! Threads are switched only at system calls, so races within the code between two calls never occur.
//! Latencies are synthetic. Only x86-64 is supported; on other architectures the crate builds, but the engine
//! fails with [`Failure::Unavailable`].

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
pub use protocol::{GUEST_DIRECTORY, GUEST_OUTPUT, Host, Settings, Summary, TerminationReason};
pub use records::{FileWrite, Output, Records};
pub use time::next_start_date_s;

/// Runs the engine. This is the entry point of the process started by [`Engine::start`], which must be
/// single-threaded.
///
/// # Errors
/// Fails only if the controller cannot be reached. All other failures are reported to the controller.
pub fn serve() -> io::Result<()> {
    #[cfg(target_arch = "x86_64")]
    let summary = tracer::serve();
    #[cfg(not(target_arch = "x86_64"))]
    let summary = Err(Failure::Unavailable(format!(
        "it requires an x86-64 processor, found {}",
        std::env::consts::ARCH
    )));

    protocol::Message::Ended(summary.unwrap_or_else(Summary::failed)).send()
}
