//! The trace of a run, event by event. It is shown as a space–time diagram, and compared to find where two runs of
//! one seed differ.

pub use ordalia_store::record::{TraceEvent, TraceEventKind};

use crate::RecordingOptions;

/// Keeps the events, if the trace is wanted.
#[derive(Debug, Default)]
pub(crate) struct Tracer {
    events: Option<Vec<TraceEvent>>,
}

impl Tracer {
    pub(crate) fn new(recording: RecordingOptions) -> Self {
        Self { events: recording.trace.then(Vec::new) }
    }

    /// Adds an event. It is created only if the trace is kept.
    pub(crate) fn note(&mut self, at: u64, what: impl FnOnce() -> TraceEventKind) {
        if let Some(events) = &mut self.events {
            events.push(TraceEvent { at, what: what() });
        }
    }

    /// The events so far, if they are kept.
    pub(crate) fn events(&self) -> &[TraceEvent] {
        self.events.as_deref().unwrap_or_default()
    }

    pub(crate) fn into_events(self) -> Vec<TraceEvent> {
        self.events.unwrap_or_default()
    }
}
