//! The seeds of a test.

use std::cmp::Ordering;
use std::ops::Range;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::ValueError;

/// A sorted set of seeds, stored as ranges so that an open-ended sweep uses constant memory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Seeds(Vec<Range<u64>>);

impl Seeds {
    /// Parses a half-open range such as `0..1000`.
    ///
    /// # Errors
    /// Fails if the text is malformed or the range is empty.
    pub fn parse_range(text: &str) -> Result<Range<u64>, ValueError> {
        let expected = || {
            ValueError::Invalid(format!(
                "expected a half-open range of seeds such as 0..1000, found {text:?}"
            ))
        };
        let (start, end) = text.split_once("..").ok_or_else(expected)?;
        let start: u64 = start.trim().parse().map_err(|_| expected())?;
        if end.trim().is_empty() {
            return Err(ValueError::Invalid(format!(
                "{}; only `sim` and campaigns accept an open-ended range",
                expected()
            )));
        }
        let end: u64 = end.trim().parse().map_err(|_| expected())?;
        match start.cmp(&end) {
            Ordering::Less => Ok(start..end),
            Ordering::Equal => Err(ValueError::Invalid(format!(
                "the range {text} is empty, because the upper bound is exclusive; did you mean \
                 {start}..{}?",
                end.saturating_add(1)
            ))),
            Ordering::Greater => Err(ValueError::Invalid(format!(
                "the range {text} is reversed; did you mean {end}..{start}?"
            ))),
        }
    }

    /// Like [`Seeds::parse_range`], but also accepts an open-ended range such as `0..`, meaning as many seeds
    /// as the budget allows. Such a range ends at `u64::MAX`.
    ///
    /// # Errors
    /// Fails like [`Seeds::parse_range`].
    pub fn parse_open_range(text: &str) -> Result<Range<u64>, ValueError> {
        match text.trim().strip_suffix("..").and_then(|start| start.trim().parse().ok()) {
            Some(start) if start < u64::MAX => Ok(start..u64::MAX),
            _ => Self::parse_range(text),
        }
    }

    /// Returns the first seed of an open-ended range, or `None` if the set is finite.
    pub fn open_start(&self) -> Option<u64> {
        // A single seed may be as large as it likes.
        let last =
            self.0.last().filter(|last| last.end == u64::MAX && last.end - last.start > u64::from(u32::MAX));
        last.map(|last| last.start)
    }

    /// Returns the number of seeds.
    pub fn len(&self) -> u64 {
        self.0.iter().map(|range| range.end - range.start).sum()
    }

    /// Returns true if the set is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Iterates over the seeds in order.
    pub fn iter(&self) -> impl Iterator<Item = u64> {
        self.0.iter().cloned().flatten()
    }

    /// Returns the seeds as ranges, in ascending order.
    pub fn ranges(&self) -> &[Range<u64>] {
        &self.0
    }

    /// Returns the seed at a zero-based position.
    pub fn get(&self, mut at: u64) -> Option<u64> {
        for range in &self.0 {
            let length = range.end - range.start;
            if at < length {
                return Some(range.start + at);
            }
            at -= length;
        }
        None
    }

    /// Returns the range spanning all seeds, or `None` if the set is empty.
    pub fn range(&self) -> Option<Range<u64>> {
        self.0.first().zip(self.0.last()).map(|(first, last)| first.start..last.end)
    }
}

impl From<u64> for Seeds {
    fn from(seed: u64) -> Self {
        Self::from_iter([seed])
    }
}

impl From<Range<u64>> for Seeds {
    fn from(range: Range<u64>) -> Self {
        Self(if range.is_empty() { Vec::new() } else { vec![range] })
    }
}

/// Collects seeds, which may come in any order.
impl FromIterator<u64> for Seeds {
    fn from_iter<I: IntoIterator<Item = u64>>(seeds: I) -> Self {
        let mut seeds: Vec<u64> = seeds.into_iter().collect();
        seeds.sort_unstable();
        let mut ranges: Vec<Range<u64>> = Vec::new();
        for seed in seeds {
            let after = seed.saturating_add(1);
            match ranges.last_mut() {
                Some(last) if last.end == seed => last.end = after,
                Some(last) if last.contains(&seed) => {}
                _ => ranges.push(seed..after),
            }
        }
        Self(ranges)
    }
}

/// Seeds are serialized as a list of numbers, and a range without an end as a string such as `"0.."`.
impl Serialize for Seeds {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.open_start() {
            Some(start) => serializer.serialize_str(&format!("{start}..")),
            None => serializer.collect_seq(self.iter()),
        }
    }
}

impl<'de> Deserialize<'de> for Seeds {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged, expecting = "a list of seeds")]
        enum Stored {
            List(Vec<u64>),
            Range(String),
        }
        match Stored::deserialize(deserializer)? {
            Stored::List(seeds) => Ok(seeds.into_iter().collect()),
            Stored::Range(text) => {
                Self::parse_open_range(&text).map(Self::from).map_err(serde::de::Error::custom)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_without_an_end_is_stored_as_it_was_written() {
        let seeds = Seeds::from(Seeds::parse_open_range("7..").unwrap());
        let stored = serde_json::to_string(&seeds).unwrap();
        assert_eq!(stored, "\"7..\"");
        assert_eq!(serde_json::from_str::<Seeds>(&stored).unwrap().open_start(), Some(7));
    }

    #[test]
    fn ranges_are_half_open_and_not_empty() {
        assert_eq!(Seeds::parse_range("3..5"), Ok(3..5));
        assert!(Seeds::parse_range("5..5").unwrap_err().to_string().contains("did you mean 5..6?"));
        assert!(Seeds::parse_range("9..2").unwrap_err().to_string().contains("did you mean 2..9?"));
        for wrong in ["", "5", "a..b", "1..", "-1..4", "1..=4"] {
            assert!(
                Seeds::parse_range(wrong).unwrap_err().to_string().contains("half-open range"),
                "{wrong}"
            );
        }
    }

    #[test]
    fn seeds_are_sorted_and_unique() {
        let seeds: Seeds = [7, 1, 2, 3, 2].into_iter().collect();
        assert_eq!((seeds.0.len(), seeds.range()), (2, Some(1..8)));
        assert_eq!((seeds.len(), seeds.get(3), seeds.get(4)), (4, Some(7), None));
        let text = serde_json::to_string(&seeds).unwrap();
        assert_eq!(text, "[1,2,3,7]");
        assert_eq!(serde_json::from_str::<Seeds>(&text).unwrap(), seeds);
    }
}
