//! Messages on standard error.

use std::io::{self, Write};

/// Reports progress. If nobody can read it, it is dropped.
pub fn say(text: &str) {
    let _ = writeln!(io::stderr().lock(), "{text}");
}
