//! Keys and values as numbers, and in sentences.

use foldhash::HashMap;
use ordalia_history::Value;
use ordalia_history::verdict::text::{self, shorten};

/// An integer stands for itself. The lowest ones stand for nil and for all other values.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Atom(i64);

const FIRST_INTEGER: i64 = i64::MIN + (1 << 32);

impl Atom {
    /// Nil, and as a version the initial state of a key.
    pub const NIL: Self = Self(i64::MIN);
    /// Nil in a register that holds another value at first.
    pub const MISSING: Self = Self(FIRST_INTEGER - 1);
    /// Nil in a register that was deleted.
    pub const DEAD: Self = Self(FIRST_INTEGER - 2);

    /// An integer of at most 18 digits.
    pub fn from_short(integer: i64) -> Self {
        Self(integer)
    }

    /// The atom as a position in an array, if it is an integer from 0.
    pub fn position(self) -> Option<usize> {
        self.0.try_into().ok()
    }
}

#[derive(Clone, Default)]
pub(super) struct Atoms {
    values: Vec<Value>,
    known: HashMap<Value, Atom>,
    pub bytes: usize,
}

impl Atoms {
    pub fn intern(&mut self, value: &Value) -> Atom {
        self.find(value).unwrap_or_else(|| {
            self.values.push(value.clone());
            self.bytes += 128 + 2 * value.to_string().len();
            *self.known.entry(value.clone()).or_insert(Atom(i64::MIN + self.values.len() as i64))
        })
    }

    pub fn intern_integer(&mut self, integer: i64) -> Atom {
        if integer >= FIRST_INTEGER { Atom(integer) } else { self.intern(&integer.into()) }
    }

    pub fn find(&self, value: &Value) -> Option<Atom> {
        match value.as_i64() {
            Some(number) if number >= FIRST_INTEGER => Some(Atom(number)),
            _ if value.is_null() => Some(Atom::NIL),
            _ => self.known.get(value).copied(),
        }
    }

    /// The atom with the same digits and the other type: `"812"` for 812, and the reverse. `None` if there is no such atom.
    pub fn twin(&self, atom: Atom) -> Option<Atom> {
        match self.value(atom) {
            _ if self.values.is_empty() => None,
            Value::String(text) => self.find(&text.parse::<i64>().ok()?.into()),
            number => self.find(&number.as_i64()?.to_string().into()),
        }
    }

    pub fn value(&self, atom: Atom) -> Value {
        match atom {
            Atom::NIL | Atom::MISSING | Atom::DEAD => Value::Null,
            Atom(number @ FIRST_INTEGER..) => number.into(),
            Atom(other) => self.values[other.abs_diff(i64::MIN) as usize - 1].clone(),
        }
    }
}

/// A key or a value in a sentence.
pub(super) fn short(value: &Value) -> String {
    shorten(&value.as_str().map_or_else(|| text::value(value), str::to_owned), 24)
}
