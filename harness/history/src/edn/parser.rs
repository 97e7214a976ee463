//! Parses EDN to JSON values.

use serde_json::{Map, Value};

use super::number::number;
use super::set;
use crate::ParseError;
use crate::digits::leading_integer;
use crate::encoding::utf8;
use crate::import::Field;
use crate::read_error::excerpt;

/// The maximum nesting depth.
const MAX_DEPTH: u32 = 128;

/// The tags of key-value pairs in Jepsen's independent tests.
const TUPLES: [&str; 3] = ["jepsen.independent/tuple", "jepsen.independent.Tuple", "clojure.lang.MapEntry"];

/// A parser's result. The error is boxed, so that the result is no larger than a value.
pub(super) type ParseResult<T> = Result<T, Box<ParseError>>;

/// The classes of bytes. `BLANK` includes the comma, and `PLAIN` is a printable byte of ASCII that ends no word.
const OTHER: u8 = 0;
const PLAIN: u8 = 1;
const DELIMITER: u8 = 2;
const BLANK: u8 = 3;

const CLASSES: [u8; 256] = {
    let mut classes = [OTHER; 256];
    let mut byte = 0_u8;
    while byte < 0x7f {
        classes[byte as usize] = match byte {
            b' ' | b',' | b'\t'..=b'\r' => BLANK,
            b'"' | b';' | b'(' | b')' | b'[' | b']' | b'{' | b'}' => DELIMITER,
            b'!'.. => PLAIN,
            _ => OTHER,
        };
        byte += 1;
    }
    classes
};

/// White space, which includes the comma in EDN.
#[inline]
pub(super) fn is_blank(byte: u8) -> bool {
    CLASSES[usize::from(byte)] == BLANK
}

/// Whether the byte ends a keyword, symbol or number.
#[inline]
pub(super) fn ends_word(byte: u8) -> bool {
    CLASSES[usize::from(byte)] >= DELIMITER
}

/// Reads EDN forms from a text, as JSON values.
pub(crate) struct Parser<'a> {
    text: &'a [u8],
    /// The position of the next byte, and its line.
    pub(super) at: usize,
    pub(super) line: u64,
    pub(super) depth: u32,
    /// The items of all open vectors.
    pub(super) items: Vec<Value>,
    /// The field whose form is being read, if it is the key or the value of an operation.
    data: Option<Field>,
    /// The words and strings in those fields, as the text has them.
    pub(super) tokens: Vec<(Field, &'a [u8])>,
}

impl<'a> Parser<'a> {
    /// Starts at the given line number.
    pub(crate) fn new(text: &'a [u8], line: u64) -> Self {
        Self { text, at: 0, line, depth: 0, items: Vec::new(), data: None, tokens: Vec::new() }
    }

    /// The next byte, or the one `ahead` bytes later; `None` at the end.
    #[inline]
    pub(super) fn peek(&self, ahead: usize) -> Option<u8> {
        self.text.get(self.at + ahead).copied()
    }

    /// Takes the next byte.
    #[inline]
    pub(super) fn take(&mut self) -> Option<u8> {
        let byte = self.peek(0)?;
        self.at += 1;
        self.line += u64::from(byte == b'\n');
        Some(byte)
    }

    #[inline]
    pub(crate) fn rest(&self) -> &'a [u8] {
        self.text.get(self.at..).unwrap_or_default()
    }

    /// Takes these bytes, if they are next. They have no newline.
    #[inline]
    pub(super) fn take_text<const N: usize>(&mut self, text: &[u8; N]) -> bool {
        let found = self.rest().first_chunk() == Some(text);
        self.at += if found { N } else { 0 };
        found
    }

    /// Whether an error at this position may be gone if the text is longer. The parser looks at most two bytes ahead.
    pub(super) fn is_near_end(&self) -> bool {
        self.rest().len() <= 2
    }

    /// Skips white space, comments and discarded forms. Returns the next byte without taking it.
    #[inline]
    pub(crate) fn next_form(&mut self) -> ParseResult<Option<u8>> {
        loop {
            match self.peek(0) {
                Some(byte) if is_blank(byte) => _ = self.take(),
                Some(b';' | b'#') if self.skip_remark()? => {}
                other => return Ok(other),
            }
        }
    }

    /// Skips a comment, or `#_` and the form after it. Returns whether one of them was next.
    #[inline(never)]
    fn skip_remark(&mut self) -> ParseResult<bool> {
        if self.take_text(b";") {
            while !matches!(self.take(), Some(b'\n') | None) {}
            return Ok(true);
        }
        if self.take_text(b"#_") { self.nested(Self::value).map(|_| true) } else { Ok(false) }
    }

    /// The next form.
    pub(crate) fn value(&mut self) -> ParseResult<Value> {
        match self.next_form()? {
            None => Err(self.ends("a value")),
            Some(b'[') => self.nested(|parser| parser.sequence(b']')).map(Value::Array),
            Some(b'(') => self.nested(|parser| parser.sequence(b')')).map(Value::Array),
            Some(b'{') => self.nested(|parser| parser.map(false)).map(Value::Object),
            Some(b'"') => self.string(),
            Some(b'\\') => self.character(),
            Some(b'#') => self.dispatch(),
            Some(closer @ (b']' | b')' | b'}')) => Err(refuse(self.line, "a value", char::from(closer))),
            Some(_) => self.integer().map_or_else(|| self.word_value(), |number| Ok(number.into())),
        }
    }

    /// The next form, which is the key or the value of an operation. Blanks before a word or a string must have been skipped.
    #[inline]
    pub(super) fn datum(&mut self, field: Field) -> ParseResult<Value> {
        self.data = Some(field);
        let value = self.noted_value();
        self.data = None;
        value
    }

    /// The next form, which no blank precedes. Its token is noted if it is a part of a key or value, and becomes a string.
    #[inline]
    fn noted_value(&mut self) -> ParseResult<Value> {
        let begun = self.at;
        let value = self.value()?;
        if let (Some(field), Value::String(_)) = (self.data, &value) {
            self.tokens.push((field, &self.text[begun..self.at]));
        }
        Ok(value)
    }

    /// Takes a non-negative integer, if one is next that is not very large.
    #[inline]
    pub(super) fn integer(&mut self) -> Option<u64> {
        let (number, length) = leading_integer(self.rest())?;
        if !self.peek(length).is_none_or(ends_word) {
            return None;
        }
        self.at += length;
        Some(number)
    }

    /// The name of the keyword that is next, if it is plain ASCII. It is not taken.
    #[inline]
    pub(super) fn keyword(&self) -> Option<&'a [u8]> {
        let [b':', rest @ ..] = self.rest() else { return None };
        let length = rest.iter().position(|byte| CLASSES[usize::from(*byte)] != PLAIN)?;
        (length > 0 && rest[0] != b':' && ends_word(rest[length])).then(|| &rest[..length])
    }

    /// An operation map, with or without its tag. A tagged key-value pair as its `:value` is split into the
    /// members `key` and `value`.
    pub(super) fn operation(&mut self) -> ParseResult<Map<String, Value>> {
        const EXPECTED: &str = "an operation such as {:process 0, :type :invoke, :f :read}";
        let line = self.line;
        if self.peek(0) == Some(b'#') {
            self.tag()?;
        }
        match self.next_form()? {
            Some(b'{') => self.nested(|parser| parser.map(true)),
            None => Err(self.ends(EXPECTED)),
            Some(_) => Err(refuse(line, EXPECTED, excerpt(self.byte_and_word()))),
        }
    }

    /// Reads a nested form, if it is not too deep.
    #[inline]
    fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> ParseResult<T>) -> ParseResult<T> {
        if self.depth == MAX_DEPTH {
            return Err(ParseError::limit(self.line, format!("forms nested at most {MAX_DEPTH} deep")).into());
        }
        self.depth += 1;
        let form = read(self);
        self.depth -= 1;
        form
    }

    /// The forms up to a closing bracket; the opening one is next.
    fn sequence(&mut self, closer: u8) -> ParseResult<Vec<Value>> {
        let begun = self.line;
        let first = self.items.len();
        self.at += 1;
        while !self.closes(closer, begun)? {
            match self.integer() {
                Some(number) => self.items.push(number.into()),
                // The first item may be the name of a step, such as `:r`, which is no value.
                None if self.items.len() == first => self.value().map(|item| self.items.push(item))?,
                None => self.noted_value().map(|item| self.items.push(item))?,
            }
        }
        Ok(self.items.drain(first..).collect())
    }

    /// The members of a map; its opening brace is next.
    fn map(&mut self, of_operation: bool) -> ParseResult<Map<String, Value>> {
        let begun = self.line;
        self.at += 1;
        let mut members = Map::new();
        while !self.closes(b'}', begun)? {
            let line = self.line;
            let name = match self.value()? {
                Value::String(name) => name,
                other => other.to_string(),
            };
            if self.closes(b'}', begun)? {
                return Err(refuse(line, format!("a value for {}", excerpt(name.as_bytes())), "}"));
            }
            let (key, value) = match name.as_str() {
                "value" if of_operation => self.keyed()?,
                "key" if of_operation => (None, self.datum(Field::Key)?),
                _ => (None, self.value()?),
            };
            key.map(|key| insert(&mut members, "key".to_owned(), key, line)).transpose()?;
            insert(&mut members, name, value, line)?;
        }
        Ok(members)
    }

    /// Takes the closing bracket if it is next. Returns whether it was.
    #[inline]
    fn closes(&mut self, closer: u8, begun: u64) -> ParseResult<bool> {
        match self.next_form()? {
            Some(byte) if byte == closer => Ok(self.take().is_some()),
            Some(byte @ (b']' | b')' | b'}')) => {
                Err(refuse(self.line, closing(closer, begun), char::from(byte)))
            }
            Some(_) => Ok(false),
            None => Err(self.ends(&closing(closer, begun))),
        }
    }

    /// The next form, with its key if it is a tagged pair.
    pub(super) fn keyed(&mut self) -> ParseResult<(Option<Value>, Value)> {
        if self.next_form()? != Some(b'#') || matches!(self.peek(1), Some(b'{' | b'#' | b'\'')) {
            return Ok((None, self.datum(Field::Value)?));
        }
        let begun = self.at;
        let line = self.line;
        let tag = self.tag()?;
        if !TUPLES.contains(&tag) {
            (self.at, self.line) = (begun, line);
            return Ok((None, self.datum(Field::Value)?));
        }
        let mut found = self.nested(|parser| parser.datum(Field::Value))?;
        match &mut found {
            Value::Array(parts) if parts.len() == 2 => Ok((Some(parts[0].take()), parts[1].take())),
            Value::Object(parts) if parts.contains_key("key") && parts.contains_key("value") => {
                Ok((parts.remove("key"), parts.remove("value").unwrap_or_default()))
            }
            _ => {
                Err(refuse(line, format!("[key value] after #{tag}"), excerpt(found.to_string().as_bytes())))
            }
        }
    }

    /// A form that begins with `#`: a set, or a tagged form.
    fn dispatch(&mut self) -> ParseResult<Value> {
        if self.peek(1) == Some(b'{') {
            self.at += 1;
            return self.nested(|parser| parser.sequence(b'}')).map(set::sorted);
        }
        let tag = self.tag()?;
        // ##NaN, ##Inf and #'name have no form after them.
        if tag.starts_with(['#', '\'']) { Ok(format!("#{tag}").into()) } else { self.nested(Self::value) }
    }

    /// A tag without its `#`; the tag is next.
    pub(super) fn tag(&mut self) -> ParseResult<&'a str> {
        self.at += 1;
        self.word()
    }

    /// A keyword, symbol or number.
    fn word_value(&mut self) -> ParseResult<Value> {
        let word = self.word()?;
        Ok(match word.as_bytes() {
            [b':'] if self.rest().is_empty() => return Err(self.ends("the rest of a keyword")),
            [b':'] | [b':', b':', ..] => {
                return Err(refuse(self.line, "a keyword such as :read", excerpt(word.as_bytes())));
            }
            [b':', ..] => word[1..].into(),
            [b'0'..=b'9', ..] | [b'+' | b'-', b'0'..=b'9', ..] => number(word).unwrap_or_else(|| word.into()),
            b"nil" => Value::Null,
            b"true" => Value::Bool(true),
            b"false" => Value::Bool(false),
            _ => word.into(),
        })
    }

    /// The text up to white space, a bracket or a quote.
    fn word(&mut self) -> ParseResult<&'a str> {
        let bytes = self.word_bytes();
        let word = utf8(bytes, self.line)?;
        let is_plain = bytes.iter().all(|byte| CLASSES[usize::from(*byte)] == PLAIN);
        if !is_plain && word.contains(char::is_control) {
            return Err(refuse(self.line, "a value", excerpt(bytes)));
        }
        Ok(word)
    }

    #[inline]
    fn word_bytes(&mut self) -> &'a [u8] {
        let rest = self.rest();
        let length = rest.iter().position(|byte| ends_word(*byte)).unwrap_or(rest.len());
        self.at += length;
        &rest[..length]
    }

    /// Takes the next byte, even if it is one that ends a word, and the rest of its word.
    pub(super) fn byte_and_word(&mut self) -> &'a [u8] {
        let rest = self.rest();
        let length = usize::from(self.take().is_some()) + self.word_bytes().len();
        &rest[..length]
    }

    /// The error for an input that ends too early.
    pub(super) fn ends(&self, expected: &str) -> Box<ParseError> {
        refuse(self.line, expected, "the end of the input")
    }
}

#[cold]
pub(super) fn refuse(line: u64, expected: impl Into<String>, found: impl Into<String>) -> Box<ParseError> {
    Box::new(ParseError::form(line, expected, found))
}

/// Adds a member to a map. Duplicates are errors.
fn insert(members: &mut Map<String, Value>, name: String, value: Value, line: u64) -> ParseResult<()> {
    if members.contains_key(&name) {
        return Err(refuse(line, "unique map keys", format!("{} again", excerpt(name.as_bytes()))));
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
    format!("{} to close the {opener} on line {begun}", char::from(closer))
}
