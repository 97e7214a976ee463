//! Reads process state from `/proc`.

use std::fs::{self, File};
use std::io::Read;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use nix::fcntl::OFlag;
use ordalia_supervisor::clock::UNTRACED_OPEN;

/// The file names of common shells.
pub const SHELLS: [&str; 5] = ["sh", "bash", "dash", "ksh", "zsh"];

/// Counts the processes that have a file open for writing at their own offset, and not for appending.
pub(super) fn overwriting_processes(file: &Path) -> usize {
    let Ok(file) = file.canonicalize() else { return 0 };
    let overwrites = |process: &Path| {
        let descriptors = fs::read_dir(process.join("fd")).into_iter().flatten().flatten();
        descriptors
            .filter(|descriptor| fs::read_link(descriptor.path()).is_ok_and(|path| path == file))
            .filter_map(|descriptor| open_flags(&process.join("fdinfo").join(descriptor.file_name())))
            .any(|flags| flags.intersects(OFlag::O_ACCMODE) && !flags.contains(OFlag::O_APPEND))
    };
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let is_process = |entry: &fs::DirEntry| entry.file_type().is_ok_and(|kind| kind.is_dir());
    entries.filter(is_process).filter(|process| overwrites(&process.path())).count()
}

fn open_flags(fdinfo: &Path) -> Option<OFlag> {
    let text = fs::read_to_string(fdinfo).ok()?;
    let octal = text.lines().find_map(|line| line.strip_prefix("flags:"))?;
    i32::from_str_radix(octal.trim(), 8).ok().map(OFlag::from_bits_retain)
}

/// Returns the state of each of a process's threads, main thread first. Empty if there is no such process.
pub(crate) fn thread_states(pid: i32) -> Vec<char> {
    let main = state(&format!("/proc/{pid}/stat"));
    let Ok(tasks) = fs::read_dir(format!("/proc/{pid}/task")) else { return Vec::new() };
    let main_name = pid.to_string();
    let others = tasks.flatten().filter(|task| task.file_name() != main_name.as_str());
    let others = others.filter_map(|task| state(&format!("{}/stat", task.path().display())));
    main.into_iter().chain(others).collect()
}

fn state(stat_file: &str) -> Option<char> {
    // A compressed clock would rewrite the file's times.
    let mut file = File::options().read(true).custom_flags(UNTRACED_OPEN).open(stat_file).ok()?;
    let mut start = [0; 64];
    let length = file.read(&mut start).ok()?;
    parse_state(&String::from_utf8_lossy(&start[..length]))
}

/// Extracts the state, the third field of a `stat` file. Searches from the right, because the second field is the
/// process name in parentheses, which may itself contain spaces and parentheses.
fn parse_state(stat: &str) -> Option<char> {
    stat.rsplit_once(") ")?.1.chars().next()
}

/// Returns a process's children, across all its threads.
pub(crate) fn children(pid: i32) -> Vec<i32> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let lists: String =
        threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok()).collect();
    lists.split_whitespace().filter_map(|child| child.parse().ok()).collect()
}

/// Returns the programs started by a shell and its nested shells. Empty if the process is not a shell.
pub(crate) fn programs_of_shell(pid: i32) -> Vec<i32> {
    let mut programs = Vec::new();
    let mut shells = Vec::from_iter(is_shell(pid).then_some(pid));
    while let Some(shell) = shells.pop() {
        for child in children(shell) {
            if is_shell(child) { shells.push(child) } else { programs.push(child) }
        }
    }
    programs
}

/// Returns whether a process is a shell. Checks the executable rather than the process name, because a shell that runs
/// a script is named after the script.
fn is_shell(pid: i32) -> bool {
    fs::read_link(format!("/proc/{pid}/exe"))
        .is_ok_and(|program| SHELLS.iter().any(|name| program.ends_with(name)))
}

/// Returns whether any thread in a process or its descendants is runnable, or waiting for disk I/O or its tracer.
pub(crate) fn is_busy(pid: i32) -> bool {
    let is_itself_busy = thread_states(pid).iter().any(|state| matches!(state, 'R' | 'D' | 't'));
    is_itself_busy || children(pid).into_iter().any(is_busy)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_state_handles_parentheses_in_the_name() {
        assert_eq!(parse_state("7 (a) S (b) T 1 7 7 0"), Some('T'));
        assert_eq!(parse_state(""), None);
    }

    #[test]
    fn current_process_is_busy() {
        assert!(is_busy(i32::try_from(std::process::id()).unwrap()));
        assert!(!is_busy(0));
    }

    #[test]
    fn nonexistent_process_has_no_thread_states() {
        assert!(!thread_states(i32::try_from(std::process::id()).unwrap()).is_empty());
        assert_eq!(thread_states(0), Vec::<char>::new());
    }
}
