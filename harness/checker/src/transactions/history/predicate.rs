//! Predicate reads, with the predicates of Elle's `closed-predicate` test and with ranges of keys.

use std::fmt;
use std::ops::Range;

use ordalia_history::Value;
use serde_json::json;

use super::atoms::short;
use super::{Atom, Op, TransactionHistory};
use crate::key_range::{KeyRange, key_text};
use crate::transactions::{Id, NONE};

/// A condition on the value or on the key of a register. A key that does not exist satisfies none.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Predicate {
    True,
    Equals(Value),
    Remainder {
        modulus: i64,
        remainder: i64,
    },
    /// The keys in a range. The value is the predicate as the file has it.
    Range(KeyRange, Value),
    /// The rows that such a read returns are judged, but not those that it leaves out.
    Unknown(Value),
}

/// A predicate read of a transaction that was ok.
#[derive(Clone)]
pub(crate) struct Query {
    pub txn: Id,
    /// Its reads among the operations of the transaction: first the rows that it returned, then the absent ones.
    pub ops: Range<usize>,
    pub predicate: Predicate,
    /// The object of an independent test whose keys it covers; nil if there are no objects.
    pub(super) object: Atom,
}

/// A micro-operation as the file has it.
#[derive(Clone, Copy)]
pub(crate) enum Step<'a> {
    Item(&'a Op),
    Query(Id, &'a [Op]),
}

impl Predicate {
    pub fn new(value: &Value) -> Self {
        let is =
            |word: &Value, name: &str| word.as_str().is_some_and(|word| word.trim_start_matches(':') == name);
        match value.as_array().map(Vec::as_slice) {
            None if *value == true || is(value, "true") => Self::True,
            Some([name, other]) if is(name, "=") => Self::Equals(other.clone()),
            Some([name, modulus, remainder]) if is(name, "mod") => {
                match (modulus.as_i64(), remainder.as_i64()) {
                    (Some(modulus @ 1..), Some(remainder)) => Self::Remainder { modulus, remainder },
                    _ => Self::Unknown(value.clone()),
                }
            }
            Some([name, start, end]) if is(name, "range") => match KeyRange::new(start, end) {
                Some(range) => Self::Range(range, value.clone()),
                None => Self::Unknown(value.clone()),
            },
            _ => Self::Unknown(value.clone()),
        }
    }

    /// Whether a row matches; `None` if the predicate is unknown, or if it is a range and the key has no order. Most predicates
    /// do not need the key, so it is computed on demand.
    fn matches(&self, key: impl FnOnce() -> Value, value: &Value) -> Option<bool> {
        Some(match self {
            Self::Unknown(_) => return None,
            _ if value.is_null() => false,
            Self::True => true,
            Self::Range(range, _) => range.contains(&key_text(&key())?),
            Self::Equals(other) => value == other,
            Self::Remainder { modulus, remainder } => {
                let integer = value.as_number().and_then(serde_json::Number::as_i128);
                integer.is_some_and(|integer| integer.rem_euclid((*modulus).into()) == (*remainder).into())
            }
        })
    }

    pub fn to_value(&self) -> Value {
        match self {
            Self::True => json!("true"),
            Self::Equals(other) => json!(["=", other]),
            Self::Remainder { modulus, remainder } => json!(["mod", modulus, remainder]),
            Self::Range(_, value) | Self::Unknown(value) => value.clone(),
        }
    }
}

/// The rows that match, as the object of a verb.
impl fmt::Display for Predicate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::True => write!(f, "all rows"),
            Self::Equals(other) => write!(f, "the rows with the value {}", short(other)),
            Self::Remainder { modulus, remainder } => {
                write!(f, "the rows with value mod {modulus} = {remainder}")
            }
            Self::Range(range, _) => write!(f, "{range}"),
            Self::Unknown(value) => write!(f, "the rows with {}", short(value)),
        }
    }
}

impl TransactionHistory {
    /// Returns whether any committed transaction contains a predicate read.
    pub fn has_predicates(&self) -> bool {
        !self.queries.is_empty()
    }

    /// The predicate of a query. A read of one key is the query `NONE`, which would have returned any value.
    pub(crate) fn predicate(&self, query: Id) -> &Predicate {
        if query == NONE { &Predicate::True } else { &self.queries[query as usize].predicate }
    }

    /// Whether a read with this predicate returns a version; `None` if that is not known.
    pub(crate) fn matches(&self, predicate: &Predicate, version: Id) -> Option<bool> {
        predicate.matches(|| self.scoped(self.key_of(version)).1, &self.value(version))
    }

    /// The versions that explain why a query of a transaction, which had not written the key, did not return it.
    pub(crate) fn explanations(&self, txn: Id, key: Id, query: Id) -> impl Iterator<Item = Id> {
        let predicate = self.predicate(query);
        self.installable.get(key).iter().copied().filter(move |version| {
            self.writer(*version) != txn && self.matches(predicate, *version) == Some(false)
        })
    }

    /// The micro-operations of a transaction in their order.
    pub(crate) fn steps(&self, txn: Id) -> Vec<Step<'_>> {
        let ops = self.ops.get(txn);
        let mut steps = Vec::new();
        let mut done = 0;
        let first = self.queries.partition_point(|query| query.txn < txn);
        for (id, query) in
            (first as Id..).zip(&self.queries[first..]).take_while(|(_, query)| query.txn == txn)
        {
            steps.extend(ops[done..query.ops.start].iter().map(Step::Item));
            steps.push(Step::Query(id, &ops[query.ops.clone()]));
            done = query.ops.end;
        }
        steps.extend(ops[done..].iter().map(Step::Item));
        steps
    }
}
