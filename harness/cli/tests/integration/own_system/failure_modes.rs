//! Half-open connections, split messages and restarts that go wrong.

use std::fs;

use ordalia_tiers::{needs, nightly};

use crate::support::{expect_in, results};

/// Checks that these faults expose the flaw, and that the store passes them without it.
#[track_caller]
fn expect_finding(flaw: &str, faults: &str, text: &str) {
    let directory = results();
    fs::write(directory.path().join("witnessed.py"), include_str!("witnessed.py")).unwrap();
    fs::write(directory.path().join("store.toml"), include_str!("witnessed.toml")).unwrap();
    let command = format!("run store.toml --value-size 20 --faults {faults} --seed 1");
    expect_in(directory.path(), &format!("{command} --flaw {flaw}"), 1, text);
    expect_in(directory.path(), &command, 0, "VALID");
}

#[needs("namespaces python3")]
#[nightly]
#[test]
fn a_peer_without_a_timeout_never_notices_a_power_loss() {
    expect_finding("no-timeout", "power-loss:store", "kind-not-recovered");
}

#[cfg(target_arch = "x86_64")]
#[needs("namespaces python3")]
#[nightly]
#[test]
fn the_deterministic_engine_also_leaves_connections_half_open() {
    expect_finding("no-timeout", "power-loss:store --engine deterministic", "kind-not-recovered");
}

#[needs("namespaces python3 iptables-nft")]
#[nightly]
#[test]
fn a_slow_link_splits_messages() {
    expect_finding("one-read", "delay", "(linearizable)");
}

#[needs("namespaces python3")]
#[nightly]
#[test]
fn a_node_that_keeps_restarting_is_reported() {
    expect_finding("restarts", "none", "n2 keeps restarting");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_restart_in_turn_does_not_time_out_on_a_node_that_needs_its_peer() {
    let directory = results();
    fs::write(directory.path().join("rewriter.py"), include_str!("rewriter.py")).unwrap();
    fs::write(directory.path().join("pair.toml"), include_str!("codependent.toml")).unwrap();
    expect_in(
        directory.path(),
        "run pair.toml --faults restart-all --fault-interval 20s -t 12s --seed 1",
        0,
        "VALID",
    );
    let records = fs::read_to_string(directory.path().join("results/latest/faults.jsonl")).unwrap();
    assert!(!records.contains(r#""error""#), "{records}");
}
