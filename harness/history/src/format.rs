//! The formats of recorded histories, and how to detect them.

use std::path::Path;

use crate::edn::Keys;
use crate::read_error::excerpt;
use crate::{Import, ParseError, ReadError, Recorded, edn, import, porcupine, sessions};

/// A format of recorded histories. Files may be compressed with gzip or zstd.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Format {
    /// One JSON event in each line: the format that Ordalia writes.
    #[default]
    Jsonl,
    /// Operation maps in EDN, as Jepsen and Knossos write them.
    Edn,
    /// The logs of Porcupine's tests.
    Porcupine,
    /// Jepsen's `history.txt` or `jepsen.log`.
    Jepsen,
    /// A table with a header.
    Csv,
    /// The text of Plume and AWDIT.
    Plume,
    /// The bincode or JSON of dbcop.
    Dbcop,
    /// A directory with a log of Cobra for each session.
    Cobra,
}

impl Format {
    /// Whether it has sessions of transactions, but no times.
    pub fn has_only_sessions(self) -> bool {
        matches!(self, Format::Plume | Format::Dbcop | Format::Cobra)
    }
}

/// Reads a history in a known format.
///
/// # Errors
/// The file cannot be read, or has another format. The message names the file, and the line if there is one.
pub fn read(path: &Path, format: Format) -> Result<Recorded, ReadError> {
    read_with(path, Some(format), Keys::Tagged)
}

/// Reads a history, and detects its format.
///
/// Porcupine's key-value logs are read as EDN, with the same result. An empty file has no events.
///
/// # Errors
/// The errors of [`read`], or the format is unknown.
pub fn read_auto(path: &Path) -> Result<Recorded, ReadError> {
    read_with(path, None, Keys::Tagged)
}

/// Reads a history in a known format, or detects the format. `keys` says how keys are written in EDN.
///
/// # Errors
/// The errors of [`read`] and [`read_auto`].
pub fn read_with(path: &Path, format: Option<Format>, keys: Keys) -> Result<Recorded, ReadError> {
    Import { format, keys, ..Import::default() }.read(path)
}

/// Detects the format from the beginning of the content.
///
/// # Errors
/// The format is unknown; the message shows the beginning.
pub fn detect(head: &[u8]) -> Result<Format, ParseError> {
    if let Some(format) = sessions::detect(head) {
        return Ok(format);
    }
    let content = edn::after_blanks(head);
    let skipped = &head[..head.len() - content.len()];
    match content.first() {
        _ if skipped.contains(&b';') => Ok(Format::Edn),
        None => Ok(Format::Jsonl),
        Some(b'{') => Ok(brace(&content[1..])),
        Some(b'[') => Ok(match edn::after_blanks(&content[1..]) {
            [b'{', inside @ ..] => brace(inside),
            _ => Format::Edn,
        }),
        Some(b'(' | b'#') => Ok(Format::Edn),
        _ if porcupine::is_log(content) && !import::has_more_than_registers(content) => Ok(Format::Porcupine),
        _ if import::is_jepsen(content) => Ok(Format::Jepsen),
        _ if import::is_header(content) => Ok(Format::Csv),
        _ => {
            Err(ParseError::Foreign(excerpt(content.split(|byte| *byte == b'\n').next().unwrap_or_default())))
        }
    }
}

/// Distinguishes JSON from EDN by the text after a brace. Both may begin with a string. Then JSON continues
/// with a colon, and EDN with a value, which may be a keyword that starts with a colon.
fn brace(inside: &[u8]) -> Format {
    match edn::after_blanks(inside) {
        [b'"', text @ ..] => {
            let Some(after) = after_string(text) else { return Format::Jsonl };
            match (after, after.trim_ascii_start()) {
                ([] | [b':', ..], _) | (_, [] | [b':']) => Format::Jsonl,
                (_, [b':', next, ..]) if next.is_ascii_whitespace() => Format::Jsonl,
                (_, [b':', b'"' | b'{' | b'[' | b'-' | b'0'..=b'9', ..]) => Format::Jsonl,
                _ => Format::Edn,
            }
        }
        [] | [b'}', ..] => Format::Jsonl,
        _ => Format::Edn,
    }
}

/// The text after the closing quote; `None` if there is no closing quote.
fn after_string(mut text: &[u8]) -> Option<&[u8]> {
    loop {
        match text {
            [b'"', rest @ ..] => return Some(rest),
            [b'\\', _, rest @ ..] | [_, rest @ ..] => text = rest,
            [] => return None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_are_detected_from_the_beginning() {
        for (head, format) in [
            ("", Format::Jsonl),
            (" \n", Format::Jsonl),
            ("{\"ind", Format::Jsonl),
            ("\n{\"index\":0,", Format::Jsonl),
            ("{ \"type\" : \"invoke\"", Format::Jsonl),
            ("{\"key\" :null", Format::Edn),
            ("{\"type\" :invoke", Format::Edn),
            ("{\"process\" 0, \"type\" :invoke", Format::Edn),
            ("{\"a\\\"b\": 1}", Format::Jsonl),
            ("{:process 0", Format::Edn),
            ("; a remark\n{\"odd\": 1}", Format::Edn),
            ("[{:process 0", Format::Edn),
            ("[{\"index\":0}]", Format::Jsonl),
            ("({:process 0", Format::Edn),
            ("#jepsen.history.Op{:index 0", Format::Edn),
            ("INFO  jepsen.util - 0\t:invoke\t:read\tnil", Format::Porcupine),
        ] {
            assert_eq!(detect(head.as_bytes()).unwrap(), format, "{head}");
        }
    }

    #[test]
    fn the_error_for_an_unknown_format_shows_its_beginning() {
        let error = detect(b"\n\n<html>\n<body>").unwrap_err().to_string();
        assert!(error.starts_with("expected a history"), "{error}");
        assert!(error.ends_with("found \"<html>\""), "{error}");
    }
}
