//! `ordalia sim`.

use std::fs;
use std::path::{Path, PathBuf};

use ordalia_tiers::second_tier;

use crate::support::{
    assert_same_verdict_again, expect_in, json, latest, ordalia_with, results, status, stderr_of,
};

/// Runs `ordalia sim` with these arguments and a directory for results.
fn sim(results: &Path, args: &[&str]) -> std::process::Output {
    let directory = ["--results", results.to_str().unwrap()];
    ordalia_with(&[&["sim", "raft-kv"], args, &directory].concat())
}

/// The files of a run that depend only on its settings.
fn deterministic_files(run: &Path) -> Vec<Vec<u8>> {
    let files =
        ["schedule.json", "history.jsonl", "faults.jsonl", "status.jsonl", "trace.jsonl", "links.json"];
    files.iter().map(|file| fs::read(run.join(file)).unwrap()).collect()
}

fn stored(results: &Path) -> PathBuf {
    fs::canonicalize(latest(results)).unwrap()
}

#[second_tier]
#[test]
fn the_same_seed_gives_the_same_run() {
    let first = results();
    let second = results();
    let third = results();
    let seed = ["--seed", "7", "-t", "5s"];
    let output = sim(first.path(), &seed);
    assert_eq!(status(&output), 0);
    let drew =
        |output| stderr_of(output).lines().find(|line| line.starts_with("seed 7 with ")).map(str::to_owned);
    assert!(drew(&output).is_some_and(|line| line.contains(" clients=") && line.contains(" nodes=")));
    assert_eq!(status(&sim(second.path(), &seed)), 0);
    let run = stored(first.path());
    assert!(
        deterministic_files(&run) == deterministic_files(&stored(second.path())),
        "the same seed gave different runs"
    );
    assert_eq!(json(&run.join("verdict.json")), json(&stored(second.path()).join("verdict.json")));
    let repeat = ["--replay", run.to_str().unwrap()];
    let repeated = sim(third.path(), &repeat);
    assert_eq!((status(&repeated), drew(&repeated)), (0, drew(&output)));
    assert!(
        deterministic_files(&run) == deterministic_files(&stored(third.path())),
        "the repeated run is different"
    );
    assert!(run.join("report/index.html").is_file());
    for command in ["run", "sim"] {
        let other = ordalia_with(&[command, "paxos", repeat[0], repeat[1]]);
        assert!(status(&other) == 254 && stderr_of(&other).contains("omit paxos"), "{}", stderr_of(&other));
    }
}

#[second_tier]
#[test]
fn checking_a_stored_run_again_does_not_change_its_verdict() {
    // The first reply after the faults takes longer than 1 ms.
    let cases: [(&[&str], i32); 3] = [
        (&["--seed", "3", "-n", "5", "-t", "5s", "--liveness", "1ms"], 1),
        (&["--seed", "3", "-n", "5", "-t", "5s"], 0),
        (&["--seed", "3", "-n", "5", "-t", "5s", "--check-memory", "1KB"], 2),
    ];
    for (args, expected) in cases {
        let directory = results();
        let output = sim(directory.path(), args);
        assert_eq!(status(&output), expected, "{args:?}: {}", String::from_utf8_lossy(&output.stdout));
        assert_same_verdict_again(&stored(directory.path()));
    }
}

#[test]
fn all_commands_report_an_impossible_number_of_nodes() {
    let directory = results();
    let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    let schedule = path("schedule.json");
    let campaign = path("campaign.toml");
    fs::write(&schedule, r#"{"version":1,"nodes":3,"faults":[]}"#).unwrap();
    fs::write(&campaign, "[matrix]\ntarget = \"sensor-barrier\"\nnodes = 3\nseeds = 1\n").unwrap();
    let cases: [&[&str]; 7] = [
        &["sim", "sensor-barrier", "-n", "1"],
        &["sim", "sensor-barrier", "-n", "3", "--seed", "1"],
        &["sim", "sensor-barrier", "--schedule", &schedule],
        &["sim", "sensor-barrier", "--ensemble", "9"],
        &["run", "sensor-barrier", "-n", "2"],
        &["compare", "sensor-barrier", "sensor-barrier --ensemble 1", "-n", "3", "--engine=sim"],
        &["campaign", &campaign],
    ];
    for args in cases {
        let output = ordalia_with(args);
        assert_eq!(status(&output), 254, "{args:?}: {}", stderr_of(&output));
        assert!(stderr_of(&output).contains("for the ensemble and one sensor"), "{}", stderr_of(&output));
    }
}

#[test]
fn a_planted_bug_is_found_shrunk_and_repeated() {
    let directory = results();
    let hunt =
        ["--seeds", "0..40", "--bug", "quorum-of-alive", "-t", "10s", "--shrink-time", "20s", "--fail-fast"];
    let output = sim(directory.path(), &hunt);
    assert_eq!(status(&output), 1, "{}", stderr_of(&output));
    let run = stored(directory.path());
    let faults = json(&run.join("schedule.json"))["faults"].as_array().unwrap().len();
    assert!(faults <= 6, "{}", stderr_of(&output));
    let history = fs::read_to_string(run.join("history.jsonl")).unwrap();
    let operations = format!(" {} operation", history.matches(r#""type":"invoke""#).count());
    assert!(
        stderr_of(&output).replace(',', "").contains(&operations),
        "{operations}: {}",
        stderr_of(&output)
    );
    assert!(
        stderr_of(&output).contains("to replay it exactly: ordalia sim --replay"),
        "{}",
        stderr_of(&output)
    );
    assert_eq!(json(&run.join("verdict.json"))["valid"], false);
    assert_eq!(status(&sim(results().path(), &["--replay", run.to_str().unwrap()])), 1);
}

#[test]
fn a_sweep_can_end_after_some_time() {
    let output = sim(
        results().path(),
        &["--budget", "1s", "-t", "2s", "--faults", "none", "-c", "20", "-r", "300", "--json"],
    );
    let summary: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((status(&output), &summary["interrupted"]), (0, &false.into()), "{summary:#}");
    assert_eq!(summary["seeds"][1], summary["ran"]);
}

#[second_tier]
#[test]
fn a_failing_test_is_repeated_with_real_processes() {
    let directory = results();
    let local = ["--reads", "local", "--seeds", "0..20", "--fail-fast", "-n", "3", "-t", "2s"];
    let output = sim(directory.path(), &[&local[..], &["--shrink-time", "2s", "--real", "2"]].concat());
    assert_eq!(status(&output), 1, "{}", stderr_of(&output));
    let runs = fs::read_dir(directory.path().join("raft-kv.register")).unwrap().count();
    assert_eq!(runs, 2, "{}", stderr_of(&output));
    // The number of failures depends on the machine, but it is always printed.
    assert!(stderr_of(&output).contains("of 2 runs"), "{}", stderr_of(&output));
}

#[second_tier]
#[test]
fn a_sweep_without_a_bug_is_valid_and_deterministic() {
    let directory = results();
    let output = sim(directory.path(), &["--seeds", "100..130", "-t", "6s", "--json"]);
    let summary: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(status(&output), 0, "{summary:#}");
    assert_eq!((&summary["ran"], &summary["valid"]), (&30.into(), &30.into()));
    let twice = sim(directory.path(), &["--seeds", "0..3", "-t", "3s", "--check-determinism"]);
    assert_eq!(status(&twice), 0, "{}", stderr_of(&twice));
}

#[test]
fn wrong_arguments_are_wrong_usage() {
    let directory = results();
    let schedule = directory.path().join("schedule.json");
    fs::write(&schedule, r#"{"version":1,"nodes":3,"faults":[]}"#).unwrap();
    let schedule = schedule.to_str().unwrap();
    for (args, words) in [
        (&["--seeds", "5..5"][..], "empty"),
        (&["--seeds", "9..2"], "did you mean 2..9?"),
        (&["--seeds", "many"], "half-open range"),
        (&["--schedule", schedule, "-n", "5"], "3 nodes"),
        (&["--bug", "no-such"], "unknown raft-kv bug"),
        (&["--faults", "kil"], "unknown fault"),
        (&["--seed", "1", "--seeds", "0..2"], "cannot be used with"),
    ] {
        let output = sim(directory.path(), args);
        assert_eq!(status(&output), 254, "{args:?}: {}", stderr_of(&output));
        assert!(stderr_of(&output).contains(words), "{args:?}: {}", stderr_of(&output));
    }
    for (target, words) in [("etcd", "only runs as real processes"), ("nothing", "unknown target")] {
        let output = ordalia_with(&["sim", target]);
        assert!(
            status(&output) == 254 && stderr_of(&output).contains(words),
            "{target}: {}",
            stderr_of(&output)
        );
    }
    assert_eq!(status(&sim(directory.path(), &["--replay", "/no/such/run"])), 254);
}

#[test]
fn impossible_values_are_wrong_usage_and_no_finding() {
    let directory = results();
    for (words, expected) in [
        ("sim --snapshot-every 0", "option snapshot-every: expected a whole number from 1"),
        ("run --election-timeout-ms 1", "option election-timeout-ms: expected a whole number from 10"),
        ("sim --value-size 1GB", "value-size: expected 1 to"),
    ] {
        let args: Vec<&str> =
            words.split(' ').chain(["--results", directory.path().to_str().unwrap()]).collect();
        let output = ordalia_with(&args);
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(254) && text.contains(expected), "{words}: {text}");
    }
}

#[test]
fn an_impossible_mix_is_rejected_beside_possible_faults() {
    let command = "sim gossip --faults kill,triggers --seed 1";
    expect_in(results().path(), command, 254, r#"no fault in "triggers" is possible"#);
}
