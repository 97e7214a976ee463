//! Helpers for the tests of the program.

// Each test file is a separate program that uses only some of the helpers. The lint for `unwrap` does not recognise
// test helpers.
#![allow(dead_code, clippy::unwrap_used)]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use ordalia::Catalog;
use tempfile::TempDir;

/// The program under test.
pub fn ordalia() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ordalia"));
    command.stdin(Stdio::null());
    // A calibration would take longer than most of the tests. Its own tests turn it on again.
    command.env(ordalia::calibration::VARIABLE, "never");
    command
}

/// Runs the program with these arguments.
pub fn ordalia_with(args: &[&str]) -> Output {
    ordalia().args(args).output().unwrap()
}

/// A directory for results, removed at the end of the test.
pub fn results() -> TempDir {
    tempfile::tempdir().unwrap()
}

/// Polls until there is a value. The limit only ends a test that would hang.
pub fn eventually<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        if let Some(found) = look() {
            return found;
        }
        assert!(begun.elapsed() < Duration::from_secs(120), "still waiting for {what}");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// A process that is killed at the end of the test.
pub struct Background(pub Child);

impl Drop for Background {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The root of this repository.
pub const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Runs a command in a directory, and returns its status and all its output. `ROOT` in it stands for [`ROOT`].
pub fn command_in(directory: &Path, command: &str) -> (i32, String) {
    let words = shlex::split(command).unwrap().into_iter().map(|word| word.replace("ROOT", ROOT));
    let output = ordalia().current_dir(directory).args(words).output().unwrap();
    (status(&output), String::from_utf8_lossy(&output.stdout).into_owned() + &stderr_of(&output))
}

/// The same; expects a status, and a text in the output.
#[track_caller]
pub fn expect_in(directory: &Path, command: &str, expected: i32, text: &str) -> String {
    let (status, said) = command_in(directory, command);
    assert!(
        status == expected && said.contains(text),
        "{command}: expected {expected} and {text:?}, found {status}: {said}"
    );
    said
}

/// The exit status.
pub fn status(output: &Output) -> i32 {
    output.status.code().unwrap_or(-1)
}

/// The standard error.
pub fn stderr_of(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// The verdict that `--json` has printed for one run, without the fields that `verdict.json` lacks.
pub fn printed_verdict(output: &Output) -> serde_json::Value {
    let mut printed: serde_json::Map<_, _> = serde_json::from_slice(&output.stdout).unwrap();
    assert!(printed.remove("directory").is_some() && printed.remove("summary").is_some());
    printed.into()
}

/// The newest run in a directory of results.
pub fn latest(results: &Path) -> PathBuf {
    results.join("latest")
}

/// A JSON file.
pub fn json(path: &Path) -> serde_json::Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

/// Checks a stored run again, and expects exactly the same `verdict.json`.
pub fn assert_same_verdict_again(run: &Path) {
    let verdict = || fs::read_to_string(run.join("verdict.json")).unwrap();
    let before = verdict();
    let again = ordalia_with(&["results", "report", run.to_str().unwrap()]);
    assert_eq!(verdict(), before, "{}: {}", run.display(), stderr_of(&again));
    let expected = match &json(&run.join("verdict.json"))["valid"] {
        serde_json::Value::Bool(valid) => i32::from(!valid),
        _ => 2,
    };
    assert_eq!(status(&again), expected, "{}", stderr_of(&again));
}

/// The node processes of the runs in this directory. Their command lines contain its path.
pub fn processes_of(directory: &Path) -> Vec<u32> {
    let directory = directory.to_str().unwrap().as_bytes();
    let names_directory = |pid: &u32| {
        let line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        line.windows(directory.len()).any(|window| window == directory)
            && line.windows(6).any(|part| part == b"\0node\0")
    };
    let entries = fs::read_dir("/proc").unwrap().filter_map(Result::ok);
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).filter(names_directory).collect()
}

/// A few targets and all workloads, for tests that call the library.
pub fn catalog() -> Catalog {
    let targets = Catalog::default().target::<ordalia_raft_kv::RaftKv>();
    let targets = targets
        .target::<ordalia_coordination::Coordination>()
        .target::<ordalia_algorithms::primary_backup::PrimaryBackup>();
    ordalia_workloads::ALL.iter().copied().fold(targets, Catalog::workload)
}
