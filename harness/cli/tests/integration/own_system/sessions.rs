//! A client session that hangs although its node serves other clients.

use std::fs;

use ordalia_tiers::needs;

use crate::support::{expect_in, results};

/// Tests a session that hangs for so many seconds, with this liveness limit.
#[track_caller]
fn expect(seconds: u32, liveness: &str, status: i32, text: &str) {
    let directory = results();
    let target = format!(
        "[node]\ncount = 1\ncommand = 'python3 store.py {{listen}} {{data}} correct'\n\
         [client]\nprotocol = 'exec'\noperations = ['read', 'write']\ncommand = 'python3 client.py {{client}} {seconds}'"
    );
    for (name, text) in [
        ("store.py", include_str!("log_store.py")),
        ("client.py", include_str!("session_client.py")),
        ("store.toml", &target),
    ] {
        fs::write(directory.path().join(name), text).unwrap();
    }
    let command = format!(
        "run store.toml -w plain-register --faults none -c 2 -r 100 -t 2s --client-timeout 5s --liveness {liveness}"
    );
    expect_in(directory.path(), &command, status, text);
}

#[needs("python3")]
#[test]
fn a_session_that_hangs_for_good_is_a_violation() {
    expect(1_000, "1s", 1, "The session of client 1 at n1 stopped serving write");
}

#[needs("python3")]
#[test]
fn a_session_may_recover_within_the_liveness_limit() {
    expect(3, "30s", 0, "VALID");
}
