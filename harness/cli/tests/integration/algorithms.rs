//! The textbook algorithms through the program: planted bugs, claims, curves, and the examples of their documents.
//!
//! These tests use few seeds. `.ci/nightly` tests all bugs and claims with an optimised build.

use std::fs;
use std::path::Path;

use ordalia::TestPlan;
use ordalia::catalog::PlantedBug;
use ordalia_tiers::{nightly, second_tier};

use crate::support::{ROOT, expect_in, json, results};

/// Each target with one of its planted bugs.
const TARGETS: &[(&str, &str)] = &[
    ("bully", "claim-without-asking"),
    ("ring", "lost-token"),
    ("ricart-agrawala", "no-tie-break"),
    ("central-mutex", "double-grant"),
    ("failure-detector", "phi-sign"),
    ("causal-broadcast", "scalar-order"),
    ("gossip", "no-anti-entropy"),
    ("dht", "modulo-ring"),
    ("paxos", "accept-below-promise"),
    ("primary-backup", "old-primary-rejoins"),
    ("pbft", "f-quorum"),
    ("byzantine-register", "any-value"),
    ("gateway", "retry-doubles"),
    ("block-store", "no-checksum"),
    ("chain", "longest-by-count"),
    ("map-reduce", "double-count"),
];

/// Runs a command in a directory, expects a status, and returns all its output.
fn run_in(directory: &Path, command: &str, expected: i32) -> String {
    expect_in(directory, command, expected, "")
}

fn run(command: &str, expected: i32) -> String {
    run_in(results().path(), command, expected)
}

#[nightly]
#[test]
fn each_target_is_valid_and_a_planted_bug_is_found() {
    for (target, bug) in TARGETS {
        run(&format!("sim {target} --seeds 0..4 -t 8s"), 0);
        // Some bugs need an option or a workload.
        let planted =
            PlantedBug::all(&ordalia_cli::catalog::catalog(), Some(target), &[bug.to_string()]).unwrap();
        let plan = planted[0].plan(&TestPlan::default());
        let workload = plan.workload.as_ref().map(|name| format!("-w {name}")).unwrap_or_default();
        run(
            &format!(
                "sim {} {workload} --seeds 0..1000 -t 8s --fail-fast --shrink-time 1ms",
                plan.target_words()
            ),
            1,
        );
    }
}

#[nightly]
#[test]
fn the_failures_in_the_documents_happen() {
    let directories = ["targets", "targets/algorithms/src"]
        .into_iter()
        .flat_map(|name| fs::read_dir(Path::new(ROOT).join(name)).unwrap());
    let text: String = directories
        .filter_map(|directory| fs::read_to_string(directory.unwrap().path().join("README.md")).ok())
        .collect();
    let pairs = text.lines().zip(text.lines().skip(1));
    let examples: Vec<_> =
        pairs.filter_map(|(line, next)| Some((line.strip_prefix("$ ordalia sim ")?, next))).collect();
    assert!(examples.len() >= 8);
    for (command, sentence) in examples {
        // The paths in the documents are relative to the root, and the test runs elsewhere.
        let command = command.replace("--replay ", &format!("--replay {ROOT}/"));
        let output = run(&format!("sim {command}"), 1);
        // The story of a finding begins with a capital.
        assert!(
            output.to_lowercase().contains(&sentence.to_lowercase()),
            "{command}: expected {sentence:?} in {output}"
        );
    }
}

#[test]
fn gossip_is_not_causal() {
    assert!(run("sim gossip -w causal -n 5 --faults loss -t 10s --seed 1", 1).contains("causal-order"));
}

#[test]
fn every_deadlock_is_ended_before_a_request_times_out() {
    let output =
        run("sim ricart-agrawala -w deadlock -n 4 -c 4 --keys 3 --faults none -t 5s --seed 1 --json", 0);
    assert!(output.contains("\"txn-conflict\"") && !output.contains("\"abort\""), "{output}");
}

#[second_tier]
#[test]
fn the_page_of_findings_is_made_from_the_stored_results() {
    let page = fs::read_to_string(Path::new(ROOT).join("results/measurements/claims.md")).unwrap();
    assert_eq!(run_in(Path::new(ROOT), "list claims --markdown", 0), page);
}

#[test]
fn claims_are_listed_with_their_stored_results() {
    let directory = results();
    let list = |more: &str, expected| run_in(directory.path(), &format!("list claims ring {more}"), expected);
    assert!(list("", 0).contains("not tested"));
    assert!(list(&format!("--results {ROOT}/results"), 0).contains("seeds  fails with partitions"));
    fs::create_dir_all(directory.path().join("results")).unwrap();
    fs::write(directory.path().join("results/claims.json"), "[{").unwrap();
    assert!(list("", 255).contains("claims.json"));
}

#[test]
fn curves_show_the_counts_of_theory() {
    let directory = results();
    let command = "compare ricart-agrawala central-mutex --engine sim --faults none -c 1n -t 3s --seeds 0..1 --by nodes=3,6";
    run_in(directory.path(), &format!("{command} --trade-off wait_p50_ms,messages_per_entry"), 0);
    let latest = directory.path().join("results/comparisons/latest");
    let lines = &json(&latest.join("compare.json"))["curves"][0]["lines"];
    for (side, value, expected) in [(0, 0, 4.0), (0, 1, 10.0), (1, 0, 2.0), (1, 1, 2.5)] {
        let measured = lines[side]["measured"][value]["median"].as_f64().unwrap();
        assert!((measured / expected - 1.0).abs() < 0.15, "{lines}");
    }
    let page = fs::read_to_string(latest.join("index.html")).unwrap();
    assert!(page.contains("theory: 2(n−1)") && page.contains("against p50 waiting time"));
}

#[test]
fn what_an_algorithm_cannot_do_is_refused() {
    for (command, reason) in [
        ("sim ring -n 1", "a single node cannot form a ring"),
        ("sim ring -n 3 --ring n1,n2,n2", "each of n1 to n3 once"),
        ("run dht -n 3", "larger than --replicas"),
        ("run ricart-agrawala --faults kill", "--beyond-assumptions"),
        ("sim dht --faults kill:all", "more nodes than the target tolerates"),
        ("sim pbft -n 3", "4 nodes"),
        ("sim pbft -n 4 --set byzantine-nodes=5", "at most 4 (the cluster size)"),
        ("sim pbft -n 4 --set byzantine-nodes=2", "tolerates 1 of 4"),
        ("sim paxos --faults byzantine", "--beyond-assumptions"),
        ("run block-store --block-size 99999999999999", "block-size"),
        ("sim gossip --detector swim", "gossip option"),
        ("run gossip -n 100", "at most 99 real processes"),
        ("sim bully --invariant one-token", "one-coordinator"),
        ("compare bully ring --engine sim --by threshold=1,2", "--by setting"),
        ("compare bully ring --engine sim --by nodes=1,3", "a single node cannot form a ring"),
    ] {
        let output = run(command, 254);
        assert!(output.contains(reason), "{command}: {output}");
    }
}
