//! The ways in which programs print a secret.
//!
//! Encoders disagree about which characters to escape, so a list of encoded strings would always be incomplete.
//! Instead, a pattern accepts any spelling of each symbol. It can also tell that its input ends in the middle of a
//! match, which a stream needs.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine};

/// Messages are often truncated, so a prefix of this many symbols is also a match.
const PREFIX_SYMBOLS: usize = 12;
/// The numeric and base64 forms of a shorter secret would match unrelated output.
const MIN_ENCODED_BYTES: usize = 4;
/// The maximum number of separator bytes between two symbols.
const MAX_SEPARATORS: usize = 4;

/// The spellings of one character or byte. None of them is empty.
type Symbol = Arc<[String]>;

/// One encoding of a secret.
pub(super) struct Pattern {
    symbols: Vec<Symbol>,
    /// The bytes that may appear between symbols.
    separators: &'static [u8],
}

/// The result of matching a pattern at the start of some input.
#[derive(Default)]
pub(super) struct Match {
    /// The length of the longest match in bytes, or 0 if there is none.
    pub length: usize,
    /// Whether further input could complete or extend the match.
    pub is_open: bool,
}

impl Pattern {
    /// Returns all encodings of a non-empty secret.
    pub fn all(secret: &str) -> Vec<Self> {
        // UTF-16 puts a zero byte between ASCII characters.
        let mut patterns = vec![Self::new(secret.chars(), character_spellings, b"\0")];
        if secret.len() >= MIN_ENCODED_BYTES {
            patterns.push(Self::new(secret.bytes(), hex_spellings, b" :,-\r\n"));
            patterns.push(Self::new(secret.bytes(), |byte| vec![byte.to_string()], b" ,"));
            for offset in 0..3 {
                patterns.push(Self::new(base64_at(secret, offset).chars(), base64_spellings, b"\r\n"));
            }
        }
        patterns
    }

    fn new<T: Copy + Ord>(
        items: impl Iterator<Item = T>,
        spell: fn(T) -> Vec<String>,
        separators: &'static [u8],
    ) -> Self {
        let mut known = BTreeMap::<T, Symbol>::new();
        let mut symbols = Vec::new();
        for item in items {
            symbols.push(Arc::clone(known.entry(item).or_insert_with(|| spell(item).into())));
        }
        Self { symbols, separators }
    }

    /// Returns every pair of bytes that a match can start with.
    pub fn first_pairs(&self) -> Vec<[u8; 2]> {
        let mut following = match self.symbols.get(1) {
            Some(second) => Vec::from_iter(second.iter().map(|spelling| spelling.as_bytes()[0])),
            None => Vec::from_iter(0..=u8::MAX),
        };
        following.extend(self.separators);
        let mut pairs = Vec::new();
        for spelling in self.symbols[0].iter().map(String::as_bytes) {
            match spelling.first_chunk() {
                Some(pair) => pairs.push(*pair),
                None => pairs.extend(following.iter().map(|next| [spelling[0], *next])),
            }
        }
        pairs
    }

    /// Matches the pattern at the start of the input.
    pub fn match_start(&self, input: &[u8]) -> Match {
        let mut matches = Match::default();
        // Spellings such as `%` and `%25` overlap, so the next symbol may start at several offsets.
        let mut starts = vec![0];
        for (index, symbol) in self.symbols.iter().enumerate() {
            let mut ends = Vec::new();
            for start in starts {
                for spelling in symbol.iter().map(String::as_bytes) {
                    if input[start..].starts_with(spelling) {
                        ends.push(start + spelling.len());
                    } else {
                        matches.is_open |= spelling.starts_with(&input[start..]);
                    }
                }
            }
            let Some(&longest) = ends.iter().max() else { break };
            if index + 1 >= self.symbols.len().min(PREFIX_SYMBOLS) {
                matches.length = matches.length.max(longest);
            }
            starts = self.skip_separators(input, &ends);
        }
        matches
    }

    /// Returns the distinct offsets at which a symbol can follow one that ended at any of `ends`.
    fn skip_separators(&self, input: &[u8], ends: &[usize]) -> Vec<usize> {
        let mut starts = Vec::new();
        for &end in ends {
            let following = input[end..].iter().take(MAX_SEPARATORS);
            starts.extend(end..=end + following.take_while(|byte| self.separators.contains(byte)).count());
        }
        starts.sort_unstable();
        starts.dedup();
        starts
    }
}

/// Returns the base64 digits that depend only on the secret, if it starts `offset` bytes into a group of three.
fn base64_at(secret: &str, offset: usize) -> String {
    let encoded = BASE64_STANDARD_NO_PAD.encode(" ".repeat(offset) + secret);
    encoded[(8 * offset).div_ceil(6)..8 * (offset + secret.len()) / 6].to_owned()
}

/// Spells a digit in the standard and the URL-safe alphabet. It may be escaped in turn.
fn base64_spellings(digit: char) -> Vec<String> {
    match digit {
        '+' => [character_spellings('+'), character_spellings('-')].concat(),
        '/' => [character_spellings('/'), character_spellings('_')].concat(),
        _ => vec![digit.to_string()],
    }
}

fn hex_spellings(byte: u8) -> Vec<String> {
    vec![format!("{byte:02x}"), format!("{byte:02X}"), format!("0x{byte:02x}"), format!("0x{byte:02X}")]
}

/// Spells a character as it appears in plain text, URLs, HTML, SQL, shell commands and string literals.
fn character_spellings(character: char) -> Vec<String> {
    let text = character.to_string();
    let code = u32::from(character);
    let mut spellings =
        vec![format!("&#{code};"), format!("&#{code:03};"), format!("&#x{code:x};"), format!("&#x{code:X};")];
    // A URL in a query parameter is encoded twice, and so is a string literal in a JSON log.
    for percent in ["%", "%25"] {
        spellings.extend(hex_escapes(percent, text.bytes().map(u16::from), 2));
    }
    for escape in backslash_escapes(character) {
        spellings.push(escape.replace('\\', r"\\").replace('"', "\\\""));
        spellings.push(escape);
    }
    let special: &[&str] = match character {
        ' ' => &["+"],
        '&' => &["&amp;"],
        '<' => &["&lt;"],
        '>' => &["&gt;"],
        '"' => &["&quot;", "\"\""],
        '\'' => &["&apos;", "''", r"'\''", r#"'"'"'"#],
        _ => &[],
    };
    spellings.extend(special.iter().map(|spelling| (*spelling).to_owned()));
    spellings.push(text);
    spellings.sort_unstable();
    spellings.dedup();
    spellings
}

fn backslash_escapes(character: char) -> Vec<String> {
    let text = character.to_string();
    let octal = text.bytes().map(|byte| format!("\\{byte:03o}")).collect();
    let mut escapes = vec![octal, character.escape_default().to_string()];
    escapes.extend(hex_escapes(r"\x", text.bytes().map(u16::from), 2));
    escapes.extend(hex_escapes(r"\u", text.encode_utf16(), 4));
    if !character.is_alphanumeric() {
        escapes.push(format!("\\{character}"));
    }
    escapes
}

/// Writes each code unit as a prefix and `width` digits, once in lower case and once in upper case.
fn hex_escapes(prefix: &str, units: impl Iterator<Item = u16>, width: usize) -> [String; 2] {
    let mut lower = String::new();
    let mut upper = String::new();
    for unit in units {
        lower += &format!("{prefix}{unit:0width$x}");
        upper += &format!("{prefix}{unit:0width$X}");
    }
    [lower, upper]
}
