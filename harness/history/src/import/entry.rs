//! What the reader of a format passes on: records and events, each with its line.

use serde_json::{Map, Value};

use super::time::Time;
use crate::{Event, ParseError};

/// A part of a file.
pub(crate) enum Entry {
    Record(Map<String, Value>),
    /// One that has our own form already, with the fields that we do not know.
    Event(Event, Vec<(String, Value)>),
}

/// Takes an entry with its line.
pub(crate) type Entries<'a> = &'a mut dyn FnMut(Entry, u64) -> Result<(), ParseError>;

/// Takes an event with its time, if the file has one, and its line.
pub(super) type Events<'a> = &'a mut dyn FnMut(Event, Option<Time>, u64) -> Result<(), ParseError>;
