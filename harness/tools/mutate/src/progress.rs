//! Messages on standard error.

use std::io::{self, Write};

/// Prints a progress message, ignoring write errors.
pub fn say(text: &str) {
    let _ = writeln!(io::stderr().lock(), "{text}");
}
