//! Increments the shared counter exactly once per barrier pass.
//!
//! A single `multi` creates a marker znode for this sensor and round (`/rounds/R/p-nN`) and writes the counter's
//! new value. If an earlier session counted the pass but the response was lost, the marker already exists, so the
//! retry fails instead of counting the pass twice. When several sensors read the same counter value, one succeeds
//! and the rest retry with randomized exponential backoff.

use std::time::Duration;

use ordalia_coordination::client::{CallId, SessionEvent};
use ordalia_node::{ErrorCode, ErrorReply, NodeEventKind, Value};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, CreateMode, WriteOp};
use rand::RngExt;
use serde_json::json;

use super::participant::failure_kind;
use super::{Cx, ROUND, Timer};
use crate::bugs::Bug;
use crate::paths;

/// The maximum backoff before the first retry, in ms. It doubles with each retry.
const INITIAL_BACKOFF_MS: u64 = 4;
/// The cap on the backoff, in ms.
const MAX_BACKOFF_MS: u64 = 500;

#[derive(Debug)]
enum Step {
    Reading(CallId),
    Writing(CallId, u64),
    /// Backing off before the next attempt.
    Backoff,
}

/// An in-progress increment for one round.
#[derive(Debug)]
pub(super) struct Increment {
    round: u64,
    attempts: u32,
    step: Step,
}

/// The outcome of counting a pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IncrementOutcome {
    /// The pass has been counted, or can no longer be counted.
    Settled,
    /// The pass may not have been counted, so the increment must be retried.
    Unknown,
}

impl Increment {
    /// Starts counting the pass for a round.
    pub fn begin(round: u64, cx: &mut Cx<'_>) -> Self {
        cx.record(ROUND, NodeEventKind::Invoke, "increment", json!({"sensor": cx.name, "round": round}));
        Self { round, attempts: 0, step: read(cx) }
    }

    pub fn round(&self) -> u64 {
        self.round
    }

    /// Retries after the backoff delay.
    pub fn retry(&mut self, cx: &mut Cx<'_>) {
        if matches!(self.step, Step::Backoff) {
            self.step = read(cx);
        }
    }

    /// Processes a session event.
    pub fn on(&mut self, event: &SessionEvent, cx: &mut Cx<'_>) -> Option<IncrementOutcome> {
        match self.step {
            Step::Backoff => None,
            Step::Reading(call) => match event.response_to(Some(call))? {
                Ok(CoordinationResponse::Got { value, stat }) => self.add(value, stat.version, cx),
                Ok(_) => {
                    self.end(NodeEventKind::Fail, "crash", "unexpected answer", IncrementOutcome::Settled, cx)
                }
                // This attempt wrote nothing. If the session has ended, the next session will retry.
                Err(error) => {
                    let outcome = match error.code {
                        ErrorCode::KeyDoesNotExist => IncrementOutcome::Settled,
                        _ => IncrementOutcome::Unknown,
                    };
                    self.end(NodeEventKind::Fail, error.code.name(), &error.text, outcome, cx)
                }
            },
            Step::Writing(call, total) => match event.response_to(Some(call))? {
                Ok(_) => {
                    let value = json!({"sensor": cx.name, "round": self.round, "total": total});
                    cx.record(ROUND, NodeEventKind::Ok, "increment", value);
                    Some(IncrementOutcome::Settled)
                }
                Err(error) => self.on_error(error, cx),
            },
        }
    }

    fn add(&mut self, value: &Value, version: u64, cx: &mut Cx<'_>) -> Option<IncrementOutcome> {
        let Some(total) = value.as_u64().and_then(|value| value.checked_add(1)) else {
            let text = format!("the counter is not an integer that can be incremented: {value}");
            return self.end(NodeEventKind::Fail, "malformed", &text, IncrementOutcome::Settled, cx);
        };
        let path = paths::COUNTER.to_owned();
        let value = json!(total);
        let request = if cx.has(Bug::LostIncrement) {
            CoordinationRequest::Set { path, value, version: None, session: None, seq: None }
        } else {
            // Creating the marker fails if this pass was already counted, and setting the counter fails if another
            // sensor has changed it since the read. Either way, the `multi` has no effect.
            let marker = WriteOp::Create {
                path: paths::pass(self.round, cx.name),
                value: json!(total),
                mode: CreateMode::Persistent,
            };
            let set = WriteOp::Set { path, value, version: Some(version) };
            CoordinationRequest::Multi { ops: vec![marker, set], session: None, seq: None }
        };
        self.step = Step::Writing(cx.session.ask(request), total);
        None
    }

    fn on_error(&mut self, error: &ErrorReply, cx: &mut Cx<'_>) -> Option<IncrementOutcome> {
        let code = error.code.name();
        let text = error.text.as_str();
        match error.code {
            // Another sensor updated the counter first.
            ErrorCode::PreconditionFailed => {
                let bound = INITIAL_BACKOFF_MS.saturating_mul(1 << self.attempts.min(10)).min(MAX_BACKOFF_MS);
                self.attempts = self.attempts.saturating_add(1);
                let backoff = Duration::from_micros(cx.env.rng().random_range(0..=bound * 1000));
                cx.set_timer(Timer::Count, backoff);
                self.step = Step::Backoff;
                None
            }
            // Either an earlier session counted this pass, or the round has been deleted along with its markers.
            ErrorCode::KeyAlreadyExists | ErrorCode::KeyDoesNotExist => {
                self.end(NodeEventKind::Fail, code, text, IncrementOutcome::Settled, cx)
            }
            _ => self.end(failure_kind(error), code, text, IncrementOutcome::Unknown, cx),
        }
    }

    fn end(
        &self,
        kind: NodeEventKind,
        code: &str,
        text: &str,
        outcome: IncrementOutcome,
        cx: &mut Cx<'_>,
    ) -> Option<IncrementOutcome> {
        cx.record_error(
            ROUND,
            kind,
            "increment",
            json!({"sensor": cx.name, "round": self.round}),
            code,
            text,
        );
        Some(outcome)
    }

    /// Abandons the increment because the session ended during a backoff.
    pub fn abandon(&self, cx: &mut Cx<'_>) {
        let code = "session-expired";
        let text = "the session ended between two attempts";
        self.end(NodeEventKind::Fail, code, text, IncrementOutcome::Unknown, cx);
    }
}

fn read(cx: &mut Cx<'_>) -> Step {
    let path = paths::COUNTER.to_owned();
    Step::Reading(cx.session.ask(CoordinationRequest::Get { path, watch: None, session: None }))
}
