//! The standard streams. All of Ordalia's output goes through this module.
//!
//! If a reader closes its pipe or the disk fills up, notes are dropped and results are truncated, but Ordalia
//! keeps running: a test's findings do not depend on anyone reading them. Control characters are escaped,
//! because much of the text comes from nodes and files, which must not control the terminal.

#![expect(clippy::disallowed_methods, reason = "this module owns standard output")]

use std::fs::File;
use std::io::{self, ErrorKind, IsTerminal, Write};
use std::os::fd::AsFd;
use std::sync::{Mutex, OnceLock};
use std::{fmt, mem};

use ordalia_history::verdict::text::printable;
pub use ordalia_runner::lock;
use serde::Serialize;

/// The first error of the standard output. Nothing is written after it.
static BROKEN: OnceLock<ErrorKind> = OnceLock::new();

/// The notes that are held back while the live view has the terminal.
static HELD: Mutex<Option<Vec<String>>> = Mutex::new(None);

/// Prints a line to the standard error, like `eprintln!`. It is dropped if it cannot be written.
macro_rules! note {
    ($($text:tt)*) => { $crate::streams::print_note(format_args!($($text)*)) };
}

pub(crate) use note;

/// Prints a line to the standard error, for [`note!`].
pub fn print_note(text: fmt::Arguments<'_>) {
    let line = format!("{}\n", printable(&text.to_string()));
    if let Some(held) = lock(&HELD).as_mut() {
        return held.push(line);
    }
    // All at once, so that the lines of several threads do not mix.
    let _ = io::stderr().write_all(line.as_bytes());
}

/// Keeps notes until [`release_notes`] prints them.
pub fn hold_notes() {
    lock(&HELD).get_or_insert_default();
}

/// The notes that are kept, from this position on.
pub fn held_notes(from: usize) -> Vec<String> {
    lock(&HELD).iter().flatten().skip(from).cloned().collect()
}

/// Prints the notes that were kept since [`hold_notes`], and stops keeping them.
pub fn release_notes() {
    let _ = io::stderr().write_all(lock(&HELD).take().unwrap_or_default().concat().as_bytes());
}

/// Whether progress is displayed live: on a terminal, and without `--plain`.
pub fn is_live(plain: bool) -> bool {
    !plain && io::stderr().is_terminal()
}

/// The standard output, for results. Writing to it never fails; see [`is_cut_off`].
pub fn stdout() -> Output {
    Output::default()
}

/// The standard output without any escapes, for the messages to a controller.
pub fn raw_stdout() -> io::Result<File> {
    io::stdout().as_fd().try_clone_to_owned().map(File::from)
}

/// Prints a result as indented JSON.
pub fn print_json(result: &(impl Serialize + ?Sized)) -> anyhow::Result<()> {
    let mut out = stdout();
    serde_json::to_writer_pretty(&mut out, result)?;
    Ok(writeln!(out)?)
}

/// On a terminal, breaks the long lines of a summary between words, and indents what continues them.
pub fn wrapped(summary: &str) -> String {
    let size = io::stdout().is_terminal().then(ratatui::crossterm::terminal::size);
    let Some(Ok((columns @ 40.., _))) = size else { return summary.to_owned() };
    let whole_words = textwrap::Options::new(usize::from(columns.min(120)))
        .break_words(false)
        .word_splitter(textwrap::WordSplitter::NoHyphenation);
    let wrap = |line: &str| match line.split_whitespace().count() {
        // A path stays beside its name.
        ..=2 => line.to_owned(),
        _ => textwrap::fill(line, whole_words.clone().subsequent_indent("            ")),
    };
    summary.lines().map(|line| wrap(line) + "\n").collect()
}

/// Whether a part of the results was lost. A closed pipe does not count, because its reader wanted no more.
pub fn is_cut_off() -> bool {
    BROKEN.get().is_some_and(|kind| *kind != ErrorKind::BrokenPipe)
}

/// The writer that [`stdout`] returns. It writes whole lines.
#[derive(Debug, Default)]
pub struct Output {
    waiting: Vec<u8>,
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.waiting.extend_from_slice(bytes);
        if let Some(end) = bytes.iter().rposition(|byte| *byte == b'\n') {
            let rest = self.waiting.split_off(self.waiting.len() - bytes.len() + end + 1);
            print_result(&mem::replace(&mut self.waiting, rest));
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        print_result(&mem::take(&mut self.waiting));
        Ok(())
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        // It never fails.
        let _ = self.flush();
    }
}

fn print_result(text: &[u8]) {
    if text.is_empty() || BROKEN.get().is_some() {
        return;
    }
    let text = String::from_utf8_lossy(text);
    let mut stdout = io::stdout().lock();
    let written = stdout.write_all(printable(&text).as_bytes()).and_then(|()| stdout.flush());
    if let Err(error) = written
        && BROKEN.set(error.kind()).is_ok()
        && is_cut_off()
    {
        note!("ordalia: cannot write to standard output, so the result is truncated: {error}");
    }
}

/// Prints a message for another program, as one line of JSON. If nobody reads it, it is lost, as messages may be.
pub fn print_message(message: &serde_json::Value) {
    let _ = io::stdout().write_all(format!("{message}\n").as_bytes());
}
