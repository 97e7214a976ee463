//! The numbers and names by which a person finds events in a file. Sorting changes the indices of events, but not these.

use std::collections::BTreeMap;

use crate::{EventLineNumbers, Process};

/// The source of the numbers in an [`EventNumbering`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NumberingScheme {
    /// The file's `index` field.
    Index,
    /// The 1-based line number.
    Line,
    /// The record's 0-based position in the file.
    #[default]
    Position,
}

/// Maps each history event to its number in the source file, which defaults to the event's index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EventNumbering {
    /// Whether the numbers are indices, line numbers or record positions.
    pub by: NumberingScheme,
    /// The original names of clients that are not numbered in the file, keyed by their assigned numbers.
    pub names: BTreeMap<u64, String>,
    /// The timestamp in the file that maps to time 0, as a decimal number. `None` if the times were not
    /// shifted.
    pub time_zero: Option<String>,
    /// Whether the file lacks timestamps, in which case each event's position serves as its time.
    pub lacks_times: bool,
    numbers: EventLineNumbers,
}

impl EventNumbering {
    /// Returns the number of the event at `index`. If one record holds a complete operation, both its events
    /// have the same number.
    pub fn number(&self, index: u64) -> u64 {
        self.numbers.line(index).unwrap_or(index)
    }

    /// Returns a process's name in the file, or `None` if it matches the process's display name.
    pub fn name(&self, process: Process) -> Option<&str> {
        let Process::Client(number) = process else { return None };
        self.names.get(&number).map(String::as_str)
    }

    /// Describes how the times differ from the file's timestamps, or returns `None` if they are the same.
    pub fn describe_times(&self) -> Option<String> {
        if self.lacks_times {
            return Some("the file has no timestamps, so only the order of its events is known".to_owned());
        }
        self.time_zero
            .as_ref()
            .map(|zero| format!("times are relative to the earliest timestamp in the file, {zero}"))
    }

    /// Returns the numbering for a history made up of the events at the given indices, in that order.
    #[must_use]
    pub fn reordered(&self, indices: impl IntoIterator<Item = u64>) -> Self {
        let mut numbers = EventLineNumbers::default();
        for (new, old) in (0..).zip(indices) {
            numbers.note(new, self.number(old));
        }
        Self { names: self.names.clone(), time_zero: self.time_zero.clone(), numbers, ..*self }
    }
}

/// Collects all possible numberings while a file is read.
#[derive(Default)]
pub(crate) struct Numbers {
    indices: EventLineNumbers,
    lines: EventLineNumbers,
    positions: EventLineNumbers,
    events: u64,
    pub records: u64,
    /// The index and the line of the last record.
    last: Option<(Option<u64>, u64)>,
    lacks_index: bool,
    has_falling_index: bool,
    shares_line: bool,
    /// The number of indices that do not follow the one before.
    pub gaps: u64,
}

impl Numbers {
    /// Adds a record that gives this number of events.
    #[inline]
    pub fn add(&mut self, index: Option<u64>, line: u64, events: u64) {
        if let Some((last_index, last_line)) = self.last.replace((index, line)) {
            self.shares_line |= line == last_line;
            self.has_falling_index |= index <= last_index;
            self.gaps += u64::from(
                last_index.zip(index).is_some_and(|(last, index)| last.checked_add(1) != Some(index)),
            );
        }
        self.lacks_index |= index.is_none();
        for event in self.events..self.events + events {
            self.lines.note(event, line);
            self.positions.note(event, self.records);
            if let Some(index) = index {
                self.indices.note(event, index);
            }
        }
        self.events += events;
        self.records += 1;
    }

    /// The first numbering that tells all records apart.
    pub fn finish(self) -> EventNumbering {
        let (by, numbers) = if !self.lacks_index && self.has_distinct_indices() {
            (NumberingScheme::Index, self.indices)
        } else if self.shares_line {
            (NumberingScheme::Position, self.positions)
        } else {
            (NumberingScheme::Line, self.lines)
        };
        EventNumbering { by, numbers, ..EventNumbering::default() }
    }

    fn has_distinct_indices(&self) -> bool {
        if !self.has_falling_index {
            return true;
        }
        let mut indices: Vec<_> = (0..self.events).map(|event| self.indices.line(event)).collect();
        indices.sort_unstable();
        indices.dedup();
        indices.len() as u64 == self.records
    }
}
