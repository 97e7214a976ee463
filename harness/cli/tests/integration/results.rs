//! `ordalia results`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;
use std::time::{Duration, Instant};

use crate::support::{json, latest, ordalia_with, results, status, stderr_of};

fn run_in(results: &Path, args: &[&str]) -> Output {
    ordalia_with(&[&["results", "--results", results.to_str().unwrap()], args].concat())
}

/// The standard output of a successful command.
fn stdout_of(output: &Output) -> String {
    assert_eq!(status(output), 0, "{}", stderr_of(output));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Stores a run with an empty history.
fn store(results: &Path, test: &str, directory: &str, verdict: Option<&str>) -> PathBuf {
    let root = results.join(test).join(directory);
    fs::create_dir_all(&root).unwrap();
    let (target, workload) = test.split_once('.').unwrap();
    let seed = directory.split_once('-').unwrap().1;
    let info = format!(
        r#"{{"format":1,"version":"0.1.0","binary":"x","command":"ordalia run {target} --seed {seed}","started":"2026-01-02T03:04:05Z",
        "target":{{"name":"{target}"}},"workload":"{workload}","seed":{seed},"nodes":3,
        "plan":{{"target":"{target}","concurrency":3,"time-limit":"1s"}},"faults":[],"proxied":true}}"#
    );
    fs::write(root.join("run.json"), info).unwrap();
    fs::write(root.join("history.jsonl"), "").unwrap();
    if let Some(verdict) = verdict {
        fs::write(root.join("verdict.json"), format!(r#"{{"valid":{verdict},"checkers":{{}}}}"#)).unwrap();
    }
    root
}

#[test]
fn list_filters_runs_and_prints_the_newest_first() {
    let directory = results();
    let root = directory.path();
    store(root, "a.w", "20260101T000000Z-1", Some("true"));
    store(root, "a.w", "20260103T000000Z-2", Some("false"));
    store(root, "b.w", "20260102T000000Z-3", Some("\"unknown\""));
    store(root, "a.w", "20260102T000001Z-4", None);
    let runs = |args: &[&str]| -> Vec<u64> {
        let output = run_in(root, &[&["list", "--json"], args].concat());
        let rows: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        rows.as_array().unwrap().iter().map(|row| row["seed"].as_u64().unwrap()).collect()
    };
    assert_eq!(runs(&[]), [2, 4, 3, 1]);
    assert_eq!(runs(&["--target", "a"]), [2, 4, 1]);
    assert_eq!(runs(&["--verdict", "invalid"]), [2]);
    assert_eq!(runs(&["--verdict", "unjudged"]), [4]);
    assert_eq!(runs(&["--limit", "1"]), [2]);
    assert_eq!(runs(&["--since", "1d"]), [0; 0]);
    assert!(stdout_of(&run_in(root, &["list"])).starts_with("invalid  a.w/20260103T000000Z-2"));
    assert_eq!(status(&run_in(root, &["list", "--since", "soon"])), 254);
}

#[test]
fn gc_removes_only_valid_runs_that_nothing_refers_to() {
    let directory = results();
    let root = directory.path();
    let valid = store(root, "a.w", "20260101T000000Z-1", Some("true"));
    let invalid = store(root, "a.w", "20260101T000000Z-2", Some("false"));
    let unjudged = store(root, "a.w", "20260101T000000Z-3", None);
    let referred = store(root, "a.w", "20260101T000000Z-4", Some("true"));
    let newest = store(root, "a.w", "20260105T000000Z-5", Some("true"));
    let campaign = root.join("campaigns/nightly/20260101T000000Z");
    fs::create_dir_all(&campaign).unwrap();
    let line = r#"{"line":"recording","cell":"c","seed":4,"directory":"a.w/20260101T000000Z-4"}"#;
    fs::write(campaign.join("journal.jsonl"), format!("{line}\n")).unwrap();
    fs::write(campaign.join("plan.json"), "{}").unwrap();
    std::os::unix::fs::symlink("a.w/20260101T000000Z-1", root.join("latest")).unwrap();

    fs::write(newest.join("history.jsonl"), "\n".repeat(9999)).unwrap();
    let planned = stdout_of(&run_in(root, &["gc", "--keep", "1", "--older-than", "1d"]));
    assert!(planned.contains("would remove a.w/20260101T000000Z-1"), "{planned}");
    assert!(planned.contains("would compress 1 run") && planned.contains("--yes"), "{planned}");
    assert!(valid.exists() && newest.join("history.jsonl").exists());

    let done = stdout_of(&run_in(root, &["gc", "--keep", "1", "--older-than", "1d", "--yes"]));
    assert!(done.contains("removed 1 run") && done.contains("kept 1 run: not valid"), "{done}");
    assert!(!valid.exists());
    for kept in [&invalid, &unjudged, &referred, &newest] {
        assert!(kept.exists(), "{}", kept.display());
    }
    assert!(newest.join("history.jsonl.zst").exists() && !newest.join("history.jsonl").exists());
    let removed = fs::read_to_string(root.join("removed.jsonl")).unwrap();
    for word in ["a.w/20260101T000000Z-1", "gc --older-than 24h --keep 1", "ordalia run a --seed 1"] {
        assert!(removed.contains(word), "{word}: {removed}");
    }
    assert_eq!(fs::canonicalize(latest(root)).unwrap(), fs::canonicalize(&newest).unwrap());

    let done = stdout_of(&run_in(root, &["rm", "a.w/20260101T000000Z-4", invalid.to_str().unwrap()]));
    assert!(done.contains("it was used by campaigns/nightly/20260101T000000Z"), "{done}");
    assert!(!referred.exists() && !invalid.exists());
    assert_eq!(fs::read_to_string(root.join("removed.jsonl")).unwrap().lines().count(), 3);
    let refused = run_in(root, &["rm", "campaigns/nightly/20260101T000000Z", "a.w/20260105T000000Z-9"]);
    assert_eq!(status(&refused), 254);
    assert!(campaign.exists(), "one name was wrong, but another directory was removed");
    for wrong in ["campaigns", "campaigns/nightly", "a.w", "..", "/tmp", "."] {
        assert_eq!(status(&run_in(root, &["rm", wrong])), 254, "{wrong}");
    }
    fs::create_dir(root.join("a.w/20260106T000000Z-6")).unwrap();
    stdout_of(&run_in(root, &["rm", "campaigns/nightly/20260101T000000Z", "a.w/20260106T000000Z-6"]));
    assert!(!campaign.exists());
}

#[test]
fn a_run_is_shown_and_two_are_compared() {
    let directory = results();
    let root = directory.path();
    let sim = |seed: &str, more: &[&str]| {
        let args = ["sim", "raft-kv", "-n", "3", "-t", "3s", "--faults", "none", "--seed", seed];
        let output = ordalia_with(&[&args[..], more, &["--results", root.to_str().unwrap()]].concat());
        assert_eq!(status(&output), 0, "{}", stderr_of(&output));
        fs::canonicalize(latest(root)).unwrap()
    };
    let first = sim("1", &[]);
    let second = sim("2", &["-r", "50"]);
    let shown = stdout_of(&run_in(root, &["show"]));
    assert!(shown.contains("to reproduce: ordalia sim raft-kv") && shown.contains("VALID"), "{shown}");
    let shown: serde_json::Value =
        serde_json::from_slice(&run_in(root, &["show", "--json", first.to_str().unwrap()]).stdout).unwrap();
    assert_eq!(shown["settings"], json(&first.join("run.json")));
    assert!(shown["metrics"]["ok"].as_u64().unwrap() > 0);
    let names = [&first, &second]
        .map(|run| run.strip_prefix(fs::canonicalize(root).unwrap()).unwrap().to_str().unwrap());
    let differ = stdout_of(&run_in(root, &["diff", names[0], names[1]]));
    for word in ["rate", "seed", "linearizable", "throughput"] {
        assert!(differ.contains(word), "{word}: {differ}");
    }
    assert!(!differ.contains("time-limit"), "this setting is equal: {differ}");
    assert_eq!(status(&run_in(root, &["show", "a.w/nothing"])), 254);
}

#[test]
fn control_characters_in_stored_runs_do_not_reach_the_terminal() {
    let directory = results();
    let run = store(directory.path(), "a.w", "20260101T000000Z-1", Some("true"));
    let info = fs::read_to_string(run.join("run.json")).unwrap();
    let hostile = r#""name":"\u001b[2J\u009b2J\nvalid""#;
    let info = info.replace(r#""name":"a""#, hostile).replace("ordalia run a", r"\u001b[2J");
    fs::write(run.join("run.json"), info).unwrap();
    let run = run.to_str().unwrap();
    for args in [&["list"][..], &["list", "--json"], &["show", run], &["diff", run, run]] {
        let output = run_in(directory.path(), args);
        let printed = stderr_of(&output) + &String::from_utf8_lossy(&output.stdout);
        assert!(printed.contains("2J") || args[0] == "diff", "{args:?}: {printed}");
        assert!(!printed.contains(|c: char| c.is_control() && c != '\n'), "{args:?}: {printed:?}");
        assert!(!printed.contains("\nvalid\n"), "{args:?}: {printed:?}");
    }
}

/// Lists many runs and prints the time. The limit is high, because machines differ.
#[test]
#[ignore = "writes 5,000 directories: cargo test -p ordalia-cli --release results -- --ignored --nocapture"]
fn thousands_of_runs_are_listed_quickly() {
    let directory = results();
    for number in 0..5_000 {
        let stamp =
            format!("202601{:02}T{:02}{:02}00Z-{number}", 1 + number % 28, number / 60 % 24, number % 60);
        store(directory.path(), "a.w", &stamp, Some("true"));
    }
    for args in [&["list"][..], &["list", "--limit", "0"], &["gc", "--keep", "100"]] {
        let begun = Instant::now();
        stdout_of(&run_in(directory.path(), args));
        println!("{args:?}: {:?}", begun.elapsed());
        assert!(begun.elapsed() < Duration::from_secs(20));
    }
}
