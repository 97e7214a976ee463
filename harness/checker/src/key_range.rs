//! Ranges of keys, for scans of an ordered map and for predicate reads.
//!
//! The keys of a JSON object are texts, also in a history whose keys are integers. So a key is identified by its text, and the
//! bounds of a range say how it is compared: integers by their values, and strings by their bytes.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use ordalia_history::Value;

/// The text of a key. `None` unless it is a string or an integer, because other keys have no agreed order.
pub(crate) fn key_text(key: &Value) -> Option<Arc<str>> {
    match key {
        Value::String(text) => Some(text.as_str().into()),
        Value::Number(number) => number.as_i128().map(|integer| integer.to_string().into()),
        _ => None,
    }
}

/// A place in the order of keys. Only places of the same kind are compared with each other.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Bound {
    Integer(i128),
    Text(Arc<str>),
}

impl Bound {
    /// Parses a string or an integer.
    fn new(value: &Value) -> Option<Self> {
        match value {
            Value::String(text) => Some(Self::Text(text.as_str().into())),
            Value::Number(number) => number.as_i128().map(Self::Integer),
            _ => None,
        }
    }

    /// The place of a key among integers or among texts. `None` if an integer is asked for and the key is not one.
    pub fn of_key(key: &Arc<str>, is_numeric: bool) -> Option<Self> {
        if is_numeric { key.parse().ok().map(Self::Integer) } else { Some(Self::Text(Arc::clone(key))) }
    }

    /// The first place after this one.
    pub fn successor(&self) -> Self {
        match self {
            Self::Integer(integer) => Self::Integer(integer.saturating_add(1)),
            Self::Text(text) => Self::Text(format!("{text}\0").into()),
        }
    }

    /// Whether a key comes before this place, at it, or after it. `None` if this is an integer and the key is not one.
    fn locate(&self, key: &str) -> Option<Ordering> {
        match self {
            Self::Integer(integer) => Some(key.parse::<i128>().ok()?.cmp(integer)),
            Self::Text(text) => Some(key.cmp(text)),
        }
    }
}

impl fmt::Display for Bound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Integer(integer) => write!(f, "{integer}"),
            Self::Text(text) => f.write_str(text),
        }
    }
}

/// The keys from `start` up to `end`, without `end` itself. A range without a bound is open on that side.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct KeyRange {
    pub start: Option<Bound>,
    pub end: Option<Bound>,
}

impl KeyRange {
    /// Parses two strings or two integers. Either may be nil instead, for an open side.
    pub fn new(start: &Value, end: &Value) -> Option<Self> {
        let bound = |value: &Value| if value.is_null() { Some(None) } else { Bound::new(value).map(Some) };
        let is_mixed = start.is_string() && end.is_number() || start.is_number() && end.is_string();
        if is_mixed {
            return None;
        }
        Some(Self { start: bound(start)?, end: bound(end)? })
    }

    /// Whether keys are compared as integers. `None` if the range has no bound that says so.
    pub fn is_numeric(&self) -> Option<bool> {
        let bound = self.start.as_ref().or(self.end.as_ref())?;
        Some(matches!(bound, Bound::Integer(_)))
    }

    /// Whether the key with this text is in the range. A range of integers has no other keys.
    pub fn contains(&self, key: &str) -> bool {
        let is_from_start =
            self.start.as_ref().is_none_or(|start| start.locate(key).is_some_and(Ordering::is_ge));
        let is_before_end = self.end.as_ref().is_none_or(|end| end.locate(key).is_some_and(Ordering::is_lt));
        is_from_start && is_before_end
    }
}

/// The keys of the range, as the object of a verb.
impl fmt::Display for KeyRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.start, &self.end) {
            (Some(start), Some(end)) => write!(f, "the keys in [{start}, {end})"),
            (Some(start), None) => write!(f, "the keys from {start} onwards"),
            (None, Some(end)) => write!(f, "the keys below {end}"),
            (None, None) => f.write_str("all keys"),
        }
    }
}

/// An index with one item per key that supports range lookups without a full scan.
pub(crate) struct KeyIndex<T> {
    by_text: Vec<(Bound, T)>,
    /// Only the keys that are integers.
    by_integer: Vec<(Bound, T)>,
}

impl<T: Copy> KeyIndex<T> {
    pub fn new(items: impl IntoIterator<Item = (Arc<str>, T)>) -> Self {
        let mut by_text = Vec::new();
        let mut by_integer = Vec::new();
        for (key, item) in items {
            by_integer.extend(Bound::of_key(&key, true).map(|place| (place, item)));
            by_text.push((Bound::Text(key), item));
        }
        by_text.sort_by(|left, right| left.0.cmp(&right.0));
        by_integer.sort_by(|left, right| left.0.cmp(&right.0));
        Self { by_text, by_integer }
    }

    /// The items of the keys in a range, in the order of the keys.
    pub fn within(&self, range: &KeyRange) -> Vec<T> {
        let sorted = if range.is_numeric() == Some(true) { &self.by_integer } else { &self.by_text };
        let position = |bound: &Bound| sorted.partition_point(|(place, _)| place < bound);
        let start = range.start.as_ref().map_or(0, position);
        let end = range.end.as_ref().map_or(sorted.len(), position);
        sorted[start..end.max(start)].iter().map(|(_, item)| *item).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const KEYS: [&str; 5] = ["10", "9", "-1", "20", "a"];

    /// The keys in a range. The index must find the same ones as a test of each key.
    fn within(start: &Value, end: &Value) -> Vec<&'static str> {
        let range = KeyRange::new(start, end).unwrap();
        let found = KeyIndex::new(KEYS.map(|key| (Arc::from(key), key))).within(&range);
        assert!(KEYS.iter().all(|key| range.contains(key) == found.contains(key)), "{range}: {found:?}");
        found
    }

    #[test]
    fn a_range_has_its_start_and_not_its_end() {
        assert_eq!(within(&json!(9), &json!(20)), ["9", "10"]);
        assert_eq!(within(&json!(20), &json!(9)), [""; 0]);
    }

    #[test]
    fn the_bounds_say_how_keys_are_compared() {
        assert_eq!(within(&json!(9), &Value::Null), ["9", "10", "20"]);
        assert_eq!(within(&json!("9"), &Value::Null), ["9", "a"]);
        assert_eq!(within(&Value::Null, &Value::Null).len(), KEYS.len());
    }

    #[test]
    fn bounds_are_two_strings_or_two_integers() {
        for (start, end) in [(json!(1), json!("a")), (json!(1.5), json!(2)), (json!([1]), Value::Null)] {
            assert_eq!(KeyRange::new(&start, &end), None, "{start} {end}");
        }
    }
}
