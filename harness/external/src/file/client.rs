//! The tables `[client]`, `[errors]` and `[requests.NAME]`.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::{Pointer, Words};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClientSpec {
    pub protocol: Protocol,
    pub operations: Option<Vec<String>>,
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    pub command: Option<Words>,
    #[serde(default)]
    pub stdio: bool,
    #[serde(default)]
    pub local_reads: bool,
    /// Whether a node may refuse requests that another one serves. By default it may if the file has `[leader]`.
    pub followers_refuse: Option<bool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Protocol {
    Http,
    Redis,
    Maelstrom,
    Exec,
    Etcd,
    Zookeeper,
    Nats,
    Postgres,
    Mysql,
}

/// The answers that are not a success, by their meaning.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Errors {
    pub unknown: Vec<Pattern>,
    pub redirect: Vec<Pattern>,
    pub absent: Vec<Pattern>,
    pub mismatch: Vec<Pattern>,
    pub definite: Vec<Pattern>,
    pub leader: Option<Pointer>,
}

#[derive(Debug, Deserialize)]
#[serde(untagged, expecting = "expected a status such as 404, or a text that the answer contains")]
pub(crate) enum Pattern {
    /// An HTTP status, or an integer reply of Redis.
    Number(i64),
    Text(String),
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct RequestSpec {
    pub method: Option<String>,
    pub path: Option<String>,
    pub body: Option<String>,
    pub command: Option<Words>,
    pub confirm: Option<Confirm>,
    pub value: Option<Pointer>,
    pub base64: bool,
    pub errors: Errors,
}

/// A second command of Redis, without whose answer the outcome is unknown.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Confirm {
    pub command: Words,
    pub at_least: i64,
}

impl RequestSpec {
    /// The requests that can be described: the type, its placeholders, and the field of its answer.
    pub const TYPES: [(&str, &[&str], Option<&str>); 7] = [
        ("read", &["key"], Some("value")),
        ("write", &["key", "value"], None),
        ("cas", &["key", "from", "to"], None),
        ("delete", &["key"], None),
        ("add", &["element", "delta"], None),
        ("generate", &[], Some("id")),
        ("echo", &["echo"], Some("echo")),
    ];
}
