//! `cargo test --features sim`

use openraft_kv::simulated::OpenraftKv;
use ordalia_turmoil::sim;

#[test]
fn it_is_linearizable_under_faults() {
    sim::<OpenraftKv>().seeds(0..50).assert_valid();
}

#[test]
fn each_seed_gives_the_same_run_twice() {
    sim::<OpenraftKv>().seeds(0..5).check_determinism().assert_valid();
}

#[test]
#[should_panic(expected = "is invalid")]
fn local_reads_are_found() {
    sim::<OpenraftKv>().bug("local-read").assert_valid();
}

#[test]
#[should_panic(expected = "is invalid")]
fn late_syncs_are_found() {
    sim::<OpenraftKv>().bug("late-sync").assert_valid();
}

#[test]
#[should_panic(expected = "is invalid")]
fn merged_snapshots_are_found() {
    sim::<OpenraftKv>().bug("merged-snapshot").assert_valid();
}
