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
    /// Whether the holder of a lock believes the lock service, and does not check that it still has the lock.
    #[serde(default)]
    pub unfenced_locks: bool,
    /// Whether a node may refuse requests that another one serves. By default it may if the file has `[leader]`.
    pub followers_refuse: Option<bool>,
    pub user: Option<String>,
    pub password: Option<Secret>,
    /// The bearer token of HTTP.
    pub token: Option<Secret>,
    #[cfg_attr(not(any(feature = "postgres", feature = "mysql")), expect(dead_code))]
    pub database: Option<String>,
    pub tls: Option<TlsSpec>,
}

/// Where a password or a token comes from. It cannot be written in the target file, which runs store and show.
#[derive(Debug, Deserialize)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = r#"expected { env = "NAME" } or { file = "PATH" }; the secret itself must not be in this file"#
)]
pub(crate) enum Secret {
    Env { env: String },
    File { file: String },
}

/// The table `[client.tls]`. The files are in PEM format.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TlsSpec {
    pub ca: String,
    pub certificate: Option<String>,
    pub key: Option<String>,
    pub server_name: Option<String>,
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
    /// Where the answer of a read has the version of the key, which a cas sends as `{version}`.
    pub version: Option<Pointer>,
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

impl ClientSpec {
    /// Whether the file gives a user, a password, a token or TLS.
    pub fn has_credentials(&self) -> bool {
        self.user.is_some() || self.password.is_some() || self.token.is_some() || self.tls.is_some()
    }

    /// Says which cargo feature the protocol needs, if this program was built without it.
    pub fn missing_feature(&self) -> Option<String> {
        let feature = match self.protocol {
            Protocol::Postgres if cfg!(not(feature = "postgres")) => "postgres",
            Protocol::Mysql if cfg!(not(feature = "mysql")) => "mysql",
            _ => return None,
        };
        Some(format!(
            "this program was built without the client for {feature}; build it with: cargo build --release --features {feature}"
        ))
    }
}

impl RequestSpec {
    /// The requests that can be described: the type, its placeholders, and the field of its answer.
    pub const TYPES: [(&str, &[&str], Option<&str>); 10] = [
        ("read", &["key"], Some("value")),
        ("write", &["key", "value"], None),
        ("cas", &["key", "from", "to"], None),
        ("delete", &["key"], None),
        ("scan", &["start_key", "end_key"], Some("rows")),
        ("add", &["element", "delta"], None),
        ("generate", &[], Some("id")),
        ("echo", &["echo"], Some("echo")),
        ("acquire", &["key", "owner"], Some("token")),
        ("release", &["key", "owner", "token"], None),
    ];
}
