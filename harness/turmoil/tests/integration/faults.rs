//! Each kind of fault shows the bug that needs it, and no other.

use std::time::Duration;

use crate::register::{Correct, Quirk, Store};
use crate::{assert_fails, short};

#[test]
fn a_correct_store_survives_all_faults() {
    short::<Store<Correct>>("all").seeds(0..12).assert_valid();
}

struct Forgetful;
impl Quirk for Forgetful {
    const WRITES: bool = false;
}

#[test]
fn a_store_that_stores_nothing_is_invalid() {
    assert_fails(short::<Store<Forgetful>>("none"), &["is invalid"]);
}

struct Unsynced;
impl Quirk for Unsynced {
    const SYNCS: bool = false;
}

#[test]
fn a_kill_keeps_what_was_not_synced() {
    short::<Store<Unsynced>>("kill:all").assert_valid();
}

#[test]
fn a_power_loss_drops_what_was_not_synced() {
    assert_fails(
        short::<Store<Unsynced>>("power-loss:all"),
        &["is invalid", "shrunk to", "power loss of n1"],
    );
}

#[test]
fn a_sweep_draws_power_losses_by_itself() {
    let test = short::<Store<Unsynced>>("none").plan(|plan| plan.faults = None);
    assert_fails(test.seeds(0..20), &["is invalid", "power loss of"]);
}

struct Caching;
impl Quirk for Caching {
    const CACHES: bool = true;
}

#[test]
fn a_cache_for_slow_answers_is_not_used_on_healthy_links() {
    short::<Store<Caching>>("kill").assert_valid();
}

#[test]
fn a_partition_shows_a_stale_cache() {
    assert_fails(short::<Store<Caching>>("partition"), &["is invalid"]);
}

#[test]
fn a_delay_shows_a_stale_cache() {
    assert_fails(short::<Store<Caching>>("delay"), &["is invalid", "delay"]);
}

struct Panicking;
impl Quirk for Panicking {
    async fn in_node() {
        panic!("two leaders");
    }
}

#[test]
fn a_panic_in_any_task_of_a_node_is_a_finding() {
    assert_fails(
        short::<Store<Panicking>>("none"),
        &["is invalid", "tests/integration/faults.rs", "two leaders"],
    );
}

struct Failing;
impl Quirk for Failing {
    const FAILS: bool = true;
}

#[test]
fn a_node_that_returns_is_a_finding() {
    assert_fails(short::<Store<Failing>>("none"), &["is invalid", "it failed: out of luck"]);
}

#[test]
fn each_test_of_one_function_runs_its_own_service() {
    short::<Store<Correct>>("none").time_limit(Duration::from_secs(3)).assert_valid();
    assert_fails(short::<Store<Forgetful>>("none"), &["is invalid"]);
}
