//! Requests for the `watch` workload, which expects ZooKeeper-style persistent watches.
//!
//! An etcd watch ends when its connection closes, so this module emulates a persistent one. It remembers the events
//! that each owner has seen. Every `watch_log` request resumes the watch after the last of them, and reads until it has
//! caught up with the key's latest change.

use ordalia_node::{Key, Value};
use ordalia_vocabulary::coordination::{CoordinationResponse, Stat};
use ordalia_vocabulary::recipes::RecipeResponse;
use serde::Deserialize;
use serde_json::json;

use super::shared::WatchLog;
use super::watches::Message;
use super::{Etcd, Failure, encode_key, field, put, revision};
use crate::lock;

/// The workload writes to paths under this prefix, but identifies each watch by the last path component only.
const PARENT: &str = "/w/";

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(super) enum LogRequest {
    #[serde(rename = "SET")]
    Set {
        path: Key,
        value: Value,
    },
    WatchLog {
        key: Key,
        owner: String,
    },
}

impl LogRequest {
    pub const TYPES: &[&str] = &["SET", "watch_log"];
}

impl Etcd {
    pub(super) async fn set(&mut self, path: &Key, value: &Value) -> Result<CoordinationResponse, Failure> {
        let mut request = put(path, value);
        request["prev_kv"] = true.into();
        let response = self.request_ok("/v3/kv/put", &request).await?;
        let before = response.get("prev_kv").map(|pair| field(pair, "version")).transpose()?;
        let version = before.unwrap_or(0).saturating_add(1);
        let modified = revision(&response)?;
        let stat = Stat { version, children_version: 0, created: 0, modified, owner: None };
        Ok(CoordinationResponse::SetDone { stat })
    }

    pub(super) async fn watch_log(&mut self, key: Key, owner: String) -> Result<RecipeResponse, Failure> {
        let path = Key(format!("{PARENT}{}", key.0));
        let watcher = (key, owner);
        let range = self.request_ok("/v3/kv/range", &json!({"key": encode_key(&path)})).await?;
        let new = WatchLog { next: revision(&range)?.saturating_add(1), versions: Vec::new() };
        let mut log = lock(&self.shared.logs.0).get(&watcher).cloned().unwrap_or(new);
        let latest = range["kvs"].get(0).map(|pair| field(pair, "mod_revision")).transpose()?;
        if let Some(latest) = latest.filter(|latest| *latest >= log.next) {
            self.resume(&path, &mut log, latest).await?;
        }
        lock(&self.shared.logs.0).insert(watcher, log.clone());
        Ok(RecipeResponse::Seen { versions: log.versions })
    }

    /// Resumes the watch, and appends its events to `log` until it has reached revision `latest`.
    async fn resume(&mut self, path: &Key, log: &mut WatchLog, latest: u64) -> Result<(), Failure> {
        let create = json!({"key": encode_key(path), "start_revision": log.next});
        let mut watch = self.open_watch(&create, false).await?;
        while log.next <= latest {
            let events = match watch.next().await? {
                Message::Events(events) => events,
                Message::Ended(refusal) => return Err(Failure::Refused(refusal)),
                Message::Created | Message::Progress(_) => continue,
            };
            for event in events {
                log.versions.push(field(&event["kv"], "version")?);
                log.next = field(&event["kv"], "mod_revision")?.saturating_add(1);
            }
        }
        Ok(())
    }
}
