//! The content of a history file.

use serde_json::Value;

use crate::{Event, Format, Lines, Numbering, Reading};

/// The content of a history file: its events, and whether its last line is incomplete.
#[derive(Debug, Default)]
pub struct Recorded {
    /// All complete events, in order.
    pub events: Vec<Event>,
    /// The format of the file.
    pub format: Format,
    /// The lines of the events, for messages.
    pub lines: Lines,
    /// The numbers by which a person finds the events in the file.
    pub numbering: Numbering,
    /// The fields that were used and ignored, and the records that were dropped.
    pub reading: Reading,
    /// Whether the last line is incomplete, because the writer was killed while writing it. All complete
    /// events are in `events`. Only for [`Format::Jsonl`].
    pub torn_tail: bool,
    /// Whether each record has a call and a return. Then the order of the file means nothing.
    pub has_whole_operations: bool,
    /// The value that the file shows for a key that was never written, if that is not nil. Go writes the empty string.
    pub initial: Option<Value>,
    /// What was repaired while reading, for the user.
    pub notices: Vec<String>,
}

impl Recorded {
    /// The number of events that each record of the file has given: 2 for whole operations, and otherwise 1.
    pub fn events_per_record(&self) -> u64 {
        1 + u64::from(self.has_whole_operations)
    }

    /// Adds an event with its line.
    pub(crate) fn push(&mut self, event: Event, line: u64) {
        self.lines.note(self.events.len() as u64, line);
        self.events.push(event);
    }
}
