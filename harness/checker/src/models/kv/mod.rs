//! One key of a key-value store: get, put, append, cas and delete.
//!
//! `get` (or `read`) completes with the value, and `put` (`set`, `write`) is invoked with it. `append` is
//! invoked with a string, which is added to the end of the current one. `cas` is invoked with `[from, to]`,
//! and `delete` with nothing. A missing key reads as nil, or as the empty string if that is the initial
//! value, as in Porcupine's model of a store with appends. nil in a history stands for a missing key. An
//! append to a missing key creates it. An append to a value that is not a string is illegal.
//!
//! `swap` is a put that completes with the value that it has replaced.
//!
//! If a `get`, `cas` or `delete` failed with `key-does-not-exist`, the key was missing. If a `cas` failed
//! with `precondition-failed`, or completed with false, the key did not hold `from`. Other failures show nothing.
//!
//! Not supported: stores in which a delete of a missing key fails. A successful delete says nothing about the
//! value before it.

mod op;
mod reachable;
mod text;

use std::sync::Arc;

use foldhash::HashSet;
pub use op::{Datum, Held, KvOp};
use ordalia_history::{Operation, Outcome, Value};
use reachable::EverHeld;
pub use text::Text;

use super::words::{is_contradicted, returned_false};
use crate::Checker;
use crate::linearizable::model_info::{ModelInfo, any, checker};
use crate::linearizable::{
    Dependency, Guide, Limit, Linearizable, MemoryReservation, Model, Parsed, Reachable, Task, Unsupported,
    ValueId, Values, guides,
};

/// `kv` for the command line and for lists.
pub(super) const INFO: ModelInfo = ModelInfo {
    name: "kv",
    about: "a key-value store: get, put, append (to a string), cas, delete",
    make: |initial, algorithm| checker(Kv::new(any(initial)), algorithm),
    fits: |words| words.has(&["get", "put", "append", "delete", "set"], &["cas", "read", "write", "swap"]),
};

/// The entry of the model `kv-append` in the list of models.
pub(super) const APPEND_INFO: ModelInfo = ModelInfo {
    name: "kv-append",
    about: "like kv, but unwritten keys read as the empty string",
    make: |initial, algorithm| checker(Kv::new(empty(initial)), algorithm),
    fits: |_| false,
};

/// Reads an initial value that may be anything. It is the empty string if null or none is given.
fn empty(initial: Option<&Value>) -> Value {
    initial.filter(|value| !value.is_null()).cloned().unwrap_or_else(|| Value::String(String::new()))
}

/// The `kv` model, also called `kv-append` when keys initially hold the empty string.
#[derive(Clone, Debug, Default)]
pub struct Kv {
    initial: Value,
    /// In a [reduced](Model::reduced) model, the strings that matter to its history. All others are [`UNOBSERVED`].
    observed: Option<Arc<HashSet<Text>>>,
}

/// Stands for every string that no call observes, neither now nor after further appends. Without it, n concurrent appends
/// lead to n! states.
const UNOBSERVED: ValueId = ValueId::new(u32::MAX);

/// The maximum displayed length of a string, in bytes.
const SHOWN_BYTES: usize = 60;

impl Kv {
    /// Creates a model whose keys have the given initial value. Nil means that keys are initially absent.
    pub fn new(initial: Value) -> Self {
        Self { initial, observed: None }
    }

    /// Returns this model's linearizability checker.
    pub fn checker(self) -> Box<dyn Checker> {
        Box::new(Linearizable::new(self))
    }

    /// The value that a missing key reads as.
    fn missing(&self) -> &Value {
        match &self.initial {
            Value::String(text) if text.is_empty() => &self.initial,
            _ => &Value::Null,
        }
    }

    fn datum(&self, value: &Value, values: &mut Values) -> Datum {
        let value = if value.is_null() { self.missing() } else { value };
        let id = values.intern(value);
        let held = match value {
            Value::String(text) => Held::Text(Text::new(text)),
            _ => Held::Other(id),
        };
        Datum { id, held }
    }

    /// The state in which the key holds a value.
    fn holding(&self, held: Held) -> Held {
        match (&self.observed, &held) {
            (Some(observed), Held::Text(text)) => {
                observed.get(text).map_or(Held::Other(UNOBSERVED), |known| Held::Text(known.clone()))
            }
            _ => held,
        }
    }

    fn unsupported(&self, operation: &Operation, expected: &str) -> Unsupported {
        let found = match operation.f.as_str() {
            f @ ("append" | "cas") => format!("{f} with {}", operation.input),
            f => format!("{f:?}"),
        };
        let event = operation.invoke_index;
        let model = self.name();
        Unsupported { event, model, expected: expected.to_owned(), found }
    }

    fn parse_cas(&self, operation: &Operation, values: &mut Values) -> Result<Parsed<KvOp>, Unsupported> {
        let Some([from, to]) = operation.input.as_array().map(Vec::as_slice) else {
            return Err(self.unsupported(operation, "cas with a value of the form [from, to]"));
        };
        let from = self.datum(from, values);
        let to = self.datum(to, values);
        Ok(match operation.outcome {
            Outcome::Ok if returned_false(operation) => Parsed::Required(KvOp::Refused(from, to)),
            Outcome::Ok => Parsed::Required(KvOp::Cas(from, to)),
            Outcome::Info => Parsed::Optional(KvOp::Cas(from, to)),
            // A missing key does not contradict a `from` that stands for a missing key.
            Outcome::Fail if found_nothing(operation) && from.id != values.intern(self.missing()) => {
                Parsed::Required(KvOp::Missing(self.datum(&Value::Null, values)))
            }
            Outcome::Fail if is_contradicted(operation) && !found_nothing(operation) => {
                Parsed::Required(KvOp::Refused(from, to))
            }
            Outcome::Fail => Parsed::Ignored,
        })
    }
}

/// Whether the operation failed because the key was missing.
fn found_nothing(operation: &Operation) -> bool {
    operation.outcome == Outcome::Fail && operation.has_error("key-does-not-exist")
}

impl Model for Kv {
    type State = Held;
    type Op = KvOp;

    fn name(&self) -> &'static str {
        if self.missing().is_null() { "kv" } else { "kv-append" }
    }

    fn object(&self) -> &'static str {
        "key"
    }

    fn init(&self, values: &mut Values) -> Held {
        self.datum(&self.initial, values).held
    }

    fn parse(&self, operation: &Operation, values: &mut Values) -> Result<Parsed<KvOp>, Unsupported> {
        let outcome = operation.outcome;
        let effect = |op| Parsed::update(op, outcome);
        let missing = |values: &mut Values| Parsed::Required(KvOp::Missing(self.datum(&Value::Null, values)));
        Ok(match operation.f.as_str() {
            "get" | "read" if outcome == Outcome::Ok => {
                Parsed::Required(KvOp::Get(self.datum(&operation.output, values)))
            }
            "get" | "read" | "delete" if found_nothing(operation) => missing(values),
            "get" | "read" => Parsed::Ignored,
            "swap" if outcome == Outcome::Ok => Parsed::Required(KvOp::Cas(
                self.datum(&operation.output, values),
                self.datum(&operation.input, values),
            )),
            "put" | "set" | "write" | "swap" => effect(KvOp::Put(self.datum(&operation.input, values))),
            "append" => match &operation.input {
                Value::String(text) => effect(KvOp::Append(Text::new(text))),
                _ => return Err(self.unsupported(operation, "append with a string")),
            },
            "cas" => self.parse_cas(operation, values)?,
            "delete" => effect(KvOp::Delete(self.datum(&Value::Null, values))),
            _ => return Err(self.unsupported(operation, "get, put, append, cas or delete")),
        })
    }

    fn step(&self, state: &Held, op: &KvOp) -> Option<Held> {
        match op {
            KvOp::Get(value) | KvOp::Missing(value) => (*state == value.held).then(|| state.clone()),
            KvOp::Put(value) | KvOp::Delete(value) => Some(self.holding(value.held.clone())),
            KvOp::Append(text) => match state {
                Held::Text(before) => Some(self.holding(Held::Text(before.append(text)))),
                Held::Other(ValueId::NIL) => Some(self.holding(Held::Text(text.clone()))),
                Held::Other(UNOBSERVED) => Some(state.clone()),
                Held::Other(_) => None,
            },
            KvOp::Cas(from, to) => (*state == from.held).then(|| self.holding(to.held.clone())),
            KvOp::Refused(from, _) => (*state != from.held).then(|| state.clone()),
        }
    }

    /// Only the last piece of a string: the other pieces belong to earlier states.
    fn heap_bytes(&self, state: &Held) -> usize {
        match state {
            Held::Text(_) => Text::PIECE_BYTES,
            Held::Other(_) => 0,
        }
    }

    fn is_observation(&self, op: &KvOp) -> bool {
        match op {
            KvOp::Get(_) | KvOp::Missing(_) | KvOp::Refused(..) => true,
            KvOp::Cas(from, to) => from == to,
            KvOp::Put(_) | KvOp::Append(_) | KvOp::Delete(_) => false,
        }
    }

    fn depends_on_state(&self, op: &KvOp) -> bool {
        !matches!(op, KvOp::Put(_) | KvOp::Append(_) | KvOp::Delete(_))
    }

    fn reachable(&self, init: &Held) -> Option<Box<dyn Reachable<KvOp>>> {
        Some(Box::new(EverHeld::from(init)))
    }

    fn dependency(&self, op: &KvOp) -> Dependency {
        match op {
            KvOp::Get(value) | KvOp::Put(value) | KvOp::Delete(value) | KvOp::Missing(value) => {
                Dependency::Values(vec![value.id])
            }
            KvOp::Cas(from, to) => Dependency::Values(vec![from.id, to.id]),
            // Without some group of operations, the key might have held exactly this value.
            KvOp::Refused(..) => Dependency::AllValues,
            // Its effect depends on all earlier operations.
            KvOp::Append(_) => Dependency::All,
        }
    }

    fn guide(
        &self,
        task: &Task<Self>,
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<Box<dyn Guide>, Limit> {
        guides::kv_guide(task, reservation)
    }

    fn reduced(&self, task: &Task<Self>) -> Option<Self> {
        let observed = Some(Arc::new(guides::observed_strings(task)?));
        Some(Self { initial: self.initial.clone(), observed })
    }

    fn observes(&self, op: &KvOp) -> Option<Held> {
        match op {
            KvOp::Get(value) | KvOp::Missing(value) | KvOp::Cas(value, _) => Some(value.held.clone()),
            _ => None,
        }
    }

    fn produces(&self, op: &KvOp) -> Option<Held> {
        match op {
            KvOp::Put(value) | KvOp::Delete(value) | KvOp::Cas(_, value) => Some(value.held.clone()),
            _ => None,
        }
    }

    fn renumber(&self, state: &Held, new: &mut dyn FnMut(ValueId) -> ValueId) -> Option<Held> {
        Some(match state {
            Held::Text(text) => Held::Text(Text::new(&text.whole())),
            Held::Other(value) => Held::Other(new(*value)),
        })
    }

    fn show_state(&self, state: &Held, values: &Values) -> String {
        match state {
            Held::Text(text) => show_text(text),
            Held::Other(id) => values.text(*id),
        }
    }

    fn show(&self, op: &KvOp, values: &Values) -> String {
        let text = |value: &Datum| self.show_state(&value.held, values);
        match op {
            KvOp::Get(value) => format!("get {}", text(value)),
            KvOp::Put(value) => format!("put {}", text(value)),
            KvOp::Append(end) => format!("append {}", show_text(end)),
            KvOp::Cas(from, to) => format!("cas {} → {}", text(from), text(to)),
            KvOp::Refused(from, to) => format!("rejected cas {} → {}", text(from), text(to)),
            KvOp::Delete(_) => "delete".to_owned(),
            KvOp::Missing(_) => "no such key".to_owned(),
        }
    }

    fn claim(&self, op: &KvOp, values: &Values) -> String {
        let text = |value: &Datum| self.show_state(&value.held, values);
        match op {
            KvOp::Get(value) => format!("returned {}", text(value)),
            KvOp::Put(value) => format!("put {}", text(value)),
            KvOp::Append(end) => format!("appended {}", show_text(end)),
            KvOp::Cas(from, to) => format!("replaced {} with {}", text(from), text(to)),
            KvOp::Refused(from, _) => format!("was rejected because the value was not {}", text(from)),
            KvOp::Delete(_) => "deleted the key".to_owned(),
            KvOp::Missing(_) => "found no such key".to_owned(),
        }
    }

    fn legal(&self, state: &Held, op: &KvOp, values: &Values) -> String {
        let held = self.show_state(state, values);
        match op {
            KvOp::Get(_) | KvOp::Missing(_) => format!("get {held}"),
            KvOp::Put(_) | KvOp::Delete(_) => self.show(op, values),
            KvOp::Append(_) if self.step(state, op).is_some() => self.show(op, values),
            KvOp::Append(_) => format!("rejected {}, because the value was {held}", self.show(op, values)),
            KvOp::Cas(from, _) if *state != from.held => {
                format!("rejected {}, because the value was {held}", self.show(op, values))
            }
            KvOp::Cas(from, to) | KvOp::Refused(from, to) => {
                self.show(&KvOp::Cas(from.clone(), to.clone()), values)
            }
        }
    }
}

/// A string in quotes; of a long string only its end, where appends are visible.
fn show_text(text: &Text) -> String {
    let (end, whole) = text.end(SHOWN_BYTES);
    let quoted = Value::String(end).to_string();
    if whole { quoted } else { format!("…{quoted}") }
}

#[cfg(test)]
mod tests;
