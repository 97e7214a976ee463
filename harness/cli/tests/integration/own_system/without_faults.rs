//! Defects that a single client must expose without any fault.

use std::fs;

use ordalia_tiers::needs;

use crate::support::{expect_in, results};

#[track_caller]
fn run(flags: &str, status: i32, text: &str) {
    let directory = results();
    fs::write(directory.path().join("shelf.py"), include_str!("shelf.py")).unwrap();
    fs::write(directory.path().join("shelf.toml"), include_str!("shelf.toml")).unwrap();
    let command = format!("run shelf.toml --faults none -c 1 -t 2s -r 200 --seed 1 {flags}");
    expect_in(directory.path(), &command, status, text);
}

#[needs("python3")]
#[test]
fn a_cas_that_ignores_the_expected_value_is_invalid() {
    run("-w register --flaw blind-cas", 1, "(linearizable)");
}

#[needs("python3")]
#[test]
fn a_correct_store_passes_with_deletes_over_http() {
    run("-w store", 0, "delete");
}

#[needs("python3")]
#[test]
fn a_delete_that_has_no_effect_is_invalid() {
    run("-w plain-store --flaw keeps-deleted", 1, "(linearizable)");
}

#[needs("python3")]
#[test]
fn a_key_that_stays_unreadable_is_invalid() {
    run("-w set --flaw corrupt --liveness 2s", 1, "unreadable (liveness)");
}

#[needs("python3")]
#[test]
fn a_correct_store_passes_with_transactions_over_http() {
    run("-w list-append", 0, "strict-serializable");
}

#[needs("python3")]
#[test]
fn a_truncated_list_element_is_invalid() {
    run("-w list-append --value-size 200 --flaw truncates", 1, "garbage-read");
}
