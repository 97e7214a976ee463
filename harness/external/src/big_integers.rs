//! Preserves JSON integers that do not fit in 64 bits, such as 128-bit IDs.
//!
//! The JSON parser would round them to floats, making distinct IDs compare equal. Before a program's output is
//! parsed, each one is therefore wrapped in an object: `{"big-integer":"340282366920938463463374607431768211455"}`.
//! Histories store that object, and it is unwrapped in lines that are sent back to a program.

use std::borrow::Cow;
use std::ops::Range;

const OPEN: &str = r#"{"big-integer":""#;
const CLOSE: &str = r#""}"#;

/// Wraps each big integer in a line of JSON. Invalid JSON remains invalid.
pub(crate) fn wrap(line: &str) -> Cow<'_, str> {
    enclose(line, OPEN, CLOSE)
}

/// Converts each big integer in a JSON document to a string.
pub(crate) fn quote(text: &str) -> Cow<'_, str> {
    enclose(text, "\"", "\"")
}

fn enclose<'a>(line: &'a str, open: &str, close: &str) -> Cow<'a, str> {
    let mut wrapped = String::new();
    let mut copied = 0;
    for token in tokens(line).filter(|token| is_big(&line[token.clone()])) {
        wrapped.extend([&line[copied..token.start], open, &line[token.clone()], close]);
        copied = token.end;
    }
    if wrapped.is_empty() { line.into() } else { (wrapped + &line[copied..]).into() }
}

/// Reverses [`wrap`] on a line of compact JSON.
pub(crate) fn unwrap(line: String) -> String {
    let Some((before, after)) = line.split_once(OPEN) else { return line };
    let mut plain = before.to_owned();
    for part in after.split(OPEN) {
        match part.split_once(CLOSE).filter(|(digits, _)| is_big(digits)) {
            Some((digits, rest)) => plain.extend([digits, rest]),
            None => plain.extend([OPEN, part]),
        }
    }
    plain
}

fn is_big(token: &str) -> bool {
    let digits = token.strip_prefix('-').unwrap_or(token);
    digits.starts_with(|first| matches!(first, '1'..='9'))
        && digits.bytes().all(|byte| byte.is_ascii_digit())
        && token.parse::<u64>().is_err()
        && token.parse::<i64>().is_err()
}

/// Returns the byte ranges of the numbers and keywords in a line of JSON, skipping strings.
fn tokens(line: &str) -> impl Iterator<Item = Range<usize>> {
    let is_part = |byte: u8| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte);
    let mut bytes = line.bytes().enumerate().peekable();
    let mut in_string = false;
    std::iter::from_fn(move || {
        loop {
            match bytes.next()? {
                (_, b'"') => in_string = !in_string,
                (_, b'\\') => drop(bytes.next()),
                (start, byte) if !in_string && is_part(byte) => {
                    let rest = std::iter::from_fn(|| bytes.next_if(|(_, byte)| is_part(*byte))).count();
                    return Some(start..start + 1 + rest);
                }
                _ => {}
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn big_integers_survive_parsing_and_printing() {
        let line = r#"[18446744073709551616,18446744073709551617,{"é\"":-9223372036854775809}]"#;
        let parsed: Value = serde_json::from_str(&wrap(line)).unwrap();
        assert_ne!(parsed[0], parsed[1]);
        assert_eq!(unwrap(parsed.to_string()), line);
    }

    #[test]
    fn other_values_are_unchanged() {
        for line in [
            "[18446744073709551615,-9223372036854775808,-0,1e300]",
            "[0.18446744073709551616,18446744073709551616.5,018446744073709551616]",
            r#"["\\","a\" 18446744073709551616 ",{"big-integer":"7"},{"big-integer":"#,
        ] {
            assert_eq!((wrap(line).as_ref(), unwrap(line.to_owned()).as_str()), (line, line));
        }
    }
}
