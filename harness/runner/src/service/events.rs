//! Records an external service's events in the history.

use std::sync::{Arc, Mutex};

use ordalia_history::Event;
use ordalia_node::NodeEvent;
use ordalia_store::record::{NodeEventConverter, NodeEventSource};

use crate::{Recorder, lock};

/// Records an external service's events, buffering those that occur before the load starts.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServiceEvents(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    slots: NodeEventConverter,
    early: Vec<Event>,
    recorder: Option<Arc<Recorder>>,
}

impl ServiceEvents {
    /// Writes the buffered events to the history. Later events are written immediately.
    pub(crate) fn begin(&self, recorder: &Arc<Recorder>) {
        let mut state = lock(&self.0);
        state.recorder = Some(Arc::clone(recorder));
        let early = std::mem::take(&mut state.early);
        state.write(early);
    }

    /// Nanoseconds since the start of the load; 0 before it.
    pub(super) fn time_ns(&self) -> u64 {
        lock(&self.0).recorder.as_ref().map_or(0, |recorder| recorder.now_ns())
    }

    pub(super) fn record(&self, event: NodeEvent) {
        let mut state = lock(&self.0);
        let events = state.slots.events(NodeEventSource::ExternalService, event.into());
        state.write(events);
    }
}

impl State {
    fn write(&mut self, events: Vec<Event>) {
        let Some(recorder) = &self.recorder else { return self.early.extend(events) };
        // Ignore errors. If the history cannot be written, the load will fail too and report it.
        let written = events.into_iter().try_for_each(|event| recorder.record(event).map(drop));
        let _ = written.and_then(|()| recorder.flush());
    }
}
