//! The usual causes of differences between runs are removed, and another one is named.

use std::collections::HashSet;
use std::time::{Duration, Instant, SystemTime};

use ordalia_turmoil::ordalia::node::Value;
use serde_json::json;

use crate::register::{Quirk, Store};
use crate::{assert_fails, short};

struct Random;
impl Quirk for Random {
    async fn remark() -> Value {
        let branch = tokio::select! {
            () = async {} => 1,
            () = async {} => 2,
        };
        let clocks =
            format!("{:?} {:?} {:?}", Instant::now(), SystemTime::now(), tokio::time::Instant::now());
        json!([
            branch,
            HashSet::<u8>::from_iter(0..20),
            rand::random::<u64>(),
            rand_08::random::<u64>(),
            clocks
        ])
    }
}

#[test]
fn hash_order_select_random_numbers_and_clocks_repeat() {
    short::<Store<Random>>("all").seeds(0..2).check_determinism().assert_valid();
}

struct Timing;
impl Quirk for Timing {
    async fn in_node() {
        for span in [1, 1, 2, 3, 1].map(Duration::from_millis) {
            let monotonic = Instant::now();
            let wall = SystemTime::now();
            tokio::time::sleep(span).await;
            assert_eq!([monotonic.elapsed(), wall.elapsed().unwrap()], [span; 2]);
        }
    }
}

#[test]
fn the_clocks_of_the_standard_library_follow_that_of_tokio() {
    short::<Store<Timing>>("kill").assert_valid();
}

struct Leaking;
impl Quirk for Leaking {
    async fn remark() -> Value {
        json!({ "process": std::process::id() })
    }
}

#[test]
fn the_first_packet_that_differs_is_named() {
    assert_fails(
        short::<Store<Leaking>>("none").check_determinism(),
        &["is not deterministic", "Sent", "process"],
    );
}
