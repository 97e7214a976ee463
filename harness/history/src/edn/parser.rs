//! Parses EDN to JSON values.

use std::io::Read;

use serde_json::{Map, Value};

use super::bytes::{Bytes, ends_word, is_blank};
use super::number::number;
use crate::read_error::excerpt;
use crate::{Import, ParseError};

/// The maximum nesting depth.
const MAX_DEPTH: u32 = 128;

/// The tags of key-value pairs in Jepsen's independent tests.
const TUPLES: [&str; 3] = ["jepsen.independent/tuple", "jepsen.independent.Tuple", "clojure.lang.MapEntry"];

/// Reads EDN forms from a stream, as JSON values.
pub(crate) struct Parser<R> {
    pub(super) bytes: Bytes<R>,
    depth: u32,
    /// The import settings, which say which members of an operation are times.
    pub(super) import: Option<Import>,
    /// The text of the last number that became a float.
    float: String,
}

impl<R: Read> Parser<R> {
    /// Starts at the given line number.
    pub(crate) fn new(input: R, line: u64) -> Self {
        Self { bytes: Bytes::new(input, line), depth: 0, import: None, float: String::new() }
    }

    /// Skips white space, comments and discarded forms. Returns the next byte without taking it.
    pub(crate) fn next_form(&mut self) -> Result<Option<u8>, ParseError> {
        loop {
            match self.bytes.peek(0)? {
                Some(b';') => while !matches!(self.bytes.take()?, Some(b'\n') | None) {},
                Some(b'#') if self.bytes.peek(1)? == Some(b'_') => self.discard()?,
                Some(byte) if is_blank(byte) => drop(self.bytes.take()?),
                other => return Ok(other),
            }
        }
    }

    /// Skips `#_` and the form after it.
    fn discard(&mut self) -> Result<(), ParseError> {
        self.bytes.take()?;
        self.bytes.take()?;
        self.nested(Self::value).map(drop)
    }

    /// The next form.
    pub(crate) fn value(&mut self) -> Result<Value, ParseError> {
        match self.next_form()? {
            None => Err(self.ends("a value")),
            Some(b'[') => self.nested(|parser| parser.sequence(b']')).map(Value::Array),
            Some(b'(') => self.nested(|parser| parser.sequence(b')')).map(Value::Array),
            Some(b'{') => self.nested(|parser| parser.map(false)).map(Value::Object),
            Some(b'"') => self.string(),
            Some(b'\\') => self.character(),
            Some(b'#') => self.dispatch(),
            Some(closer @ (b']' | b')' | b'}')) => {
                Err(ParseError::form(self.bytes.line(), "a value", char::from(closer).to_string()))
            }
            Some(_) => self.word_value(),
        }
    }

    /// An operation map, with or without its tag. A tagged key-value pair as its `:value` is split into the
    /// members `key` and `value`.
    pub(super) fn operation(&mut self) -> Result<Map<String, Value>, ParseError> {
        let line = self.bytes.line();
        if self.bytes.peek(0)? == Some(b'#') {
            self.tag()?;
        }
        match self.next_form()? {
            Some(b'{') => self.nested(|parser| parser.map(true)),
            None => Err(self.ends("an operation such as {:process 0, :type :invoke, :f :read}")),
            Some(_) => {
                let expected = "an operation such as {:process 0, :type :invoke, :f :read}";
                let mut word = Vec::new();
                word.extend(self.bytes.take()?);
                self.rest_of_word(&mut word)?;
                Err(ParseError::form(line, expected, excerpt(&word)))
            }
        }
    }

    /// Reads a nested form, if it is not too deep.
    fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T, ParseError>) -> Result<T, ParseError> {
        if self.depth == MAX_DEPTH {
            let expected = format!("forms nested at most {MAX_DEPTH} deep");
            return Err(ParseError::form(self.bytes.line(), expected, "a deeper one"));
        }
        self.depth += 1;
        let form = read(self);
        self.depth -= 1;
        form
    }

    /// The forms up to a closing bracket; the opening one is next.
    fn sequence(&mut self, closer: u8) -> Result<Vec<Value>, ParseError> {
        let begun = self.bytes.line();
        self.bytes.take()?;
        let mut values = Vec::new();
        while !self.closes(closer, begun)? {
            values.push(self.value()?);
        }
        Ok(values)
    }

    /// The members of a map; its opening brace is next.
    fn map(&mut self, of_operation: bool) -> Result<Map<String, Value>, ParseError> {
        let begun = self.bytes.line();
        self.bytes.take()?;
        let mut members = Map::new();
        while !self.closes(b'}', begun)? {
            let line = self.bytes.line();
            let name = match self.value()? {
                Value::String(name) => name,
                other => other.to_string(),
            };
            if self.closes(b'}', begun)? {
                return Err(ParseError::form(line, format!("a value for {}", excerpt(name.as_bytes())), "}"));
            }
            let (key, value) =
                if of_operation && name == "value" { self.keyed()? } else { (None, self.value()?) };
            // A float has too few digits for a time.
            let is_time = of_operation
                && value.is_f64()
                && self.import.as_ref().is_some_and(|import| import.is_time(&name));
            let value = if is_time { self.float.trim_start_matches('+').into() } else { value };
            key.map(|key| insert(&mut members, "key".to_owned(), key, line)).transpose()?;
            insert(&mut members, name, value, line)?;
        }
        Ok(members)
    }

    /// Takes the closing bracket if it is next. Returns whether it was.
    fn closes(&mut self, closer: u8, begun: u64) -> Result<bool, ParseError> {
        match self.next_form()? {
            Some(byte) if byte == closer => self.bytes.take().map(|_| true),
            Some(byte @ (b']' | b')' | b'}')) => {
                let expected = closing(closer, begun);
                Err(ParseError::form(self.bytes.line(), expected, char::from(byte).to_string()))
            }
            Some(_) => Ok(false),
            None => Err(self.ends(&closing(closer, begun))),
        }
    }

    /// The next form, with its key if it is a tagged pair.
    fn keyed(&mut self) -> Result<(Option<Value>, Value), ParseError> {
        if self.next_form()? != Some(b'#') || matches!(self.bytes.peek(1)?, Some(b'{' | b'#' | b'\'')) {
            return Ok((None, self.value()?));
        }
        let (line, tag, found) = (self.bytes.line(), self.tag()?, self.nested(Self::value)?);
        if !TUPLES.contains(&tag.as_str()) {
            return Ok((None, found));
        }
        let of_record = || ["key", "value"].iter().filter_map(|name| found.get(name).cloned()).collect();
        match <[Value; 2]>::try_from(found.as_array().map_or_else(of_record, Vec::clone)) {
            Ok([key, value]) => Ok((Some(key), value)),
            Err(_) => {
                let found = excerpt(found.to_string().as_bytes());
                Err(ParseError::form(line, format!("[key value] after #{tag}"), found))
            }
        }
    }

    /// A form that begins with `#`: a set, or a tagged form.
    fn dispatch(&mut self) -> Result<Value, ParseError> {
        if self.bytes.peek(1)? == Some(b'{') {
            self.bytes.take()?;
            return self.nested(|parser| parser.sequence(b'}')).map(Value::Array);
        }
        let tag = self.tag()?;
        // ##NaN, ##Inf and #'name have no form after them.
        if tag.starts_with(['#', '\'']) { Ok(format!("#{tag}").into()) } else { self.nested(Self::value) }
    }

    /// A tag without its `#`; the tag is next.
    fn tag(&mut self) -> Result<String, ParseError> {
        self.bytes.take()?;
        self.word()
    }

    /// A keyword, symbol or number.
    fn word_value(&mut self) -> Result<Value, ParseError> {
        let line = self.bytes.line();
        let word = self.word()?;
        let mut bytes = word.bytes();
        match (bytes.next(), bytes.next()) {
            (Some(b':'), Some(next)) if next != b':' => Ok(Value::String(word[1..].to_owned())),
            (Some(b':'), _) => {
                Err(ParseError::form(line, "a keyword such as :read", excerpt(word.as_bytes())))
            }
            (Some(b'0'..=b'9'), _) | (Some(b'+' | b'-'), Some(b'0'..=b'9')) => {
                let Some(number) = number(&word) else { return Ok(Value::String(word)) };
                if number.is_f64() {
                    self.float = word;
                }
                Ok(number)
            }
            _ => Ok(match word.as_str() {
                "nil" => Value::Null,
                "true" => Value::Bool(true),
                "false" => Value::Bool(false),
                _ => Value::String(word),
            }),
        }
    }

    /// The text up to white space, a bracket or a quote.
    fn word(&mut self) -> Result<String, ParseError> {
        let line = self.bytes.line();
        let mut word = Vec::new();
        self.rest_of_word(&mut word)?;
        match String::from_utf8(word) {
            Ok(word) if !word.contains(char::is_control) => Ok(word),
            Ok(word) => Err(ParseError::form(line, "a value", excerpt(word.as_bytes()))),
            Err(error) => Err(ParseError::form(line, "UTF-8 text", excerpt(error.as_bytes()))),
        }
    }

    /// Adds the rest of a word.
    pub(super) fn rest_of_word(&mut self, word: &mut Vec<u8>) -> Result<(), ParseError> {
        while let Some(byte) = self.bytes.peek(0)?.filter(|byte| !ends_word(*byte)) {
            word.push(byte);
            self.bytes.take()?;
        }
        Ok(())
    }

    /// The error for an input that ends too early.
    pub(super) fn ends(&self, expected: &str) -> ParseError {
        ParseError::form(self.bytes.line(), expected, "the end of the input")
    }
}

/// Adds a member to a map. Duplicates are errors.
fn insert(members: &mut Map<String, Value>, name: String, value: Value, line: u64) -> Result<(), ParseError> {
    if members.contains_key(&name) {
        return Err(ParseError::form(
            line,
            "each key of a map once",
            format!("{} again", excerpt(name.as_bytes())),
        ));
    }
    members.insert(name, value);
    Ok(())
}

/// The message for a missing closing bracket.
pub(super) fn closing(closer: u8, begun: u64) -> String {
    let opener = match closer {
        b']' => '[',
        b')' => '(',
        _ => '{',
    };
    format!("{} to close the {opener} of line {begun}", char::from(closer))
}
