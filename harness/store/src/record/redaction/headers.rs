//! Finds the values of the HTTP headers that carry credentials (RFC 9110, section 11, and RFC 6265).
//!
//! These values cannot be declared in advance, because a server may issue them during a run. They are recognized by the
//! header's name instead, on the wire and in the forms in which programs log a map of headers.

use super::SecretMatches;

/// The endings of the names. They also match `Proxy-Authorization` and `Set-Cookie`.
const NAMES: [&[u8]; 2] = [b"authorization", b"cookie"];
/// The bytes that may close a name that is quoted in a log.
const NAME_QUOTES: &[u8] = b"\"'\\";
const MAX_NAME_QUOTES: usize = 2;
/// The authentication schemes that stay readable.
const SCHEMES: [&[u8]; 2] = [b"Basic ", b"Bearer "];
/// The longest value, so that a stream never holds back an endless line. Servers reject much shorter headers.
const MAX_VALUE_BYTES: usize = 64 << 10;

pub(super) fn find(input: &[u8]) -> SecretMatches {
    let mut matches = SecretMatches { ranges: Vec::new(), settled: unfinished_name(input) };
    for colon in memchr::memchr2_iter(b':', b',', input) {
        // A comma separates the name from its value only in a pair of quoted strings.
        if input[colon] == b',' && !input[..colon].last().is_some_and(|byte| NAME_QUOTES.contains(byte)) {
            continue;
        }
        if matches.ranges.last().is_some_and(|last| colon < last.end) {
            continue;
        }
        let Some(name) = name_start(&input[..colon]) else { continue };
        let mut start = colon + 1;
        start += input[start..].iter().take_while(|byte| b" \t".contains(byte)).count();
        let quote = input.get(start).copied().filter(|byte| b"\"'".contains(byte));
        start += usize::from(quote.is_some());
        let scheme = SCHEMES.iter().find(|scheme| input[start..].starts_with(scheme));
        start += scheme.map_or(0, |scheme| scheme.len());

        let end = start + value_length(&input[start..], quote);
        if end == input.len() {
            matches.settled = matches.settled.min(name);
        }
        if end > start {
            matches.ranges.push(start..end);
        }
    }
    matches
}

/// Returns the offset of the name with which `text` ends, if it does.
pub(super) fn name_start(text: &[u8]) -> Option<usize> {
    let quotes = text.iter().rev().take(MAX_NAME_QUOTES).take_while(|byte| NAME_QUOTES.contains(byte));
    let end = text.len() - quotes.count();
    NAMES.iter().find_map(|name| {
        let start = end.checked_sub(name.len())?;
        text[start..end].eq_ignore_ascii_case(name).then_some(start)
    })
}

/// Returns the offset of a name that further input could complete, or else the length of the input.
fn unfinished_name(input: &[u8]) -> usize {
    let partial = NAMES.iter().filter_map(|name| {
        let mut starts = input.len().saturating_sub(name.len())..input.len();
        starts.find(|start| name[..input.len() - start].eq_ignore_ascii_case(&input[*start..]))
    });
    partial.chain(name_start(input)).min().unwrap_or(input.len())
}

/// A value ends with its line, or at its closing quote.
fn value_length(value: &[u8], quote: Option<u8>) -> usize {
    let mut is_escaped = false;
    for (length, &byte) in value.iter().enumerate() {
        let is_within_character = byte & 0xc0 == 0x80;
        let is_closed = Some(byte) == quote && !is_escaped;
        if byte == b'\r' || byte == b'\n' || is_closed || length >= MAX_VALUE_BYTES && !is_within_character {
            return length;
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    value.len()
}

#[cfg(test)]
mod tests {
    use crate::record::{RedactedStream, Redactor};

    #[test]
    fn the_values_of_credential_headers_are_redacted_without_being_declared() {
        for (text, expected) in [
            ("Authorization: Bearer abc\r\nHost: db\r\n", "Authorization: Bearer ***\r\nHost: db\r\n"),
            ("proxy-authorization:Digest a=\"b\", c=d\n", "proxy-authorization:***\n"),
            ("COOKIE: a=1; b=é", "COOKIE: ***"),
            ("Set-Cookie: id=7; Expires=Wed, 21 Oct 07:28:00\r\n", "Set-Cookie: ***\r\n"),
            (r#"{"Cookie": "a=\"1\"", "Host": "db"}"#, r#"{"Cookie": "***", "Host": "db"}"#),
            ("{'Authorization': 'Basic YTpi'}", "{'Authorization': 'Basic ***'}"),
            ("[('Cookie', 's=1'), ('Host', 'db')]", "[('Cookie', '***'), ('Host', 'db')]"),
            ("no cookie, no session", "no cookie, no session"),
            ("Cookie:\r\ncookies: 3", "Cookie:\r\ncookies: 3"),
        ] {
            assert_eq!(Redactor::default().redact(text.to_owned()), expected);
        }
    }

    #[test]
    fn each_line_of_a_secret_is_redacted() {
        let redactor = Redactor::new(["the first long line\nanother such text"]);
        assert_eq!(
            redactor.redact("1: the first long line.\n2: another such text".to_owned()),
            "1: ***.\n2: ***"
        );
    }

    #[test]
    fn a_header_is_masked_wherever_a_stream_splits_it() {
        let text = b"a\r\nSet-Cookie: id=7\r\n{\"authorization\": \"key\"}\n";
        for size in 1..text.len() {
            let mut stream = RedactedStream::new(Redactor::default());
            let output = Vec::from_iter(text.chunks(size).flat_map(|piece| stream.push(piece)));
            assert_eq!(output, b"a\r\nSet-Cookie: ****\r\n{\"authorization\": \"***\"}\n", "{size}");
        }
    }

    #[test]
    fn data_that_is_parsed_later_keeps_what_only_looks_like_a_header() {
        let text = r#"{"name": "cookie: 1", "value": 2}"#;
        assert_eq!(Redactor::default().for_data(12).redact(text.to_owned()), text);
    }
}
