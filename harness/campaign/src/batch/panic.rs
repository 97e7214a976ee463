//! Turns a panic in a user's code into an error.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Runs a job and converts any panic into an error.
///
/// # Errors
/// Fails if the job panics.
pub fn catch_panic<T>(job: impl FnOnce() -> T) -> Result<T, CaughtPanic> {
    let message = |panic: Box<dyn Any + Send>| {
        let formatted = panic.downcast_ref::<String>().map(String::as_str);
        let literal = panic.downcast_ref::<&str>().copied();
        CaughtPanic { message: formatted.or(literal).unwrap_or("no message").to_owned() }
    };
    catch_unwind(AssertUnwindSafe(job)).map_err(message)
}

/// A panic caught by [`catch_panic`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the harness panicked: {message}")]
pub struct CaughtPanic {
    /// The panic's payload, or a placeholder if the payload is not a string.
    pub message: String,
}
