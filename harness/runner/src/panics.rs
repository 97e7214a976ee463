//! Keeps a panic in the harness from becoming a verdict.
//!
//! Proxies, clients and supervisors run as background tasks and threads. If one of them panicked unnoticed, the test
//! would continue with a broken link or client, and could blame the system under test. A panic hook therefore records
//! the panic, and every running test checks for it.

use std::panic::{set_hook, take_hook};
use std::sync::OnceLock;

use crate::RunError;

/// The message and location of this process's first panic.
static FIRST_PANIC: OnceLock<String> = OnceLock::new();

/// Installs a panic hook, after which a panic on any thread aborts all tests with real processes.
///
/// Use this only in a program whose sole job is to run Ordalia tests. In a Rust test binary, a panic in an unrelated
/// test would abort them too.
pub fn abort_tests_on_panic() {
    let print = take_hook();
    set_hook(Box::new(move |panic| {
        FIRST_PANIC.get_or_init(|| panic.to_string());
        print(panic);
    }));
}

/// Fails if the hook has recorded a panic.
pub(crate) fn check() -> Result<(), RunError> {
    match FIRST_PANIC.get() {
        Some(message) => Err(RunError::Internal(message.clone())),
        None => Ok(()),
    }
}
