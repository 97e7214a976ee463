//! Tests as a user of the library writes them. `store.rs` is a link to the node of the example `own-node`.

#![allow(clippy::unwrap_used, reason = "a test may fail by panicking")]

mod store;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ordalia::workloads::register;
use ordalia::{Error, Verdict, WorkloadDescriptor, WorkloadFactory};
use ordalia_tiers::second_tier;
use store::Store;

/// The message with which a test fails.
fn failure(test: impl FnOnce()) -> String {
    *catch_unwind(AssertUnwindSafe(test)).unwrap_err().downcast().unwrap()
}

#[track_caller]
fn assert_has_report(message: &str) {
    let page = message.lines().find_map(|line| line.strip_prefix("report "));
    assert!(page.is_some_and(|page| Path::new(page.trim()).is_file()), "{message}");
}

#[test]
fn a_planted_bug_is_described() {
    let results = tempfile::tempdir().unwrap();
    let test = ordalia::sim::<Store>().workload(register()).bug("forgets-writes").results(results.path());
    let message = failure(|| test.time_limit(Duration::from_secs(5)).assert_valid());
    let seed = message.split(' ').nth(1).unwrap();
    let repeat = format!("ORDALIA_SEED={seed} cargo test a_planted_bug_is_described");
    for part in ["is invalid: linearizable: ", "shrunk to 1 node", "\n  at ", "\nobserved ", &repeat] {
        assert!(message.contains(part), "{part}: {message}");
    }
    assert_has_report(&message);
}

#[test]
fn run_returns_the_findings_of_the_stored_run() -> anyhow::Result<()> {
    let results = tempfile::tempdir()?;
    let test = ordalia::sim::<Store>().workload(register()).bug("forgets-writes").results(results.path());
    let report = test.time_limit(Duration::from_secs(5)).run()?;
    assert_eq!(report.verdict, Verdict::Invalid);
    assert!(!report.findings()[0].facts.operations.is_empty(), "{report:?}");
    assert!(report.failed_run.unwrap().directory.unwrap().join("history.jsonl").is_file());
    Ok(())
}

#[test]
fn an_invalid_setting_is_a_usage_error() {
    let error = ordalia::sim::<Store>()
        .workload(register())
        .seeds(0..1)
        .set("client-timeout", "soon")
        .run()
        .unwrap_err();
    assert!(matches!(&error, Error::Usage(error) if error.setting == Some("client-timeout")), "{error}");
}

#[test]
fn a_harness_error_keeps_its_source() {
    let test = ordalia::sim::<Store>().workload(register()).faults("none").results("/dev/null/results");
    let error = test.seeds(0..1).time_limit(Duration::from_millis(1)).run().unwrap_err();
    assert!(anyhow::Chain::new(&error).any(|cause| cause.is::<std::io::Error>()), "{error:?}");
}

#[test]
fn a_usage_error_keeps_its_source() {
    let error = ordalia::system("missing.toml").run().unwrap_err();
    assert!(anyhow::Chain::new(&error).any(|cause| cause.is::<std::io::Error>()), "{error:?}");
}

#[test]
fn a_panic_outside_a_node_is_an_error() {
    let workload = WorkloadDescriptor { make: Box::new(|_| panic!("broken workload")), ..register().into() };
    let error = ordalia::sim::<Store>().workload(workload).run().unwrap_err();
    assert!(error.to_string().contains("broken workload"), "{error}");
}

#[test]
fn a_panic_in_the_workload_of_a_real_test_is_an_error() {
    let workload = WorkloadDescriptor { make: Box::new(|_| panic!("broken workload")), ..register().into() };
    let error = ordalia::real::<Store>().workload(workload).run().unwrap_err();
    assert!(error.to_string().contains("broken workload"), "{error}");
}

#[tokio::test]
async fn a_real_test_inside_an_async_runtime_is_an_error() {
    let error = ordalia::system("kv.toml").run().unwrap_err();
    assert!(error.to_string().contains("async runtime"), "{error}");
}

#[test]
fn the_variable_chooses_the_seed() {
    let output = |seed| {
        let mut test = Command::new(std::env::current_exe().unwrap());
        test.args(["a_planted_bug_is_described", "--exact", "--nocapture"]).env("ORDALIA_SEED", seed);
        String::from_utf8(test.output().unwrap().stderr).unwrap()
    };
    // This seed is not among those of the test.
    let chosen = output("1000");
    assert!(chosen.contains("seed 1000 is invalid"), "{chosen}");
    assert!(output("x").contains("ORDALIA_SEED: expected a seed such as 7, found \"x\""));
}

#[test]
fn unknown_does_not_pass() {
    let results = tempfile::tempdir().unwrap();
    let test =
        ordalia::sim::<Store>().workload(register()).faults("none").seeds(0..2).results(results.path());
    // So short a load proves nothing.
    let message = failure(|| test.time_limit(Duration::from_millis(1)).assert_valid());
    assert!(message.starts_with("seed 0 is unknown"), "{message}");
    assert_has_report(&message);
}

#[test]
fn a_workload_can_be_made_at_run_time() {
    let results = tempfile::tempdir().unwrap();
    let made = Arc::new(AtomicBool::new(false));
    let test = |request: &str| {
        let made = Arc::clone(&made);
        let make: WorkloadFactory = Box::new(move |settings| {
            made.store(true, Ordering::Relaxed);
            (register().make)(settings)
        });
        let name = format!("needs-{request}");
        let requires = vec![request.to_owned()];
        let entry = WorkloadDescriptor { name, about: String::new(), make, requires, checkers: &[] };
        ordalia::sim::<Store>().workload(entry).faults("none").seeds(0..1).results(results.path())
    };
    let message = failure(|| test("echo").assert_valid());
    assert!(message.contains("echo requests, which needs-echo requires"), "{message}");
    test("read").assert_valid();
    assert!(made.load(Ordering::Relaxed));
    assert_eq!(Arc::strong_count(&made), 1, "the entry is dropped with its test");
}

#[test]
fn wrong_settings_do_not_pass() {
    let test = || ordalia::sim::<Store>().workload(register());
    for (test, expected) in [
        (test().seeds(3..3), "expected at least one seed"),
        (test().seeds(0..1).set("time-limit", "2s").set("fault-duration", "2s"), "no fault fits"),
        (test().bug("forgets"), "forgets-writes"),
        (test().workload_named("echo"), "does not support echo"),
        (ordalia::sim::<Store>(), "expected a workload"),
    ] {
        let message = failure(|| test.assert_valid());
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn a_target_that_was_not_built_names_its_feature() {
    let catalog = ordalia::Catalog::default().not_built("other", "others");
    for error in [catalog.find_target("other").unwrap_err(), catalog.startable("other").unwrap_err()] {
        assert!(matches!(error, Error::Usage(_)) && error.to_string().ends_with("--features others"));
    }
}

#[second_tier]
#[test]
fn a_node_runs_as_a_real_process() {
    let test =
        ordalia::real::<Store>().workload(register()).faults("kill").time_limit(Duration::from_secs(4));
    let results = tempfile::tempdir().unwrap();
    let test = test.plan(|plan| plan.fault_interval = Some(Duration::from_secs(1))).results(results.path());
    test.clone().assert_valid();
    let message = failure(|| test.bug("forgets-writes").assert_valid());
    assert!(message.starts_with("seed 0 is invalid"), "{message}");
    assert_has_report(&message);
}

#[ordalia_tiers::needs("python3")]
#[test]
fn a_target_file_runs() {
    let results = tempfile::tempdir().unwrap();
    let test = ordalia::system("../examples/python-kv/python-kv.toml").option("server", "fixed.py").nodes(2);
    test.faults("none").time_limit(Duration::from_secs(2)).results(results.path()).assert_valid();
}
