//! Writes `trace.jsonl`, from which the report renders the space–time diagram.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::Instant;

use ordalia_node::{NodeId, Value};
use ordalia_store::record::{TraceEvent, TraceEventKind};

use crate::{excerpt, plain};

/// The maximum number of trace entries (about 30 MB).
const MAX_EVENTS: u64 = 200_000;

pub(super) struct Trace {
    /// `None` once the trace is full or closed, or a write has failed. The verdict does not depend on the trace.
    file: Option<BufWriter<File>>,
    started_at: Instant,
    events: u64,
}

/// Formats a message body as its type followed by its fields, truncated to one line.
pub(super) fn summary(body: &Value) -> String {
    let fields = body.as_object().into_iter().flatten().filter(|(name, _)| *name != "type");
    let fields: Vec<String> = fields.map(|(name, value)| format!("{name}: {value}")).collect();
    excerpt(&format!("{} {{ {} }}", plain(&body["type"]), fields.join(", ")))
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
