//! Requests that deal in revisions: changes, compactions and watches. The gateway streams each watch message as one
//! line of JSON.

use std::io;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use ordalia_node::{ErrorCode, ErrorReply, Key, Value};
use ordalia_vocabulary::revisions::{
    KeyChangeKind, RevisionRequest, RevisionResponse, WatchEvent, WatchRequest, WatchResponse,
};
use serde_json::json;
use tokio::time::{Instant, timeout_at};

use super::{Etcd, Failure, decode_value, encode_key, number, put, refusal, revision};
use crate::clients::http::BodyLines;
use crate::error::malformed;
use crate::excerpt;

/// A message in a watch stream.
pub(super) enum Message {
    Created,
    Events(Vec<Value>),
    /// All changes up to this revision have been reported.
    Progress(u64),
    /// The server has canceled the watch.
    Ended(ErrorReply),
}

/// An open watch stream.
pub(super) struct Watch(BodyLines);

impl Watch {
    pub async fn next(&mut self) -> io::Result<Message> {
        message(&self.0.next().await?.ok_or_else(|| io::Error::other("the watch has ended"))?)
    }
}

impl Etcd {
    pub(super) async fn serve_revisions(
        &mut self,
        request: RevisionRequest,
    ) -> Result<RevisionResponse, Failure> {
        match request {
            RevisionRequest::Change { txn } => self.change(&txn).await,
            RevisionRequest::WatchChanges(watch) => self.watch_changes(&watch).await,
            RevisionRequest::Compact { revision } => {
                // A physical compaction returns only after the changes have been removed from the database.
                self.request_ok("/v3/kv/compaction", &json!({"revision": revision, "physical": true}))
                    .await?;
                Ok(RevisionResponse::CompactOk)
            }
        }
    }

    async fn change(&mut self, txn: &[(KeyChangeKind, Key, Value)]) -> Result<RevisionResponse, Failure> {
        let step = |(action, key, value): &(KeyChangeKind, Key, Value)| match action {
            KeyChangeKind::Put => json!({"requestPut": put(key, value)}),
            KeyChangeKind::Delete => json!({"requestDeleteRange": {"key": encode_key(key)}}),
        };
        let response =
            self.request_ok("/v3/kv/txn", &json!({"success": Vec::from_iter(txn.iter().map(step))})).await?;
        let has_changed = |(at, step): (usize, &(KeyChangeKind, Key, Value))| {
            step.0 == KeyChangeKind::Put
                || response["responses"][at]["response_delete_range"].get("deleted").is_some()
        };
        // Report a missing key if nothing changed, because the response's revision then belongs to an earlier change.
        if !txn.iter().enumerate().any(has_changed) {
            return Err(Failure::Refused(ErrorReply::new(ErrorCode::KeyDoesNotExist, "no such key")));
        }
        Ok(RevisionResponse::ChangeOk { revision: revision(&response)? })
    }

    /// Opens a watch and waits until the server confirms it. `create` is the body of the create request.
    pub(super) async fn open_watch(&mut self, create: &Value, asks_progress: bool) -> Result<Watch, Failure> {
        // Do not reuse this connection, because closing it is the only way to cancel the watch.
        self.is_retired = true;
        let progress = if asks_progress { r#"{"progress_request":{}}"# } else { "" };
        let body = format!("{}{progress}", json!({"create_request": create}));
        let mut watch = Watch(self.http.post_for_lines("/v3/watch", body).await?);
        loop {
            match watch.next().await? {
                Message::Created => return Ok(watch),
                Message::Ended(refusal) => return Err(Failure::Refused(refusal)),
                Message::Events(_) => {
                    return Err(malformed("a watch reported events before it was created").into());
                }
                // Ignore a progress notification that arrives before the watch exists, since it does not cover the
                // watch.
                Message::Progress(_) => {}
            }
        }
    }

    /// Watches for the requested duration and returns everything received, even if the stream ends early. The request
    /// is rejected if the server cancels the watch before it has reported anything.
    async fn watch_changes(&mut self, request: &WatchRequest) -> Result<RevisionResponse, Failure> {
        let mut watch = self.open_watch(&create_request(request), request.asks_progress).await?;
        let end = Instant::now() + Duration::from_millis(request.for_ms);
        let mut responses = Vec::new();
        while let Ok(Ok(Some(line))) = timeout_at(end, watch.0.next()).await {
            responses.push(match message(&line)? {
                Message::Events(events) => {
                    WatchResponse::Events(events.iter().map(event).collect::<io::Result<_>>()?)
                }
                Message::Progress(revision) => WatchResponse::Progress(revision),
                Message::Created => return Err(malformed("the watch was set twice").into()),
                Message::Ended(refusal) if responses.is_empty() => return Err(Failure::Refused(refusal)),
                Message::Ended(_) => break,
            });
        }
        Ok(RevisionResponse::WatchChangesOk { responses })
    }
}

/// Builds the body of a watch's create request.
fn create_request(request: &WatchRequest) -> Value {
    let mut create = json!({"key": encode_key(&request.key), "start_revision": request.from.unwrap_or(0), "prev_kv": true});
    if request.is_prefix {
        // 0xff never occurs in UTF-8, so this range covers every key with the prefix.
        create["range_end"] = BASE64_STANDARD.encode([request.key.0.as_bytes(), &[0xff]].concat()).into();
    }
    create
}

fn message(line: &str) -> io::Result<Message> {
    let invalid = || malformed(format!("expected a watch message, found {}", excerpt(line)));
    let message: Value = serde_json::from_str(line).map_err(|_| invalid())?;
    let result = match (message.get("result"), &message["error"]) {
        (Some(result), _) => result,
        (None, Value::Null) => return Err(invalid()),
        // An error is an object once the stream has started, and a string before that.
        (None, Value::Object(error)) => {
            return Ok(Message::Ended(ErrorReply::new(ErrorCode::Crash, json!(error).to_string())));
        }
        (None, _) => return Ok(Message::Ended(refusal(500, &message))),
    };
    Ok(if let Some(revision) = number(&result["compact_revision"]) {
        let why = format!("the changes before revision {revision} are compacted");
        Message::Ended(ErrorReply::new(ErrorCode::PreconditionFailed, why))
    } else if result["canceled"] == true {
        Message::Ended(ErrorReply::new(ErrorCode::Crash, format!("canceled: {}", result["cancel_reason"])))
    } else if result["created"] == true {
        Message::Created
    } else if let Some(events) = result["events"].as_array() {
        Message::Events(events.clone())
    } else {
        Message::Progress(revision(result)?)
    })
}

fn event(event: &Value) -> io::Result<WatchEvent> {
    let pair = &event["kv"];
    let key =
        pair["key"].as_str().and_then(|text| String::from_utf8(BASE64_STANDARD.decode(text).ok()?).ok());
    let (key, revision) = key
        .zip(number(&pair["mod_revision"]))
        .ok_or_else(|| malformed(format!("the event lacks its key or its revision: {event}")))?;
    let is_put = event["type"] != "DELETE";
    Ok(WatchEvent {
        revision,
        key: Key(key),
        action: if is_put { KeyChangeKind::Put } else { KeyChangeKind::Delete },
        value: is_put.then(|| decode_value(pair)).transpose()?,
        prev: event.get("prev_kv").map(decode_value).transpose()?,
        created: is_put.then(|| pair["create_revision"] == pair["mod_revision"]),
    })
}
