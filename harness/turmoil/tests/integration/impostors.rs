//! A degenerate service gets the verdict that such a server gets as a real process.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use ordalia_turmoil::DATA;
use ordalia_turmoil::ordalia::node::{ErrorCode, ErrorReply, Value};
use ordalia_turmoil::turmoil::fs::shim::std::fs;
use serde_json::json;
use turmoil::Result;

use crate::register::{Quirk, Store};
use crate::{assert_fails, short};

/// The starts of all nodes in this run. Each run is a process of its own.
static STARTS: AtomicU32 = AtomicU32::new(0);

/// The number of nodes in the tests that count starts.
const NODES: u16 = 2;

fn has_restarted() -> bool {
    STARTS.load(Relaxed) > u32::from(NODES)
}

/// Refuses a request if it is no read.
fn refuse_update(request: &Value) -> Option<Value> {
    let refusal = json!(ErrorReply::new(ErrorCode::TemporarilyUnavailable, ""));
    (request["type"] != "read").then_some(refusal)
}

struct StoresNothing;
impl Quirk for StoresNothing {
    const WRITES: bool = false;
}

#[test]
fn a_store_that_stores_nothing_is_invalid() {
    assert_fails(short::<Store<StoresNothing>>("none"), &["is invalid"]);
}

struct Constant;
impl Quirk for Constant {
    fn instead_of(request: &Value) -> Option<Value> {
        (request["type"] == "read").then(|| json!({"type": "read_ok", "value": -1}))
    }
}

#[test]
fn a_store_with_constant_answers_is_invalid() {
    assert_fails(short::<Store<Constant>>("none"), &["is invalid"]);
}

struct ForgetsAtRestart;
impl Quirk for ForgetsAtRestart {
    async fn at_start() -> Result {
        for entry in fs::read_dir(DATA)? {
            fs::remove_file(entry?.path())?;
        }
        Ok(())
    }
}

#[test]
fn a_store_that_forgets_at_a_restart_is_invalid() {
    assert_fails(short::<Store<ForgetsAtRestart>>("kill:all"), &["is invalid"]);
}

struct ReadOnlyAfterRestart;
impl Quirk for ReadOnlyAfterRestart {
    async fn at_start() -> Result {
        STARTS.fetch_add(1, Relaxed);
        Ok(())
    }

    fn instead_of(request: &Value) -> Option<Value> {
        if has_restarted() { refuse_update(request) } else { None }
    }
}

#[test]
fn a_store_that_is_read_only_after_a_restart_is_invalid() {
    assert_fails(short::<Store<ReadOnlyAfterRestart>>("kill:all").nodes(NODES), &["is invalid"]);
}

struct HangsAfterRestart;
impl Quirk for HangsAfterRestart {
    async fn at_start() -> Result {
        STARTS.fetch_add(1, Relaxed);
        Ok(())
    }

    async fn remark() -> Value {
        if has_restarted() {
            std::future::pending::<()>().await;
        }
        Value::Null
    }
}

#[test]
fn a_node_that_hangs_after_a_restart_is_invalid() {
    assert_fails(short::<Store<HangsAfterRestart>>("kill:all").nodes(NODES), &["is invalid"]);
}

struct RefusesWrites;
impl Quirk for RefusesWrites {
    fn instead_of(request: &Value) -> Option<Value> {
        refuse_update(request)
    }
}

#[test]
fn a_store_that_refuses_all_writes_is_unknown() {
    assert_fails(short::<Store<RefusesWrites>>("none"), &["is unknown"]);
}

struct OneKey;
impl Quirk for OneKey {
    fn instead_of(request: &Value) -> Option<Value> {
        static FIRST_KEY: OnceLock<Value> = OnceLock::new();
        let first_key = FIRST_KEY.get_or_init(|| request["key"].clone());
        if request["key"] == *first_key { None } else { refuse_update(request) }
    }
}

#[test]
fn a_store_in_which_one_key_works_does_not_pass() {
    let test = short::<Store<OneKey>>("none").plan(|plan| plan.keys = Some(8));
    assert_fails(test, &["is unknown"]);
}
