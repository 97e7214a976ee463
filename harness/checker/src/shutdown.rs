//! Stops the searches of a process that is about to exit.

use std::sync::atomic::{AtomicBool, Ordering};

static IS_SHUTTING_DOWN: AtomicBool = AtomicBool::new(false);

/// Makes every current and future search in this process give up, so that its verdict is unknown. This cannot be undone, and is
/// meant for the handler of Ctrl-C.
pub fn abort_all_searches() {
    IS_SHUTTING_DOWN.store(true, Ordering::Relaxed);
}

/// Whether [`abort_all_searches`] has been called.
pub fn is_shutting_down() -> bool {
    IS_SHUTTING_DOWN.load(Ordering::Relaxed)
}
