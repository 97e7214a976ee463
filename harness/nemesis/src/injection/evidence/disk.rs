//! Evidence of what happened to a node's files.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

/// The unsynced data that one node lost. Paths are relative to the node's data directory.
///
/// This mirrors the `supervisor` crate's `PowerLossReport`. That crate has no dependencies on other Ordalia crates, so
/// the runner converts between the two types.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LostData {
    /// The number of written bytes that were lost.
    pub bytes: u64,
    /// The number of files that lost data.
    pub files: u64,
    /// The files that lost the most data, as a map from path to bytes lost.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub largest: BTreeMap<String, u64>,
    /// For each file in `largest`, the byte range that its unsynced writes covered. Memory-mapped files have no entry.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub ranges: BTreeMap<String, Range<u64>>,
    /// The number of writes that were only partly kept.
    pub torn: u64,
    /// The number of creations, renames and removals that were undone.
    pub names: u64,
    /// Some of the undone changes that `names` counts, as a map from path to the type of change, such as `creation`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub entries: BTreeMap<String, String>,
    /// The number of writes observed after startup. Zero means that the node stores its data elsewhere.
    pub writes_seen: u64,
    /// If a system call could not be inspected, the reason. Such a call is assumed to have synced everything.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unseen: Option<String>,
    /// The files that may have kept unsynced data, as a map from path to the reason.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub unfollowed: BTreeMap<String, String>,
    /// Unsynced changes that could not be undone, such as `the truncation of journal`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<String>,
}

/// Where a node's data was damaged. Both fields are absent if the fault affected the whole data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DamageSite {
    /// The path of the damaged file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// The offset of the flipped bit, or the file's new length, in bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offset: Option<u64>,
}

/// A node's activity since a transient disk error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActivitySinceError {
    /// The time since the error, in milliseconds.
    pub elapsed_ms: u64,
    /// The number of calls that made data durable.
    pub syncs: u64,
}
