//! Gives a process to each record, whether the file has numbers, names or nothing.

use std::collections::{BTreeMap, HashMap};

use serde_json::Value;

use super::words::{folded, text};
use crate::read_error::excerpt;
use crate::{EventType, ParseError, Process};

/// Named processes get numbers from here on, if others have numbers of their own.
const FIRST_NAMED: u64 = 9_000_000_000_000_000;

/// What kind of record a process is found in.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    pub kind: EventType,
    /// Whether the record has both a call and a return.
    pub is_whole: bool,
    /// Whether the record has an index and Jepsen's names, as in the files that Ordalia writes.
    pub is_own: bool,
}

#[derive(Default)]
pub(super) struct Processes {
    named: HashMap<String, u64>,
    has_numbers: bool,
    /// The number of operations without a process, and the line of the open one.
    unnamed: u64,
    open: Option<u64>,
}

impl Processes {
    /// Whether the operations have no process. Each gets its own then.
    pub fn are_invented(&self) -> bool {
        self.unnamed > 0 || self.open.is_some()
    }

    pub fn resolve(
        &mut self,
        found: Option<&Value>,
        origin: Origin,
        line: u64,
    ) -> Result<Process, ParseError> {
        let is_mixed =
            if found.is_some() { self.are_invented() } else { self.has_numbers || !self.named.is_empty() };
        match found {
            Some(found) if self.is_nemesis(found, origin) => Ok(Process::Nemesis),
            _ if is_mixed => Err(ParseError::form(line, "a process on all operations or on none", "both")),
            Some(found) => {
                let own = if origin.is_own { found.as_str().and_then(Process::named) } else { None };
                Ok(own.unwrap_or_else(|| self.client(found)))
            }
            None if origin.kind != EventType::Invoke => {
                self.open = None;
                self.unnamed += 1;
                Ok(Process::Client(self.unnamed - 1))
            }
            None => match self.open.replace(line) {
                Some(begun) => Err(ParseError::form(
                    line,
                    format!("the completion of the operation on line {begun}, or a process"),
                    "no process; if the field has a different name, use --map process=NAME",
                )),
                None => Ok(Process::Client(self.unnamed)),
            },
        }
    }

    /// A name like `nemesis-2`, or the number -1, is the nemesis only in a remark: an `info` of a process that has invoked
    /// nothing. A client may have such a name too.
    fn is_nemesis(&self, found: &Value, origin: Origin) -> bool {
        let is_remark =
            || origin.kind == EventType::Info && !origin.is_whole && !self.named.contains_key(&text(found));
        match found.as_str().map(folded) {
            Some(name) => name == "nemesis" || name.contains("nemesis") && is_remark(),
            None => *found == -1 && is_remark(),
        }
    }

    /// What [`Self::resolve`] gives for a number.
    #[inline]
    pub fn numbered(&mut self, number: u64, line: u64) -> Result<Process, ParseError> {
        if self.has_numbers {
            return Ok(Process::Client(number));
        }
        self.resolve(
            Some(&number.into()),
            Origin { kind: EventType::Invoke, is_whole: false, is_own: true },
            line,
        )
    }

    fn client(&mut self, found: &Value) -> Process {
        let number = if self.has_numbers || self.named.is_empty() {
            // The processes `01` and `1` are not the same.
            let spelled = |text: &str| text.parse().ok().filter(|number: &u64| number.to_string() == text);
            found.as_u64().or_else(|| spelled(found.as_str()?))
        } else {
            None
        };
        self.has_numbers |= number.is_some();
        let next = self.named.len() as u64 + if self.has_numbers { FIRST_NAMED } else { 0 };
        Process::Client(number.unwrap_or_else(|| *self.named.entry(text(found)).or_insert(next)))
    }

    /// The names of the processes that have no number in the file, by the numbers that they were given.
    pub fn names(&self) -> BTreeMap<u64, String> {
        self.named.iter().map(|(name, number)| (*number, name.clone())).collect()
    }

    /// Says which numbers the first names were given.
    pub fn notice(&self) -> Option<String> {
        let mut named = Vec::from_iter(&self.named);
        named.sort_by_key(|(_, number)| **number);
        let some: Vec<String> = named
            .iter()
            .take(8)
            .map(|(name, number)| format!("{} is {number}", excerpt(name.as_bytes())))
            .collect();
        (!some.is_empty())
            .then(|| format!("processes are numbered in order of appearance: {}", some.join(", ")))
    }
}
