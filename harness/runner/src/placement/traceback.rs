//! Extracts the first traceback from a log, which is usually its most informative part.

use std::fs::File;
use std::io::Read;
use std::path::Path;

/// Only this many bytes at the start of a log are searched.
const SEARCHED_BYTES: u64 = 1 << 20;
/// Longer tracebacks are truncated.
const MAX_LINES: usize = 24;

/// Traceback headers printed by Python, Go, Java and Ruby.
const HEADERS: [&str; 6] = [
    "Traceback (most recent call last)",
    "(most recent call first)",
    "panic: ",
    "fatal error: ",
    "Exception in thread",
    "terminated with exception",
];

/// Returns the first traceback in a log, since later ones are often caused by it. The result is empty if
/// there is none or the log cannot be read.
pub fn first_traceback(log: &Path) -> Vec<String> {
    let mut bytes = Vec::new();
    // Ignore errors, and search whatever could be read.
    let _ = File::open(log).and_then(|file| file.take(SEARCHED_BYTES).read_to_end(&mut bytes));
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<&str> = text.lines().collect();
    find(&lines).iter().map(|line| (*line).to_owned()).collect()
}

fn find<'a>(lines: &'a [&'a str]) -> &'a [&'a str] {
    let Some(start) = (0..lines.len()).find(|at| begins_traceback(&lines[*at..])) else { return &[] };
    let lines = &lines[start..lines.len().min(start + MAX_LINES)];
    // Find the last frame. Frames are indented, but allow gaps of up to three unindented lines, which Go prints before
    // its first frame. Keep one more line after the last frame, because Python prints the error there.
    let mut last_frame = 0;
    while let Some(distance) = lines[last_frame + 1..].iter().take(4).position(|line| is_indented(line)) {
        last_frame += distance + 1;
    }
    &lines[..lines.len().min(last_frame + 2)]
}

/// Returns whether `lines` starts with a traceback. JavaScript prints no recognizable header, so any line that is
/// followed by an `at` frame also counts.
fn begins_traceback(lines: &[&str]) -> bool {
    let is_rust = lines[0].starts_with("thread '") && lines[0].contains("panicked at");
    let has_frame =
        lines.get(1).is_some_and(|next| is_indented(next) && next.trim_start().starts_with("at "));
    is_rust || has_frame || HEADERS.iter().any(|header| lines[0].contains(header))
}

fn is_indented(line: &str) -> bool {
    line.starts_with([' ', '\t'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_traceback_is_found_among_other_lines() {
        for traceback in [
            "Traceback (most recent call last):\n  File \"a.py\", line 3\n    elect()\nKeyError: 'n2'",
            "thread 'main' panicked at src/main.rs:3:5:\nno leader",
            "panic: no leader\n\ngoroutine 1 [running]:\nmain.main()\n\t/a.go:3 +0x1d\nexit status 2",
            "TypeError: x is undefined\n    at elect (a.js:3:5)\n}",
        ] {
            let log = format!("starting\n{traceback}\n{}", "waiting\n".repeat(50));
            assert_eq!(find(&log.lines().collect::<Vec<_>>()).join("\n"), traceback);
        }
        assert!(find(&["starting", "  still starting"]).is_empty());
        assert_eq!(find(&["panic: at the end"]), ["panic: at the end"]);
    }
}
