//! `ordalia run`: complete tests with real processes.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use ordalia_tiers::second_tier;
use serde_json::Value;

use crate::support::{
    assert_same_verdict_again, eventually, json, latest, ordalia, ordalia_with, printed_verdict,
    processes_of, results, status, stderr_of,
};

/// The operations of the load in order: kind, key and value of each invocation.
fn operations(run: &Path) -> Vec<(Value, Value, Value)> {
    let end = json(&run.join("run.json"))["phases"][0]["end_ns"].as_u64().unwrap();
    let history = fs::read_to_string(run.join("history.jsonl")).unwrap();
    let events = history.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let load = events.filter(|event| event["type"] == "invoke" && event["time"].as_u64().unwrap() < end);
    load.map(|event| (event["f"].clone(), event["key"].clone(), event["value"].clone())).collect()
}

#[second_tier]
#[test]
fn a_run_stores_all_its_files_and_its_verdict() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    let args = ["run", "-n", "3", "-t", "4s", "-r", "400", "--seed", "7", "--results", directory, "--json"];
    let output = ordalia_with(&args);
    let run = latest(results.path());
    let verdict = printed_verdict(&output);
    assert_eq!(verdict, json(&run.join("verdict.json")), "{}", stderr_of(&output));
    assert_eq!(verdict["checkers"]["linearizable"]["valid"], true, "{verdict:#}");
    assert_eq!(status(&output), if verdict["valid"] == true { 0 } else { 2 }, "{verdict:#}");
    for file in
        ["run.json", "schedule.json", "faults.jsonl", "status.jsonl", "links.json", "report/index.html"]
    {
        assert!(fs::metadata(run.join(file)).unwrap().len() > 0, "{file}");
    }
    let disks = json(&run.join("disks.json"));
    assert!(disks.as_array().is_some_and(|disks| disks.len() == 3), "{disks}");
    assert!(disks[0]["fsyncs"].as_u64() > Some(10), "{disks}");
    let asserted = &json(&run.join("run.json"))["assertions"];
    assert!(asserted.as_object().is_some_and(|points| !points.is_empty()), "the nodes wrote no assertions");
    assert!(
        stderr_of(&output).starts_with("seed 7; to reproduce: ordalia run raft-kv "),
        "{}",
        stderr_of(&output)
    );
    assert!(processes_of(results.path()).is_empty(), "nodes outlived their run");

    assert_same_verdict_again(&run);
    let again = ordalia_with(&["results", "report", run.to_str().unwrap(), "--json"]);
    assert_eq!(printed_verdict(&again), verdict);
    let checked = ordalia_with(&["check", run.join("history.jsonl").to_str().unwrap()]);
    assert_eq!(status(&checked), 0, "{}", String::from_utf8_lossy(&checked.stdout));
}

#[second_tier]
#[test]
fn parallel_runs_of_one_seed_have_the_same_schedule_and_operations() {
    let first = results();
    let second = results();
    let begin = |results: &Path| {
        let directory = results.to_str().unwrap();
        let args =
            ["run", "-n", "3", "-t", "3s", "-r", "300", "--seed", "99", "--results", directory, "--plain"];
        ordalia().args(args).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()
    };
    let mut runs = [begin(first.path()), begin(second.path())];
    for run in &mut runs {
        // The verdict depends on the load of this machine, but the runs must not disturb each other.
        assert!(matches!(run.wait().unwrap().code(), Some(0 | 2)));
    }
    let first = latest(first.path());
    let second = latest(second.path());
    let schedules = [&first, &second].map(|run| fs::read(run.join("schedule.json")).unwrap());
    assert_eq!(schedules[0], schedules[1]);
    let one = operations(&first);
    let other = operations(&second);
    let common = one.len().min(other.len());
    assert!(common > 100, "{} and {} operations", one.len(), other.len());
    assert_eq!(one[..common], other[..common]);
}

#[second_tier]
#[test]
fn stale_local_reads_are_found_and_explained() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    let reads =
        ["run", "raft-kv", "--reads", "local", "-n", "3", "-t", "5s", "--seed", "3", "--results", directory];
    let output = ordalia_with(&reads);
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(status(&output), 1, "{text}");
    // The violation is a stale read, or an operation that depends on one.
    assert!(text.contains("(linearizable)") && text.contains("observed    Key"), "{text}");
    assert_same_verdict_again(&latest(results.path()));
    let page = fs::read_to_string(latest(results.path()).join("report/index.html")).unwrap();
    assert!(page.contains("INVALID") || page.contains("invalid"));
    assert!(page.contains("href=\"linearization.html\""));
    let timeline = fs::read_to_string(latest(results.path()).join("report/linearization.html")).unwrap();
    assert!(timeline.contains("Cannot be linearized") && timeline.contains("href=\"index.html\""));
    let minimal = latest(results.path()).join("minimal.jsonl");
    let checked = ordalia_with(&["check", "--model", "cas-register", minimal.to_str().unwrap()]);
    assert_eq!(status(&checked), 1, "{}", stderr_of(&checked));
}

#[second_tier]
#[test]
fn nodes_end_with_a_killed_controller_and_its_files_are_kept() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    let args = ["run", "-n", "3", "-t", "60s", "--faults", "none", "--results", directory, "--plain"];
    let mut controller = ordalia().args(args).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let history = latest(results.path()).join("history.jsonl");
    let recorded = || fs::metadata(&history).map_or(0, |file| file.len());
    let begun = Instant::now();
    while recorded() < 20_000 {
        assert!(begun.elapsed() < Duration::from_secs(60), "the load did not start");
        sleep(Duration::from_millis(10));
    }
    assert_eq!(processes_of(results.path()).len(), 3);
    controller.kill().unwrap();
    controller.wait().unwrap();
    eventually("the end of the nodes", || processes_of(results.path()).is_empty().then_some(()));
    assert!(recorded() >= 20_000);
    let report = ordalia_with(&["results", "report", latest(results.path()).to_str().unwrap()]);
    assert_eq!(status(&report), 2, "an incomplete run must be unknown: {}", stderr_of(&report));
    assert_same_verdict_again(&latest(results.path()));
}

#[second_tier]
#[test]
fn an_interrupted_run_stops_cleanly_and_is_unknown() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    let args = ["run", "-n", "3", "-t", "60s", "--faults", "kill", "--results", directory, "--plain"];
    let mut controller = ordalia().args(args).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let history = latest(results.path()).join("history.jsonl");
    let begun = Instant::now();
    while fs::metadata(&history).map_or(0, |file| file.len()) < 20_000 {
        assert!(begun.elapsed() < Duration::from_secs(60), "the load never began");
        sleep(Duration::from_millis(10));
    }
    let interrupt = Command::new("kill").args(["-INT", &controller.id().to_string()]).status().unwrap();
    assert!(interrupt.success());
    assert_eq!(controller.wait().unwrap().code(), Some(2));
    let verdict = json(&latest(results.path()).join("verdict.json"));
    assert!(
        verdict["checkers"]["run"]["reasons"][0].as_str().unwrap().contains("interrupted"),
        "{verdict:#}"
    );
    assert_same_verdict_again(&latest(results.path()));
}

#[second_tier]
#[test]
fn a_seed_draws_the_options_of_the_simulator_and_the_same_test_again() {
    const SETTINGS: [&str; 4] = ["target", "workload", "nodes", "plan"];
    let results = results();
    let directory = results.path().to_str().unwrap();
    let run = |words: &[&str]| {
        let output = ordalia_with(words);
        assert_ne!(status(&output), 254, "{words:?}: {}", stderr_of(&output));
        let run = fs::canonicalize(latest(results.path())).unwrap();
        let info = json(&run.join("run.json"));
        let settings = SETTINGS.map(|setting| info[setting].clone());
        (settings, json(&run.join("schedule.json")), info["command"].as_str().unwrap().to_owned())
    };
    let same = ["raft-kv", "-w", "register", "-n", "3", "-t", "1s", "--seed", "5", "--results", directory];
    let (simulated, ..) = run(&[&["sim"][..], &same].concat());
    let (drawn, faults, command) = run(&[&["run", "--randomize"][..], &same].concat());
    assert_eq!(drawn[..3], simulated[..3]);
    let words: Vec<&str> = command.split(' ').skip(1).collect();
    assert!(words.contains(&"--randomize") && !words.contains(&"-r"), "{command}");
    assert_eq!(run(&words), (drawn, faults, command.clone()));
}

#[second_tier]
#[test]
fn a_stored_run_is_repeated_with_the_same_settings_and_faults() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    let first = ["run", "--reads", "lease", "-n", "3", "-t", "1s", "--seed", "5", "--results", directory];
    assert_ne!(status(&ordalia_with(&first)), 254);
    let run = fs::canonicalize(latest(results.path())).unwrap();
    let again = ordalia_with(&["run", "--replay", run.to_str().unwrap(), "--results", directory]);
    assert_ne!(status(&again), 254, "{}", stderr_of(&again));
    let repeated = fs::canonicalize(latest(results.path())).unwrap();
    assert_ne!(run, repeated);
    let plans = [&run, &repeated].map(|run| json(&run.join("run.json"))["plan"].take());
    for setting in ["concurrency", "rate", "time-limit", "liveness"] {
        assert!(
            !plans[0][setting].is_null() && plans[0][setting] == plans[1][setting],
            "{setting}: {plans:?}"
        );
    }
    for setting in ["target", "workload", "seed", "nodes"] {
        assert_eq!(
            json(&run.join("run.json"))[setting],
            json(&repeated.join("run.json"))[setting],
            "{setting}"
        );
    }
    assert_eq!(json(&run.join("schedule.json")), json(&repeated.join("schedule.json")));
    let more = ordalia_with(&["run", "--replay", run.to_str().unwrap(), "-n", "5"]);
    assert_eq!((status(&more), stderr_of(&more).contains("omit")), (254, true));
}

#[second_tier]
#[test]
fn each_named_fault_is_injected_despite_a_long_interval() {
    let command = "run raft-kv -n 3 -r 100 -t 4s --faults kill,pause,partition --fault-interval 6s --seed 1";
    crate::support::expect_in(results().path(), command, 0, "(kill 1, pause 1, partition 1)");
}
