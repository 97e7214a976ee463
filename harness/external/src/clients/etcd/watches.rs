//! Changes with their revisions, compactions, and watches. The gateway sends one line of JSON for each message of a watch.

use std::io;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use ordalia_node::{ErrorCode, ErrorReply, Key, Value};
use ordalia_vocabulary::revisions::{
    KeyChangeKind, RevisionRequest, RevisionResponse, WatchEvent, WatchRequest, WatchResponse,
};
use serde_json::json;
use tokio::time::{Instant, timeout_at};

use super::{Etcd, Failure, name, number, put, refusal, revision, stored};
use crate::clients::http::BodyLines;
use crate::error::malformed;
use crate::excerpt;

/// A message of a watch.
pub(super) enum Message {
    Created,
    Events(Vec<Value>),
    /// All changes up to this revision have been reported.
    Progress(u64),
    /// The server has ended the watch.
    Ended(ErrorReply),
}

/// The messages of a watch, as they arrive.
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
            RevisionRequest::WatchChanges(watch) => self.listen(&watch).await,
            RevisionRequest::Compact { revision } => {
                // A physical compaction returns only after the changes have been removed from the database.
                self.ask("/v3/kv/compaction", &json!({"revision": revision, "physical": true})).await?;
                Ok(RevisionResponse::CompactOk)
            }
        }
    }

    async fn change(&mut self, txn: &[(KeyChangeKind, Key, Value)]) -> Result<RevisionResponse, Failure> {
        let step = |(action, key, value): &(KeyChangeKind, Key, Value)| match action {
            KeyChangeKind::Put => json!({"requestPut": put(key, value)}),
            KeyChangeKind::Delete => json!({"requestDeleteRange": {"key": name(key)}}),
        };
        let answer =
            self.ask("/v3/kv/txn", &json!({"success": Vec::from_iter(txn.iter().map(step))})).await?;
        let has_changed = |(at, step): (usize, &(KeyChangeKind, Key, Value))| {
            step.0 == KeyChangeKind::Put
                || answer["responses"][at]["response_delete_range"].get("deleted").is_some()
        };
        // Otherwise the revision in the reply belongs to an earlier change.
        if !txn.iter().enumerate().any(has_changed) {
            return Err(Failure::Refused(ErrorReply::new(ErrorCode::KeyDoesNotExist, "no such key")));
        }
        Ok(RevisionResponse::ChangeOk { revision: revision(&answer)? })
    }

    /// Sets a watch with this request to create one.
    pub(super) async fn open_watch(&mut self, create: &Value, asks_progress: bool) -> Result<Watch, Failure> {
        // Only the end of its connection ends a watch.
        self.is_spent = true;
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
                // It can come first, and is not yet about this watch.
                Message::Progress(_) => {}
            }
        }
    }

    /// What a watch has reported counts, however it ends. It fails only if it was not set, or was ended without a report.
    async fn listen(&mut self, request: &WatchRequest) -> Result<RevisionResponse, Failure> {
        let mut watch = self.open_watch(&creation(request), request.asks_progress).await?;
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

/// The request that creates a watch.
fn creation(request: &WatchRequest) -> Value {
    let mut create =
        json!({"key": name(&request.key), "start_revision": request.from.unwrap_or(0), "prev_kv": true});
    if request.is_prefix {
        // No text has this byte, so the range has all keys with the prefix.
        create["range_end"] = BASE64_STANDARD.encode([request.key.0.as_bytes(), &[0xff]].concat()).into();
    }
    create
}

fn message(line: &str) -> io::Result<Message> {
    let wrong = || malformed(format!("expected a watch message, found {}", excerpt(line)));
    let message: Value = serde_json::from_str(line).map_err(|_| wrong())?;
    let result = match (message.get("result"), &message["error"]) {
        (Some(result), _) => result,
        (None, Value::Null) => return Err(wrong()),
        // An error within a stream is an object, and one before it is a text.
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
        value: is_put.then(|| stored(pair)).transpose()?,
        prev: event.get("prev_kv").map(stored).transpose()?,
        created: is_put.then(|| pair["create_revision"] == pair["mod_revision"]),
    })
}
