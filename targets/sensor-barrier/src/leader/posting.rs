//! Posts a mean to the API, with one retry.
//!
//! Posts cannot be fenced, so none is sent while the session is suspended; until suspension, no other leader
//! can exist. A post that is in flight when the leadership ends may still arrive, but its ID identifies the
//! round.

use std::time::Duration;

use ordalia_node::{HttpCallError, NodeEventKind, Value};
use serde_json::json;

use super::mean::Mean;
use crate::bugs::Bug;
use crate::sensor::{Cx, LEADER};

/// The timeout for a post.
const TIMEOUT: Duration = Duration::from_millis(500);
/// The maximum number of attempts to post one mean.
const ATTEMPTS: u32 = 2;

/// A mean that is being posted.
#[derive(Debug)]
pub(super) struct Posting {
    mean: Mean,
    epoch: u64,
    attempt: u32,
    /// The number of the pending post; `None` while no post may be sent.
    call: Option<u64>,
}

/// The mean was accepted, or all attempts failed.
#[derive(Debug)]
pub(super) struct Posted {
    pub mean: Mean,
}

impl Posting {
    /// Posts the mean, as soon as the session is live.
    pub fn begin(mean: Mean, epoch: u64, posts: &mut u64, cx: &mut Cx<'_>) -> Self {
        let mut posting = Self { mean, epoch, attempt: 1, call: None };
        posting.send(posts, cx);
        posting
    }

    /// Sends the next attempt, if it is due and allowed.
    pub fn send(&mut self, posts: &mut u64, cx: &mut Cx<'_>) {
        let may_post = cx.session.is_live() || cx.has(Bug::TwoLeaders);
        if self.call.is_some() || !may_post {
            return;
        }
        *posts += 1;
        self.call = Some(*posts);
        let value = self.value(cx);
        cx.record(LEADER, NodeEventKind::Invoke, "post", value);
        let body = json!({
            "round": self.mean.round, "mean": self.mean.mean(), "epoch": self.epoch,
            "sensor": cx.name, "id": self.id(cx),
        });
        cx.out.post(*posts, cx.config.api_url(), body, TIMEOUT);
    }

    fn id(&self, cx: &Cx<'_>) -> String {
        if cx.has(Bug::DoublePost) {
            return format!("{}-{}-{}", self.mean.round, self.epoch, self.attempt);
        }
        self.mean.id()
    }

    fn value(&self, cx: &Cx<'_>) -> Value {
        json!({
            "sensor": cx.name, "epoch": self.epoch, "round": self.mean.round, "mean": self.mean.mean(),
            "values": self.mean.readings(), "attempt": self.attempt,
        })
    }

    /// Processes the response. The API guarantees that nothing was recorded if it returns an error.
    pub fn on_http_reply(
        &mut self,
        call: u64,
        outcome: &Result<u16, HttpCallError>,
        posts: &mut u64,
        cx: &mut Cx<'_>,
    ) -> Option<Posted> {
        // Ignore the response to any post other than the current attempt.
        if self.call != Some(call) {
            return None;
        }

        // Record the outcome of the attempt in the history.
        let mut value = self.value(cx);
        let is_accepted = matches!(outcome, Ok(200..=299));
        match outcome {
            Ok(status) => {
                value["status"] = Value::from(*status);
                if is_accepted {
                    cx.record(LEADER, NodeEventKind::Ok, "post", value);
                } else {
                    let text = format!("the API answered {status}");
                    cx.record_error(LEADER, NodeEventKind::Fail, "post", value, "status", &text);
                }
            }
            Err(error) => {
                let kind = if error.definite { NodeEventKind::Fail } else { NodeEventKind::Info };
                cx.record_error(LEADER, kind, "post", value, "no-answer", &error.text);
            }
        }

        // A retry is safe even if the first post was recorded, because both have the same id. After the last attempt
        // the leader continues, whatever the outcome was.
        if !is_accepted && self.attempt < ATTEMPTS {
            self.attempt += 1;
            self.call = None;
            self.send(posts, cx);
            return None;
        }
        Some(Posted { mean: self.mean.clone() })
    }

    /// Records the pending post in the history when the leadership ends.
    pub fn abandon(&self, cx: &mut Cx<'_>) {
        if self.call.is_some() {
            let value = self.value(cx);
            cx.record_error(
                LEADER,
                NodeEventKind::Info,
                "post",
                value,
                "deposed",
                "the leadership ended before the answer",
            );
        }
    }
}
