//! Restarts intercepted calls that a signal interrupts before the supervisor has received them.
//!
//! If the signal's handler lacks `SA_RESTART`, such a call fails with `EINTR`, even if it is `mprotect` or a
//! write to a file. Adding that flag is not an option, because programs rely on signals to interrupt `read`
//! or `accept`. Instead, a thread traces each process that has such a handler. The process stops when it
//! receives a signal, but not at system calls, and the tracer tells the kernel to restart the call after the
//! handler. To the program, the signal appears to have arrived just before the call. A process that is on a
//! [clock](crate::clock) has a tracer already, which does the same.
//!
//! Tracing has one side effect: even a signal that the process ignores interrupts calls such as `epoll_wait`. A program with
//! such a handler must already expect `EINTR` from them.

use std::collections::BTreeSet;
use std::os::fd::AsFd;
use std::sync::mpsc;
use std::{fs, io, thread};

use nix::libc;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use rustix::fs::{OFlags, fcntl_getfl, fstat};

use crate::call::{self, Call, FileName};
use crate::caller::{Caller, is_shell};
use crate::seccomp::Rule;
use crate::tracee::{Event, Tracee};
use crate::{InterceptOptions, untraced};

/// Starts tracing the caller's process and its future children, if that is possible. A process is traced until
/// it exits or executes another program.
pub(crate) fn enable(caller: Caller, intercept: InterceptOptions) {
    if !should_trace(caller) {
        return;
    }
    let (attached, wait) = mpsc::channel();
    // If tracing fails, `Interruptions` reports the calls that may have failed as a result.
    let _ = thread::Builder::new().name("restarts".to_owned()).spawn(move || {
        let _ = attach(caller);
        let _ = attached.send(());
        trace(&call::rules(intercept));
    });
    let _ = wait.recv();
}

fn should_trace(caller: Caller) -> bool {
    // On ARM64, the kernel has discarded the call's number by the time the tracer sees the signal.
    if !cfg!(target_arch = "x86_64") || caller.is_traced_by_supervisor() {
        return false;
    }
    // Every shell handles SIGCHLD, and tracing it would slow down each command of a start script.
    if caller.executable().is_none_or(|executable| is_shell(&executable)) {
        return false;
    }
    // The tracer and the thread that waits for a direct child would consume each other's events.
    !caller.related("PPid:").is_some_and(Caller::is_in_this_process)
}

/// Attaches to all threads of the caller's process.
fn attach(caller: Caller) -> io::Result<()> {
    Tracee(caller.0).seize(0)?;
    let mut seen = BTreeSet::from([caller.0]);
    // A thread that is not traced yet may start another one, so this repeats until it finds none.
    loop {
        let mut is_complete = true;
        for task in fs::read_dir(caller.entry("task"))? {
            let Ok(id) = task?.file_name().to_string_lossy().parse() else { continue };
            // Seizing fails if the thread has exited, or has inherited its tracer.
            if seen.insert(id) && Tracee(id).seize(0).is_ok() {
                is_complete = false;
            }
        }
        if is_complete {
            return Ok(());
        }
    }
}

/// Handles the events of this thread's tracees until none is left.
fn trace(rules: &[Rule]) {
    while let Some((tracee, event)) = Tracee::wait() {
        // A request fails only if the tracee was killed in the meantime.
        let _ = match event {
            Event::Signal(signal) => {
                let _ = restart_if_spurious(tracee, rules);
                tracee.resume(signal)
            }
            Event::GroupStop => tracee.listen(),
            // The new program starts without signal handlers.
            Event::Exec => tracee.detach(),
            Event::Exit => Ok(()),
            _ => tracee.resume(0),
        };
    }
}

/// Restarts the tracee's call if it would not have been interrupted without the supervisor.
pub(crate) fn restart_if_spurious(tracee: Tracee, rules: &[Rule]) -> io::Result<()> {
    let Some(registers) = tracee.interrupted_call()? else { return Ok(()) };
    let (number, arguments) = (registers.number, registers.arguments());
    let is_intercepted = rules.iter().any(|rule| rule.matches(number, arguments));
    // A call with an invalid descriptor or a new path does not block.
    if is_intercepted && !would_block(Caller(tracee.0), number, arguments).unwrap_or(false) {
        tracee.restart_call(&registers)?;
    }
    Ok(())
}

/// Whether an intercepted call would wait in the kernel, where the program expects signals to interrupt it.
fn would_block(caller: Caller, number: i64, arguments: [u64; 6]) -> io::Result<bool> {
    let first = arguments[0] as i32;
    match Call::new(number, arguments) {
        Call::Write(_) if number == libc::SYS_splice && blocks(caller, first, PollFlags::POLLIN)? => Ok(true),
        Call::Write(write) => blocks(caller, write.descriptor, PollFlags::POLLOUT),
        Call::Send => {
            let flags = arguments[if number == libc::SYS_sendmsg { 2 } else { 3 }] as i32;
            Ok(flags & libc::MSG_DONTWAIT == 0 && blocks(caller, first, PollFlags::POLLOUT)?)
        }
        // Opening a named pipe waits for a reader.
        Call::Resize { file: FileName::Path { directory, address }, .. } => {
            Ok(fstat(caller.open_at(directory, address, 0)?)?.st_mode & libc::S_IFMT == libc::S_IFIFO)
        }
        _ => Ok(false),
    }
}

/// Whether a descriptor is in blocking mode and not ready.
fn blocks(caller: Caller, descriptor: i32, readiness: PollFlags) -> io::Result<bool> {
    if fs::metadata(caller.link(descriptor))?.is_file() {
        return Ok(false);
    }
    // If the state of a pipe or socket is unknown, `EINTR` is a documented result, whereas a restart could hang.
    let copy = caller.process().and_then(|process| untraced::copy_descriptor(process.0, descriptor).ok());
    let Some(copy) = copy else { return Ok(true) };
    if fcntl_getfl(&copy)?.contains(OFlags::NONBLOCK) {
        return Ok(false);
    }
    Ok(poll(&mut [PollFd::new(copy.as_fd(), readiness)], PollTimeout::ZERO)? == 0)
}
