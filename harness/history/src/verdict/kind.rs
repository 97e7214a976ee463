//! The kinds of operations that must each succeed.

use crate::Value;

/// The operation type for transactions with at least one micro-operation other than a read.
pub const WRITING_TXN: &str = "writing txn";

/// The operation type for read-only transactions.
pub const READ_ONLY_TXN: &str = "read-only txn";

/// The [probe type](probe_kind) for transactions that read, and also write several keys.
pub const MULTI_KEY_TXN: &str = "multi-key read-write txn";

/// The [probe type](probe_kind) for the other writing transactions that have at least four steps.
pub const LONG_TXN: &str = "long writing txn";

/// Returns whether a micro-operation is a single-key read or a predicate read.
pub fn is_read_step(step: &Value) -> bool {
    step[0] == "r" || step[0] == "rp"
}

/// Returns the keys and values read by a micro-operation: the pair in `["r", key, value]`, or the rows in
/// `["rp", predicate, [[key, value], …]]`. Returns nothing for a write.
pub fn rows_read(step: &Value) -> impl Iterator<Item = (&Value, &Value)> {
    let item = (step[0] == "r").then(|| (&step[1], &step[2]));
    let rows = if step[0] == "rp" { step[2].as_array() } else { None };
    item.into_iter().chain(rows.into_iter().flatten().map(|row| (&row[0], &row[1])))
}

/// Returns the type of an operation with the given name and arguments. The type is normally just the name,
/// but transactions are split into two types, because a system might serve read-only transactions and abort
/// all others.
pub fn operation_kind<'a>(f: &'a str, input: &Value) -> &'a str {
    if f != "txn" {
        return f;
    }
    match input.as_array() {
        Some(steps) if steps.iter().all(is_read_step) => READ_ONLY_TXN,
        Some(_) => WRITING_TXN,
        None => f,
    }
}

/// Returns the type of an operation in the liveness probe. It is the [`operation_kind`], except that the most
/// demanding transactions have types of their own. Under load, contention may abort nearly all of them, so
/// only the probe can show that the system still commits them.
pub fn probe_kind<'a>(f: &'a str, input: &Value) -> &'a str {
    let kind = operation_kind(f, input);
    let (WRITING_TXN, Some(steps)) = (kind, input.as_array()) else { return kind };

    let mut written = steps.iter().filter(|step| !is_read_step(step)).map(|step| &step[1]);
    let writes_several_keys = written.next().is_some_and(|first| written.any(|key| key != first));
    if writes_several_keys && steps.iter().any(is_read_step) {
        return MULTI_KEY_TXN;
    }
    if steps.len() > 3 { LONG_TXN } else { kind }
}

/// Returns whether an operation is a read, a scan or a read-only transaction, and is therefore safe to retry.
pub fn only_reads(f: &str, input: &Value) -> bool {
    matches!(operation_kind(f, input), "read" | "scan" | READ_ONLY_TXN)
}

/// Returns the objects read by a final operation, like [`objects_read`]. If `are_all_reads` is set, every
/// operation is treated as a read of its own state, regardless of its name.
pub fn objects_shown(f: &str, key: Option<&Value>, value: &Value, are_all_reads: bool) -> Option<Vec<Value>> {
    match are_all_reads {
        true => Some(vec![f.into(), key.cloned().unwrap_or_default(), value.clone()]),
        false => objects_read(f, key, value),
    }
}

/// Returns the keys requested by a read, scan or read-only transaction, or `None` for any other operation.
/// Null denotes a test's only object. `value` may come from either the invocation or the completion.
pub fn objects_read(f: &str, key: Option<&Value>, value: &Value) -> Option<Vec<Value>> {
    match operation_kind(f, value) {
        "read" | "scan" => Some(vec![key.cloned().unwrap_or_default()]),
        READ_ONLY_TXN => Some(value.as_array()?.iter().map(|step| step[1].clone()).collect()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_predicate_read_is_a_read_of_its_rows() {
        let step = json!(["rp", ["range", "a", "c"], [["b", 1]]]);
        assert_eq!(Vec::from_iter(rows_read(&step)), [(&json!("b"), &json!(1))]);
        assert_eq!(operation_kind("txn", &json!([step])), READ_ONLY_TXN);
    }

    #[test]
    fn the_probe_distinguishes_demanding_transactions() {
        let transactions = [
            json!([["r", 0, null], ["w", 0, 1], ["w", 1, 1]]),
            json!([["r", 1, null], ["w", 0, 1], ["w", 0, 2]]),
            json!([["w", 0, 1], ["w", 1, 1]]),
            json!([["r", 0, null], ["r", 1, null], ["r", 2, null], ["w", 0, 1]]),
        ];
        let kinds = transactions.each_ref().map(|steps| probe_kind("txn", steps));
        assert_eq!(kinds, [MULTI_KEY_TXN, WRITING_TXN, WRITING_TXN, LONG_TXN]);
    }
}
