//! What became of the data that was written before the load.

use serde::{Deserialize, Serialize};

/// The result of reading the preloaded data back at the end of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreloadCheck {
    /// The number of keys whose write was acknowledged.
    pub keys: u64,
    /// Whether some of them are from the loads of earlier tests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_old_keys: bool,
    /// Whether the system may be allowed to lose an acknowledged write, as under a custom model. It is never allowed to
    /// change a value.
    pub allows_loss: bool,
    /// The number of keys for which no node returned a result.
    pub unread: u64,
    /// The results of each node that was read.
    pub nodes: Vec<PreloadReads>,
}

/// The last results of one node for the preloaded keys. The keys that are not counted here had their values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreloadReads {
    /// The node's name, such as `n2`.
    pub node: String,
    /// The keys that did not exist. `None` if there are none.
    pub lost: Option<PreloadKeys>,
    /// The keys that had a value other than the written one. `None` if there are none.
    pub changed: Option<PreloadKeys>,
    /// The number of keys for which the node had to return a result, and did not. It is 0 for a node that may refuse reads.
    pub unread: u64,
    /// The error of the node's last failed read.
    pub last_error: Option<String>,
}

/// Preloaded keys that have the same result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreloadKeys {
    /// The number of keys, at least 1.
    pub count: u64,
    /// The first of them, such as `preload-7`.
    pub first: String,
}

impl PreloadCheck {
    /// The name of the judgement of the preloaded data.
    pub const PROPERTY: &str = "preload";
}
