//! Ignored fields that are arguments or results of operations, such as the version that a put expects.
//!
//! A history may be legal without them, and illegal with them. So such a file is refused until the user ignores the field.

use serde_json::Value;

use super::go::is_zero;
use crate::{Name, ParseError};

/// The values that a field had in the events of clients in which it was ignored.
#[derive(Default)]
pub(super) struct UnusedData {
    /// The first value, with the name and the line of its operation.
    first: Option<(Value, Name, u64)>,
    varies: bool,
    events: u64,
}

impl UnusedData {
    /// Adds a value. `is_member` says that it is from a struct of Go, where a zero value means nothing.
    pub fn add(&mut self, value: &Value, is_member: bool, f: &Name, line: u64) {
        if value.is_null() || is_member && is_zero(value) {
            return;
        }
        let (first, ..) = self.first.get_or_insert_with(|| (value.clone(), f.clone(), line));
        self.varies |= first != value;
        self.events += 1;
    }

    /// Whether all of so many events have the same value, as they do for the version of a format.
    pub fn is_constant(&self, events: u64) -> bool {
        !self.varies && self.events == events
    }

    /// The error for the field with this name; `None` if it never had a value.
    pub fn error(&self, name: &str) -> Option<ParseError> {
        let (_, f, line) = self.first.as_ref()?;
        let why = if f.starts_with(|first: char| first.is_ascii_digit()) {
            format!(
                "the unused field {name} belongs to operation {f}, which has no name; assign names to \
                 the operation codes, as in --rename 0=read,1=write,2=cas"
            )
        } else {
            format!(
                "the unused field {name} looks like an argument or a result of {f}, but no model would \
                 see it; include it in the value, or use --ignore {name} if it is irrelevant"
            )
        };
        Some(ParseError::Ambiguous { line: *line, why })
    }
}
