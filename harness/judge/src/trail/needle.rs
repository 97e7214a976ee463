//! Recognizes a value in data of an unknown format.

use base64::prelude::{BASE64_STANDARD, Engine};
use memchr::memmem::Finder;
use ordalia_history::Value;
use ordalia_history::verdict::text::payload;

/// Only this many leading bytes of a long value are searched for.
const MAX_BYTES: usize = 32;
/// The minimum length of a distinctive number. A shorter one could just as well be a term, an index, a length
/// or a port.
const MIN_DISTINCTIVE_DIGITS: usize = 7;
/// The minimum length of distinctive non-numeric text. Shorter text is likely to occur by chance.
const MIN_DISTINCTIVE_BYTES: usize = 3;

/// The number of bytes that a preview shows before the value.
const PREVIEW_LEAD_BYTES: usize = 80;
const PREVIEW_CHARACTERS: usize = 160;

/// A search pattern that matches a value in each of its likely encodings.
#[derive(Clone, Debug)]
pub struct Needle {
    text: Finder<'static>,
    /// Alternative encodings: base64 for a long value, and a 32-bit integer in both byte orders for a large number. The
    /// integer patterns also match within a 64-bit integer.
    encodings: Vec<Finder<'static>>,
}

impl Needle {
    /// An upper bound on the length of any encoding, in bytes.
    pub(super) const MAX_BYTES: usize = 2 * MAX_BYTES;

    /// Returns `None` unless the value is a number or a non-empty string.
    pub(super) fn new(value: &Value) -> Option<Self> {
        let text = match value {
            Value::String(text) if !text.is_empty() => text.clone(),
            Value::Number(number) => number.to_string(),
            _ => return None,
        };
        // A padded value is a number followed by `-` and filler. Search only for the number, because a log
        // may truncate the rest.
        let text = text
            .split_once('-')
            .map(|(start, _)| start)
            .filter(|start| is_long_number(start.as_bytes()))
            .unwrap_or(&text);
        let finder = |bytes: &[u8]| Finder::new(bytes).into_owned();
        let number = value
            .as_u64()
            .and_then(|number| u32::try_from(number).ok())
            .filter(|_| is_long_number(text.as_bytes()));
        let text = &text.as_bytes()[..text.len().min(MAX_BYTES)];
        let mut encodings = Vec::new();
        if let Some(number) = number {
            encodings.extend([finder(&number.to_le_bytes()), finder(&number.to_be_bytes())]);
        }
        if text.len() >= MIN_DISTINCTIVE_DIGITS {
            // Also match double encoding, because an encoded record may be nested in another record as a byte string.
            for once in in_base64(text) {
                encodings.extend(in_base64(once.as_bytes()).map(|twice| finder(twice.as_bytes())));
                encodings.push(finder(once.as_bytes()));
            }
        }
        assert!(!text.is_empty(), "an empty pattern would match everywhere");
        debug_assert!(encodings.iter().all(|encoding| encoding.needle().len() <= Self::MAX_BYTES));
        Some(Self { text: finder(text), encodings })
    }

    /// Returns whether the value is unlikely to occur by chance.
    pub fn is_distinctive(&self) -> bool {
        let text = self.text.needle();
        if text.iter().all(u8::is_ascii_digit) {
            is_long_number(text)
        } else {
            text.len() >= MIN_DISTINCTIVE_BYTES
        }
    }

    /// Returns the position of the value's first occurrence.
    pub fn find(&self, bytes: &[u8]) -> Option<usize> {
        self.positions(bytes).next()
    }

    /// Counts the occurrences of the value.
    pub(super) fn count(&self, bytes: &[u8]) -> usize {
        self.positions(bytes).count()
    }

    fn positions<'a>(&'a self, bytes: &'a [u8]) -> impl Iterator<Item = usize> + 'a {
        let as_text = self.text.find_iter(bytes).filter(move |position| self.stands_alone(bytes, *position));
        as_text.chain(self.encodings.iter().flat_map(move |encoding| encoding.find_iter(bytes)))
    }

    /// Returns whether the match at `position` is a whole token, rather than part of a longer word or number.
    fn stands_alone(&self, bytes: &[u8], position: usize) -> bool {
        let text = self.text.needle();
        if text.len() == MAX_BYTES {
            return true;
        }
        let before = position.checked_sub(1).map(|before| bytes[before]);
        let after = bytes.get(position + text.len()).copied();
        let is_joined_before = before.is_some_and(|byte| continues(text[0], byte));
        let is_joined_after = after.is_some_and(|byte| continues(text[text.len() - 1], byte));
        if !self.is_distinctive() {
            // For example, 17 must not match `k17` or `0.17`.
            let is_in_word = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'.';
            return !before.is_some_and(is_in_word) && !after.is_some_and(is_in_word);
        }
        // Allow an adjacent digit on one side, because a binary record may have a key such as `k3` directly
        // before the number.
        if is_long_number(text) {
            !is_joined_before || !is_joined_after
        } else {
            !is_joined_before && !is_joined_after
        }
    }
}

/// Returns the base64 characters that depend only on `text`, for each of its three possible alignments (RFC 4648,
/// section 4). JSON libraries commonly encode byte strings as base64.
fn in_base64(text: &[u8]) -> [String; 3] {
    [0_usize, 1, 2].map(|alignment| {
        let encoded = BASE64_STANDARD.encode([&[0; 2][..alignment], text].concat());
        // Each character encodes six bits. Drop those at either end that include bits from neighbouring bytes.
        encoded[(alignment * 8).div_ceil(6)..(alignment + text.len()) * 8 / 6].to_owned()
    })
}

fn is_long_number(text: &[u8]) -> bool {
    text.len() >= MIN_DISTINCTIVE_DIGITS && text.iter().all(u8::is_ascii_digit)
}

/// Whether two neighbouring bytes are both digits or both letters.
fn continues(own: u8, neighbour: u8) -> bool {
    own.is_ascii_digit() && neighbour.is_ascii_digit()
        || own.is_ascii_alphabetic() && neighbour.is_ascii_alphabetic()
}

/// Returns the bytes around a position as printable text.
pub(super) fn preview(bytes: &[u8], position: usize) -> String {
    let start = position.saturating_sub(PREVIEW_LEAD_BYTES);
    format!("{}{}", if start > 0 { "…" } else { "" }, payload(&bytes[start..], PREVIEW_CHARACTERS))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn find(value: &Value, bytes: &[u8]) -> Option<usize> {
        Needle::new(value).unwrap().find(bytes)
    }

    #[test]
    fn a_value_is_not_found_within_a_longer_one() {
        assert_eq!(find(&json!("o1"), b"o12 to1 o1"), Some(8));
        assert_eq!(find(&json!("o17"), b"o170 \x03o17D"), Some(6));
        assert_eq!(find(&json!(7_000_017), b"1970000175"), None);
    }

    #[test]
    fn a_long_number_is_found_directly_after_its_key() {
        assert_eq!(find(&json!(7_000_017), b"k37000017\0"), Some(2));
    }

    #[test]
    fn a_long_number_is_found_as_a_binary_integer() {
        assert_eq!(find(&json!(7_000_017), &7_000_017_u64.to_be_bytes()), Some(4));
        assert_eq!(find(&json!(17), &17_u64.to_be_bytes()), None);
    }

    #[test]
    fn a_long_value_is_found_in_base64_at_every_alignment() {
        for record in ["7000017,", ":7000017,", "v:7000017"] {
            let encoded = BASE64_STANDARD.encode(record);
            assert!(find(&json!(7_000_017), encoded.as_bytes()).is_some(), "{record}");
            assert!(
                find(&json!(7_000_017), BASE64_STANDARD.encode(&encoded).as_bytes()).is_some(),
                "{record}"
            );
            assert_eq!(find(&json!(8_000_027), encoded.as_bytes()), None);
        }
    }

    #[test]
    fn a_padded_value_is_found_by_its_number() {
        assert_eq!(find(&json!("7000017-----x8Kq"), b"put 7000017-..."), Some(4));
    }
}
