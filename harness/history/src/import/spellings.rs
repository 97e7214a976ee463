//! Values that a file writes differently, but that become the same JSON value, such as `:a` and `"a"` in EDN.
//!
//! Either spelling alone is harmless. If a file has both, they may be two values, and merging them could hide a violation or
//! invent one. So the file is refused until the user says that they are the same.

use std::hash::{BuildHasher, Hash};

use foldhash::HashMap;
use foldhash::fast::FixedState;

use crate::ParseError;
use crate::read_error::excerpt;

/// The most different values that are remembered. Later values are still compared with these.
const MAX_REMEMBERED: usize = 1 << 16;

/// The longest spelling that is looked at, in bytes.
const MAX_BYTES: usize = 256;

/// The first spelling of each value.
#[derive(Default)]
pub(crate) struct Spellings {
    first: HashMap<u64, (Box<[u8]>, u64)>,
    conflict: Option<ParseError>,
}

impl Spellings {
    /// Notes how a line writes the value that `meaning` identifies.
    pub fn note(&mut self, meaning: impl Hash, spelling: &[u8], line: u64) {
        if spelling.len() > MAX_BYTES || self.conflict.is_some() {
            return;
        }
        let meaning = FixedState::default().hash_one(meaning);
        let Some((first, first_line)) = self.first.get(&meaning) else {
            if self.first.len() < MAX_REMEMBERED {
                self.first.insert(meaning, (spelling.into(), line));
            }
            return;
        };
        // Strings in quotes can differ only in their escapes.
        let are_strings = first.starts_with(b"\"") && spelling.starts_with(b"\"");
        if **first != *spelling && !are_strings {
            let why = format!(
                "{} here and {} on line {first_line} would be read as the same value; use --coerce if they \
                 are the same, or else give them different names",
                shown(spelling),
                shown(first)
            );
            self.conflict = Some(ParseError::Ambiguous { line, why });
        }
    }

    /// Notes a word or a string of EDN or JSON, which is read without its quotes, its tag or its prefix.
    pub fn note_token(&mut self, is_key: bool, token: &[u8], line: u64) {
        let text = match token {
            [b'"', text @ .., b'"'] | [b':' | b'\\', text @ ..] => text,
            [b'#', tagged @ .., b'"'] => tagged.splitn(2, |byte| *byte == b'"').last().unwrap_or(tagged),
            _ => token,
        };
        self.note((is_key, text), token, line);
    }

    /// The error for the first value that has two spellings.
    pub fn conflict(self) -> Option<ParseError> {
        self.conflict
    }
}

fn shown(spelling: &[u8]) -> String {
    match std::str::from_utf8(spelling) {
        Ok("") => "an empty cell".to_owned(),
        Ok(text) if !text.contains(char::is_control) => format!("`{text}`"),
        _ => excerpt(spelling),
    }
}
