//! The trace of a run, event by event. It is shown as a space–time diagram, and compared to find where two runs of
//! one seed differ. A search reads only its [outline](crate::Watch::outline).

use std::fmt::{self, Debug, Write};

pub use ordalia_store::record::{Happened, TraceEvent};

use crate::Watch;

/// The longest beginning of a message in an outline, in bytes.
const MAX_BEGINNING: usize = 80;

/// Keeps the events, if the trace or its outline is wanted.
#[derive(Debug, Default)]
pub(crate) struct Tracer {
    events: Option<Vec<TraceEvent>>,
    is_outline: bool,
}

impl Tracer {
    pub(crate) fn new(watch: Watch) -> Self {
        let is_kept = watch.trace || watch.outline;
        Self { events: is_kept.then(Vec::new), is_outline: watch.outline && !watch.trace }
    }

    /// Whether only the outline is kept.
    pub(crate) fn is_outline(&self) -> bool {
        self.is_outline
    }

    /// Adds an event. It is created only if the trace or its outline is kept.
    pub(crate) fn note(&mut self, at: u64, what: impl FnOnce() -> Happened) {
        if let Some(events) = &mut self.events {
            events.push(TraceEvent { at, what: what() });
        }
    }

    /// Adds an event that is not part of the outline.
    pub(crate) fn note_detail(&mut self, at: u64, what: impl FnOnce() -> Happened) {
        if !self.is_outline {
            self.note(at, what);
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

/// The `Debug` text of a value up to its first list or string, where the data of clients begins.
pub(crate) fn beginning(value: &dyn Debug) -> String {
    let mut beginning = Beginning(String::with_capacity(MAX_BEGINNING));
    // The error only ends the formatting early.
    let _ = write!(beginning, "{value:?}");
    beginning.0
}

struct Beginning(String);

impl Write for Beginning {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        if text.starts_with(['[', '"']) || self.0.len() + text.len() > MAX_BEGINNING {
            return Err(fmt::Error);
        }
        self.0.push_str(text);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_beginning_of_a_message_has_no_data() {
        assert_eq!(beginning(&Some((3, true, vec![1, 2]))), "Some((3, true, ");
        assert_eq!(beginning(&Some((3, "key"))), "Some((3, ");
    }
}
