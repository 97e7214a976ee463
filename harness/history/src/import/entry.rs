//! What the reader of a format passes on: records and events, each with its line.

use serde_json::{Map, Value};

use super::Draft;
use super::time::Time;
use crate::{Event, MicroOps, ParseError};

/// One record or event of a file, as the reader of its format passes it on.
pub(crate) enum Entry<'a> {
    Record(Map<String, Value>),
    /// A record that is an event already.
    Event(&'a mut Draft),
}

/// A callback that receives each entry of a file with its line number.
pub(crate) type Entries<'a> = &'a mut dyn FnMut(Entry<'_>, u64) -> Result<(), ParseError>;

/// A callback that receives each event with its time, if the file has one, and its line number. It may change the event, and
/// take its parts. If there are micro-operations, they are the value of the event.
pub(super) type Events<'a> =
    &'a mut dyn FnMut(&mut Event, Option<MicroOps>, Option<Time>, u64) -> Result<(), ParseError>;
