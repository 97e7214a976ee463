//! Stops the searches of a process that is about to exit.

use std::sync::atomic::{AtomicBool, Ordering};

static IS_SHUTTING_DOWN: AtomicBool = AtomicBool::new(false);

/// Aborts every current and future search in this process with an unknown verdict. This cannot be undone, and
/// is intended for a Ctrl-C handler.
pub fn abort_all_searches() {
    IS_SHUTTING_DOWN.store(true, Ordering::Relaxed);
}

/// Returns whether [`abort_all_searches`] has been called.
pub fn is_shutting_down() -> bool {
    IS_SHUTTING_DOWN.load(Ordering::Relaxed)
}
