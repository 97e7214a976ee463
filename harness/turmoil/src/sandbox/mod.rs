//! The thread of a simulation: it has virtual time and seeded random numbers, and it must not reach the real world.
//!
//! turmoil alone controls only tokio's clock and its own sockets. `HashMap`, `select!`, `rand` and the clocks of the standard
//! library would still differ from run to run.

#[expect(unsafe_code, reason = "it replaces functions of the C library")]
mod interposed;
mod panics;
mod place;
#[expect(unsafe_code, reason = "only a signal can ask another thread where it is")]
mod watchdog;

use std::cell::{Cell, RefCell};
use std::sync::OnceLock;
use std::thread;
use std::time::{Duration, SystemTime};

use ordalia_sim::Rng;
pub(crate) use panics::{Panic, spawn, take_panics};

/// Terminates the process, given the reason why its run says nothing about the system.
pub(crate) type FailureHandler = fn(String) -> !;

static FAIL: OnceLock<FailureHandler> = OnceLock::new();

/// The wall clock at the start of each simulation: 2025-01-01.
pub(crate) const EPOCH: Duration = Duration::from_secs(1_735_689_600);

/// As much as a main thread has, because the futures of a debug build are large.
const STACK_BYTES: usize = 8 << 20;

// None of these has a destructor, so they can be read at any time in the life of a thread.
thread_local! {
    /// The virtual time since the start of the simulation. `None` on all other threads.
    static NOW: Cell<Option<Duration>> = const { Cell::new(None) };
    /// Whether turmoil can be asked for the time. It panics while it sets up a host.
    static IS_STEPPING: Cell<bool> = const { Cell::new(false) };
    static RANDOM: RefCell<Option<Rng>> = const { RefCell::new(None) };
}

/// Runs a simulation on a new thread, whose hash keys and generators are not seeded yet. It is called once in a process.
///
/// `fail` is called if the simulation leaves the sandbox, or does not finish a [`step`] for `step_limit` of real time.
pub(crate) fn run<T: Send>(
    seed: u64,
    step_limit: Duration,
    fail: FailureHandler,
    simulate: impl FnOnce() -> Result<T, String> + Send,
) -> Result<T, String> {
    FAIL.get_or_init(|| fail);
    panics::record();
    let inside = || {
        watchdog::watch_this_thread(step_limit)?;
        RANDOM.set(Some(Rng::for_setting(seed, "getrandom")));
        NOW.set(Some(Duration::ZERO));
        let result = check_linked().and_then(|()| panics::catch(simulate));
        NOW.set(None);
        watchdog::stop();
        result
    };
    thread::scope(|scope| {
        let thread = thread::Builder::new().name("simulation".to_owned()).stack_size(STACK_BYTES);
        let running =
            thread.spawn_scoped(scope, inside).map_err(|why| format!("cannot start a thread: {why}"))?;
        running.join().unwrap_or_else(|_| Err("the simulation thread panicked".to_owned()))
    })
}

/// Takes one step of a simulation, and moves the clocks of the standard library on this thread with it.
pub(crate) fn step(sim: &mut turmoil::Sim<'_>) -> turmoil::Result {
    IS_STEPPING.set(true);
    let stepped = sim.step();
    IS_STEPPING.set(false);
    NOW.set(Some(sim.elapsed()));
    watchdog::feed();
    stepped.map(drop)
}

/// The virtual time, if this thread simulates. Within a step it follows tokio's clock of the running host.
fn now() -> Option<Duration> {
    let last = NOW.get()?;
    // tokio may read the clock of the standard library in turn.
    if !IS_STEPPING.replace(false) {
        return Some(last);
    }
    let now = turmoil::sim_elapsed().unwrap_or(last);
    IS_STEPPING.set(true);
    NOW.set(Some(now));
    Some(now)
}

/// Checks that the linker chose our functions over the C library's.
fn check_linked() -> Result<(), String> {
    let is_linked = SystemTime::now() == SystemTime::UNIX_EPOCH + EPOCH && interposed::is_exported();
    let why =
        "cannot intercept this program's clock and `getrandom` calls; link it dynamically against glibc";
    if is_linked { Ok(()) } else { Err(why.to_owned()) }
}

/// Ends the run if this thread simulates. `what` completes "the service", and `advice` says what to do instead.
fn forbid(what: &str, advice: &str) {
    if NOW.take().is_some() {
        watchdog::stop();
        fail(format!("the service {what}, at\n{}\n{advice}", place::here()));
    }
}

fn fail(why: String) -> ! {
    FAIL.wait()(why)
}
