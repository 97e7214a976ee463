//! A key whose writes fail, although its node serves the other keys.

use ordalia_tiers::needs;

use super::kept_clusters::store;
use crate::support::{command_in, expect_in};

#[needs("python3")]
#[test]
fn a_key_that_accepts_no_writes_is_a_violation_unless_it_recovers_in_time() {
    let run = "run store.toml -t 2s -c 8 --keys 4 --client-timeout 300ms --seed 1";
    let why = "no node served a write";
    expect_in(store().path(), &format!("{run} --mode stuck-key --liveness 1s"), 1, why);
    // The key is then retired before a second write hangs.
    expect_in(
        store().path(),
        &format!("{run} --mode stuck-key --liveness 1s --set max-writes-per-key=2"),
        1,
        why,
    );
    expect_in(store().path(), &format!("{run} --mode slow-key --liveness 30s"), 0, "VALID");
}

#[needs("python3")]
#[test]
fn a_key_that_takes_many_client_timeouts_is_not_stuck() {
    let run =
        "run store.toml -c 8 --keys 4 --client-timeout 100ms --seed 1 --mode sluggish-key --liveness 10s";
    let (status, output) = command_in(store().path(), run);
    assert!(status == 0 || status == 2, "{output}");
}

#[needs("python3")]
#[test]
fn a_key_that_starts_to_refuse_its_writes_is_a_violation() {
    for flags in ["--mode broken-key --keys 1", "--mode locked-key --keys 4"] {
        let run = format!("run store.toml -t 2s --liveness 1s --seed 1 {flags}");
        expect_in(store().path(), &run, 1, "no node served a write");
    }
}

#[needs("python3")]
#[test]
fn a_key_may_refuse_a_second_write_or_a_longer_value() {
    for mode in ["write-once", "tight-key"] {
        let run = format!(
            "run store.toml -t 2s --keys 4 --value-size 200..600 --liveness 1s --seed 1 --mode {mode}"
        );
        let (status, output) = command_in(store().path(), &run);
        assert!(status == 0 || status == 2, "{output}");
    }
}
