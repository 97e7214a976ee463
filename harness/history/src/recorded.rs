//! The content of a history file.

use serde_json::Value;

use crate::{Event, EventType, Format, Lines, OpError};

/// The content of a history file: its events, and whether its last line is incomplete.
#[derive(Debug, Default)]
pub struct Recorded {
    /// All complete events, in order.
    pub events: Vec<Event>,
    /// The format of the file.
    pub format: Format,
    /// The lines of the events, for messages.
    pub lines: Lines,
    /// Whether the last line is incomplete, because the writer was killed while writing it. All complete
    /// events are in `events`. Only for [`Format::Jsonl`].
    pub torn_tail: bool,
    /// Whether each record has a call and a return. Then the order of the file means nothing.
    pub has_whole_operations: bool,
    /// What was repaired while reading, for the user.
    pub notices: Vec<String>,
}

impl Recorded {
    /// Adds an event with its line.
    pub(crate) fn push(&mut self, event: Event, line: u64) {
        self.lines.note(self.events.len() as u64, line);
        self.events.push(event);
    }

    /// Gives reads of nil in EDN the meaning that they have for Knossos: the value is unknown. They become
    /// `info` with the error `value-unknown`. Returns their number.
    ///
    /// This applies only if the register has an initial value. Knossos's register models accept a read of nil
    /// in every state, and its own histories rely on this: they begin with reads of nil although the initial
    /// value is 0. If a register is nil at first, a read of nil is a normal observation, and so it is in all
    /// other formats. The disadvantage: if a register loses its value, such a read does not show it. So
    /// callers should report how many reads were changed.
    pub fn forget_unknown_reads(&mut self, initial: &Value) -> usize {
        if !matches!(self.format, Format::Edn | Format::Jepsen) || initial.is_null() {
            return 0;
        }
        let unknown =
            |event: &&mut Event| event.kind == EventType::Ok && event.f == "read" && event.value.is_null();
        let mut count = 0;
        for event in self.events.iter_mut().filter(unknown) {
            event.kind = EventType::Info;
            event.error = Some(OpError::new("value-unknown"));
            count += 1;
        }
        count
    }
}
