//! The reports of etcd's robustness tests, with all the members that Go writes.

use std::fs;

use serde_json::{Value, json};

use super::porcupine::serial;
use crate::support::{expect_in, results};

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
    history("y").expect("check h", 0, "using the etcd-requests checker");
    history("z").expect("check h", 1, "no request explains revision 3");
}

#[test]
fn a_long_value_is_compared_by_its_hash() {
    serial(&[put(LONG, 2, ""), get(&json!({"Hash": HASH}), 2)]).expect("check h", 0, "valid");
    serial(&[put(LONG, 2, ""), get(&json!({"Hash": 1}), 2)]).expect("check h", 1, "the value with hash 1");
}

#[test]
fn a_request_with_an_unknown_member_is_not_judged() {
    let mut read = get(&json!({"Value": "x"}), 2);
    read.0["Range"]["SortOrder"] = json!(2);
    serial(&[put("x", 2, ""), read]).expect("check h", 2, "unknown field `SortOrder`");
}

#[test]
fn a_store_that_was_not_new_is_not_judged() {
    serial(&[put("x", 70, "")]).expect("check h", 2, "must start with a fresh store");
}

#[test]
fn a_key_keeps_the_revision_of_its_creation() {
    for (created, status, text) in [(2, 0, "valid"), (3, 1, "was created at revision 3, expected 2")] {
        let mut read = get(&json!({"Value": "y"}), 3);
        read.1["Range"]["KVs"][0]["CreateRevision"] = json!(created);
        serial(&[put("x", 2, ""), put("y", 3, ""), read]).expect("check h", status, text);
    }
}

/// A response of a watch with one put on the key `a`.
fn event(value: &str, revision: u64) -> Value {
    let event = json!({
        "Type": "put-operation", "Key": "a", "Value": {"Value": value}, "Revision": revision,
        "IsCreate": revision == 2, "PrevValue": null,
    });
    json!({"Events": [event], "IsProgressNotify": false, "Revision": revision, "Time": 100 + revision, "Error": ""})
}

fn progress(revision: u64) -> Value {
    json!({"Events": null, "IsProgressNotify": true, "Revision": revision, "Time": 200, "Error": ""})
}

fn watch(from: u64, responses: &[Value]) -> String {
    let request = json!({"Key": "", "Revision": from, "WithPrefix": true, "WithProgressNotify": true, "WithPrevKV": true});
    format!("{:#}\n", json!({"Request": request, "Responses": responses}))
}

/// Checks a report in which one client makes sequential requests, and another one has this `watch.json`.
#[track_caller]
fn expect_of_report(operations: &[(Value, Value)], watches: &str, status: i32, text: &str) {
    let mut requests = String::new();
    for (at, (input, output)) in operations.iter().enumerate() {
        let operation =
            json!({"ClientId": at, "Input": input, "Call": 10 * at, "Output": output, "Return": 10 * at + 5});
        requests += &format!("{operation:#}\n");
    }
    let report = results();
    for (client, name, text) in
        [("client-1", "operations.json", requests.as_str()), ("client-2", "watch.json", watches)]
    {
        fs::create_dir(report.path().join(client)).unwrap();
        fs::write(report.path().join(client).join(name), text).unwrap();
    }
    expect_in(report.path(), "check .", status, text);
}

fn three_puts() -> [(Value, Value); 3] {
    [put("x", 2, ""), put("y", 3, ""), put("z", 4, "")]
}

#[test]
fn watches_that_report_all_changes_since_their_start_are_valid() {
    let watches = [
        watch(2, &[event("x", 2), event("y", 3), event("z", 4), progress(4)]),
        watch(0, &[event("y", 3)]),
        watch(0, &[progress(3), event("z", 4)]),
        watch(3, &[]),
    ];
    expect_of_report(&three_puts(), &watches.concat(), 0, "valid");
}

#[test]
fn each_guarantee_of_a_watch_is_checked() {
    let mut created = event("y", 3);
    created["Events"][0]["IsCreate"] = json!(true);
    let mut replaced = event("z", 4);
    replaced["Events"][0]["PrevValue"] = json!({"Value": {"Value": "x"}, "ModRevision": 2, "Version": 1});
    let mut early = event("z", 4);
    early["Time"] = json!(1);
    for (from, responses, guarantee) in [
        (2, vec![event("x", 2), event("z", 4)], "reliable:"),
        (2, vec![event("x", 2), progress(3)], "reliable:"),
        (2, vec![event("y", 3)], "resumable:"),
        (3, vec![event("x", 2), event("y", 3)], "resumable:"),
        (0, vec![event("y", 3), event("x", 2)], "ordered:"),
        (0, vec![event("x", 2), event("x", 2)], "unique:"),
        (0, vec![progress(3), event("y", 3)], "bookmarkable:"),
        (0, vec![event("w", 3)], "unexpected:"),
        (0, vec![early], "unexpected:"),
        (0, vec![event("w", 5)], "no request explains revision 5"),
        (0, vec![created], "is-create:"),
        (0, vec![replaced], "prev-kv:"),
    ] {
        expect_of_report(&three_puts(), &watch(from, &responses), 1, guarantee);
    }
}

#[test]
fn a_watch_must_report_a_request_that_timed_out_but_took_effect() {
    let requests = [put("x", 2, ""), put("y", 0, "timeout"), put("z", 4, ""), put("w", 0, "timeout")];
    let complete = [event("x", 2), event("y", 3), event("z", 4), event("w", 5)];
    expect_of_report(&requests, &watch(2, &complete), 0, "valid");
    expect_of_report(&requests, &watch(2, &[event("x", 2), event("z", 4)]), 1, "at revision 3");
}

#[test]
fn a_watch_must_report_the_keys_that_a_revoked_lease_deletes() {
    let mut leased = put("x", 2, "");
    leased.0["Txn"]["OperationsOnSuccess"][0]["Put"]["LeaseID"] = json!(7);
    let revoke = (json!({"Type": "leaseRevoke", "LeaseRevoke": {"LeaseID": 7}}), json!({"Revision": 3}));
    let mut deleted = event("", 3);
    deleted["Events"][0]["Type"] = json!("delete-operation");
    let requests = [leased, revoke];
    expect_of_report(&requests, &watch(2, &[event("x", 2), deleted]), 0, "valid");
    expect_of_report(&requests, &watch(2, &[event("x", 2), progress(3)]), 1, "reliable:");
}

#[test]
fn a_watch_that_cannot_be_read_is_not_a_pass() {
    let whole = watch(2, &[event("x", 2)]);
    expect_of_report(
        &three_puts(),
        &whole.replace("WithPrevKV", "WithFilter"),
        2,
        "unknown field `WithFilter`",
    );
    expect_of_report(&three_puts(), r#"{"Request": {"Key": "a"}, "Respo"#, 255, "line");
}
