//! The options that `run`, `sim` and `search` share.

use std::fs;

use ordalia::plan::Engine;
use ordalia_tiers::second_tier;

use crate::support::{command_in, expect_in, json, latest, results};

const SHORT: &str = "raft-kv -w register -n 3 -t 1s -r 200 --faults none";

#[test]
fn the_three_commands_accept_the_same_batch_options() {
    let directory = results();
    for command in ["run", "sim", "search"] {
        let options = "--seeds 3..5 --jobs 1 --budget 1m --junit out.xml --no-fail-fast --shrink --dry-run";
        expect_in(directory.path(), &format!("{command} {SHORT} {options}"), 0, "Nothing was done");
    }
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 0);
}

#[test]
fn run_uses_the_simulator_if_that_is_the_engine() {
    let directory = results();
    expect_in(directory.path(), &format!("run {SHORT} --engine sim"), 0, "VALID");
    let info = json(&latest(&directory.path().join("results")).join("run.json"));
    assert_eq!(info["plan"]["engine"], "sim");
}

#[test]
fn the_largest_seed_is_rejected() {
    expect_in(results().path(), &format!("run --seed {}", u64::MAX), 254, "--seed");
}

#[test]
fn a_campaign_defaults_to_the_engine_of_an_external_target() {
    let directory = results();
    let here = directory.path();
    fs::write(here.join("all.toml"), "[matrix]\ntarget = 'kv.toml'\nseeds = 1").unwrap();
    for (defaults, expected) in [("", Engine::Native), ("engine = 'deterministic'", Engine::Deterministic)] {
        let target = format!(
            "node.command = 'true {{listen}}'\nclient.protocol = 'maelstrom'\n[defaults]\n{defaults}"
        );
        fs::write(here.join("kv.toml"), target).unwrap();
        let (plan, _) =
            ordalia::campaign::read(&ordalia_cli::catalog::catalog(), &here.join("all.toml")).unwrap();
        assert_eq!(plan.cells[0].plan.engine(), expected);
    }
}

#[test]
fn sim_rejects_other_engines() {
    expect_in(results().path(), "sim --engine native", 254, "use `run` or `search` with --engine native");
}

#[test]
fn set_rejects_bad_assignments() {
    for (assignment, error) in [
        ("write-once", "expected KEY=VALUE"),
        ("write-onse=5", "did you mean \"write-once\""),
        ("write-once=500", "expected 0 to 99"),
        ("nodes=3 -n 5", "nodes is specified twice"),
        ("byzantine-nodes=1 --schedule faults.toml", "cannot be combined"),
    ] {
        expect_in(results().path(), &format!("run --set {assignment}"), 254, error);
    }
}

#[second_tier]
#[test]
fn run_writes_a_junit_report_for_parallel_seeds() {
    let directory = results();
    expect_in(
        directory.path(),
        &format!("run {SHORT} --seeds 0..2 --jobs 2 --junit out.xml"),
        0,
        "2 of 2 runs",
    );
    assert!(fs::read_to_string(directory.path().join("out.xml")).unwrap().contains(r#"failures="0""#));
}

#[second_tier]
#[test]
fn search_runs_only_the_given_seeds() {
    let (_, output) = command_in(results().path(), &format!("search {SHORT} --seeds 3..5 --jobs 1"));
    assert!(
        output.contains("seed 3") && output.contains("seed 4") && output.contains("in 2 tests"),
        "{output}"
    );
}
