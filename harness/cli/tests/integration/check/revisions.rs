//! The reports of etcd's robustness tests, with all the members that Go writes.

use serde_json::{Value, json};

use super::porcupine::serial;

const LONG: &str = "a value of more than twenty bytes";
/// The FNV-1a hash of [`LONG`].
const HASH: u32 = 684_236_440;

fn put(value: &str, revision: u64, error: &str) -> (Value, Value) {
    let step = json!({
        "Type": "put-operation",
        "Range": {"Start": "", "End": "", "Limit": 0, "KeysOnly": false},
        "Put": {"Key": "a", "Value": {"Value": value}, "LeaseID": 0},
        "Delete": {"Key": ""},
    });
    let txn = json!({"Conditions": null, "OperationsOnSuccess": [step], "OperationsOnFailure": null});
    let results = json!({"Failure": false, "Results": [{"KVs": null, "Count": 0, "Deleted": 0}]});
    let response = json!({
        "Txn": error.is_empty().then_some(results), "Range": null, "ClientError": "", "Revision": revision,
        "Persisted": false, "PersistedRevision": 0, "Error": error,
    });
    (json!({"Type": "txn", "LeaseGrant": null, "Range": null, "Txn": txn}), response)
}

fn get(value: &Value, revision: u64) -> (Value, Value) {
    let range = json!({"Start": "a", "End": "", "Limit": 0, "KeysOnly": false, "Revision": 0});
    let found = json!({"Key": "a", "Value": value, "ModRevision": revision, "Version": revision - 1});
    let response = json!({"Range": {"KVs": [found], "Count": 1}, "Revision": revision, "Error": ""});
    (json!({"Type": "range", "Range": range, "Txn": null}), response)
}

#[test]
fn a_request_that_timed_out_explains_a_revision() {
    let history =
        |value: &str| serial(&[put("x", 2, ""), put("y", 0, "timeout"), get(&json!({"Value": value}), 3)]);
    history("y").expect("check h", 0, "using the checker etcd-requests");
    history("z").expect("check h", 1, "no request explains revision 3");
}

#[test]
fn a_long_value_is_compared_by_its_hash() {
    serial(&[put(LONG, 2, ""), get(&json!({"Hash": HASH}), 2)]).expect("check h", 0, "valid");
    serial(&[put(LONG, 2, ""), get(&json!({"Hash": 1}), 2)]).expect("check h", 1, "the hash 1");
}

#[test]
fn a_request_with_an_unknown_member_is_not_judged() {
    let mut read = get(&json!({"Value": "x"}), 2);
    read.0["Range"]["SortOrder"] = json!(2);
    serial(&[put("x", 2, ""), read]).expect("check h", 2, "unknown field `SortOrder`");
}

#[test]
fn a_store_that_was_not_new_is_not_judged() {
    serial(&[put("x", 70, "")]).expect("check h", 2, "the store must be new");
}

#[test]
fn a_key_keeps_the_revision_of_its_creation() {
    for (created, status, text) in [(2, 0, "valid"), (3, 1, "was created at revision 3, expected 2")] {
        let mut read = get(&json!({"Value": "y"}), 3);
        read.1["Range"]["KVs"][0]["CreateRevision"] = json!(created);
        serial(&[put("x", 2, ""), put("y", 3, ""), read]).expect("check h", status, text);
    }
}
