//! Faults on the sockets of a client library, and clean restarts.

use std::fs;

use ordalia_tiers::{needs, nightly};

use crate::support::{expect_in, results};

/// Runs the counter service with a flaw under some faults, and expects an exit status and a text.
#[track_caller]
fn expect_run(flaw: &str, faults: &str, status: i32, text: &str) {
    expect_run_of(include_str!("forgetful.toml"), flaw, faults, status, text);
}

#[track_caller]
fn expect_run_of(target: &str, flaw: &str, faults: &str, status: i32, text: &str) {
    let directory = results();
    fs::write(directory.path().join("forgetful.py"), include_str!("forgetful.py")).unwrap();
    fs::write(directory.path().join("forgetful.toml"), target).unwrap();
    let command = format!("run forgetful.toml --flaw {flaw} --faults {faults} -t 4s -r 100 -c 2 --seed 1");
    expect_in(directory.path(), &command, status, text);
}

#[needs("python3")]
#[test]
fn a_lost_response_exposes_a_client_that_retries_blindly() {
    expect_run("blind-retry", "client-cut:lost-response", 1, "INVALID");
}

#[needs("python3")]
#[test]
fn a_partial_response_exposes_it_too_and_a_correct_client_passes() {
    expect_run("blind-retry", "client-cut:partial-response", 1, "INVALID");
    expect_run("none", "client-cut:partial-response,client-cut:slow", 0, "VALID");
}

#[needs("python3")]
#[test]
fn an_idle_restart_exposes_a_shutdown_that_discards_recovered_data() {
    expect_run("idle-shutdown", "upgrade:idle-restart", 1, "INVALID");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_shutdown_straight_after_recovery_exposes_it_too() {
    expect_run("idle-shutdown", "upgrade:early-restart", 1, "INVALID");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_forced_stop_is_no_clean_restart() {
    expect_run("no-shutdown", "upgrade:idle-restart", 2, "was killed instead");
}

#[needs("python3")]
#[test]
fn a_node_that_ignores_sigterm_restarts_cleanly_with_its_own_stop_signal() {
    let target = |signal| {
        include_str!("forgetful.toml").replace("[node]", &format!("[node]\nstop_signal = '{signal}'"))
    };
    expect_run_of(&target("SIGUSR1"), "no-shutdown", "upgrade:idle-restart", 0, "VALID");
    expect_run_of(&target("SIGKILL"), "none", "none", 254, "SIGINT");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_correct_service_and_client_pass_these_faults() {
    expect_run("none", "client-cut:lost-response,client-cut:reset,upgrade:idle-restart", 0, "VALID");
}
