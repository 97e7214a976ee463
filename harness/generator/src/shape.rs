//! The shape of a load: on how many objects it works, how large their values are, and how it comes and goes.

use ordalia_history::Value;
use serde::{Deserialize, Serialize};

/// The most objects in use at a time.
pub const MAX_KEYS: u64 = 10_000;

/// The largest padded value, in bytes.
const MAX_BYTES: u64 = 1 << 20;

/// The most reads and writes in one transaction.
pub const MAX_TXN_LENGTH: u64 = 1_000;

/// The highest limit for the writes of one key.
pub const MAX_WRITES_PER_KEY: u64 = 1_000_000_000;

/// The longest time from one burst to the next: an hour.
const LONGEST_LULL_MS: u64 = 3_600_000;

/// The shape of a load. What is absent is as the workload has it. Workloads that need a certain number of objects, or
/// certain values, ignore it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LoadShape {
    /// The number of objects in use at a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<u64>,
    /// The length of written values, in characters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value_bytes: Option<u64>,
    /// The most reads and writes in one transaction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_txn_length: Option<u64>,
    /// The most writes of one key, after which a new key takes its place.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_writes_per_key: Option<u64>,
    /// Bursts of operations, instead of a steady rate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bursts: Option<Bursts>,
}

/// Bursts and the lulls between them. The mean rate is that of a steady load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bursts {
    /// The time from one burst to the next, in milliseconds.
    pub every_ms: u64,
    /// The length of a burst, in milliseconds, shorter than `every_ms`.
    pub for_ms: u64,
}

impl LoadShape {
    /// Checks a shape from the command line or from a file.
    ///
    /// # Errors
    /// Fails at the first value that is not possible. The error says what was expected.
    pub fn check(&self) -> Result<(), String> {
        let within = |name: &str, value: Option<u64>, max: u64| match value {
            Some(found) if !(1..=max).contains(&found) => {
                Err(format!("{name}: expected 1 to {max}, found {found}"))
            }
            _ => Ok(()),
        };
        within("keys", self.keys, MAX_KEYS)?;
        within("value-size", self.value_bytes, MAX_BYTES)?;
        within("max-txn-length", self.max_txn_length, MAX_TXN_LENGTH)?;
        within("max-writes-per-key", self.max_writes_per_key, MAX_WRITES_PER_KEY)?;
        let Some(Bursts { every_ms, for_ms }) = self.bursts else { return Ok(()) };
        within("every_ms of bursts", Some(every_ms), LONGEST_LULL_MS)?;
        within("for_ms of bursts", Some(for_ms), every_ms)
    }

    /// The number of objects in use at a time, at least one. `default_keys` applies if the shape has no number.
    pub fn keys_or(&self, default_keys: u64) -> u64 {
        self.keys.unwrap_or(default_keys).clamp(1, MAX_KEYS)
    }

    /// The value as it is written: padded to its length, if one is given. Different values stay different.
    pub fn padded(&self, value: Value) -> Value {
        let Some(bytes) = self.value_bytes else { return value };
        let text = value.as_str().map_or_else(|| value.to_string(), ToOwned::to_owned);
        let missing = (bytes.min(MAX_BYTES) as usize).saturating_sub(text.len());
        Value::String(text + &"-".repeat(missing))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_can_be_as_long_as_the_limit_and_no_longer() {
        let of = |bytes| LoadShape { value_bytes: Some(bytes), ..LoadShape::default() };
        assert_eq!(of(MAX_BYTES).padded(7.into()).as_str().map(str::len), Some(1 << 20));
        assert!(of(MAX_BYTES).check().is_ok() && of(MAX_BYTES + 1).check().is_err());
    }

    #[test]
    fn values_are_padded_only_if_a_length_is_given() {
        let shape = LoadShape { value_bytes: Some(6), ..LoadShape::default() };
        assert_eq!(LoadShape::default().padded(17.into()), 17);
        assert_eq!([shape.padded(17.into()), shape.padded("3.14".into())], ["17----", "3.14--"]);
        assert_eq!(shape.padded(12_345_678.into()), "12345678", "nothing is cut off");
    }

    #[test]
    fn the_number_of_keys_is_that_of_the_workload_unless_it_is_given() {
        let keys = |keys| LoadShape { keys, ..LoadShape::default() }.keys_or(12);
        assert_eq!([keys(None), keys(Some(3)), keys(Some(0)), keys(Some(u64::MAX))], [12, 3, 1, MAX_KEYS]);
    }
}
