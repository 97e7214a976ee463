//! Removes secrets and their common encodings from output, before that output is stored or displayed.

mod patterns;

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use patterns::Pattern;

/// Redacts a set of secrets. It is cheap to clone, and the default redacts nothing.
#[derive(Clone, Default)]
pub struct Redactor {
    secrets: Arc<BTreeSet<String>>,
    patterns: Arc<[Pattern]>,
    /// Whether a match can start with a pair of bytes. This rules out most offsets with a single lookup.
    first_pairs: Arc<[[bool; 256]]>,
}

/// The secrets found in some input.
struct SecretMatches {
    /// Their byte ranges, which are ordered and disjoint.
    ranges: Vec<Range<usize>>,
    /// The length of the prefix whose redaction does not depend on further input.
    settled: usize,
}

impl Redactor {
    /// Creates a redactor for these secrets. Empty strings are ignored.
    pub fn new(secrets: impl IntoIterator<Item = impl Into<String>>) -> Self {
        let mut secrets: BTreeSet<String> = secrets.into_iter().map(Into::into).collect();
        secrets.remove("");
        if secrets.is_empty() {
            return Self::default();
        }
        let patterns = Vec::from_iter(secrets.iter().flat_map(|secret| Pattern::all(secret)));
        let mut first_pairs = vec![[false; 256]; 256];
        for [first, second] in patterns.iter().flat_map(Pattern::first_pairs) {
            first_pairs[usize::from(first)][usize::from(second)] = true;
        }
        Self { secrets: Arc::new(secrets), patterns: patterns.into(), first_pairs: first_pairs.into() }
    }

    /// Returns a redactor for data that is parsed later. It ignores secrets of fewer than `bytes` bytes, which could
    /// occur in that data by chance.
    #[must_use]
    pub fn with_min_length(&self, bytes: usize) -> Self {
        Self::new(self.secrets.iter().filter(|secret| secret.len() >= bytes))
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

    /// Overwrites each secret in a file's contents with asterisks, so that offsets into the file stay valid.
    pub fn mask(&self, bytes: &mut [u8]) {
        for range in self.find(bytes).ranges {
            bytes[range].fill(b'*');
        }
    }

    fn find(&self, input: &[u8]) -> SecretMatches {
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
