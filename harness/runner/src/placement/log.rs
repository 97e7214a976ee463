//! A node's log, which contains the output of all its incarnations.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;

use ordalia_store::record::{ConfinedPath, last_lines};

/// The prefix of the log line that separates two incarnations.
pub const RESTART_MARK: &str = "--- ordalia: started again";

/// Number of log lines to include in an error.
pub(crate) const SHOWN_LINES: usize = 12;

/// Opens a log for appending. For every incarnation after the first, writes a restart marker.
pub(crate) fn open(path: &Path, incarnation: u32) -> io::Result<File> {
    if let Some(directory) = path.parent() {
        fs::create_dir_all(directory)?;
    }
    let mut file = OpenOptions::new().create(true).append(true).read(true).open(path)?;
    if incarnation > 1 {
        let torn = !ends_in_newline(&mut file)?;
        let line = format!("{}{RESTART_MARK}, incarnation {incarnation} ---\n", if torn { "\n" } else { "" });
        file.write_all(line.as_bytes())?;
    }
    Ok(file)
}

/// Whether the file is empty or its last line is complete. A killed program may leave an incomplete line.
fn ends_in_newline(file: &mut File) -> io::Result<bool> {
    if file.seek(SeekFrom::End(0))? == 0 {
        return Ok(true);
    }
    file.seek(SeekFrom::End(-1))?;
    let mut last = [0];
    file.read_exact(&mut last)?;
    Ok(last[0] == b'\n')
}

/// Returns the last lines of a log, oldest first, replacing invalid UTF-8. Omits backtrace frames, which would
/// otherwise push out the error message that precedes them.
pub(crate) fn tail(path: &Path, lines: usize) -> io::Result<Vec<String>> {
    let mut tail = Vec::new();
    for line in last_lines(&ConfinedPath::new(path), u64::MAX, usize::MAX).map_err(io::Error::other)? {
        if is_go_location(&line) {
            tail.pop();
        } else if !is_frame(&line) && !(line.starts_with("goroutine ") && line.ends_with("]:")) {
            tail.push(line);
        }
    }
    // An empty line separates the stacks of Go's threads.
    tail.dedup_by(|line, previous| line.is_empty() && previous.is_empty());
    Ok(tail.split_off(tail.len().saturating_sub(lines)))
}

/// Returns whether a line is part of a Rust backtrace frame (`  12: main`, `      at src/main.rs:3:5`) or a Java one
/// (`  at Main.main(Main.java:3)`).
fn is_frame(line: &str) -> bool {
    let text = line.trim_start();
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let is_indented = text.len() < line.len();
    is_indented
        && (text.starts_with("at ") || text.split_once(": ").is_some_and(|(start, _)| is_number(start)))
}

/// Returns whether a line is the second of a Go frame (`\t/src/main.go:3 +0x1d`), which follows the name of its function.
fn is_go_location(line: &str) -> bool {
    line.starts_with('\t') && [".go:", ".s:"].iter().any(|extension| line.contains(extension))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tail_omits_backtrace_frames() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("log");
        let frames: String = (0..99)
            .map(|frame| format!("  {frame}: main::run\n             at ./src/main.rs:3:5\n"))
            .collect();
        let log = format!(
            "started\nthread 'main' panicked at src/main.rs:3:5:\nno leader\nstack backtrace:\n{frames}"
        );
        fs::write(&path, log).unwrap();
        assert_eq!(tail(&path, 3).unwrap()[1..], ["no leader", "stack backtrace:"]);
        assert!(!is_frame("12: an ordinary line") && !is_frame("  12 entries: all there"));
    }

    #[test]
    fn tail_omits_the_stacks_of_goroutines() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("log");
        let stack = "\ngoroutine 7 [running]:\nraft.(*log).commitTo(0x1)\n\t/src/log.go:237 +0x1d\n";
        fs::write(&path, format!("panic: tocommit(9) is out of range\n{}", stack.repeat(20))).unwrap();
        assert_eq!(tail(&path, 3).unwrap(), ["panic: tocommit(9) is out of range", ""]);
    }

    #[test]
    fn tail_never_starts_mid_line() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("log");
        fs::write(&path, "a\nb\nc\nhalf").unwrap();
        assert_eq!(tail(&path, 2).unwrap(), ["c", "half"]);
        assert_eq!(tail(&path, 9).unwrap().len(), 4);
        let long: String = (0..100_000).map(|number| format!("line {number}\n")).collect();
        fs::write(&path, long).unwrap();
        let lines = tail(&path, usize::MAX).unwrap();
        assert!(lines.iter().all(|line| line.starts_with("line ")), "{:?}", lines.first());
        assert_eq!(lines.last().unwrap(), "line 99999");
        assert!(tail(&directory.path().join("none"), 2).is_err());
    }

    #[test]
    fn restart_marker_starts_on_a_new_line() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("deep/log");
        write!(open(&path, 1).unwrap(), "half").unwrap();
        writeln!(open(&path, 2).unwrap(), "whole").unwrap();
        drop(open(&path, 3).unwrap());
        let lines = tail(&path, 9).unwrap();
        let incarnation = |incarnation| format!("--- ordalia: started again, incarnation {incarnation} ---");
        assert_eq!(lines, ["half".to_owned(), incarnation(2), "whole".to_owned(), incarnation(3)]);
    }
}
