//! The kinds of operations that must each succeed.

use crate::Value;

/// The kind of a transaction that has at least one micro-operation other than a read.
pub const WRITING_TXN: &str = "writing txn";

/// The kind of a transaction that only reads.
pub const READ_ONLY_TXN: &str = "read-only txn";

/// The kind of an operation with this name and these arguments. It is the name, except that transactions have two kinds,
/// because a system can serve those that read and abort all others.
pub fn operation_kind<'a>(f: &'a str, input: &Value) -> &'a str {
    if f != "txn" {
        return f;
    }
    match input.as_array() {
        Some(steps) if steps.iter().all(|step| step[0] == "r") => READ_ONLY_TXN,
        Some(_) => WRITING_TXN,
        None => f,
    }
}

/// Whether an operation is a read, or a transaction that only reads. Repeating it changes nothing.
pub fn only_reads(f: &str, input: &Value) -> bool {
    matches!(operation_kind(f, input), "read" | READ_ONLY_TXN)
}

/// Like [`objects_read`], for a final operation. With `are_all_reads`, each shows a state of its own, whatever its name is.
pub fn objects_shown(f: &str, key: Option<&Value>, value: &Value, are_all_reads: bool) -> Option<Vec<Value>> {
    match are_all_reads {
        true => Some(vec![f.into(), key.cloned().unwrap_or_default(), value.clone()]),
        false => objects_read(f, key, value),
    }
}

/// The keys that a read or a read-only transaction asks for; null stands for the only object of a test. `None` for any other
/// operation. `value` is that of its invocation or of its completion.
pub fn objects_read(f: &str, key: Option<&Value>, value: &Value) -> Option<Vec<Value>> {
    match operation_kind(f, value) {
        "read" => Some(vec![key.cloned().unwrap_or_default()]),
        READ_ONLY_TXN => Some(value.as_array()?.iter().map(|step| step[1].clone()).collect()),
        _ => None,
    }
}
