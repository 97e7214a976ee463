//! The kinds of operations that must each succeed.

use crate::Value;

/// The kind of a transaction that has at least one micro-operation other than a read.
pub const WRITING_TXN: &str = "writing txn";

/// The kind of a transaction that only reads.
pub const READ_ONLY_TXN: &str = "read-only txn";

/// Whether a micro-operation only reads: one key, or the rows that match a predicate.
pub fn is_read_step(step: &Value) -> bool {
    step[0] == "r" || step[0] == "rp"
}

/// The keys and values that a micro-operation of a workload has read: those of `["r", key, value]`, or the rows of
/// `["rp", predicate, [[key, value], …]]`. A write has none.
pub fn rows_read(step: &Value) -> impl Iterator<Item = (&Value, &Value)> {
    let item = (step[0] == "r").then(|| (&step[1], &step[2]));
    let rows = if step[0] == "rp" { step[2].as_array() } else { None };
    item.into_iter().chain(rows.into_iter().flatten().map(|row| (&row[0], &row[1])))
}

/// The kind of an operation with this name and these arguments. It is the name, except that transactions have two kinds,
/// because a system can serve those that read and abort all others.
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

/// Whether an operation is a read, a scan, or a transaction that only reads. Repeating it changes nothing.
pub fn only_reads(f: &str, input: &Value) -> bool {
    matches!(operation_kind(f, input), "read" | "scan" | READ_ONLY_TXN)
}

/// Like [`objects_read`], for a final operation. With `are_all_reads`, each shows a state of its own, whatever its name is.
pub fn objects_shown(f: &str, key: Option<&Value>, value: &Value, are_all_reads: bool) -> Option<Vec<Value>> {
    match are_all_reads {
        true => Some(vec![f.into(), key.cloned().unwrap_or_default(), value.clone()]),
        false => objects_read(f, key, value),
    }
}

/// The keys that a read, a scan or a read-only transaction asks for; null stands for the only object of a test. `None` for any
/// other operation. `value` is that of its invocation or of its completion.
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
}
