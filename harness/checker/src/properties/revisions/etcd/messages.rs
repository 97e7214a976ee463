//! The parts of requests and responses, with the names that they have in a report.
//!
//! Go leaves out some zero values, and writes an empty list as null. A member of a request that is not known here is an error,
//! because it may change what the request does.

use std::fmt;

use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

/// Reads null as the empty list.
fn list<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<Vec<T>, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}

#[derive(Default, Deserialize, PartialEq)]
#[serde(default, rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct Txn {
    #[serde(deserialize_with = "list")]
    pub conditions: Vec<Condition>,
    #[serde(rename = "OperationsOnSuccess", deserialize_with = "list")]
    pub on_success: Vec<Step>,
    #[serde(rename = "OperationsOnFailure", deserialize_with = "list")]
    pub on_failure: Vec<Step>,
}

impl Txn {
    /// The steps that are executed if a condition has failed, or if none has.
    pub fn branch(&self, has_failed: bool) -> &[Step] {
        if has_failed { &self.on_failure } else { &self.on_success }
    }
}

/// A comparison of the version of a key if that is not 0, and otherwise of its revision. A missing key has 0 for both.
#[derive(Default, Deserialize, PartialEq)]
#[serde(default, rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct Condition {
    pub key: String,
    pub expected_revision: u64,
    pub expected_version: u64,
}

#[derive(Clone, Copy, Deserialize, PartialEq)]
pub(super) enum StepKind {
    #[serde(rename = "range-operation")]
    Range,
    #[serde(rename = "put-operation")]
    Put,
    #[serde(rename = "delete-operation")]
    Delete,
}

/// One step of a transaction. Only the member of its kind means something.
#[derive(Deserialize, PartialEq)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct Step {
    #[serde(rename = "Type")]
    pub kind: StepKind,
    #[serde(default)]
    pub range: Range,
    #[serde(default)]
    pub put: Put,
    #[serde(default)]
    pub delete: Delete,
}

#[derive(Default, Deserialize, PartialEq)]
#[serde(default, rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct Range {
    pub start: String,
    /// The first key after the range. It is empty for a single key.
    pub end: String,
    /// The maximum number of keys to return; 0 means unlimited.
    pub limit: usize,
    pub keys_only: bool,
    /// The revision at which the store is read; 0 for the current one.
    pub revision: u64,
}

#[derive(Default, Deserialize, PartialEq)]
#[serde(default, rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct Put {
    pub key: String,
    /// `None` stands for any value that no response shows.
    pub value: Option<Content>,
    /// The lease that the key is attached to; 0 for none.
    #[serde(rename = "LeaseID")]
    pub lease: i64,
}

#[derive(Default, Deserialize, PartialEq)]
#[serde(default, rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct Delete {
    pub key: String,
}

/// A value as a report has it.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct ValueOrHash {
    value: String,
    hash: u32,
}

/// A short value, or the hash of a long one.
#[derive(Default, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(from = "ValueOrHash")]
pub(super) struct Content {
    text: String,
    hash: u32,
}

impl From<ValueOrHash> for Content {
    /// A response has a value of 20 bytes or more as its FNV-1a hash, but a request may have it in full.
    fn from(ValueOrHash { value, hash }: ValueOrHash) -> Self {
        if value.len() < 20 {
            return Self { text: value, hash };
        }
        let mut hash: u32 = 0x811c_9dc5;
        for byte in value.bytes() {
            hash = (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
        }
        Self { text: String::new(), hash }
    }
}

impl Content {
    /// The text, or an object with the hash.
    pub fn to_json(&self) -> Value {
        if self.hash == 0 { json!(self.text) } else { json!({"hash": self.hash}) }
    }
}

impl fmt::Display for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.hash {
            0 => write!(f, "{:?}", self.text),
            hash => write!(f, "the value with hash {hash}"),
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(super) struct TxnResponse {
    /// Whether a condition has failed.
    pub failure: bool,
    #[serde(deserialize_with = "list")]
    pub results: Vec<StepResult>,
}

/// The result of a range or of a delete.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(super) struct StepResult {
    #[serde(rename = "KVs", deserialize_with = "list")]
    pub found: Vec<KeyValue>,
    /// The number of keys in the range, whatever its limit is.
    pub count: Option<usize>,
    pub deleted: u64,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(super) struct KeyValue {
    pub key: String,
    pub value: Content,
    pub mod_revision: u64,
    /// The number of puts since the key was created. Earlier reports do not have it.
    pub version: Option<u64>,
    /// The revision of the put that created the key, if the report has it.
    pub create_revision: Option<u64>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct WatchRequest {
    pub key: String,
    /// The first revision to report; 0 to start at the current one.
    pub revision: u64,
    pub with_prefix: bool,
    #[serde(rename = "WithProgressNotify")]
    _with_progress_notify: bool,
    #[serde(rename = "WithPrevKV")]
    _with_prev_kv: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(super) struct WatchResponse {
    #[serde(deserialize_with = "list")]
    pub events: Vec<WatchEvent>,
    /// Whether the response says that all changes up to `revision` have been reported.
    pub is_progress_notify: bool,
    pub revision: u64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct WatchEvent {
    /// A put or a delete.
    #[serde(rename = "Type")]
    pub kind: StepKind,
    pub key: String,
    #[serde(default)]
    pub value: Content,
    pub revision: u64,
    /// Whether the put created the key. Earlier reports do not have it.
    pub is_create: Option<bool>,
    /// The value before the change, without its key. It is absent unless it was requested, and may be after a compaction.
    pub prev_value: Option<KeyValue>,
}
