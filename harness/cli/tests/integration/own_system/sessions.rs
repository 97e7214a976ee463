//! A client session that hangs although its node serves other clients.

use std::fs;

use ordalia_tiers::{needs, nightly};

use crate::support::{expect_in, results};

/// Runs a test whose client has these further arguments.
#[track_caller]
fn expect_with(arguments: &str, flags: &str, status: i32, text: &str) -> String {
    let directory = results();
    let target = format!(
        "[node]\ncount = 1\ncommand = 'python3 store.py {{listen}} {{data}} correct'\n\
         [client]\nprotocol = 'exec'\noperations = ['read', 'write']\ncommand = 'python3 client.py {{client}} {arguments}'"
    );
    for (name, text) in [
        ("store.py", include_str!("log_store.py")),
        ("client.py", include_str!("session_client.py")),
        ("store.toml", &target),
    ] {
        fs::write(directory.path().join(name), text).unwrap();
    }
    let command = format!("run store.toml -w plain-register -c 2 -r 100 --client-timeout 5s {flags}");
    expect_in(directory.path(), &command, status, text)
}

/// Tests a session that hangs for so many seconds, with this liveness limit.
#[track_caller]
fn expect(seconds: u32, liveness: &str, status: i32, text: &str) {
    expect_with(&seconds.to_string(), &format!("--faults none -t 2s --liveness {liveness}"), status, text);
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

#[needs("python3")]
#[test]
fn a_later_fault_does_not_get_to_repair_a_session_that_hangs() {
    let flags =
        "--randomize --seed 1 --faults kill --failover-time none --set recovery-time=1s --liveness 2s";
    expect_with("1000 between-restarts", flags, 1, "The session of client 1 at n1 stopped serving write");
}

#[needs("python3")]
#[nightly]
#[test]
fn the_faults_continue_after_a_session_has_recovered() {
    let flags =
        "--randomize --seed 1 --faults kill --failover-time none --set recovery-time=1s --liveness 30s";
    let output = expect_with("13 between-restarts", flags, 0, "VALID");
    assert!(!output.contains("operations, 1 fault"), "{output}");
}
