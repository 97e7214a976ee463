//! Writes `trace.jsonl`, from which the report renders the space–time diagram.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::Instant;

use ordalia_node::{NodeId, Value};
use ordalia_store::record::{Redactor, TraceEvent, TraceEventKind};

use crate::{excerpt, plain};

/// The maximum number of trace entries (about 30 MB).
const MAX_EVENTS: u64 = 200_000;

pub(super) struct Trace {
    /// `None` once the trace is full or closed, or a write has failed. The verdict does not depend on the trace.
    file: Option<BufWriter<File>>,
    started_at: Instant,
    events: u64,
}

/// What the trace shows of messages.
pub(crate) struct TraceDetail {
    pub redactor: Redactor,
    /// Whether it shows the fields of the messages that nodes send to their peers and to services.
    pub shows_payloads: bool,
}

impl TraceDetail {
    /// Formats a client's request or its response as its type followed by its fields, truncated to one line.
    pub(super) fn of_operation(&self, body: &Value) -> String {
        let fields = body.as_object().into_iter().flatten().filter(|(name, _)| *name != "type");
        let fields: Vec<String> = fields.map(|(name, value)| format!("{name}: {value}")).collect();
        self.line(format!("{} {{ {} }}", plain(&body["type"]), fields.join(", ")))
    }

    /// Formats any other message.
    pub(super) fn of_message(&self, body: &Value) -> String {
        if self.shows_payloads { self.of_operation(body) } else { self.line(plain(&body["type"])) }
    }

    pub(super) fn line(&self, text: String) -> String {
        excerpt(&self.redactor.redact(text))
    }
}

impl Trace {
    pub fn create(path: &Path) -> io::Result<Self> {
        Ok(Self { file: Some(BufWriter::new(File::create(path)?)), started_at: Instant::now(), events: 0 })
    }

    pub fn add(&mut self, what: impl FnOnce() -> TraceEventKind) {
        let Some(file) = &mut self.file else { return };
        self.events += 1;
        let is_full = self.events == MAX_EVENTS;
        let last = || TraceEventKind::Traced {
            term: None,
            node: NodeId::new(1),
            event: "trace-full".to_owned(),
            detail: "later events are omitted".to_owned(),
        };
        let event = TraceEvent {
            at: self.started_at.elapsed().as_nanos() as u64,
            what: if is_full { last() } else { what() },
        };
        if serde_json::to_writer(&mut *file, &event).is_err() || writeln!(file).is_err() || is_full {
            self.close();
        }
    }

    pub fn close(&mut self) {
        self.file = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fields_of_a_message_are_shown_only_on_request_and_without_secrets() {
        let body = serde_json::json!({"type": "login", "password": "hunter2"});
        let shown = |shows_payloads| {
            TraceDetail { redactor: Redactor::new(["hunter2"]), shows_payloads }.of_message(&body)
        };
        assert_eq!([false, true].map(shown), ["login", r#"login { password: "***" }"#]);
    }
}
