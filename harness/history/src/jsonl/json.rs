//! A strict JSON parser (RFC 8259) for single lines.
//!
//! It differs from the usual parser where a wrong value could lead to a wrong verdict: integers beyond 64
//! bits are rejected and not rounded, and so are duplicate names in an object. It is fast for short lines: it
//! reads each byte once, and arrays have no unused memory.

use std::borrow::Cow;

use serde_json::{Map, Number, Value};

use crate::Name;
use crate::digits::{decimal, leading_integer};
use crate::name::Names;

/// The maximum nesting depth.
const MAX_DEPTH: u32 = 128;

/// What is expected at a value that exceeds it.
pub(super) const SHALLOW: &str = "values nested at most 128 deep";

/// What is expected at a byte of another encoding.
pub(super) const UTF8: &str = "UTF-8 text";

/// A syntax error.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Refusal {
    /// What was expected.
    pub(super) expected: Cow<'static, str>,
    /// The position in the line, in bytes.
    pub(super) at: usize,
}

/// A line and the current position.
pub(super) struct Reader<'a> {
    text: &'a [u8],
    at: usize,
    depth: u32,
    /// The items of all open arrays.
    pub(super) items: Vec<Value>,
    /// The number of newlines that were skipped.
    pub(super) newlines: u64,
    /// If numbers keep their spelling: the numbers that became strings, and the strings that could be mistaken for them.
    pub(super) decimals: Option<Vec<&'a [u8]>>,
}

impl<'a> Reader<'a> {
    pub(super) fn new(text: &'a [u8]) -> Self {
        Self { text, at: 0, depth: 0, items: Vec::new(), newlines: 0, decimals: None }
    }

    /// A reader for a user's text, in which numbers keep their spelling; see [`decimal`].
    pub(super) fn exact(text: &'a [u8]) -> Self {
        Self { decimals: Some(Vec::new()), ..Self::new(text) }
    }

    /// The text that is not read yet.
    #[inline]
    pub(super) fn rest(&self) -> &'a [u8] {
        self.text.get(self.at..).unwrap_or_default()
    }

    /// Takes this number of bytes, among which is no newline.
    #[inline]
    pub(super) fn skip(&mut self, length: usize) {
        self.at += length;
    }

    /// An error at the current position.
    #[cold]
    pub(super) fn refuse<T>(&self, expected: impl Into<Cow<'static, str>>) -> Result<T, Refusal> {
        Err(Refusal { expected: expected.into(), at: self.at })
    }

    /// Skips white space, and returns the next byte without taking it.
    #[inline]
    pub(super) fn peek(&mut self) -> Option<u8> {
        while let Some(byte) = self.text.get(self.at) {
            if *byte > b' ' || !matches!(byte, b' ' | b'\t' | b'\n' | b'\r') {
                return Some(*byte);
            }
            self.newlines += u64::from(*byte == b'\n');
            self.at += 1;
        }
        None
    }

    /// Skips white space, and takes the next byte if it is this one.
    #[inline]
    pub(super) fn take(&mut self, wanted: u8) -> bool {
        let found = self.peek() == Some(wanted);
        self.at += usize::from(found);
        found
    }

    #[inline]
    pub(super) fn expect(&mut self, wanted: u8, expected: &'static str) -> Result<(), Refusal> {
        if self.take(wanted) { Ok(()) } else { self.refuse(expected) }
    }

    /// Takes a word such as `null`, if it is next.
    #[inline]
    pub(super) fn take_word<const N: usize>(&mut self, word: &[u8; N]) -> bool {
        self.peek();
        let found = self.rest().first_chunk() == Some(word);
        self.at += if found { word.len() } else { 0 };
        found
    }

    /// Parses the next JSON value, of any type.
    #[inline]
    pub(super) fn value(&mut self) -> Result<Value, Refusal> {
        self.integer().map_or_else(|| self.other_value(), |number| Ok(number.into()))
    }

    /// Takes a non-negative integer, if one is next that is not very large.
    #[inline]
    fn integer(&mut self) -> Option<u64> {
        self.peek();
        let (number, length) = leading_integer(self.rest())?;
        if matches!(self.rest().get(length), Some(b'.' | b'e' | b'E')) {
            return None;
        }
        self.at += length;
        Some(number)
    }

    fn other_value(&mut self) -> Result<Value, Refusal> {
        match self.peek() {
            Some(b'"') => self.string_value(),
            Some(b'-' | b'0'..=b'9') => self.number_value(),
            Some(b'[') => self.nested(Self::array),
            Some(b'{') => self.nested(Self::object),
            _ if self.take_word(b"null") => Ok(Value::Null),
            _ if self.take_word(b"true") => Ok(Value::Bool(true)),
            _ if self.take_word(b"false") => Ok(Value::Bool(false)),
            _ => self.refuse("a JSON value"),
        }
    }

    fn string_value(&mut self) -> Result<Value, Refusal> {
        let begun = self.at;
        let text = self.string()?;
        if let Some(decimals) = &mut self.decimals
            && matches!(text.as_bytes(), [b'-' | b'0'..=b'9', ..])
            && text.contains('.')
        {
            decimals.push(&self.text[begun..self.at]);
        }
        Ok(Value::String(text.into_owned()))
    }

    fn number_value(&mut self) -> Result<Value, Refusal> {
        let begun = self.at;
        let number = self.number()?;
        let Some(decimals) = self.decimals.as_mut().filter(|_| number.is_f64()) else {
            return Ok(Value::Number(number));
        };
        let text = &self.text[begun..self.at];
        let value = decimal(number, &String::from_utf8_lossy(text));
        decimals.extend(value.is_string().then_some(text));
        Ok(value)
    }

    /// Reads a nested value, if it is not too deep.
    fn nested(&mut self, read: impl FnOnce(&mut Self) -> Result<Value, Refusal>) -> Result<Value, Refusal> {
        if self.depth == MAX_DEPTH {
            return self.refuse(SHALLOW);
        }
        self.depth += 1;
        let value = read(self)?;
        self.depth -= 1;
        Ok(value)
    }

    fn array(&mut self) -> Result<Value, Refusal> {
        self.at += 1;
        let first = self.items.len();
        if !self.take(b']') {
            loop {
                match self.integer() {
                    Some(number) => self.items.push(number.into()),
                    None => self.other_value().map(|item| self.items.push(item))?,
                }
                if !self.take(b',') {
                    break;
                }
            }
            self.expect(b']', ", or ]")?;
        }
        Ok(Value::Array(self.items.drain(first..).collect()))
    }

    fn object(&mut self) -> Result<Value, Refusal> {
        self.at += 1;
        let mut members = Map::new();
        if !self.take(b'}') {
            loop {
                let begun = self.at;
                let name = self.name()?.into_owned();
                if members.contains_key(&name) {
                    return Err(Refusal { expected: "unique object keys".into(), at: begun });
                }
                let value = self.value()?;
                members.insert(name, value);
                if !self.take(b',') {
                    break;
                }
            }
            self.expect(b'}', ", or }")?;
        }
        Ok(Value::Object(members))
    }

    /// The name of a member, and its colon.
    pub(super) fn name(&mut self) -> Result<Cow<'a, str>, Refusal> {
        if self.peek() != Some(b'"') {
            return self.refuse("a name in quotes");
        }
        let name = self.string()?;
        self.expect(b':', ": after a name")?;
        Ok(name)
    }

    /// A string as a name. Any other value is an error.
    #[inline]
    pub(super) fn known_name<'n>(
        &mut self,
        names: &'n mut Names,
        expected: &'static str,
    ) -> Result<&'n Name, Refusal> {
        if self.peek() != Some(b'"') {
            return self.refuse(expected);
        }
        let rest = &self.rest()[1..];
        let length = rest.iter().position(|byte| matches!(byte, b'"' | b'\\' | 0..0x20));
        match length.filter(|length| rest[*length] == b'"').and_then(|length| names.position(&rest[..length]))
        {
            Some(at) => {
                self.at += names.at(at).len() + 2;
                Ok(names.at(at))
            }
            None => Ok(names.learn(&self.string()?)),
        }
    }

    /// A string; the opening quote is next. It is borrowed if it has no escapes.
    pub(super) fn string(&mut self) -> Result<Cow<'a, str>, Refusal> {
        let begun = self.at;
        self.at += 1;
        let plain = self.plain_text()?;
        if self.text.get(self.at) == Some(&b'"') {
            self.at += 1;
            return Ok(Cow::Borrowed(plain));
        }
        let mut text = plain.to_owned();
        loop {
            match self.text.get(self.at) {
                Some(b'"') => break,
                Some(b'\\') => text.push(self.escape()?),
                Some(_) => return self.refuse("no control character in a string"),
                None => return Err(Refusal { expected: "a terminated string".into(), at: begun }),
            }
            text.push_str(self.plain_text()?);
        }
        self.at += 1;
        Ok(Cow::Owned(text))
    }

    /// The text up to a quote, a backslash, a control character or the end.
    fn plain_text(&mut self) -> Result<&'a str, Refusal> {
        let rest = &self.text[self.at..];
        let special = |byte: &u8| matches!(byte, b'"' | b'\\' | 0..0x20);
        let length = rest.iter().position(special).unwrap_or(rest.len());
        match std::str::from_utf8(&rest[..length]) {
            Ok(text) => {
                self.at += length;
                Ok(text)
            }
            Err(error) => {
                self.at += error.valid_up_to();
                self.refuse(UTF8)
            }
        }
    }

    /// Parses an escape sequence, starting at its backslash.
    fn escape(&mut self) -> Result<char, Refusal> {
        let character = match self.text.get(self.at + 1) {
            Some(b'n') => '\n',
            Some(b't') => '\t',
            Some(b'r') => '\r',
            Some(b'b') => '\u{8}',
            Some(b'f') => '\u{c}',
            Some(byte @ (b'"' | b'\\' | b'/')) => char::from(*byte),
            Some(b'u') => return self.unicode(),
            _ => return self.refuse("one of the escapes \\n \\t \\r \\b \\f \\\" \\\\ \\/ \\uXXXX"),
        };
        self.at += 2;
        Ok(character)
    }

    /// A character as UTF-16, with one or two units.
    fn unicode(&mut self) -> Result<char, Refusal> {
        const EXPECTED: &str = "\\u and four hexadecimal digits that encode a character";
        let Some(high) = self.unit(self.at) else { return self.refuse(EXPECTED) };
        let low = self.unit(self.at + 6);
        let units = [high, low.unwrap_or_default()];
        let length = if (0xd800..0xdc00).contains(&high) { 2 } else { 1 };
        match char::decode_utf16(units.into_iter().take(length)).next() {
            Some(Ok(character)) => {
                self.at += 6 * length;
                Ok(character)
            }
            _ => self.refuse(EXPECTED),
        }
    }

    /// One UTF-16 unit `\uXXXX`, if there is one at this position.
    fn unit(&self, at: usize) -> Option<u16> {
        let [b'\\', b'u', digits @ ..] = self.text.get(at..at + 6)? else { return None };
        let digit = |byte: &u8| char::from(*byte).to_digit(16);
        let number = digits.iter().try_fold(0, |number, byte| Some(number * 16 + digit(byte)?))?;
        u16::try_from(number).ok()
    }

    /// Parses a non-negative integer.
    #[inline]
    pub(super) fn unsigned(&mut self, expected: &'static str) -> Result<u64, Refusal> {
        self.integer().map_or_else(|| self.long_unsigned(expected), Ok)
    }

    fn long_unsigned(&mut self, expected: &'static str) -> Result<u64, Refusal> {
        let begun = self.at;
        match self.digits() {
            Some(number) if !matches!(self.text.get(self.at), Some(b'.' | b'e' | b'E')) => Ok(number),
            _ => Err(Refusal { expected: expected.into(), at: begun }),
        }
    }

    /// Decimal digits without leading zeros; `None` if there are none, or the number exceeds 64 bits.
    fn digits(&mut self) -> Option<u64> {
        let begun = self.at;
        let mut number = 0_u64;
        while let Some(byte @ b'0'..=b'9') = self.text.get(self.at) {
            number = number.checked_mul(10)?.checked_add(u64::from(byte - b'0'))?;
            self.at += 1;
        }
        let length = self.at - begun;
        (length == 1 || (length > 1 && self.text[begun] != b'0')).then_some(number)
    }

    /// Parses a number, starting at its first byte.
    fn number(&mut self) -> Result<Number, Refusal> {
        let begun = self.at;
        let negative = self.text[begun] == b'-';
        self.at += usize::from(negative);
        let digits = self.digits();
        // If the integer is too large, digits remain. They are valid only in a number with a fraction or an
        // exponent.
        while self.text.get(self.at).is_some_and(u8::is_ascii_digit) {
            self.at += 1;
        }
        if matches!(self.text.get(self.at), Some(b'.' | b'e' | b'E')) {
            return self.float(begun);
        }
        let number = match digits {
            Some(0) if negative => Number::from_f64(-0.0),
            Some(number) if negative => 0_i64.checked_sub_unsigned(number).map(Number::from),
            number => number.map(Number::from),
        };
        number.ok_or(Refusal { expected: "a 64-bit integer without leading zeros".into(), at: begun })
    }

    /// A number with a fraction or an exponent.
    fn float(&mut self, begun: usize) -> Result<Number, Refusal> {
        let body = begun + usize::from(self.text[begun] == b'-');
        let whole = self.at - body;
        let mut well_formed = whole == 1 || (whole > 1 && self.text[body] != b'0');
        if self.text.get(self.at) == Some(&b'.') {
            self.at += 1;
            well_formed &= self.skip_digits();
        }
        if matches!(self.text.get(self.at), Some(b'e' | b'E')) {
            self.at += 1;
            self.at += usize::from(matches!(self.text.get(self.at), Some(b'+' | b'-')));
            well_formed &= self.skip_digits();
        }
        let number = if well_formed { std::str::from_utf8(&self.text[begun..self.at]).ok() } else { None };
        number
            .and_then(|number| number.parse().ok())
            .and_then(Number::from_f64)
            .ok_or(Refusal { expected: "a 64-bit floating-point number".into(), at: begun })
    }

    /// Takes digits. Returns false if there are none.
    fn skip_digits(&mut self) -> bool {
        let begun = self.at;
        while self.text.get(self.at).is_some_and(u8::is_ascii_digit) {
            self.at += 1;
        }
        self.at > begun
    }
}
