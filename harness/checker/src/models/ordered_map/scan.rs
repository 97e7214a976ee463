//! A scan with its result.

use std::fmt;
use std::sync::Arc;

use ordalia_history::Value;

use super::op::{MapEntry, pair};
use crate::key_range::{Bound, KeyRange, key_text};
use crate::linearizable::{UnsupportedOperation, ValueId, ValueInterner};
use crate::models::words::ParseContext;

/// A range scan and the rows it returned.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Scan {
    /// The range that the scan asked for.
    pub(super) asked: KeyRange,
    /// The keys whose state the result shows. If the scan has reached its limit, they end with its last row.
    pub(crate) covered: KeyRange,
    /// The rows that exist, sorted by the texts of their keys.
    pub(crate) rows: Vec<MapEntry>,
    /// Why the result is wrong in every state; `None` if it is well formed.
    pub(super) defect: Option<Defect>,
}

/// A result that no map can give.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Defect {
    /// The result has a key that was not asked for.
    Outside(Arc<str>),
    /// The result has a key twice in a row.
    Repeated(Arc<str>),
    /// The result has the first key before the second one, which is lower.
    Descending(Arc<str>, Arc<str>),
    /// The result has more rows than this limit.
    OverLimit(usize),
}

/// The defect as the end of a sentence.
impl fmt::Display for Defect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Outside(key) => write!(f, "key {key} is outside that range"),
            Self::Repeated(key) => write!(f, "it listed key {key} twice"),
            Self::Descending(first, second) => {
                write!(f, "it listed key {first} before the lower key {second}")
            }
            Self::OverLimit(limit) => write!(f, "its limit was {limit}"),
        }
    }
}

/// The range and the limit in the argument of a scan. Nil stands for all keys.
pub(super) fn arguments(input: &Value) -> Option<(KeyRange, Option<usize>)> {
    if input.is_null() {
        return Some((KeyRange::default(), None));
    }
    match input.as_array()?.as_slice() {
        [start, end] | [start, end, Value::Null] => Some((KeyRange::new(start, end)?, None)),
        [start, end, limit] => {
            // For some stores a limit of 0 means that there is none, and for others that no row is returned.
            let limit = usize::try_from(limit.as_u64()?).ok().filter(|limit| *limit > 0)?;
            Some((KeyRange::new(start, end)?, Some(limit)))
        }
        _ => None,
    }
}

impl Scan {
    /// Parses a scan that was ok.
    pub(super) fn parse(
        context: &ParseContext<'_>,
        values: &mut ValueInterner,
    ) -> Result<Self, UnsupportedOperation> {
        const ARGUMENT: &str = "[start, end] or [start, end, limit], where the bounds are both strings or both integers \
             and the limit is at least 1";
        const RESULT: &str = "an object mapping keys to values, or a list of [key, value]";
        let output = &context.operation.output;
        let (asked, limit) = arguments(&context.operation.input).ok_or_else(|| context.input(ARGUMENT))?;
        let mut rows = rows(output, values).ok_or_else(|| context.output(RESULT))?;

        // Without bounds, only the keys of a list say whether they are ordered as integers or as texts.
        let has_integer_keys = output.as_array().map(|rows| rows.iter().all(|row| row[0].is_number()));
        let is_numeric = asked.is_numeric().or(has_integer_keys);
        let is_full = limit == Some(rows.len());
        if is_full && is_numeric.is_none() {
            return Err(context.output("a list of [key, value], since it has a limit and no bound"));
        }
        let place = |(key, _): &MapEntry| Bound::of_key(key, is_numeric == Some(true));

        // The order in which an object lists its keys means nothing.
        if output.is_object() {
            rows.sort_by_cached_key(place);
        }
        let defect = defect(&asked, limit, &rows, &place);

        // A scan that has reached its limit says nothing about the keys after its last row.
        let mut covered = asked.clone();
        if is_full && let Some(last) = rows.last().and_then(place) {
            covered.end = Some(last.successor());
        }

        rows.retain(|(_, value)| *value != ValueId::NIL);
        rows.sort();
        Ok(Self { asked, covered, rows, defect })
    }

    /// Whether a map with these entries, which are sorted by their texts, gives this result.
    pub(super) fn is_legal_in(&self, entries: &[MapEntry]) -> bool {
        self.defect.is_none() && entries.iter().filter(|(key, _)| self.covered.contains(key)).eq(&self.rows)
    }
}

/// The rows of a result in their order. Nil stands for none.
fn rows(output: &Value, values: &mut ValueInterner) -> Option<Vec<MapEntry>> {
    let mut rows = Vec::new();
    match output {
        Value::Null => {}
        Value::Object(members) => {
            for (key, value) in members {
                rows.push((key.as_str().into(), values.intern(value)));
            }
        }
        Value::Array(pairs) => {
            for row in pairs {
                let (key, value) = pair(row)?;
                rows.push((key_text(key)?, values.intern(value)));
            }
        }
        _ => return None,
    }
    Some(rows)
}

/// Checks that the rows are in the range, ascending, and within the limit. `place` gives the place of a row in the order.
fn defect(
    asked: &KeyRange,
    limit: Option<usize>,
    rows: &[MapEntry],
    place: &dyn Fn(&MapEntry) -> Option<Bound>,
) -> Option<Defect> {
    if let Some((key, _)) = rows.iter().find(|(key, _)| !asked.contains(key)) {
        return Some(Defect::Outside(Arc::clone(key)));
    }
    for (first, second) in rows.iter().zip(rows.iter().skip(1)) {
        if first.0 == second.0 {
            return Some(Defect::Repeated(Arc::clone(&first.0)));
        }
        if place(first) > place(second) {
            return Some(Defect::Descending(Arc::clone(&first.0), Arc::clone(&second.0)));
        }
    }
    limit.filter(|limit| rows.len() > *limit).map(Defect::OverLimit)
}
