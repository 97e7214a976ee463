//! `ordalia compare`.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use ordalia_tiers::second_tier;
use serde_json::{Value, json};

use crate::support::{expect_in, json as read, ordalia_with, results, status, stderr_of};

/// Compares with these arguments, and expects status 254 and these words in the error message.
fn refused(args: &[&str], words: &[&str]) {
    let output = ordalia_with(&[&["compare"], args].concat());
    let stderr = stderr_of(&output);
    assert_eq!(status(&output), 254, "{args:?}: {stderr}");
    for word in words {
        assert!(stderr.contains(word), "{args:?}: expected {word:?} in: {stderr}");
    }
}

#[test]
fn wrong_sides_are_reported_before_the_first_run() {
    refused(&[], &["SIDES"]);
    refused(&["raft-kv"], &["at least two sides", "only \"raft-kv\""]);
    refused(&["raft-kv", "raft"], &["side \"raft\"", "unknown target", "raft-kv"]);
    refused(
        &["raft-kv", "raft-kv --reeds lease"],
        &["side \"raft-kv --reeds lease\"", "reeds", "did you mean \"reads\"?"],
    );
    refused(&["raft-kv", "raft-kv --reads dirty"], &["dirty", "read-index, lease, local"]);
    refused(&["raft-kv", "raft-kv --bug typo"], &["unknown raft-kv bug \"typo\""]);
    refused(&["raft-kv", "raft-kv 'open"], &["unterminated quote"]);
    refused(&["raft-kv", "raft-kv --executable /no/such"], &["/no/such", "no such file"]);
    refused(
        &["raft-kv", "zookeeper", "--engine=sim"],
        &["side \"zookeeper\"", "only runs as real processes"],
    );
    refused(&["raft-kv", "raft-kv --bug stale-lease", "--seeds", "5..5"], &["did you mean 5..6?"]);
    refused(&["raft-kv", "--runs", "x"], &["--runs"]);
}

#[test]
fn sides_without_a_common_fault_or_workload_are_an_error() {
    let lease = ["raft-kv", "raft-kv --reads lease", "--engine=sim"];
    refused(
        &[&lease[..], &["--faults", "clock"]].concat(),
        &[
            "expected faults that all sides support",
            "clock (violates the assumptions of raft-kv --reads lease",
            "kill",
        ],
    );
    refused(
        &["coordination", "raft-kv", "--engine=sim"],
        &["raft-kv does not support get requests, which versions requires"],
    );
}

#[test]
fn the_error_for_an_unknown_fault_lists_the_known_ones() {
    refused(&["raft-kv", "raft-kv --reads local", "--faults", "kill,fire"], &["fire", "partition"]);
}

/// Stores a run with two operations and these faults.
fn store(parent: &Path, name: &str, settings: &Value, faults: &Value) -> PathBuf {
    let directory = parent.join(name);
    fs::create_dir_all(&directory).unwrap();
    let mut info = json!({"format": 1, "version": "0", "binary": "0", "command": format!("ordalia run {name}"),
        "started": "2026-01-02T03:04:05Z", "target": {"name": name}, "workload": "register", "seed": 1, "nodes": 3,
        "plan": {"target": name, "concurrency": 1, "time-limit": "10ms"}, "faults": [],
        "proxied": false, "heal": {"took_ms": 0}});
    for (key, value) in settings.as_object().unwrap() {
        info[key] = value.clone();
    }
    let event = |index: u64, kind: &str| json!({"index": index, "time": index * 1000, "process": 0, "type": kind, "f": "write", "key": "k", "value": 1});
    fs::write(directory.join("history.jsonl"), format!("{}\n{}\n", event(0, "invoke"), event(1, "ok")))
        .unwrap();
    fs::write(directory.join("run.json"), info.to_string()).unwrap();
    let schedule = json!({"version": 1, "nodes": info["nodes"], "faults": faults});
    fs::write(directory.join("schedule.json"), schedule.to_string()).unwrap();
    let met = json!({"requirement": "any-operation", "scope": "run", "needed": 1, "observed": 1});
    let coverage = json!({"valid": true, "workload": "register", "requirements": [met], "is_thin": false, "faults": 0,
        "longest_fault_ns": 0});
    let verdict = json!({"valid": true, "checkers": {"coverage": coverage}});
    fs::write(directory.join("verdict.json"), verdict.to_string()).unwrap();
    directory
}

fn kill(at_ms: u64) -> Value {
    json!([{"id": 0, "at_ms": at_ms, "for_ms": 10, "kind": "kill", "targets": {"nodes": ["n1"]}}])
}

#[test]
fn the_error_says_why_stored_runs_cannot_be_compared() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    let make = |name: &str, settings: &Value, faults: &Value| {
        store(results.path(), name, settings, faults).to_str().unwrap().to_owned()
    };
    let first = make("a", &json!({}), &kill(5));
    let of = |runs: &[&str], words: &[&str]| {
        let args = [&["--results", directory, "--runs", first.as_str()], runs].concat();
        refused(&args, words);
        assert!(!results.path().join("comparisons/latest").exists());
    };
    of(&[], &["at least two sides", "found 1"]);
    let other = make("b", &json!({}), &kill(6));
    of(&[&other], &["fault schedules differ", "kill at 5 ms", "kill at 6 ms", "--schedule"]);
    let other = make("c", &json!({"workload": "list"}), &kill(5));
    of(&[&other], &["the workload is register", "and list in"]);
    let other = make("d", &json!({"nodes": 5}), &kill(5));
    of(&[&other], &["the number of nodes is 3", "and 5 in"]);
    let other = make("e", &json!({"seed": 2}), &kill(5));
    of(&[&other], &["0 runs of seed 1", "one run of each seed on every side"]);
    let other = make("f", &json!({}), &kill(5));
    fs::remove_file(Path::new(&other).join("verdict.json")).unwrap();
    of(&[&other], &["has no verdict yet", "ordalia results report"]);
    of(&["/no/such/run"], &["/no/such/run is not a run directory"]);
}

#[test]
fn stored_runs_with_the_same_faults_are_compared() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    let runs = ["a", "b"].map(|name| store(results.path(), name, &json!({}), &kill(5)));
    let runs = runs.each_ref().map(|run| run.to_str().unwrap());
    let output = ordalia_with(&["compare", "--runs", runs[0], runs[1], "--results", directory, "--json"]);
    assert_eq!(status(&output), 0, "{}", stderr_of(&output));
    let compared: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(compared["sides"][1]["name"], "b");
    let row = &compared["rows"][0];
    assert_eq!(row["metric"], "ok_per_s");
    assert_eq!(row["differences"][0]["decision"], "undecided");
    assert_eq!(compared["conclusion"][0], "a and b are VALID.");
}

/// The JSON of a short simulated comparison without faults.
fn compared_with(side: &str, flags: &[&str]) -> Value {
    let results = results();
    let common = [
        "compare",
        "raft-kv",
        side,
        "--engine=sim",
        "-n",
        "3",
        "-t",
        "2s",
        "-r",
        "50",
        "--faults",
        "none",
        "--json",
        "--results",
    ];
    let output = ordalia_with(&[&common[..], &[results.path().to_str().unwrap()], flags].concat());
    assert_eq!(status(&output), 0, "{}", stderr_of(&output));
    serde_json::from_slice(&output.stdout).unwrap()
}

#[second_tier]
#[test]
fn the_conclusion_names_what_differs() {
    let compared = compared_with("raft-kv --reads lease", &["--seeds", "0..8"]);
    assert!(
        compared["conclusion"][1].as_str().unwrap().contains("fewer messages per operation (−"),
        "{}",
        compared["conclusion"]
    );
}

#[second_tier]
#[test]
fn a_budget_adds_no_seeds_once_the_headline_metrics_are_decided() {
    let compared = compared_with("raft-kv", &["--budget", "1h"]);
    assert_eq!(compared["conditions"]["seeds"], json!([0, 1, 2, 3, 4]));
    assert_eq!(
        compared["conclusion"][1],
        "Compared with raft-kv, raft-kv #2 shows no significant difference."
    );
}

/// The paths in a JSON value with their types, one a line. The elements of a list share a path.
fn shape(value: &Value, path: &str, into: &mut BTreeSet<String>) {
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                shape(member, &format!("{path}.{name}"), into);
            }
        }
        Value::Array(elements) => {
            for one in elements {
                shape(one, &format!("{path}[]"), into);
            }
        }
        // The value may be unknown in one run and known in another.
        Value::Null => {}
        Value::Bool(_) => drop(into.insert(format!("{path}: bool"))),
        Value::Number(_) => drop(into.insert(format!("{path}: number"))),
        Value::String(_) => drop(into.insert(format!("{path}: string"))),
    }
}

#[second_tier]
#[test]
fn the_sides_of_a_simulated_comparison_have_the_same_faults() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    let sides = ["compare", "raft-kv", "raft-kv --reads local", "raft-kv --reads lease"];
    let how =
        ["--engine=sim", "--seeds", "0..2", "-n", "3", "-t", "3s", "-r", "100", "--faults", "kill,partition"];
    let args = [&sides[..], &how, &["--results", directory]].concat();
    let output = ordalia_with(&args);
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(status(&output), 1, "{stdout}{}", stderr_of(&output));
    assert!(stdout.starts_with("raft-kv --reads local is INVALID in "), "{stdout}");
    assert!(stdout.contains("throughput") && stdout.contains("at least 5 seeds"), "{stdout}");

    let made = results.path().join("comparisons/latest");
    let compared = read(&made.join("compare.json"));
    assert_eq!(compared["conditions"]["seeds"], json!([0, 1]));
    assert!(compared["notes"][0].as_str().unwrap().contains("--environment rack"));
    let faults = |run: &Value| {
        read(&made.join(run["directory"].as_str().unwrap()).join("schedule.json"))["faults"].clone()
    };
    let runs = compared["runs"].as_array().unwrap();
    assert_eq!(runs.len(), 6);
    for of_seed in runs.chunks(3) {
        assert!(!faults(&of_seed[0]).as_array().unwrap().is_empty());
        assert!(
            of_seed.iter().all(|run| faults(run) == faults(&of_seed[0]) && run["seed"] == of_seed[0]["seed"])
        );
    }
    assert!(made.join("runs/seed-1-side-3/report/index.html").exists());
    let page = fs::read_to_string(made.join("index.html")).unwrap();
    for part in ["raft-kv --reads local", "id=\"seed-1\"", "undecided", "after kill started"] {
        assert!(page.contains(part), "{part}");
    }

    // The stored runs can be compared again, with the same metrics.
    let stored: Vec<PathBuf> = runs.iter().map(|run| made.join(run["directory"].as_str().unwrap())).collect();
    let stored: Vec<&str> = stored.iter().map(|run| run.to_str().unwrap()).collect();
    let again =
        ordalia_with(&[&["compare", "--results", directory, "--json", "--runs"], &stored[..]].concat());
    let again: Value = serde_json::from_slice(&again.stdout).unwrap();
    assert_eq!((&again["rows"], &again["after_faults"]), (&compared["rows"], &compared["after_faults"]));

    let mut found = BTreeSet::new();
    shape(&compared, "", &mut found);
    let found: String = found.into_iter().map(|line| line + "\n").collect();
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compare.shape");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(&golden, &found).unwrap();
    }
    assert_eq!(
        found,
        fs::read_to_string(golden).unwrap(),
        "after an intended change, run with UPDATE_GOLDEN=1"
    );
}

#[second_tier]
#[test]
fn real_processes_are_compared_with_one_recorded_schedule() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    let sides = ["compare", "raft-kv", "raft-kv --reads local"];
    let how = ["--seeds", "7..8", "-n", "3", "-t", "2s", "-r", "200", "--faults", "kill", "--plain"];
    let output = ordalia_with(&[&sides[..], &how, &["--results", directory, "--json"]].concat());
    // The verdict depends on the load of this machine, but there is always one.
    assert!(matches!(status(&output), 0..=2), "{}", stderr_of(&output));
    let compared: Value = serde_json::from_slice(&output.stdout).unwrap();
    let made = results.path().join("comparisons/latest");
    for run in compared["runs"].as_array().unwrap() {
        let reproduce = run["reproduce"].as_str().unwrap();
        assert!(reproduce.contains("schedules/7.json") && reproduce.contains("--seed 7"), "{reproduce}");
        assert!(run["metrics"]["fsyncs_per_op"].as_f64() > Some(0.0), "{run:#}");
        assert!(run["metrics"]["messages_per_op"].as_f64() > Some(0.0), "{run:#}");
        let directory = made.join(run["directory"].as_str().unwrap());
        assert_eq!(read(&directory.join("schedule.json")), read(&made.join("schedules/7.json")));
    }
}

/// Returns the runs of a comparison's `runs.csv`, each with its fields by name.
fn exported(here: &Path, file: &str) -> Vec<std::collections::BTreeMap<String, String>> {
    let mut reader = csv::Reader::from_path(here.join("results/comparisons/latest").join(file)).unwrap();
    reader.deserialize().map(Result::unwrap).collect()
}

#[second_tier]
#[test]
fn a_side_without_the_varied_option_has_the_same_results_at_every_value() {
    let config = proptest::test_runner::Config { cases: 3, max_shrink_iters: 0, ..Default::default() };
    let faults = proptest::sample::select(&["kill:leader", "partition", "kill,pause"][..]);
    proptest::proptest!(config, |(seed in 0_u64..1_000_000, short in 50_u64..250, long in 400_u64..900, faults in faults)| {
        let directory = results();
        let command = format!(
            "compare pbft paxos --engine sim -n 4 -r 20 -t 8s --faults {faults} --seeds {seed}..{} --by view-timeout-ms={short},{long}",
            seed + 1
        );
        let (_, said) = crate::support::command_in(directory.path(), &command);
        assert!(said.contains("paxos (has no view-timeout-ms)"), "{said}");
        let curves = read(&directory.path().join("results/comparisons/latest/compare.json"));
        let paxos = [1, 3].map(|position| &curves["runs"][position]["metrics"]);
        assert!(paxos[0] == paxos[1] && paxos[0][0]["value"].is_number(), "{curves}");
    });
}

#[second_tier]
#[test]
fn two_settings_vary_under_one_schedule_and_are_exported() {
    let directory = results();
    let here = directory.path();
    let command = "compare raft-kv paxos --engine sim -w register -r 30 -t 6s --seeds 0..1 --by nodes=3,5 --by faults=none,kill+pause";
    expect_in(here, command, 0, "8 of 8 runs valid");
    let runs = exported(here, "runs.csv");
    assert_eq!([&runs[7]["side"], &runs[7]["nodes"], &runs[7]["faults"]], ["paxos", "5", "kill+pause"]);
    assert!(runs[7]["intended_p99_us"].parse::<f64>().is_ok(), "{runs:?}");

    let faults = exported(here, "faults.csv");
    let outline = |cell: &str| {
        let own = faults.iter().filter(|fault| fault["cell"] == cell);
        Vec::from_iter(
            own.map(|fault| (&fault["kind"], fault["start_ms"].parse::<f64>().unwrap() as u64 / 100)),
        )
    };
    assert!(
        !outline(&runs[2]["cell"]).is_empty() && outline(&runs[2]["cell"]) == outline(&runs[7]["cell"]),
        "{faults:?}"
    );
    assert!(here.join("results/comparisons/latest/figures/latency-by-percentile.svg").is_file());
}

#[second_tier]
#[test]
fn the_size_of_a_group_can_vary() {
    let directory = results();
    let command = "compare sensor-barrier --engine sim -t 2s --faults none --seeds 0..1 --by sensors=2,3";
    expect_in(directory.path(), command, 0, "longest stall");
    let runs = exported(directory.path(), "runs.csv");
    assert_eq!([&runs[1]["sensors"], &runs[1]["nodes"]], ["3", "6"]);
}
