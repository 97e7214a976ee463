//! The tables `[client]`, `[errors]` and `[requests.NAME]`.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::{Pointer, Words};

#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct ClientSpec {
    /// The protocol of the requests.
    pub protocol: Protocol,
    /// The types of request that a client program understands.
    pub operations: Option<Vec<String>>,
    /// Further headers of each HTTP request.
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    /// The client program of the protocol `exec`.
    pub command: Option<Words>,
    /// Whether a Maelstrom program uses its standard input and output.
    #[serde(default)]
    pub stdio: bool,
    /// Whether reads are fast and may be stale.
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
#[cfg_attr(test, derive(schemars::JsonSchema))]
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
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct TlsSpec {
    pub ca: String,
    pub certificate: Option<String>,
    pub key: Option<String>,
    pub server_name: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Errors {
    /// The outcome is unknown, even if a later list has the answer too.
    pub unknown: Vec<Pattern>,
    /// Another node must be asked.
    pub redirect: Vec<Pattern>,
    /// There is no such key.
    pub absent: Vec<Pattern>,
    /// A cas has found another value, or another client holds the lock.
    pub mismatch: Vec<Pattern>,
    /// Nothing has happened, and nothing will.
    pub definite: Vec<Pattern>,
    /// Where a redirect has the node to ask.
    pub leader: Option<Pointer>,
}

#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected a status such as 404, or a text that the answer contains")]
pub(crate) enum Pattern {
    /// An HTTP status, or an integer reply of Redis.
    Number(i64),
    Text(String),
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub(crate) struct RequestSpec {
    /// The method of HTTP.
    pub method: Option<String>,
    /// The path of HTTP, with placeholders such as `{key}`.
    pub path: Option<String>,
    /// The body of HTTP, with placeholders such as `{value}`.
    pub body: Option<String>,
    /// The command of Redis.
    pub command: Option<Words>,
    pub confirm: Option<Confirm>,
    /// Where the answer has the result. The default is the whole answer.
    pub value: Option<Pointer>,
    /// Where the answer of a read has the version of the key, which a cas sends as `{version}`.
    pub version: Option<Pointer>,
    /// Whether the result is encoded.
    pub base64: bool,
    /// As `[errors]`, for this request only.
    pub errors: Errors,
}

/// A second command of Redis, without whose answer the outcome is unknown.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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
