//! A system whose standbys do not take over.

use std::fs;

use ordalia_tiers::{needs, nightly};
use tempfile::TempDir;

use crate::support::{expect_in, results};

fn directory() -> TempDir {
    let directory = results();
    fs::write(directory.path().join("store.toml"), include_str!("standby_store.toml")).unwrap();
    fs::write(directory.path().join("standby_store.py"), include_str!("standby_store.py")).unwrap();
    directory
}

#[needs("python3")]
#[nightly]
#[test]
fn a_quorum_that_never_takes_over_violates_liveness() {
    let command = "run store.toml --defect no-failover=1 --liveness 10s --seed 1";
    expect_in(directory().path(), command, 1, "INVALID: no-failover");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_search_injects_no_fault_after_a_failover_that_never_came() {
    let directory = directory();
    let command = "search store.toml --defect no-failover=1 --liveness 10s --seed 1 --jobs 1 --faults kill:leader --shrink-time 1ms";
    expect_in(directory.path(), command, 1, "INVALID: no-failover");
    let faults = fs::read_to_string(directory.path().join("results/latest/faults.jsonl")).unwrap();
    assert_eq!(faults.matches(r#""phase":"start""#).count(), 1, "{faults}");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_batch_with_short_faults_reports_its_missed_failovers() {
    let command = "run store.toml --defect no-failover=1 -t 4s --seeds 0..2";
    expect_in(directory().path(), command, 2, "missed failovers:");
}
