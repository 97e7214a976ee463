//! What the reader of a format passes on: records and events, each with its line.

use serde_json::{Map, Value};

use super::time::Time;
use crate::{Event, ParseError};

/// One record or event of a file, as the reader of its format passes it on.
pub(crate) enum Entry {
    Record(Map<String, Value>),
    /// An event that is already in Ordalia's form, with the fields that Ordalia does not know.
    Event(Event, Vec<(String, Value)>),
}

/// A callback that receives each entry of a file with its line number.
pub(crate) type Entries<'a> = &'a mut dyn FnMut(Entry, u64) -> Result<(), ParseError>;

/// A callback that receives each event with its time, if the file has one, and its line number.
pub(super) type Events<'a> = &'a mut dyn FnMut(Event, Option<Time>, u64) -> Result<(), ParseError>;
