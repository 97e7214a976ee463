//! Values that are validated during parsing, so that errors include a line number.

use std::time::Duration;

use ordalia_store::plan::ValueError;
use regex_lite::Regex;
use serde::Deserialize;

use crate::big_integers;
use crate::template::{Values, render, render_pointer};

/// A command line. It is split into words before placeholders are expanded, so a path that contains spaces
/// remains a single argument.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(try_from = "Command")]
pub(crate) struct Words(pub Vec<String>);

#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected a command, as a string or a list of strings")]
enum Command {
    Line(String),
    Words(Vec<String>),
}

impl TryFrom<Command> for Words {
    type Error = ValueError;

    fn try_from(command: Command) -> Result<Self, Self::Error> {
        let words = match command {
            Command::Line(line) => shlex::split(&line)
                .ok_or_else(|| ValueError::Invalid("this command has an unclosed quote".to_owned()))?,
            Command::Words(words) => words,
        };
        if words.iter().any(|word| ["&&", "||", "|", ">", ">>", "&", "2>&1"].contains(&word.as_str())) {
            return Err(ValueError::Invalid(
                r#"this command is not run by a shell; to use shell syntax, write ["sh", "-c", "…"]"#
                    .to_owned(),
            ));
        }
        if words.is_empty() {
            Err(ValueError::Invalid("expected a command, found nothing".to_owned()))
        } else {
            Ok(Self(words))
        }
    }
}

impl Words {
    pub fn render(&self, values: &Values) -> Vec<String> {
        self.0.iter().map(|word| render(word, values)).collect()
    }
}

/// A duration such as `500ms`.
#[derive(Clone, Copy, Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(try_from = "String")]
pub(crate) struct Span(pub Duration);

impl TryFrom<String> for Span {
    type Error = ValueError;

    fn try_from(text: String) -> Result<Self, ValueError> {
        ordalia_store::plan::span::parse(&text).map(Self)
    }
}

/// A JSON pointer (RFC 6901), which may contain placeholders.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(try_from = "String")]
pub(crate) struct Pointer(String);

impl TryFrom<String> for Pointer {
    type Error = ValueError;

    fn try_from(text: String) -> Result<Self, ValueError> {
        match text.is_empty() || text.starts_with('/') {
            true => Ok(Self(text)),
            false => Err(ValueError::Invalid(format!(
                "expected a JSON pointer starting with /; did you mean \"/{}\"?",
                text.trim_start_matches(['$', '.']).replace('.', "/")
            ))),
        }
    }
}

impl Pointer {
    pub fn render(&self, values: &Values) -> String {
        render_pointer(&self.0, values)
    }

    /// Returns the value at this pointer, or `None` if it is missing or the text is not JSON. Integers wider
    /// than 64 bits are returned as strings.
    pub fn find(&self, text: &str, values: &Values) -> Option<serde_json::Value> {
        let mut document: serde_json::Value = serde_json::from_str(&big_integers::quote(text)).ok()?;
        document.pointer_mut(&self.render(values)).map(serde_json::Value::take)
    }
}

/// Selects a value from a response, using either a JSON pointer or the first capture group of a regular
/// expression.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(try_from = "String")]
pub(crate) enum Selector {
    Pointer(Pointer),
    Pattern(#[cfg_attr(test, schemars(with = "String"))] Regex),
}

impl TryFrom<String> for Selector {
    type Error = ValueError;

    fn try_from(text: String) -> Result<Self, ValueError> {
        const EXPECTED: &str = r"expected a JSON pointer such as /term, or a regular expression with one group such as term: (\d+)";
        match Regex::new(&text) {
            _ if text.starts_with('/') => Ok(Self::Pointer(Pointer(text))),
            Ok(pattern) if pattern.captures_len() == 2 => Ok(Self::Pattern(pattern)),
            Ok(_) => Err(ValueError::Invalid(EXPECTED.to_owned())),
            Err(why) => Err(ValueError::Invalid(format!("{EXPECTED}: {why}"))),
        }
    }
}

impl Selector {
    /// Returns the selected value as a string, or `None` if the response does not contain it.
    pub fn text(&self, response: &str, values: &Values) -> Option<String> {
        match self {
            Self::Pointer(pointer) => match pointer.find(response, values)? {
                serde_json::Value::Null => None,
                serde_json::Value::String(text) => Some(text),
                other => Some(other.to_string()),
            },
            Self::Pattern(pattern) => Some(pattern.captures(response)?.get(1)?.as_str().to_owned()),
        }
    }

    /// Returns the selected value as a number, which is decimal unless it starts with `0x`.
    pub fn number(&self, response: &str, values: &Values) -> Option<u64> {
        let text = self.text(response, values)?;
        text.strip_prefix("0x").map_or_else(|| text.parse(), |digits| u64::from_str_radix(digits, 16)).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selector_extracts_number_from_json_or_text() {
        let number = |selector: &str, response| {
            Selector::try_from(selector.to_owned()).unwrap().number(response, &Values::new())
        };
        assert_eq!(number("/raft/term", r#"{"raft": {"term": "7"}}"#), Some(7));
        assert_eq!(number("/term", r#"{"term": null}"#), None);
        assert_eq!(number(r"Zxid: (\w+)", "Sent: 3\nZxid: 0x10\n"), Some(16));
        assert_eq!(number(r"term: none|term: (\w+)", "term: none"), None);
        for invalid in ["term", "(a)(b)", "("] {
            assert!(
                Selector::try_from(invalid.to_owned())
                    .unwrap_err()
                    .to_string()
                    .starts_with("expected a JSON pointer")
            );
        }
    }
}
