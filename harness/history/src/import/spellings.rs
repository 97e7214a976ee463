//! Values that a file writes differently, but that become the same JSON value, such as `:a` and `"a"` in EDN.
//!
//! Either spelling alone is harmless. If a file has both, they may be two values, and merging them could hide a violation or
//! invent one. So the file is refused until the user says that they are the same.

use std::hash::{BuildHasher, Hash};

use foldhash::HashMap;
use foldhash::fast::FixedState;

use crate::ParseError;
use crate::read_error::excerpt;

/// The text around a value's own, such as its quotes.
type Style = (Box<[u8]>, Box<[u8]>);

/// The first spelling of each value.
#[derive(Default)]
pub(crate) struct Spellings {
    /// The index of the style and the line, by the hash of the value.
    first: HashMap<u64, (usize, u64)>,
    styles: Vec<Style>,
    /// The index of each style, by its hash.
    style_indices: HashMap<u64, usize>,
    conflict: Option<ParseError>,
}

impl Spellings {
    /// Notes how a line writes the value that `meaning` identifies. `text` is the part that all its spellings share, if any.
    pub fn note(&mut self, meaning: impl Hash, text: &[u8], spelling: &[u8], line: u64) {
        if self.conflict.is_some() {
            return;
        }
        let style = self.style_index(around(text, spelling));
        let meaning = FixedState::default().hash_one(meaning);
        let (first_style, first_line) = *self.first.entry(meaning).or_insert((style, line));
        if first_style != style {
            let (before, after) = &self.styles[first_style];
            let why = format!(
                "{} here and {} on line {first_line} would be read as the same value; use --coerce if they \
                 are the same, or else give them different names",
                shown(spelling),
                shown(&[before, text, after].concat())
            );
            self.conflict = Some(ParseError::Ambiguous { line, why });
        }
    }

    fn style_index(&mut self, (before, after): (&[u8], &[u8])) -> usize {
        let hash = FixedState::default().hash_one((before, after));
        *self.style_indices.entry(hash).or_insert_with(|| {
            self.styles.push((before.into(), after.into()));
            self.styles.len() - 1
        })
    }

    /// Notes a word or a string of EDN or JSON, which is read without its quotes, its tag or its prefix.
    pub fn note_token(&mut self, is_key: bool, token: &[u8], line: u64) {
        let text = match token {
            [b'"', text @ .., b'"'] | [b':' | b'\\', text @ ..] => text,
            [b'#', tagged @ .., b'"'] => tagged.splitn(2, |byte| *byte == b'"').last().unwrap_or(tagged),
            _ => token,
        };
        self.note((is_key, text), text, token, line);
    }

    /// The error for the first value that has two spellings.
    pub fn conflict(self) -> Option<ParseError> {
        self.conflict
    }
}

/// Returns what precedes and follows a value's text in its spelling.
fn around<'a>(text: &[u8], spelling: &'a [u8]) -> (&'a [u8], &'a [u8]) {
    // Strings in quotes can differ only in their escapes.
    if spelling.len() > text.len() && spelling.starts_with(b"\"") {
        return (b"\"", b"\"");
    }
    let has_quotes = spelling.len() > text.len() && spelling.ends_with(b"\"");
    let (start, after) = spelling.split_at(spelling.len() - usize::from(has_quotes));
    (start.strip_suffix(text).unwrap_or(start), after)
}

fn shown(spelling: &[u8]) -> String {
    match std::str::from_utf8(spelling) {
        Ok("") => "an empty cell".to_owned(),
        Ok(text) if !text.contains(char::is_control) => format!("`{text}`"),
        _ => excerpt(spelling),
    }
}
