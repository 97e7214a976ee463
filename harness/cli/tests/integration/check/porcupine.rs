//! The operations and the events of Porcupine, as Go writes them.

use serde_json::{Value, json};

use crate::transactions::Case;

/// Operations that run one after the other, each with its input and its output.
pub(super) fn serial(operations: &[(Value, Value)]) -> Case {
    let mut text = String::new();
    for (at, (input, output)) in operations.iter().enumerate() {
        let operation =
            json!({"ClientId": at, "Input": input, "Call": 10 * at, "Output": output, "Return": 10 * at + 5});
        text += &format!("{operation:#}\n");
    }
    Case::new(&text)
}

/// An operation of the labs without versions.
fn plain(code: u8, argument: &str, result: &str) -> (Value, Value) {
    (json!({"Op": code, "Key": "k", "Value": argument}), json!({"Value": result}))
}

const PLAIN: &str = "check h --rename 0=get,1=put,2=append";

fn versioned_put(value: &str, version: u64, error: &str) -> (Value, Value) {
    let input = json!({"Op": 1, "Key": "k", "Value": value, "Version": version});
    (input, json!({"Value": "", "Version": 0, "Err": error}))
}

fn versioned_get(value: &str, version: u64, error: &str) -> (Value, Value) {
    let input = json!({"Op": 0, "Key": "k", "Value": "", "Version": 0});
    (input, json!({"Value": value, "Version": version, "Err": error}))
}

/// An operation of Porcupine's own model of a register with cas.
fn register(code: u8, [first, second]: [u8; 2], is_swapped: bool, read: Option<u8>) -> (Value, Value) {
    let output =
        json!({"Ok": is_swapped, "Exists": read.is_some(), "Value": read.unwrap_or(0), "Unknown": false});
    (json!({"Op": code, "Arg1": first, "Arg2": second}), output)
}

#[test]
fn a_key_reads_as_the_empty_string_until_it_is_written() {
    let case = serial(&[plain(0, "", ""), plain(2, "a", ""), plain(0, "", "a")]);
    case.expect(&format!("{PLAIN} --certificate c"), 0, "valid");
    case.expect("history verify h c --rename 0=get,1=put,2=append", 0, "verified");
    serial(&[plain(1, "a", ""), plain(0, "", "")]).expect(PLAIN, 1, "invalid");
}

#[test]
fn appends_may_return_the_value_before_them() {
    serial(&[plain(2, "a", ""), plain(2, "a", "a"), plain(2, "b", "aa")]).expect(
        PLAIN,
        0,
        "value from before",
    );
    serial(&[plain(2, "a", ""), plain(2, "b", "a"), plain(2, "c", "")]).expect(PLAIN, 1, "value from before");
}

#[test]
fn appends_may_return_the_value_after_them() {
    serial(&[plain(2, "a", "a"), plain(2, "b", "ab")]).expect(PLAIN, 0, "value from after");
    serial(&[plain(2, "a", "a"), plain(2, "b", "ab"), plain(2, "c", "ac")]).expect(
        PLAIN,
        1,
        "value from after",
    );
}

#[test]
fn the_errors_of_versioned_puts_are_observations() {
    let created = versioned_put("a", 0, "OK");
    for (operations, status) in [
        (vec![versioned_put("a", 3, "ErrNoKey"), created.clone()], 0),
        (vec![versioned_put("a", 0, "ErrNoKey")], 1),
        (vec![created.clone(), versioned_put("b", 3, "ErrNoKey")], 1),
        (vec![created.clone(), versioned_put("b", 1, "ErrVersion")], 1),
        (vec![created.clone(), versioned_get("", 0, "ErrNoKey")], 1),
        (vec![created.clone(), versioned_put("b", 1, "ErrMaybe"), versioned_get("b", 2, "OK")], 0),
        (vec![created.clone(), versioned_put("b", 0, "ErrMaybe"), versioned_get("a", 1, "OK")], 0),
        (vec![created.clone(), versioned_put("b", 1, "ErrMaybe"), versioned_get("a", 1, "OK")], 1),
        (vec![created.clone(), versioned_put("b", 1, "ErrTimeout"), versioned_get("a", 1, "OK")], 0),
        (vec![created.clone(), versioned_get("", 0, "ErrVersion")], 1),
        (vec![created, versioned_put("b", 0, "ErrMaybe"), versioned_get("b", 2, "OK")], 1),
    ] {
        serial(&operations).expect("check h", status, "valid: versioned-kv");
    }
}

#[test]
fn the_version_of_a_get_is_checked() {
    serial(&[versioned_put("a", 0, "OK"), versioned_get("a", 2, "OK")]).expect("check h", 1, "version 2");
}

#[test]
fn the_members_of_porcupines_own_model_are_understood() {
    let command = "check h --rename 0=read,1=write,2=cas";
    let missing = register(0, [0, 0], false, None);
    let write = register(1, [1, 0], false, None);
    let read = register(0, [0, 0], false, Some(3));
    let legal = serial(&[missing, write.clone(), register(2, [1, 3], true, None), read.clone()]);
    legal.expect(command, 0, "4 ok");
    serial(&[write, register(2, [2, 3], false, None), read]).expect(command, 1, "returned 3");
}

#[test]
fn codes_need_their_names_before_their_arguments_are_understood() {
    let case = serial(&[register(1, [1, 0], false, None), register(2, [1, 3], true, None)]);
    case.expect("check h", 254, "--rename 0=read,1=write,2=cas");
    case.expect("check h --rename 0=read,1=write,2=cas", 0, "valid");
}

#[test]
fn a_member_that_is_not_understood_is_refused_unless_it_is_zero() {
    let with_ttl = |ttl: u8| {
        let put = json!({"Op": "put", "Key": "k", "Value": "a", "Lifetime": ttl, "RequestId": 7});
        serial(&[(put, json!({})), (json!({"Op": "get", "Key": "k"}), json!({"Value": "a"}))])
    };
    with_ttl(0).expect("check h", 0, "valid");
    with_ttl(5).expect("check h", 254, "use --ignore lifetime");
    with_ttl(5).expect("check h --ignore lifetime", 0, "valid");
}

#[test]
fn false_is_ambiguous_if_a_cas_and_another_operation_have_it() {
    let case = serial(&[
        (json!({"Op": "write", "Value": 1}), json!({"Ok": false})),
        (json!({"Op": "cas", "From": 1, "To": 3}), json!({"Ok": false})),
        (json!({"Op": "read"}), json!({"Ok": true, "Value": 3})),
    ]);
    case.expect("check h", 254, "--rename false=info");
    case.expect("check h --rename false=info", 0, "2 with an unknown outcome)");
    case.expect("check h --rename false=fail", 1, "2 failed");
    case.expect("check h --rename false=ok", 1, "2 ok, 1 failed");
}

#[test]
fn events_are_paired_by_their_ids() {
    let history = |read: u8| {
        let events = json!([
            {"ClientId": 0, "Kind": false, "Value": {"Op": "write", "Value": 1}, "Id": 0},
            {"ClientId": 1, "Kind": false, "Value": {"Op": "write", "Value": 2}, "Id": 1},
            {"ClientId": 0, "Kind": true, "Value": {}, "Id": 0},
            {"ClientId": 0, "Kind": false, "Value": {"Op": "read"}, "Id": 2},
            {"ClientId": 0, "Kind": true, "Value": {"Value": read}, "Id": 2},
        ]);
        Case::new(&events.to_string())
    };
    history(2).expect("check h", 0, "1 with an unknown outcome)");
    history(3).expect("check h", 1, "returned 3");
}

#[test]
fn the_format_of_the_logs_is_not_that_of_the_operations() {
    let case = serial(&[versioned_put("a", 0, "OK"), versioned_get("a", 1, "OK")]);
    case.expect("check h --format porcupine", 254, "omit --format");
    case.expect("check h", 0, "valid");
}
