//! Closed pipes, full disks, and limits for files and threads: the verdict counts, errors have a reason, and nothing
//! panics.

use std::fs::{self, File};
use std::process::{Command, Output, Stdio};

use ordalia_tiers::second_tier;

use crate::support::{latest, ordalia, ordalia_with, results, status, stderr_of};

/// An invalid history: a read returns an old value.
const STALE: &str = r#"{"index":0,"time":0,"process":0,"type":"invoke","f":"write","value":1}
{"index":1,"time":1,"process":0,"type":"ok","f":"write","value":1}
{"index":2,"time":2,"process":0,"type":"invoke","f":"read","value":null}
{"index":3,"time":3,"process":0,"type":"ok","f":"read","value":2}
"#;

/// A short simulated test, which is valid.
const SIM: [&str; 8] = ["sim", "raft-kv", "-n", "3", "-t", "3s", "--faults", "none"];

/// A stream on a full disk.
fn full() -> Stdio {
    File::options().write(true).open("/dev/full").unwrap().into()
}

/// A pipe that nobody reads.
fn closed() -> Stdio {
    std::io::pipe().unwrap().1.into()
}

/// The statuses with full disks and with closed pipes behind both standard streams.
fn statuses(args: &[&str]) -> [i32; 2] {
    [full, closed].map(|stream| {
        let status = ordalia().args(args).stdout(stream()).stderr(stream()).status().unwrap();
        status.code().unwrap_or(-1)
    })
}

#[second_tier]
#[test]
fn a_verdict_keeps_its_status_if_it_cannot_be_printed() {
    let directory = results();
    let root = directory.path().to_str().unwrap();
    let file = directory.path().join("history.jsonl");
    fs::write(&file, STALE).unwrap();
    assert_eq!(statuses(&["check", file.to_str().unwrap()]), [1, 1]);
    assert_eq!(statuses(&[&SIM[..], &["--seeds", "1..2"]].concat()), [0, 0]);
    assert_eq!(statuses(&[&SIM[..], &["--seed", "1", "--results", root]].concat()), [0, 0]);
    let found = statuses(&["run", "-n", "3", "-t", "2s", "--seed", "7", "--results", root]);
    let judged = status(&ordalia_with(&["results", "report", latest(directory.path()).to_str().unwrap()]));
    assert!((0..=2).contains(&found[0]) && found[1] == judged, "{found:?}, {judged}");
}

#[test]
fn without_a_verdict_lost_output_is_a_failure_but_a_closed_pipe_is_not() {
    let directory = results();
    let file = directory.path().join("history.jsonl");
    fs::write(&file, STALE).unwrap();
    for args in [&["list", "models"][..], &["--help"], &["history", "convert", file.to_str().unwrap(), "-"]] {
        assert_eq!(statuses(args), [255, 0], "{args:?}");
    }
    assert_eq!(statuses(&["frobnicate"]), [254, 254]);
    let said = ordalia().args(["list", "models"]).stdout(full()).stderr(Stdio::piped()).output().unwrap();
    assert!(stderr_of(&said).contains("cannot write to standard output"), "{}", stderr_of(&said));
}

#[test]
fn control_characters_in_histories_do_not_reach_the_terminal() {
    let directory = results();
    let file = directory.path().join("history.jsonl");
    fs::write(&file, STALE.replace("read", r"\u001b[2J\u009b2J")).unwrap();
    let file = file.to_str().unwrap();
    for args in
        [&["check", file][..], &["check", file, "--model", "register"], &["history", "convert", file, "-"]]
    {
        let output = ordalia_with(args);
        let printed = stderr_of(&output) + &String::from_utf8_lossy(&output.stdout);
        assert!(printed.to_uppercase().contains("2J"), "{args:?}: {printed}");
        assert!(!printed.contains(|c: char| c.is_control() && c != '\n'), "{args:?}: {printed:?}");
    }
}

/// Runs the program, and lets no thread start: there is no memory for its stack.
fn without_threads(args: &[&str]) -> Output {
    ordalia().args(args).env("RUST_MIN_STACK", (1_u64 << 60).to_string()).output().unwrap()
}

#[second_tier]
#[test]
fn threads_that_cannot_be_started_are_an_error_or_not_needed() {
    let directory = results();
    let root = directory.path().to_str().unwrap();
    let file = directory.path().join("history.jsonl");
    // Long histories are read by several threads.
    let pair = |at: u64| {
        let event = |index: u64, kind: &str| {
            format!(r#"{{"index":{index},"time":{index},"process":0,"type":"{kind}","f":"write","value":1}}"#)
        };
        format!("{}\n{}\n", event(2 * at, "invoke"), event(2 * at + 1, "ok"))
    };
    fs::write(&file, (0..20_000).map(pair).collect::<String>()).unwrap();
    let file = file.to_str().unwrap();
    let copy = directory.path().join("copy.edn");
    let sim = [&SIM[..], &["--seed", "1", "--results", root]].concat();
    for (args, expected, reason) in [
        (vec!["history", "convert", file, copy.to_str().unwrap()], 0, ""),
        (sim, 0, ""),
        (vec!["check", file], 2, ""),
        (vec!["run", "--results", root], 255, "cannot start the thread"),
    ] {
        let output = without_threads(&args);
        let stderr = stderr_of(&output);
        assert_eq!(status(&output), expected, "{args:?}: {stderr}");
        assert!(stderr.contains(reason) && !stderr.contains("panicked"), "{args:?}: {stderr}");
    }
}

#[second_tier]
#[test]
fn too_few_files_are_no_wrong_usage() {
    let directory = results();
    let root = directory.path().to_str().unwrap();
    // Not enough for the controller, and not enough for the ports of nine nodes.
    for limit in [8, 18] {
        let script = format!("ulimit -n {limit}; exec \"$0\" \"$@\"");
        let args = ["run", "-n", "9", "--set=direct=true", "-t", "1s", "--faults", "kill", "--results", root];
        let mut command = Command::new("sh");
        command.args(["-c", &script, env!("CARGO_BIN_EXE_ordalia")]).args(args).stdin(Stdio::null());
        let output = command.output().unwrap();
        let stderr = stderr_of(&output);
        assert_eq!(status(&output), 255, "{limit}: {stderr}");
        assert!(stderr.contains("Too many open files") && !stderr.contains("panicked"), "{limit}: {stderr}");
    }
}
