//! Times and counts in stored files.

use serde::de::{Error, Unexpected};
use serde::{Deserialize, Deserializer};

/// The maximum time or count in a run's files: 2^57, or more than four years in nanoseconds. This bound
/// ensures that adding a few values never overflows, even if a file is corrupt.
pub const MAX: u64 = 1 << 57;

/// Deserializes a time or a count.
///
/// # Errors
/// Fails if the value is not an integer from 0 to [`MAX`].
pub fn bounded<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    match u64::deserialize(deserializer)? {
        number @ 0..=MAX => Ok(number),
        more => Err(D::Error::invalid_value(Unexpected::Unsigned(more), &"a time or a count up to 2^57")),
    }
}
