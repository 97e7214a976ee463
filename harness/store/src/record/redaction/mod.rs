//! Removes secrets and their common encodings from output, before that output is stored or displayed.

mod headers;
mod inherited;
mod patterns;
mod short;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

pub use inherited::inherited_secrets;
use patterns::Pattern;
use serde_json::Value;
pub use short::ShortSecrets;

/// Redacts a set of secrets, and the values of authorization and cookie headers. It is cheap to clone, and the default
/// has no secrets.
#[derive(Clone, Default)]
pub struct Redactor {
    secrets: Arc<BTreeSet<String>>,
    patterns: Arc<[Pattern]>,
    /// Whether a match can start with a pair of bytes. This rules out most offsets with a single lookup.
    first_pairs: Arc<[[bool; 256]]>,
    ignores_headers: bool,
}

impl fmt::Debug for Redactor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Redactor").finish_non_exhaustive()
    }
}

/// The secrets found in some input.
struct SecretMatches {
    /// Their byte ranges, which are ordered and disjoint.
    ranges: Vec<Range<usize>>,
    /// The length of the prefix whose redaction does not depend on further input.
    settled: usize,
}

impl Redactor {
    /// The minimum length of a secret that is redacted from the values of operations. A shorter one could occur in the
    /// workload's values by chance, and redacting it there would cause a false positive.
    pub const MIN_BYTES_IN_VALUES: usize = 12;

    /// Creates a redactor for these secrets. Empty strings are ignored.
    pub fn new(secrets: impl IntoIterator<Item = impl Into<String>>) -> Self {
        let mut secrets: BTreeSet<String> = secrets.into_iter().map(Into::into).collect();
        secrets.remove("");
        // A log may put a prefix before each line of a secret, such as a private key.
        let lines = secrets.iter().flat_map(|secret| secret.lines()).map(str::trim);
        let lines =
            Vec::from_iter(lines.filter(|line| line.len() >= Self::MIN_BYTES_IN_VALUES).map(str::to_owned));
        secrets.extend(lines);
        if secrets.is_empty() {
            return Self::default();
        }
        let patterns = Vec::from_iter(secrets.iter().flat_map(|secret| Pattern::all(secret)));
        let mut first_pairs = vec![[false; 256]; 256];
        for [first, second] in patterns.iter().flat_map(Pattern::first_pairs) {
            first_pairs[usize::from(first)][usize::from(second)] = true;
        }
        Self {
            secrets: Arc::new(secrets),
            patterns: patterns.into(),
            first_pairs: first_pairs.into(),
            ignores_headers: false,
        }
    }

    /// Returns a redactor for data that is parsed later. It ignores secrets of fewer than `min_bytes` bytes, which
    /// could occur in that data by chance, and headers, whose values could extend over the data's own syntax.
    #[must_use]
    pub fn for_data(&self, min_bytes: usize) -> Self {
        let secrets = self.secrets.iter().filter(|secret| secret.len() >= min_bytes);
        Self { ignores_headers: true, ..Self::new(secrets) }
    }

    /// Returns whether a header with this name carries credentials, so that its value is always redacted.
    pub fn is_credential_header(name: &str) -> bool {
        headers::name_start(name.as_bytes()).is_some()
    }

    /// Returns whether there are no secrets to redact.
    pub fn is_empty(&self) -> bool {
        self.secrets.is_empty()
    }

    /// Replaces each secret in a message with `***`.
    pub fn redact(&self, mut text: String) -> String {
        // Matches consist of whole characters, so the ranges lie on character boundaries.
        for range in self.find(text.as_bytes()).ranges.into_iter().rev() {
            text.replace_range(range, "***");
        }
        text
    }

    /// Redacts every string in a JSON value, including the names of its members.
    pub fn redact_value(&self, value: &mut Value) {
        match value {
            Value::String(text) => *text = self.redact(std::mem::take(text)),
            Value::Array(elements) => elements.iter_mut().for_each(|element| self.redact_value(element)),
            Value::Object(members) => {
                for (name, mut member) in std::mem::take(members) {
                    self.redact_value(&mut member);
                    members.insert(self.redact(name), member);
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    /// Overwrites each secret in a file's contents with asterisks, so that offsets into the file stay valid. Returns
    /// whether there was any.
    pub fn mask(&self, bytes: &mut [u8]) -> bool {
        let ranges = self.find(bytes).ranges;
        for range in &ranges {
            bytes[range.clone()].fill(b'*');
        }
        !ranges.is_empty()
    }

    /// Masks pieces of several streams, each given with its stream. The pieces of one stream are joined for that, because
    /// a secret may span several of them.
    pub fn mask_streams<'a, S: Ord>(&self, pieces: impl IntoIterator<Item = (S, &'a mut Vec<u8>)>) {
        let mut streams = BTreeMap::<S, Vec<&mut Vec<u8>>>::new();
        for (stream, piece) in pieces {
            streams.entry(stream).or_default().push(piece);
        }
        for pieces in streams.into_values() {
            let mut joined = Vec::new();
            for piece in &pieces {
                joined.extend_from_slice(piece);
            }
            self.mask(&mut joined);
            let mut rest = joined.as_slice();
            for piece in pieces {
                let (own, later) = rest.split_at(piece.len());
                piece.copy_from_slice(own);
                rest = later;
            }
        }
    }

    fn find(&self, input: &[u8]) -> SecretMatches {
        let secrets = self.find_secrets(input);
        if self.ignores_headers { secrets } else { secrets.union(headers::find(input)) }
    }

    fn find_secrets(&self, input: &[u8]) -> SecretMatches {
        let mut matches = SecretMatches { ranges: Vec::new(), settled: input.len() };
        if self.is_empty() {
            return matches;
        }
        let first_pairs = &*self.first_pairs;
        for start in 0..input.len() {
            if start + 1 < input.len() && !first_pairs[input[start] as usize][input[start + 1] as usize] {
                continue;
            }
            for pattern in self.patterns.iter() {
                let matched = pattern.match_start(&input[start..]);
                if matched.is_open {
                    matches.settled = matches.settled.min(start);
                }
                let end = start + matched.length;
                match matches.ranges.last_mut() {
                    Some(last) if start < last.end => last.end = last.end.max(end),
                    _ if end > start => matches.ranges.push(start..end),
                    _ => {}
                }
            }
        }
        matches
    }
}

impl SecretMatches {
    fn union(mut self, other: Self) -> Self {
        self.ranges.extend(other.ranges);
        self.ranges.sort_by_key(|range| range.start);
        self.ranges.dedup_by(|next, last| {
            let overlaps = next.start < last.end;
            if overlaps {
                last.end = last.end.max(next.end);
            }
            overlaps
        });
        Self { settled: self.settled.min(other.settled), ..self }
    }
}

/// [Masks](Redactor::mask) output that arrives in arbitrary pieces.
pub struct RedactedStream {
    redactor: Redactor,
    /// The end of the input, which may be the start of a secret.
    pending: Vec<u8>,
    /// The pending bytes with the matches so far masked. Those include matches that started in earlier output.
    masked: Vec<u8>,
}

impl RedactedStream {
    /// Creates a stream that has had no input yet.
    pub fn new(redactor: Redactor) -> Self {
        Self { redactor, pending: Vec::new(), masked: Vec::new() }
    }

    /// Adds input, and returns the output that is now safe to write. A possible start of a secret is held back.
    pub fn push(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.pending.extend_from_slice(bytes);
        self.masked.extend_from_slice(bytes);
        let matches = self.redactor.find(&self.pending);
        for range in matches.ranges {
            self.masked[range].fill(b'*');
        }
        self.pending.drain(..matches.settled);
        let held_back = self.masked.split_off(matches.settled);
        std::mem::replace(&mut self.masked, held_back)
    }

    /// Returns the output that is being held back. Write it when the input has ended.
    pub fn held_back(&self) -> &[u8] {
        &self.masked
    }
}

#[cfg(test)]
mod tests {
    use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE, Engine};
    use proptest::prelude::*;

    use super::*;

    fn redact(secret: &str, text: &str) -> String {
        Redactor::new([secret]).redact(text.to_owned())
    }

    #[test]
    fn common_encodings_are_redacted() {
        for encoded in [
            "a/ \"é&z",
            "a%2F%20%22%C3%A9%26z",
            "a/+%22%c3%a9%26z",
            "a%252F%2520%2522%25C3%25A9%2526z",
            r#"a\/ \"\u00e9\u0026z"#,
            r#"a/ \\\"\\u00E9&z"#,
            r#"a/ "\xc3\xa9&z"#,
            r#"a/\ \"\303\251\&z"#,
            "a&#x2F; &quot;&#233;&amp;z",
            "612f2022c3a9267a",
            "61:2F:20:22:C3:A9:26:7A",
            "97, 47, 32, 34, 195, 169, 38, 122",
        ] {
            assert_eq!(redact("a/ \"é&z", &format!("<{encoded}>")), "<***>");
        }
    }

    #[test]
    fn base64_is_redacted_at_every_alignment() {
        let secret = "what???>>>is-this";
        for alphabet in [BASE64_STANDARD, BASE64_URL_SAFE] {
            for user in ["al:", "bob:", "carl:"] {
                let mut encoded = alphabet.encode(format!("{user}{secret}@db"));
                encoded.insert(12, '\n');
                let redacted = redact(secret, &encoded);
                let (before, after) = redacted.split_once("***").unwrap();
                assert!(before.len() <= 7 && after.trim_end_matches('=').len() <= 5, "{redacted}");
            }
        }
    }

    #[test]
    fn a_long_prefix_is_redacted() {
        assert_eq!(redact("0123456789abcdefgh", "found 0123456789abcd… at 0123"), "found ***… at 0123");
    }

    #[test]
    fn overlapping_secrets_are_both_redacted() {
        assert_eq!(Redactor::new(["abcde", "defgh"]).redact("abcdefgh".to_owned()), "***");
    }

    #[test]
    fn a_secret_within_a_header_is_redacted_once() {
        assert_eq!(redact("hunter2", "Cookie: a=hunter2; b=1\nhunter2"), "Cookie: ***\n***");
    }

    #[test]
    fn a_stream_holds_back_only_a_possible_secret() {
        let mut stream = RedactedStream::new(Redactor::new(["hunter2"]));
        assert_eq!(stream.push(b"password: hun"), b"password: ");
        assert_eq!(stream.push(b"ter2.\n"), b"*******.\n");
    }

    proptest! {
        #[test]
        fn the_output_does_not_depend_on_how_the_input_is_split(
            secret in "[ab%]{1,4}",
            text in "(a|b|%|%25|%61|62| ){0,30}",
            size in 1..6_usize,
        ) {
            let redactor = Redactor::new([secret]);
            let mut expected = text.clone().into_bytes();
            redactor.mask(&mut expected);
            let mut stream = RedactedStream::new(redactor);
            let mut output = Vec::from_iter(text.as_bytes().chunks(size).flat_map(|piece| stream.push(piece)));
            output.extend(stream.held_back());
            prop_assert_eq!(output, expected);
        }
    }
}
