//! Strings and characters.

use serde_json::Value;

use super::parser::{ParseResult, Parser, refuse};
use crate::encoding::utf8;
use crate::read_error::excerpt;

impl Parser<'_> {
    /// Parses a string, starting at its opening quote.
    pub(super) fn string(&mut self) -> ParseResult<Value> {
        let begun = self.line;
        self.take();
        let mut text = Vec::new();
        loop {
            let rest = self.rest();
            let length = memchr::memchr3(b'"', b'\\', b'\n', rest).unwrap_or(rest.len());
            text.extend_from_slice(&rest[..length]);
            self.at += length;
            match self.take() {
                Some(b'"') => break,
                Some(b'\\') => {
                    let character = self.escape()?;
                    text.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
                }
                Some(byte) => text.push(byte),
                None => return Err(self.ends(&format!("\" to close the string on line {begun}"))),
            }
        }
        String::from_utf8(text).map(Value::String).or_else(|error| Ok(utf8(error.as_bytes(), begun)?.into()))
    }

    /// An escape in a string; its backslash is already taken.
    fn escape(&mut self) -> ParseResult<char> {
        let line = self.line;
        let escaped = self.take();
        Ok(match escaped {
            Some(b'n') => '\n',
            Some(b't') => '\t',
            Some(b'r') => '\r',
            Some(b'b') => '\u{8}',
            Some(b'f') => '\u{c}',
            Some(byte @ (b'"' | b'\\')) => char::from(byte),
            Some(b'u') => return self.unicode(line),
            Some(byte) => {
                let expected = "one of the escapes \\n \\t \\r \\b \\f \\\" \\\\ \\uXXXX";
                return Err(refuse(line, expected, excerpt(&[b'\\', byte])));
            }
            None => return Err(self.ends("the rest of a string")),
        })
    }

    /// A character with four hexadecimal digits. Characters beyond the first plane are two such escapes,
    /// because Java strings are UTF-16.
    fn unicode(&mut self, line: u64) -> ParseResult<char> {
        let mut unit = self.hexadecimal(line)?;
        if (0xd800..0xdc00).contains(&unit) && (self.peek(0), self.peek(1)) == (Some(b'\\'), Some(b'u')) {
            self.take();
            self.take();
            let low = self.hexadecimal(line)?;
            if (0xdc00..0xe000).contains(&low) {
                unit = 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
            }
        }
        let found = || format!("\\u{unit:04x}, an unpaired surrogate");
        char::from_u32(unit).ok_or_else(|| refuse(line, "a character", found()))
    }

    fn hexadecimal(&mut self, line: u64) -> ParseResult<u32> {
        let mut number = 0;
        for _ in 0..4 {
            let digit = self.take().and_then(|byte| char::from(byte).to_digit(16));
            let expected = "four hexadecimal digits after \\u";
            number = number * 16 + digit.ok_or_else(|| refuse(line, expected, "something else"))?;
        }
        Ok(number)
    }

    /// A character such as `\a` or `\newline`, as a string; its backslash is next.
    pub(super) fn character(&mut self) -> ParseResult<Value> {
        let line = self.line;
        self.take();
        // The first character may be one that normally ends a word, such as a bracket.
        let word = self.byte_and_word();
        let refused = || refuse(line, "a character such as \\a or \\newline", excerpt(word));
        let name = std::str::from_utf8(word).map_err(|_| refused())?;
        let text = match name {
            "newline" => "\n",
            "return" => "\r",
            "space" => " ",
            "tab" => "\t",
            "formfeed" => "\u{c}",
            "backspace" => "\u{8}",
            _ if name.chars().count() == 1 => name,
            _ => {
                let digits = name.strip_prefix('u').filter(|digits| digits.len() == 4);
                let unit = digits.and_then(|digits| u32::from_str_radix(digits, 16).ok());
                let character = unit.and_then(char::from_u32).ok_or_else(refused)?;
                return Ok(Value::String(character.to_string()));
            }
        };
        Ok(Value::String(text.to_owned()))
    }
}
