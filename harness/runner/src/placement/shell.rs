//! Recognizes the commands that run a shell.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use super::{SHELLS, installed_program};

/// Returns whether a command that starts in `directory` runs a shell or a shell script.
pub fn uses_shell(program: &Path, arguments: &[String], directory: &Path) -> bool {
    let name = program.to_string_lossy();
    let path = if name.contains('/') {
        Some(directory.join(program))
    } else {
        // Ignore a version manager's shim, which only selects an interpreter.
        installed_program(&name).filter(|path| !path.parent().is_some_and(|parent| parent.ends_with("shims")))
    };
    let interpreter = path.as_deref().and_then(interpreter).unwrap_or_default();
    let mut words =
        interpreter.split_whitespace().chain([&*name]).chain(arguments.iter().map(String::as_str));
    words.any(|word| word.ends_with(".sh") || SHELLS.iter().any(|shell| Path::new(word).ends_with(shell)))
}

/// Returns the rest of a script's `#!` line, if it has one.
fn interpreter(path: &Path) -> Option<String> {
    let mut head = Vec::new();
    File::open(path).ok()?.take(256).read_to_end(&mut head).ok()?;
    Some(String::from_utf8_lossy(&head).lines().next()?.strip_prefix("#!")?.to_owned())
}
