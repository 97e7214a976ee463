//! The directory of a run has one writer: while the run is under way, and after its controller was killed.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use ordalia_tiers::second_tier;
use serde_json::Value;

use crate::support::{
    json, latest, ordalia, ordalia_with, printed_verdict, processes_of, results, status, stderr_of,
};

/// Starts a run whose nodes add events to the history, and waits until a sensor has and the load began.
fn begin(results: &Path) -> (Child, PathBuf) {
    let args =
        ["run", "sensor-barrier", "-n", "4", "-t", "60s", "--seed", "9", "--faults", "none", "--plain"];
    let mut command = ordalia();
    command.args(args).arg("--results").arg(results).stdout(Stdio::null()).stderr(Stdio::null());
    let mut controller = command.spawn().unwrap();
    let has = |file: &str| fs::metadata(latest(results).join(file)).is_ok_and(|metadata| metadata.len() > 0);
    while !(has("status.jsonl") && has("nodes/n4/events.jsonl")) {
        assert!(controller.try_wait().unwrap().is_none(), "it ended before its load");
        sleep(Duration::from_millis(10));
    }
    (controller, fs::canonicalize(latest(results)).unwrap())
}

fn history(run: &Path) -> Vec<Value> {
    let text = fs::read_to_string(run.join("history.jsonl")).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[second_tier]
#[test]
fn a_run_under_way_is_neither_judged_nor_removed_and_keeps_its_history() {
    let results = results();
    let (mut controller, run) = begin(results.path());
    let directory = results.path().to_str().unwrap();
    let name = run.to_str().unwrap();
    for args in [&["results", "report", name][..], &["results", "--results", directory, "rm", name]] {
        let refused = ordalia_with(args);
        assert_eq!(status(&refused), 254, "{args:?}: {}", stderr_of(&refused));
        assert!(stderr_of(&refused).contains("is still in progress"), "{args:?}: {}", stderr_of(&refused));
    }
    // The history still grows, so neither command has replaced its file.
    let events = || fs::read_to_string(run.join("history.jsonl")).unwrap().lines().count();
    let before = events();
    crate::support::eventually("a longer history", || (events() > before).then_some(()));
    let interrupt = Command::new("kill").args(["-INT", &controller.id().to_string()]).status().unwrap();
    assert!(interrupt.success());
    controller.wait().unwrap();
    assert!(history(&run).len() > before);
    assert!(json(&run.join("node-events.json"))["merged"]["events"].as_u64() > Some(0));
}

#[second_tier]
#[test]
fn many_reports_of_a_killed_run_agree() {
    let results = results();
    let (mut controller, run) = begin(results.path());
    controller.kill().unwrap();
    controller.wait().unwrap();
    while !processes_of(results.path()).is_empty() {
        sleep(Duration::from_millis(10));
    }
    let copy = results.path().join("copy");
    assert!(Command::new("cp").arg("-r").arg(&run).arg(&copy).status().unwrap().success());
    let report = |directory: &Path| {
        let mut command = ordalia();
        command
            .args(["results", "report", "--json"])
            .arg(directory)
            .stdout(Stdio::piped())
            .stderr(Stdio::null());
        command.spawn().unwrap()
    };
    let alone = report(&copy).wait_with_output().unwrap();
    let many: Vec<Child> = (0..8).map(|_| report(&run)).collect();
    for one in many {
        let one = one.wait_with_output().unwrap();
        assert_eq!(status(&one), status(&alone));
        assert_eq!(printed_verdict(&one), printed_verdict(&alone));
    }
    assert!(history(&run).iter().any(|event| event["process"] == "node:0"));
    assert_eq!(history(&run), history(&copy));
    let mut files = fs::read_dir(&run).unwrap().map(|entry| entry.unwrap().path());
    assert!(files.all(|file| file.extension().is_none_or(|extension| extension != "part")));
}
