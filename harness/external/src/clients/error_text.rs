//! Searches a response for the text of an `[errors]` pattern, except in the values that the test has written.
//!
//! Those values are numbers, padded with random letters and digits. Sooner or later they contain any short text.

use base64::prelude::{BASE64_STANDARD, Engine};
use ordalia_history::verdict::text::PADDING;

use super::response::contains;

/// Returns whether the system's own part of `response` contains `part`. A number matches only a whole number.
pub(super) fn mentions(response: &str, part: &str) -> bool {
    if !contains(response, part) {
        return false;
    }
    let text = without_padding(response);
    if !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit()) {
        text.split(|letter: char| !letter.is_ascii_digit()).any(|number| number == part)
    } else {
        contains(&text, part)
    }
}

/// Replaces the padding of each value with an ellipsis, and likewise each padded value that is encoded in base64.
fn without_padding(response: &str) -> String {
    let is_boundary = |letter: char| !letter.is_ascii_alphanumeric() && !"+/=".contains(letter);
    let mut text = String::new();
    for piece in response.split_inclusive(is_boundary) {
        let word = piece.trim_end_matches(is_boundary);
        let is_encoded =
            BASE64_STANDARD.decode(word).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(PADDING));
        let is_padding =
            text.strip_suffix(PADDING).is_some_and(|value| value.ends_with(char::is_alphanumeric));
        if is_encoded {
            text.extend(["…", &piece[word.len()..]]);
        } else if is_padding {
            text.truncate(text.len() - PADDING.len());
            text.extend(["…", piece.trim_start_matches(|letter: char| letter.is_ascii_alphanumeric())]);
        } else {
            text += piece;
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_inside_a_written_value_is_ignored() {
        let encoded = BASE64_STANDARD.encode("7000001-----xyz123");
        for (response, part) in [
            ("7000001-----AbnilZ", "nil"),
            (r#"{"expected": "3v1-----busy", "found": "7-----1"}"#, "busy"),
            ("7-----1", "-1"),
            (&format!(r#"{{"value": "{encoded}"}}"#), &encoded[10..13]),
            ("7000404", "404"),
            ("7-----a404b", "404"),
            ("7-----abc", ""),
        ] {
            assert!(!mentions(response, part), "{part} in {response}");
        }
    }

    #[test]
    fn text_from_the_system_matches_anywhere() {
        for (response, part) in [
            ("(nil)", "nil"),
            ("KeyNotFoundException", "NotFound"),
            (r#"{"value": "7-----nil", "ok": false}"#, r#""ok":false"#),
            ("----- busy -----", "busy"),
            ("E11000 duplicate key", "11000"),
            (" ", ""),
        ] {
            assert!(mentions(response, part), "{part} in {response}");
        }
    }
}
