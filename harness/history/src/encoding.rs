//! Turns the bytes of a user's file into text.

use std::io::Read;

use encoding_rs_io::DecodeReaderBytesBuilder;

use crate::ParseError;
use crate::read_error::excerpt;

/// Returns a file's content as UTF-8, without a byte order mark.
///
/// The mark selects UTF-16, which Windows PowerShell and spreadsheets write. Any other content passes through
/// unchanged, so that the caller can reject an invalid byte and name its line.
pub fn decode(file: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(file)
}

/// What is found, and what helps, if a text has a byte that is not UTF-8.
pub(crate) fn not_utf8(byte: u8) -> String {
    format!("the byte 0x{byte:02x}; save the file as UTF-8")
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
