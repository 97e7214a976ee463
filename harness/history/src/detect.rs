//! Detects the format of a history from its first bytes.

use crate::import::{has_header, has_more_than_registers, is_jepsen};
use crate::read_error::excerpt;
use crate::{Format, ParseError, edn, porcupine, sessions};

/// Detects the format from the first bytes of the input.
///
/// # Errors
/// Fails if the format is not recognized. The message quotes the start of the input.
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
        // A tag of EDN has no space after its `#`, but a remark above a table has.
        Some(b'(' | b'#') if !content.starts_with(b"# ") => Ok(Format::Edn),
        _ if porcupine::is_log(content) && !has_more_than_registers(content) => Ok(Format::Porcupine),
        _ if is_jepsen(content) => Ok(Format::Jepsen),
        _ if has_header(head) => Ok(Format::Csv),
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
