//! The length of written values, and the amount of data before the load.

use std::fmt;
use std::str::FromStr;

use super::{ValueError, bytes};

/// A fixed value size, such as `100`, or an inclusive range, such as `16..2KB`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ValueSize {
    /// The shortest length in bytes. `None` if all values have the same length.
    pub min: Option<u64>,
    /// The longest length in bytes.
    pub max: u64,
}

impl FromStr for ValueSize {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, ValueError> {
        let Some((min, max)) = text.split_once("..") else {
            return Ok(Self { min: None, max: bytes::parse(text)? });
        };
        let min = bytes::parse(min)?;
        let max = bytes::parse(max)?;
        if min > max {
            return Err(ValueError::Invalid(format!(
                "expected a range with the smaller size first, such as 16..2KB, found {text:?}"
            )));
        }
        Ok(Self { min: Some(min), max })
    }
}

impl fmt::Display for ValueSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.min {
            Some(min) => write!(f, "{min}..{}", self.max),
            None => write!(f, "{}", self.max),
        }
    }
}

/// The number of bytes written before the load phase. Zero is formatted as `none`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PreloadSize(pub u64);

impl PreloadSize {
    /// The largest preload, in bytes.
    pub const MAX: u64 = 10_000_000_000;
}

impl FromStr for PreloadSize {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, ValueError> {
        let size = if text == "none" { 0 } else { bytes::parse(text)? };
        if size > Self::MAX {
            return Err(ValueError::Invalid(format!("expected at most 10GB, found {text}")));
        }
        Ok(Self(size))
    }
}

impl fmt::Display for PreloadSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 == 0 { f.write_str("none") } else { write!(f, "{}", self.0) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_read_back_from_its_text() {
        let size: ValueSize = "16..2KB".parse().unwrap();
        assert_eq!(size, ValueSize { min: Some(16), max: 2_000 });
        assert_eq!(size.to_string().parse(), Ok(size));
    }

    #[test]
    fn a_preload_has_a_limit() {
        assert_eq!("10GB".parse(), Ok(PreloadSize(PreloadSize::MAX)));
        assert!("1000GB".parse::<PreloadSize>().unwrap_err().to_string().contains("at most 10GB"));
    }

    #[test]
    fn a_reversed_range_is_refused() {
        assert!("2KB..16".parse::<ValueSize>().is_err());
    }
}
