//! The shape of a load: its key count, value sizes and burstiness.

use ordalia_history::Value;
use ordalia_history::verdict::text::PADDING;
use serde::{Deserialize, Serialize};

/// The maximum number of objects in use at a time.
pub const MAX_KEYS: u64 = 10_000;

/// The largest padded value, in bytes.
const MAX_BYTES: u64 = 1 << 20;

/// The maximum number of reads and writes per transaction.
pub const MAX_TXN_LENGTH: u64 = 1_000;

/// The largest allowed limit on writes per key.
pub const MAX_WRITES_PER_KEY: u64 = 1_000_000_000;

/// The smallest recognizable value.
const FIRST_RECOGNIZABLE: u64 = 7_000_000;

/// The longest time from one burst to the next: an hour.
const LONGEST_LULL_MS: u64 = 3_600_000;

/// The shape of a load. Unset fields use the workload's defaults. Workloads that require a specific number of
/// objects ignore `keys`. See also [`ValueSizeSupport`](crate::ValueSizeSupport).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LoadShape {
    /// The number of objects in use at a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<u64>,
    /// The number of the first key, for a workload that can [continue](crate::Workload::key_limit) on a used cluster.
    #[serde(skip)]
    pub first_key: u64,
    /// The length of written values, in characters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value_bytes: Option<u64>,
    /// The minimum value length. If set, lengths range from this to `value_bytes`, biased towards short
    /// values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub min_value_bytes: Option<u64>,
    /// The maximum number of reads and writes per transaction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_txn_length: Option<u64>,
    /// The maximum number of writes to a key before it is replaced with a fresh one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_writes_per_key: Option<u64>,
    /// The percentage of operations that write a new key, which is never written again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub write_once_percent: Option<u64>,
    /// The time after which the system expires a lock, in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lock_ttl_ms: Option<u64>,
    /// The sampling period that the user has given the sensors, in milliseconds. The workload then configures no other.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sampling_period_ms: Option<u64>,
    /// Whether the final phase may end before the system redelivers a job, because nobody has said how long that takes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_redelivery_guessed: bool,
    /// Bursts of operations, instead of a steady rate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bursts: Option<Bursts>,
    /// Whether some compare-and-sets deliberately expect a value that is never written, so that they must be
    /// rejected. Otherwise a rejection requires a race, and a fast system without faults may never have one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub mismatched_cas: bool,
    /// Whether written numbers are [recognizable](Self::written_value) in traffic, files and logs.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub recognizable_values: bool,
}

/// Bursts of operations separated by lulls. The mean rate is the same as for a steady load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bursts {
    /// The time from one burst to the next, in milliseconds.
    pub every_ms: u64,
    /// The length of a burst, in milliseconds, shorter than `every_ms`.
    pub for_ms: u64,
}

impl LoadShape {
    /// Validates a shape read from the command line or a file.
    ///
    /// # Errors
    /// Fails on the first invalid value. The error describes what was expected.
    pub fn check(&self) -> Result<(), LoadShapeError> {
        let within = |name: &'static str, value: Option<u64>, max: u64| match value {
            Some(found) if !(1..=max).contains(&found) => Err(LoadShapeError { name, max, found }),
            _ => Ok(()),
        };
        within("keys", self.keys, MAX_KEYS)?;
        within("value-size", self.value_bytes, MAX_BYTES)?;
        within("max-txn-length", self.max_txn_length, MAX_TXN_LENGTH)?;
        within("max-writes-per-key", self.max_writes_per_key, MAX_WRITES_PER_KEY)?;
        let Some(Bursts { every_ms, for_ms }) = self.bursts else { return Ok(()) };
        within("bursts.every_ms", Some(every_ms), LONGEST_LULL_MS)?;
        within("bursts.for_ms", Some(for_ms), every_ms)
    }

    /// Returns the number of objects in use at a time, or `default_keys` if unset. The result is at least 1.
    pub fn keys_or(&self, default_keys: u64) -> u64 {
        self.keys.unwrap_or(default_keys).clamp(1, MAX_KEYS)
    }

    /// Returns the value with this serial number. The caller numbers all values of a run differently.
    ///
    /// A small number cannot be told from a term, an index or a length in the bytes that a system sends and stores. So a
    /// recognizable value has at least seven digits. The result is [padded](Self::padded).
    pub fn written_value(&self, serial: u64) -> Value {
        let first = if self.recognizable_values { FIRST_RECOGNIZABLE } else { 0 };
        self.padded((first + serial).into())
    }

    /// Pads a value to the configured length, if any. Distinct values remain distinct, and equal values
    /// remain equal.
    ///
    /// The padding is a run of dashes followed by random letters and digits, so that the system cannot
    /// compress it away.
    pub fn padded(&self, value: Value) -> Value {
        let Some(max_bytes) = self.value_bytes else { return value };
        let mut text = value.as_str().map_or_else(|| value.to_string(), ToOwned::to_owned);
        let mut noise = Noise::new(&text);
        let max_bytes = max_bytes.min(MAX_BYTES);
        let bytes = match self.min_value_bytes {
            Some(min_bytes) => noise.length(min_bytes.clamp(1, max_bytes.max(1)), max_bytes),
            None => max_bytes,
        };

        let missing = (bytes as usize).saturating_sub(text.len());
        let dashes = missing.min(PADDING.len());
        text.reserve(missing);
        text.push_str(&PADDING[..dashes]);
        noise.append_to(&mut text, missing - dashes);
        Value::String(text)
    }
}

/// Random numbers that depend on a text alone: SplitMix64, seeded with the FNV-1a hash of the text.
struct Noise(u64);

impl Noise {
    fn new(text: &str) -> Self {
        let mut hash: u64 = 0xcbf2_9ce4_8422_2325;
        for byte in text.bytes() {
            hash = (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        }
        Self(hash)
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut bits = self.0;
        bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        bits ^ bits >> 31
    }

    /// A length from `min` to `max`. Each doubling of the length is about equally likely.
    fn length(&mut self, min: u64, max: u64) -> u64 {
        let doublings = u64::from((max / min).max(1).ilog2()) + 1;
        let lowest = min << (self.next() % doublings);
        let highest = (2 * lowest - 1).min(max).max(lowest);
        lowest + self.next() % (highest - lowest + 1)
    }

    /// Appends letters and digits, which need no escape in any protocol.
    fn append_to(&mut self, text: &mut String, count: usize) {
        const ALPHABET: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
        let mut bytes = vec![0; count.next_multiple_of(8)];
        for word in bytes.as_chunks_mut::<8>().0 {
            *word = self.next().to_le_bytes().map(|byte| ALPHABET[usize::from(byte % 62)]);
        }
        text.push_str(str::from_utf8(&bytes[..count]).expect("the alphabet is ASCII"));
    }
}

/// A parameter of a [`LoadShape`] is out of range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{name}: expected 1 to {max}, found {found}")]
pub struct LoadShapeError {
    /// The parameter's name.
    pub name: &'static str,
    /// The largest valid value.
    pub max: u64,
    /// The rejected value.
    pub found: u64,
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

    #[test]
    fn the_padding_of_different_values_has_nothing_in_common() {
        let shape = LoadShape { value_bytes: Some(1_000), ..LoadShape::default() };
        let text = String::from_iter(
            (0..20).filter_map(|number| shape.padded(number.into()).as_str().map(str::to_owned)),
        );
        let pieces = std::collections::BTreeSet::from_iter(text.as_bytes().windows(8));
        assert_eq!(pieces.len(), text.len() - 7, "no eight characters occur twice");
    }

    #[test]
    fn lengths_fill_their_range() {
        let shape = LoadShape { min_value_bytes: Some(8), value_bytes: Some(1_000), ..LoadShape::default() };
        let lengths =
            Vec::from_iter((0..500).filter_map(|number| shape.padded(number.into()).as_str().map(str::len)));
        assert!(lengths.iter().all(|length| (8..=1_000).contains(length)));
        assert!(lengths.iter().any(|length| *length < 16) && lengths.iter().any(|length| *length > 800));
    }

    #[test]
    fn a_report_shows_a_value_without_its_padding() {
        let shape = LoadShape { value_bytes: Some(100), ..LoadShape::default() };
        assert_eq!(ordalia_history::verdict::text::value(&shape.padded(17.into())), "\"17\"");
    }
}
