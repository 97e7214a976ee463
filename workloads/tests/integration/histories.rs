//! Small histories as text files in `histories/`, with the expected results of the workloads' checkers.

#[path = "../../../harness/checker/tests/integration/histories/mod.rs"]
mod files;

use files::{Golden, assert_judged};
use ordalia_checker::Checker;
use ordalia_workloads::ALL;
use serde_json::Value;

fn checker(golden: &Golden) -> Box<dyn Checker> {
    let info = ALL.iter().flat_map(|workload| workload.checkers).find(|info| info.name == golden.checker);
    (info.unwrap().make)(&Value::Null)
}

#[test]
fn each_history_has_the_expected_result() {
    assert_judged(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/histories"), checker);
}
