//! Records panics during a simulation. tokio catches task panics, and reports them only to whoever awaits the
//! task.

use std::any::Any;
use std::cell::RefCell;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind, set_hook, take_hook};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use tokio::runtime::{Handle, Id};
use tokio::task::{JoinError, spawn_local};

use super::NOW;

/// A panic on the thread of the simulation.
#[derive(Debug)]
pub(crate) struct Panic {
    /// The runtime that was running. Each host has its own, and a new one after each kill.
    pub runtime: Option<Id>,
    /// The file, line and column.
    pub location: Option<String>,
    pub message: String,
}

impl Panic {
    /// Whether the simulator is the cause: for example, turmoil ran out of ports, or its runtime lacks a
    /// feature of a real one.
    pub(crate) fn is_of_simulator(&self) -> bool {
        const LACKING: [&str; 4] =
            ["multi-threaded runtime", "cannot call `block_in_place`", "signal driver", "IO is disabled"];
        self.location.as_ref().is_some_and(|location| location.contains("/turmoil-0."))
            || LACKING.iter().any(|part| self.message.contains(part))
    }
}

impl fmt::Display for Panic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "panicked at {}: {}",
            self.location.as_deref().unwrap_or("an unknown location"),
            self.message
        )
    }
}

thread_local! {
    static PANICS: RefCell<Vec<Panic>> = const { RefCell::new(Vec::new()) };
}

static IS_HOOKED: AtomicBool = AtomicBool::new(false);

/// Dropped together with our panic hook when a service installs its own.
struct HookGuard;

impl Drop for HookGuard {
    fn drop(&mut self) {
        IS_HOOKED.store(false, Relaxed);
    }
}

/// Records all further panics, unless that is done already. They are still printed.
pub(super) fn record() {
    if IS_HOOKED.swap(true, Relaxed) {
        return;
    }
    let print = take_hook();
    let guard = HookGuard;
    set_hook(Box::new(move |panic| {
        let _kept = &guard;
        note(panic.payload(), panic.location().map(ToString::to_string));
        // A backtrace reads files, which is not the service's doing.
        let now = NOW.take();
        print(panic);
        NOW.set(now);
    }));
}

fn note(payload: &(dyn Any + Send), location: Option<String>) {
    let message = payload.downcast_ref::<String>().map(String::as_str);
    let message =
        message.or_else(|| payload.downcast_ref::<&str>().copied()).unwrap_or("without a message").to_owned();
    let runtime = Handle::try_current().ok().map(|runtime| runtime.id());
    PANICS.with_borrow_mut(|panics| panics.push(Panic { runtime, location, message }));
}

/// Spawns a task on the current host. If it unwinds, that is recorded even if no hook was called.
pub(crate) fn spawn(task: impl Future<Output = ()> + 'static) {
    let task = spawn_local(task);
    spawn_local(async {
        if let Err(Ok(payload)) = task.await.map_err(JoinError::try_into_panic) {
            note(&*payload, None);
        }
    });
}

/// The panics on this thread since the last call, in order. One may be there twice.
pub(crate) fn take_panics() -> Vec<Panic> {
    record();
    PANICS.take()
}

/// Converts a panic outside any task into an error. Such panics come from the workload or from turmoil.
pub(super) fn catch<T>(simulate: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(simulate)).unwrap_or_else(|_| {
        Err(take_panics()
            .first()
            .map_or("the simulation panicked".to_owned(), |panic| format!("the simulation {panic}")))
    })
}
