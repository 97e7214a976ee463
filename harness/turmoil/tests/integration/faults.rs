//! Each kind of fault shows the bug that needs it, and no other.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use ordalia_turmoil::DATA;
use ordalia_turmoil::turmoil::fs::shim::std::fs;
use turmoil::net::UdpSocket;

use crate::machine::write_synced;
use crate::register::{Correct, Quirk, Store};
use crate::{assert_fails, short};

#[test]
fn a_correct_store_survives_all_faults() {
    short::<Store<Correct>>("all").seeds(0..12).assert_valid();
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
        &["is invalid", "shrunk to", "hit by a power loss", "cargo test --all-features", "run FILE.toml"],
    );
}

#[test]
fn a_sweep_draws_power_losses_by_itself() {
    let test = short::<Store<Unsynced>>("none").plan(|plan| plan.faults = None);
    assert_fails(test.seeds(0..20), &["is invalid", "power loss of"]);
}

/// Leaves a file behind when it is dropped.
struct Farewell;
impl Drop for Farewell {
    fn drop(&mut self) {
        write_synced("/data/farewell", "").unwrap();
        fs::sync_dir(DATA).unwrap();
    }
}

struct WritesWhenDropped;
impl Quirk for WritesWhenDropped {
    async fn at_start() -> turmoil::Result {
        assert!(!fs::exists("/data/farewell"), "a destructor has changed the disk");
        tokio::spawn(async {
            let _farewell = Farewell;
            std::future::pending::<()>().await;
        });
        Ok(())
    }
}

#[test]
fn destructors_do_not_change_the_disk_in_a_kill() {
    short::<Store<WritesWhenDropped>>("kill:all").assert_valid();
}

#[test]
fn destructors_do_not_change_the_disk_in_a_power_loss() {
    short::<Store<WritesWhenDropped>>("power-loss:all").assert_valid();
}

struct Caching;
impl Quirk for Caching {
    const CACHES: bool = true;
}

#[test]
fn a_cache_for_slow_answers_is_not_used_on_healthy_links() {
    short::<Store<Caching>>("kill").seeds(0..20).assert_valid();
}

#[test]
fn a_partition_shows_a_stale_cache() {
    assert_fails(short::<Store<Caching>>("partition").seeds(0..20), &["is invalid"]);
}

#[test]
fn a_delay_shows_a_stale_cache() {
    assert_fails(short::<Store<Caching>>("delay").seeds(0..20), &["is invalid", "delay"]);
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

struct OwnHook;
impl Quirk for OwnHook {
    async fn at_start() -> turmoil::Result {
        std::panic::set_hook(Box::new(|_| {}));
        Ok(())
    }

    async fn in_node() {
        panic!("two leaders");
    }
}

#[test]
fn a_panic_is_seen_although_the_node_sets_its_own_hook() {
    assert_fails(short::<Store<OwnHook>>("none"), &["is invalid", "two leaders"]);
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
fn each_test_of_one_function_runs_in_its_own_turn() {
    static IS_SECOND: AtomicBool = AtomicBool::new(false);
    struct Changing;
    impl Quirk for Changing {
        async fn in_node() {
            assert!(!IS_SECOND.load(Relaxed), "the second test");
        }
    }
    short::<Store<Changing>>("none").seeds(0..1).assert_valid();
    IS_SECOND.store(true, Relaxed);
    assert_fails(short::<Store<Changing>>("none"), &["is invalid", "the second test"]);
}

/// Sends a numbered datagram to the first node ten times a second. That node panics if one never arrives.
struct Counting;
impl Quirk for Counting {
    async fn in_node() {
        let socket = UdpSocket::bind("0.0.0.0:7001").await.unwrap();
        let mut received = BTreeMap::<_, u32>::new();
        let mut buffer = [0; 4];
        for number in 0_u32.. {
            socket.send_to(&number.to_be_bytes(), "n1:7001").await.unwrap();
            tokio::time::sleep(Duration::from_millis(100)).await;
            while let Ok((_, from)) = socket.try_recv_from(&mut buffer) {
                let count = received.entry(from).or_default();
                *count += 1;
                // Those of a few rounds may overtake each other.
                assert!(u32::from_be_bytes(buffer) < *count + 3, "a datagram was lost");
            }
        }
    }
}

#[test]
fn a_partition_drops_datagrams() {
    short::<Store<Counting>>("none").seeds(0..1).assert_valid();
    assert_fails(short::<Store<Counting>>("partition"), &["is invalid", "a datagram was lost"]);
}
