//! Porcupine's other form of a history: a list of `Event`s. A call and its return have the same `Id`, and their `Kind` is
//! false and true. Their `Value` is the input and the output. They have no times, so their positions stand for these.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::members::lower_case;
use crate::ParseError;

/// A record and its line number.
type NumberedRecord = (Map<String, Value>, u64);

/// Joins each call with its return, to an operation.
#[derive(Default)]
pub(in crate::import) struct EventPairs {
    /// The calls that have not returned, by their ids.
    open: BTreeMap<i64, NumberedRecord>,
    position: u64,
}

impl EventPairs {
    /// Whether a record is an event of Porcupine.
    pub fn is_event(record: &Map<String, Value>) -> bool {
        let has_id = ["Id", "ID"].iter().any(|name| record.get(*name).is_some_and(Value::is_i64));
        has_id && record.get("Kind").is_some_and(Value::is_boolean)
    }

    /// Adds an event. If it is a return, the result is the whole operation, with the line of its call.
    ///
    /// # Errors
    /// Fails if a call has the id of an open one, or if a return has no call.
    pub fn add(
        &mut self,
        event: Map<String, Value>,
        line: u64,
    ) -> Result<Option<NumberedRecord>, ParseError> {
        let mut event = lower_case(event);
        let id = event.remove("id").and_then(|id| id.as_i64()).unwrap_or_default();
        let is_return = event.remove("kind") == Some(Value::Bool(true));
        let value = event.remove("value").unwrap_or_default();
        self.position += 1;

        if is_return {
            let Some((mut operation, first_line)) = self.open.remove(&id) else {
                return Err(ParseError::form(line, format!("a call with id {id}"), "only its return"));
            };
            operation.insert("output".to_owned(), value);
            operation.insert("return".to_owned(), self.position.into());
            return Ok(Some((operation, first_line)));
        }
        event.insert("input".to_owned(), value);
        event.insert("call".to_owned(), self.position.into());
        if self.open.insert(id, (event, line)).is_some() {
            return Err(ParseError::form(line, format!("the return with id {id}"), "another call"));
        }
        Ok(None)
    }

    /// Takes the operations that have never returned.
    pub fn take_open(&mut self) -> Vec<NumberedRecord> {
        std::mem::take(&mut self.open).into_values().collect()
    }
}
