//! The content of a history file.

use serde_json::Value;

use crate::{Event, EventLineNumbers, EventNumbering, Format, ImportReport};

/// The content of a history file: its events, and whether its last line is incomplete.
#[derive(Debug, Default)]
pub struct LoadedHistory {
    /// All complete events, in order.
    pub events: Vec<Event>,
    /// The format of the file.
    pub format: Format,
    /// The events' line numbers, for use in messages.
    pub lines: EventLineNumbers,
    /// The numbers that identify the events in the source file.
    pub numbering: EventNumbering,
    /// The fields that were used and ignored, and the records that were dropped.
    pub reading: ImportReport,
    /// Whether the last line is incomplete, because the writer was killed while writing it. All complete
    /// events are in `events`. Only for [`Format::Jsonl`].
    pub torn_tail: bool,
    /// Whether each record has both a call and a return, in which case the order of records is irrelevant.
    pub has_whole_operations: bool,
    /// Whether two operations of one client are concurrent if they touch, as they are in Porcupine.
    pub has_closed_intervals: bool,
    /// The value that the file uses for unwritten keys, if it is not nil. Go uses the empty string.
    pub initial: Option<Value>,
    /// User-facing notices about the repairs made during import.
    pub notices: Vec<String>,
}

impl LoadedHistory {
    /// Returns the number of events per record: 2 for complete operations, and 1 otherwise.
    pub fn events_per_record(&self) -> u64 {
        1 + u64::from(self.has_whole_operations)
    }

    /// Adds an event with its line.
    pub(crate) fn push(&mut self, event: Event, line: u64) {
        self.lines.note(self.events.len() as u64, line);
        self.events.push(event);
    }
}
