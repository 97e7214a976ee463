//! What people look at: the terminal, an interactive cluster, the pages in a browser, and the documents.

mod documents;
mod interactive;
mod pages;
mod serve;
mod stranger;
mod terminal;

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Stdio;

use crate::support;
use crate::support::Background;

/// Starts a command that keeps running, and waits for its first line.
fn start(directory: &Path, command: &str) -> (Background, String) {
    let mut started = Background(
        support::ordalia()
            .current_dir(directory)
            .args(command.split(' '))
            .stdout(Stdio::piped())
            .spawn()
            .unwrap(),
    );
    let line = BufReader::new(started.0.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
    (started, line)
}
