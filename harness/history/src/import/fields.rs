//! Finds our fields in a record, whatever they are called there.

use std::sync::LazyLock;

use foldhash::HashMap;
use serde_json::{Map, Value};

use super::adjust::Effects;
use super::columns::{Column, Columns};
use super::settings::ImportOptions;
use super::words::folded;
use crate::ParseError;

/// Ordalia's field names and their recognized aliases, which are matched ignoring case and punctuation. A
/// record with a `call` field is a complete operation. The `commit` field, a transaction's commit timestamp,
/// is used only if it is mapped explicitly.
pub const FIELDS: [(&str, &[&str]); 15] = [
    ("type", &["outcome", "status", "kind", "event", "phase", "ok", "success"]),
    ("f", &["op", "operation", "function", "method", "action", "cmd"]),
    (
        "process",
        &[
            "client",
            "client_id",
            "process_id",
            "proc",
            "pid",
            "thread",
            "thread_id",
            "worker",
            "worker_id",
            "session",
            "session_id",
        ],
    ),
    ("time", &["t_ns", "time_ns", "ts_ns", "time_us", "time_ms", "timestamp", "ts", "t"]),
    ("value", &["val", "v", "data", "ops", "operations", "steps"]),
    ("key", &["k"]),
    (
        "call",
        &[
            "start",
            "invoke",
            "call_time",
            "start_time",
            "invoke_time",
            "call_ns",
            "start_ns",
            "invoke_ns",
            "begin",
        ],
    ),
    (
        "return",
        &[
            "end",
            "complete",
            "return_time",
            "end_time",
            "complete_time",
            "return_ns",
            "end_ns",
            "complete_ns",
            "ret",
        ],
    ),
    ("input", &["arg", "args", "argument"]),
    ("output", &["result"]),
    ("index", &[]),
    ("error", &["err"]),
    ("node", &[]),
    ("intended", &[]),
    ("commit", &[]),
];

/// One of [`FIELDS`], by its position there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Field {
    Type,
    F,
    Process,
    Time,
    Value,
    Key,
    Call,
    Return,
    Input,
    Output,
    Index,
    Error,
    Node,
    Intended,
    Commit,
}

impl Field {
    pub const ALL: [Self; FIELDS.len()] = {
        use Field::*;
        [
            Type, F, Process, Time, Value, Key, Call, Return, Input, Output, Index, Error, Node, Intended,
            Commit,
        ]
    };

    /// Returns the field that usually has this name, and the name's index among the field's names.
    pub fn named(name: &str) -> Option<(Self, usize)> {
        static BY_NAME: LazyLock<HashMap<String, (Field, usize)>> = LazyLock::new(|| {
            let names = |(field, (ours, others)): (Field, (&'static str, &'static [&'static str]))| {
                let names = std::iter::once(ours).chain(others.iter().copied());
                names.enumerate().map(move |(rank, name)| (folded(name), (field, rank)))
            };
            Field::ALL.into_iter().zip(FIELDS).flat_map(names).collect()
        });
        BY_NAME.get(&folded(name)).copied()
    }
}

impl ImportOptions {
    /// The field that the user has mapped to this folded name, and the position of that pair.
    pub(super) fn mapped(&self, plain: &str) -> Option<(Field, usize)> {
        let at = self.fields.iter().position(|(_, theirs)| folded(theirs) == plain)?;
        Some((Field::named(&self.fields[at].0)?.0, at))
    }

    /// Which of our fields a field of the file can be, and its rank. A mapping replaces the usual names of a field, except for
    /// the type, which invocations and completions may have in different fields.
    pub(crate) fn role(&self, name: &str) -> Option<(Field, usize)> {
        self.mapped(&folded(name)).or_else(|| {
            let (field, rank) = Field::named(name).filter(|(field, _)| *field != Field::Commit)?;
            let is_mapped = self.fields.iter().any(|(ours, _)| ours == FIELDS[field as usize].0);
            (!is_mapped || field == Field::Type).then_some((field, self.fields.len() + rank))
        })
    }

    /// Whether the user has mapped or ignored the field with this folded name.
    pub(super) fn names_field(&self, plain: &str) -> bool {
        self.mapped(plain).is_some() || self.ignored.iter().any(|name| folded(name) == plain)
    }
}

/// The field in which Jepsen's Kafka tests note which keys were rebalanced during a transaction.
pub(super) const REBALANCES: &str = "rebalance-log";

/// Makes the rebalances a step of their transaction, because an event has no further fields.
fn with_rebalances(mut record: Map<String, Value>) -> Map<String, Value> {
    let Some(log) = record.get(REBALANCES).and_then(Value::as_array) else { return record };
    let keys = log.iter().filter_map(|rebalance| rebalance["keys"].as_array()).flatten().cloned().collect();
    if let Some(Value::Array(steps)) = record.get_mut("value")
        && steps.first().is_some_and(Value::is_array)
    {
        steps.push(vec!["rebalance".into(), Value::Array(keys)].into());
        record.remove(REBALANCES);
    }
    record
}

/// The fields of one record, each with its position in [`Columns::all`]. A field counts as used only when it is taken.
pub(super) struct Fields<'a, 'i> {
    pub columns: &'a mut Columns<'i>,
    effects: &'a Effects<'i>,
    best: [Option<(usize, Value)>; FIELDS.len()],
    others: Vec<(usize, Value)>,
    /// Whether the record has a type, an `f`, a process and a value under Jepsen's names.
    pub is_of_jepsen: bool,
}

impl<'a, 'i> Fields<'a, 'i> {
    pub fn new(
        record: Map<String, Value>,
        columns: &'a mut Columns<'i>,
        effects: &'a Effects<'i>,
        line: u64,
    ) -> Result<Self, ParseError> {
        let is_of_jepsen = ["type", "f", "process", "value"].iter().all(|name| record.contains_key(*name));
        let mut fields =
            Self { columns, effects, best: Default::default(), others: Vec::new(), is_of_jepsen };
        for (name, value) in with_rebalances(record) {
            let at = fields.columns.find(&name, line)?;
            fields.place(at, value);
        }
        Ok(fields)
    }

    fn place(&mut self, at: usize, value: Value) {
        let columns = &self.columns.all;
        // Jepsen's records may have further fields of any name. So there a short name counts only if the first record has it.
        let Column { name, is_mapped, is_in_first_record, role, .. } = &columns[at];
        let counts = !self.is_of_jepsen || name.len() > 2 || name == "f" || *is_mapped || *is_in_first_record;
        if !counts {
            return self.others.push((at, value));
        }
        let Some((field, _)) = *role else { return self.others.push((at, value)) };
        let rank = |at: usize, value: &Value| {
            (
                value.is_null() && matches!(field, Field::Type | Field::Error),
                columns[at].role.map(|role| role.1),
            )
        };
        let best = &mut self.best[field as usize];
        match best {
            Some((known, known_value)) if rank(*known, known_value) <= rank(at, &value) => {
                self.others.push((at, value))
            }
            _ => self.others.extend(best.replace((at, value))),
        }
    }

    /// Whether the record has the field, even if it is null.
    pub fn has(&self, field: Field) -> bool {
        self.best[field as usize].is_some()
    }

    /// The value of a field, unless it is null, without using it.
    pub fn peek(&self, field: Field) -> Option<&Value> {
        self.best[field as usize].as_ref().map(|(_, value)| value).filter(|value| !value.is_null())
    }

    /// The field of the file that stands for one of ours in this record, with its position.
    pub fn column(&self, field: Field) -> Option<(usize, &Column)> {
        self.best[field as usize].as_ref().map(|(at, _)| (*at, &self.columns.all[*at]))
    }

    /// Uses a field. Null counts as absent.
    pub fn take(&mut self, field: Field) -> Option<Value> {
        self.take_as(field, field)
    }

    /// Uses a field in the place of another.
    pub fn take_as(&mut self, field: Field, meaning: Field) -> Option<Value> {
        let (at, value) = self.best[field as usize].take()?;
        self.columns.all[at].used_as.get_or_insert(meaning);
        Some(value).filter(|value| !value.is_null())
    }

    /// Lets a field stand for another one, and its next candidate for itself.
    pub fn shift(&mut self, from: Field, to: Field) {
        let shifted = self.best[from as usize].take();
        self.others.extend(std::mem::replace(&mut self.best[to as usize], shifted));
        self.promote(from);
    }

    /// Puts the next candidate in the place of a field that was taken.
    pub fn promote(&mut self, field: Field) {
        let is_candidate =
            |(at, _): &mut (usize, Value)| self.columns.all[*at].role.is_some_and(|role| role.0 == field);
        let candidates: Vec<_> = self.others.extract_if(.., is_candidate).collect();
        for (at, value) in candidates {
            self.place(at, value);
        }
    }

    /// Uses the key. If the user has mapped several fields to it, it is the list of their values.
    pub fn take_key(&mut self) -> Option<Value> {
        if !self.column(Field::Key)?.1.is_mapped {
            return self.take(Field::Key);
        }
        let mut parts = Vec::new();
        while self.has(Field::Key) {
            parts.push(self.take(Field::Key).unwrap_or_default());
            self.promote(Field::Key);
        }
        if parts.len() > 1 { Some(parts.into()) } else { parts.pop().filter(|key| !key.is_null()) }
    }

    /// Whether the operation has one of these names, after the renames of the user.
    pub fn is(&self, names: &[&str]) -> bool {
        let Some(f) = self.peek(Field::F) else {
            return false;
        };
        match self.effects.renamed(f) {
            Some(name) => names.contains(&name),
            None => super::words::is_one_of(f, names),
        }
    }

    /// The fields that were not taken.
    pub fn into_ignored(mut self) -> Vec<(usize, Value)> {
        self.others.extend(self.best.into_iter().flatten());
        self.others
    }
}
