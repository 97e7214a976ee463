//! Outages that last until a later fault may end them.

use std::fs;

use ordalia_tiers::{needs, nightly};

use crate::support::{expect_in, results};

#[needs("python3")]
#[nightly]
#[test]
fn a_restart_waits_until_an_outage_is_a_violation() {
    let directory = results();
    for (name, text) in [
        ("shelf.py", include_str!("shelf.py")),
        ("shelf.toml", include_str!("shelf.toml")),
        ("faults.json", include_str!("pause_then_kill.json")),
    ] {
        fs::write(directory.path().join(name), text).unwrap();
    }
    let command = "run shelf.toml -w register --flaw stuck-after-pause --schedule faults.json --liveness 2s -t 5s \
                   -r 50 -c 1";
    expect_in(directory.path(), command, 1, "liveness (invalid)");
    let verdict = fs::read_to_string(directory.path().join("results/latest/verdict.json")).unwrap();
    assert!(verdict.contains("no write was served in the"), "{verdict}");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_node_that_serves_no_write_between_two_series_of_rounds_is_a_violation() {
    let directory = results();
    fs::write(directory.path().join("stuck_node.py"), include_str!("stuck_node.py")).unwrap();
    fs::write(directory.path().join("store.toml"), include_str!("stuck_node.toml")).unwrap();
    let command = "run store.toml --faults rounds --fail-fast --liveness 2s -r 100 --seed 1";
    expect_in(directory.path(), command, 1, "n2 served no write in the");
}
