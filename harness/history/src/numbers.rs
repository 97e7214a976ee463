//! Times and counts in stored files.

use serde::de::{Error, Unexpected};
use serde::{Deserialize, Deserializer};

/// The largest time or count in the files of a run: 2^57. In nanoseconds that is more than four years. So the sum of
/// some of them never overflows, even if a file is damaged.
pub const MAX: u64 = 1 << 57;

/// Reads a time or a count.
///
/// # Errors
/// Fails if the value is not a whole number from 0 to [`MAX`].
pub fn bounded<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    match u64::deserialize(deserializer)? {
        number @ 0..=MAX => Ok(number),
        more => Err(D::Error::invalid_value(Unexpected::Unsigned(more), &"a time or a count up to 2^57")),
    }
}
