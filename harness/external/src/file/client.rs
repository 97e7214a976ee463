//! The `[client]`, `[errors]` and `[requests.NAME]` tables.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::{Pointer, Words};
use crate::clients::Protocol;

#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct ClientSpec {
    /// The protocol that clients use to send requests.
    pub protocol: Protocol,
    /// The request types that the client program supports.
    pub operations: Option<Vec<String>>,
    /// Additional headers to send with every HTTP request. A value may contain the placeholder of a secret.
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    /// The client program to run when the protocol is `exec`.
    pub command: Option<Words>,
    /// Whether a Maelstrom program communicates over standard input and output.
    #[serde(default)]
    pub stdio: bool,
    /// Whether to use local reads, which are fast but may be stale.
    #[serde(default)]
    pub local_reads: bool,
    /// Whether a lock holder trusts the lock service instead of verifying that it still holds the lock.
    #[serde(default)]
    pub unfenced_locks: bool,
    /// Whether a node may reject requests that another node would serve. Defaults to true if the file defines
    /// `[leader]`.
    pub followers_refuse: Option<bool>,
    pub user: Option<String>,
    pub password: Option<Secret>,
    /// The bearer token for HTTP requests.
    pub token: Option<Secret>,
    #[cfg_attr(not(any(feature = "postgres", feature = "mysql")), expect(dead_code))]
    pub database: Option<String>,
    pub tls: Option<TlsSpec>,
}

/// The source of a secret. Secrets cannot be written inline, because target files are shared and committed.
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

/// The `[client.tls]` table. All files must be in PEM format.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct TlsSpec {
    pub ca: String,
    pub certificate: Option<String>,
    pub key: Option<String>,
    pub server_name: Option<String>,
}

/// Classifies error responses by their meaning.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Errors {
    /// Responses that mean the outcome is indeterminate. This list takes precedence over the other lists.
    pub unknown: Vec<Pattern>,
    /// Responses that redirect the client to another node.
    pub redirect: Vec<Pattern>,
    /// Responses that mean the key does not exist.
    pub absent: Vec<Pattern>,
    /// Responses that mean a cas found a different value, or another client holds the lock.
    pub mismatch: Vec<Pattern>,
    /// Responses that mean the request was aborted because it conflicted with another transaction.
    pub conflict: Vec<Pattern>,
    /// Responses that mean the request did not take effect and never will.
    pub definite: Vec<Pattern>,
    /// A JSON pointer to the destination node in a redirect response.
    pub leader: Option<Pointer>,
}

#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected a status such as 404, or a substring of the response")]
pub(crate) enum Pattern {
    /// An HTTP status code or a Redis integer reply.
    Number(i64),
    Text(String),
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub(crate) struct RequestSpec {
    /// The HTTP method.
    pub method: Option<String>,
    /// The HTTP path, which may contain placeholders such as `{key}`.
    pub path: Option<String>,
    /// The HTTP request body, which may contain placeholders such as `{value}`.
    pub body: Option<String>,
    /// The Redis command.
    pub command: Option<Words>,
    pub confirm: Option<Confirm>,
    /// A JSON pointer to the result in the response. Defaults to the whole response.
    pub value: Option<Pointer>,
    /// A JSON pointer to the key's version in a read response. A cas request sends this value as `{version}`.
    pub version: Option<Pointer>,
    /// Whether the result is base64-encoded.
    pub base64: bool,
    /// Like `[errors]`, but applies only to this request.
    pub errors: Errors,
}

/// A second Redis command that confirms the first. Without this confirmation, the outcome is indeterminate.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct Confirm {
    pub command: Words,
    pub at_least: i64,
}

impl ClientSpec {
    /// Returns whether the file configures a user, a password, a token or TLS.
    pub fn has_credentials(&self) -> bool {
        self.user.is_some() || self.password.is_some() || self.token.is_some() || self.tls.is_some()
    }
}

impl RequestSpec {
    /// The requests that a target file can define, each with its type, its placeholders and its response
    /// field.
    pub const TYPES: [(&str, &[&str], Option<&str>); 11] = [
        ("read", &["key"], Some("value")),
        ("write", &["key", "value"], None),
        ("cas", &["key", "from", "to"], None),
        ("delete", &["key"], None),
        ("scan", &["start_key", "end_key"], Some("rows")),
        ("txn", &["txn"], Some("txn")),
        ("add", &["element", "delta"], None),
        ("generate", &[], Some("id")),
        ("echo", &["echo"], Some("echo")),
        ("acquire", &["key", "owner"], Some("token")),
        ("release", &["key", "owner", "token"], None),
    ];

    /// Returns whether the path, the body or the command contains this placeholder.
    pub fn sends(&self, placeholder: &str) -> bool {
        let words = self.command.iter().flat_map(|command| &command.0);
        let texts = self.path.iter().chain(&self.body).chain(words);
        texts.flat_map(|text| crate::template::placeholders(text)).any(|(name, _)| name == placeholder)
    }
}
