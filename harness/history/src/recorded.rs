//! The content of a history file.

use serde_json::{Map, Value};

use crate::{Dropped, Event, EventType, Format, Lines, Numbering, OpError, PackedEvents, Reading};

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
    /// What was repaired while reading, for the user.
    pub notices: Vec<String>,
}

fn is_read_of_nil(event: &Event) -> bool {
    event.kind == EventType::Ok && event.f == "read" && event.value.is_null()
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

    /// Gives reads of nil in EDN the meaning that they have for Knossos: the value is unknown. They become
    /// `info` with the error `value-unknown`. If `initial` is an object of registers, such reads are also removed from the
    /// steps of transactions. Returns the number of all these reads.
    ///
    /// This applies only if the register has an initial value. Knossos's register models accept a read of nil
    /// in every state, and its own histories rely on this: they begin with reads of nil although the initial
    /// value is 0. If a register is nil at first, a read of nil is a normal observation, and so it is in all
    /// other formats. The disadvantage: if a register loses its value, such a read does not show it. So
    /// callers should report how many reads were changed.
    pub fn forget_unknown_reads(&mut self, initial: &Value) -> usize {
        if !self.has_unknown_nil(initial) {
            return 0;
        }
        let mut count = 0;
        for event in self.events.iter_mut().filter(|event| is_read_of_nil(event)) {
            event.kind = EventType::Info;
            event.error = Some(OpError::new("value-unknown"));
            count += 1;
        }
        self.reading.drop_records(Dropped::NilRead, count as u64);
        count + initial.as_object().map_or(0, |registers| self.forget_unknown_steps(registers))
    }

    /// Whether [`Self::forget_unknown_reads`] may change these events of the file.
    pub fn may_have_unknown_reads(&self, events: &PackedEvents, initial: &Value) -> bool {
        self.has_unknown_nil(initial) && (initial.is_object() || events.find(&mut is_read_of_nil).is_some())
    }

    fn has_unknown_nil(&self, initial: &Value) -> bool {
        matches!(self.format, Format::Edn | Format::Jepsen) && !initial.is_null()
    }

    fn forget_unknown_steps(&mut self, registers: &Map<String, Value>) -> usize {
        let is_unknown = |step: &mut Value| {
            let name = step[1].as_str().map_or_else(|| step[1].to_string(), str::to_owned);
            (step[0] == "read" || step[0] == "r")
                && step[2].is_null()
                && registers.get(&name).is_some_and(|value| !value.is_null())
        };
        let results = self.events.iter_mut().filter(|event| event.kind == EventType::Ok);
        results
            .filter_map(|event| event.value.as_array_mut())
            .map(|steps| steps.extract_if(.., is_unknown).count())
            .sum()
    }
}
