//! Terminates a simulation whose virtual time has stalled, and reports where its thread is stuck.

use std::ffi::c_int;
use std::os::unix::process::parent_id;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use super::{NOW, fail, place};

/// The waits are counted, and not the time. So a process that was suspended is not taken for a blocked one.
const WAIT: Duration = Duration::from_millis(100);

/// How long the thread has to find its place. It never does if it was interrupted while it held a lock of the allocator.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

const BLOCKS: &str = "the service blocks the simulator thread";
const ADVICE: &str = "Virtual time advances only when every task is waiting for a timer, a socket or another task. If \
     this is just a long computation, raise Service::STEP_LIMIT.";

static IS_FED: AtomicBool = AtomicBool::new(false);
static IS_STOPPED: AtomicBool = AtomicBool::new(false);

pub(super) fn feed() {
    IS_FED.store(true, Relaxed);
}

pub(super) fn stop() {
    IS_STOPPED.store(true, Relaxed);
}

/// Ends the process if [`feed`] is not called for `limit`, or if its parent ends, until [`stop`] is called.
pub(super) fn watch_this_thread(limit: Duration) -> Result<(), String> {
    // SAFETY: The handler has the signature that `signal` expects, and `pthread_self` has no preconditions.
    let watched = unsafe {
        libc::signal(libc::SIGUSR2, report as extern "C" fn(c_int) as libc::sighandler_t);
        libc::pthread_self()
    };
    let parent = parent_id();
    let recording = move || {
        let mut waited = Duration::ZERO;
        while waited < limit {
            thread::sleep(WAIT);
            waited = if IS_FED.swap(false, Relaxed) { Duration::ZERO } else { waited + WAIT };
            if IS_STOPPED.load(Relaxed) {
                return;
            }
            if parent_id() != parent {
                fail("the test has ended".to_owned());
            }
        }
        // SAFETY: The thread is not joined before it has called `stop`, and it has not moved for the whole limit.
        unsafe { libc::pthread_kill(watched, libc::SIGUSR2) };
        thread::sleep(RESPONSE_TIMEOUT);
        fail(format!("{BLOCKS}. {ADVICE}"))
    };
    thread::Builder::new().spawn(recording).map(drop).map_err(|why| format!("cannot start a thread: {why}"))
}

/// A backtrace allocates, which a handler should not do. But the interrupted code never runs again, and the watchdog ends the
/// process if this one hangs.
extern "C" fn report(_: c_int) {
    NOW.set(None);
    fail(format!("{BLOCKS}, at\n{}\n{ADVICE}", place::here()))
}
