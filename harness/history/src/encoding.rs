//! Files in other encodings than UTF-8. They are refused with the command that converts them.

use crate::ParseError;
use crate::read_error::excerpt;

/// What is found, and what helps, if a text has a byte that is not UTF-8.
pub(crate) fn not_utf8(byte: u8) -> String {
    format!("the byte 0x{byte:02x}; if the file is in Latin-1, convert it with `iconv -f LATIN1 -t UTF-8`")
}

/// The bytes of this line of a file as a text.
pub(crate) fn utf8(bytes: &[u8], line: u64) -> Result<&str, ParseError> {
    std::str::from_utf8(bytes).map_err(|error| {
        let (valid, rest) = bytes.split_at(error.valid_up_to());
        let before = valid.last_chunk::<20>().map_or(valid, |last| last);
        let expected = if before.is_empty() { String::new() } else { format!(" after {}", excerpt(before)) };
        ParseError::form(line, format!("UTF-8 text{expected}"), not_utf8(rest[0]))
    })
}

/// Refuses a file that begins like UTF-16 or UTF-32, with or without a byte order mark. Windows PowerShell writes UTF-16 if
/// output is redirected.
pub(crate) fn require_utf8(head: &[u8]) -> Result<(), ParseError> {
    let is_text = |width: usize, at: usize| {
        let is_character = |unit: &[u8]| {
            (unit[at].is_ascii_graphic() || unit[at].is_ascii_whitespace())
                && unit.iter().filter(|byte| **byte != 0).count() == 1
        };
        head.len() >= 4 * width && head.chunks_exact(width).take(4).all(is_character)
    };
    let encoding = match head {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => "UTF-32",
        // The first bytes of dbcop's bincode are a number that can have any value, but is small.
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] if !head[2..].starts_with(&[0, 0]) => "UTF-16",
        _ if is_text(4, 0) => "UTF-32LE",
        _ if is_text(4, 3) => "UTF-32BE",
        _ if is_text(2, 0) => "UTF-16LE",
        _ if is_text(2, 1) => "UTF-16BE",
        _ => return Ok(()),
    };
    Err(ParseError::form(
        1,
        "UTF-8 text",
        format!("{encoding}; convert the file with `iconv -f {encoding} -t UTF-8`"),
    ))
}
