//! Records the panics of a simulation. tokio catches those of tasks, and tells only who waits for the task.

use std::cell::RefCell;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind, set_hook, take_hook};

use tokio::runtime::{Handle, Id};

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
    /// Whether turmoil itself has panicked, for example because a host has no port left.
    pub(crate) fn is_in_turmoil(&self) -> bool {
        self.location.as_ref().is_some_and(|location| location.contains("/turmoil-0."))
    }
}

impl fmt::Display for Panic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "panicked at {}: {}", self.location.as_deref().unwrap_or("an unknown place"), self.message)
    }
}

thread_local! {
    static PANICS: RefCell<Vec<Panic>> = const { RefCell::new(Vec::new()) };
}

/// Records all further panics. They are still printed.
pub(super) fn record() {
    let print = take_hook();
    set_hook(Box::new(move |panic| {
        let message = panic.payload().downcast_ref::<String>().map(String::as_str);
        let message = message.or_else(|| panic.payload().downcast_ref::<&str>().copied());
        PANICS.with_borrow_mut(|panics| {
            panics.push(Panic {
                runtime: Handle::try_current().ok().map(|runtime| runtime.id()),
                location: panic.location().map(ToString::to_string),
                message: message.unwrap_or("without a message").to_owned(),
            });
        });
        // A backtrace reads files, which is not the service's doing.
        let now = NOW.take();
        print(panic);
        NOW.set(now);
    }));
}

/// The panics on this thread since the last call.
pub(crate) fn take_panics() -> Vec<Panic> {
    PANICS.take()
}

/// Turns a panic outside of all tasks into an error. It comes from the workload or from turmoil.
pub(super) fn catch<T>(simulate: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(simulate)).unwrap_or_else(|_| {
        Err(take_panics()
            .first()
            .map_or("the simulation panicked".to_owned(), |panic| format!("the simulation {panic}")))
    })
}
