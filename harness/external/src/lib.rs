//! Runs any program as a target. A TOML target file describes how to start its nodes and how clients talk to them.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! | | |
//! |---|---|
//! | `file/` | the target file format and its validation |
//! | `compose/` | Compose files as target files |
//! | `built_in.rs` | target files embedded in the binary, with their supporting programs |
//! | `system.rs` | a target file as a catalog entry; `samples.rs` defines the requests that `target check` sends |
//! | `target/`, `deployment.rs`, `probe.rs` | a target file instantiated for one run: commands, addresses, readiness |
//! | `fingerprint.rs`, `test_rules.rs` | what shows that a system has changed, or that its test has become weaker |
//! | `clients/` | the client protocols, each described by a `ProtocolSpec` |
//! | `programs/` | workloads, models and checkers implemented as external programs |
//! | `access/` | users, passwords, TLS, and the initial login check |
//! | `stdio/` | the network and services for Maelstrom programs |
//! | `sink.rs` | an HTTP service backed by Redis |
//!
//! The format is documented in `harness/docs/reference/target-file.md`.

mod access;
mod big_integers;
mod built_in;
mod clients;
mod compose;
mod deployment;
mod error;
mod file;
mod fingerprint;
mod lines;
mod probe;
mod process;
pub mod programs;
mod samples;
mod sink;
mod socket;
mod stdio;
mod system;
mod target;
mod template;
mod test_rules;
mod triggers;

use ordalia_runner::lock;

pub use built_in::BuiltInFile;
pub use clients::zookeeper;
pub use compose::{StarterSection, add_section};
pub use sink::{behind_redis, behind_redis_at};
pub use system::{from_built_in, load};

/// The file that `ordalia target new` writes.
pub const TEMPLATE: &str = include_str!("../template.toml");

/// The JSON Schema of a target file, for editors.
pub const SCHEMA: &str = include_str!("../target.schema.json");

/// Truncates a program's output to a single line of 200 characters, for use in messages.
fn excerpt(text: &str) -> String {
    let mut chars = text.trim().chars().map(|c| if c.is_whitespace() { ' ' } else { c });
    let shown: String = chars.by_ref().take(200).collect();
    shown + chars.next().map_or("", |_| "…")
}

/// Formats a value as JSON, except that strings are not quoted.
fn plain(value: &serde_json::Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
