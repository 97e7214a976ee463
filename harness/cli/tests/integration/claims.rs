//! The setting `claim` in simulated tests.

use crate::support::{expect_in, results};

#[test]
fn a_claim_that_does_not_fit_is_refused_with_those_that_do() {
    let command = "sim raft-kv -w register --claim at-least-once";
    let said = expect_in(results().path(), command, 254, "known: linearizable, linearizable-writes, ");
    assert!(said.contains("at-least-once is supported by: queue"), "{said}");
}

#[test]
fn the_list_of_workloads_has_their_claims() {
    expect_in(results().path(), "list workloads", 0, "  at-least-once ");
}

#[test]
fn a_stored_run_keeps_its_claim() {
    let directory = results();
    for command in [
        "sim raft-kv -w register --claim sequential --faults none -n 3 -r 200 -t 1s --seed 1",
        "results report results/latest",
        "sim --replay results/latest",
    ] {
        expect_in(directory.path(), command, 0, "claim       sequential: ");
    }
}

#[test]
fn a_session_does_not_span_replicas() {
    // Each replica only moves forward, but a client that times out moves to another one.
    let command = "sim raft-kv -w plain-register --reads local --claim monotonic-reads --faults partition \
                   -n 3 -r 200 --keys 2 --client-timeout 200ms -t 4s --seeds 0..3";
    expect_in(results().path(), command, 0, "3 valid");
}
