//! Values that are checked while they are read, so that an error has their line.

use std::time::Duration;

use serde::Deserialize;

use crate::big_integers;
use crate::template::{Values, render, render_pointer};

/// A command. It is split before its placeholders are replaced, so a path with spaces stays one word.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "Command")]
pub(crate) struct Words(pub Vec<String>);

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a command, as one text or as a list of texts")]
enum Command {
    Line(String),
    Words(Vec<String>),
}

impl TryFrom<Command> for Words {
    type Error = &'static str;

    fn try_from(command: Command) -> Result<Self, Self::Error> {
        let words = match command {
            Command::Line(line) => shlex::split(&line).ok_or("a quote in this command is not closed")?,
            Command::Words(words) => words,
        };
        if words.iter().any(|word| ["&&", "||", "|", ">", ">>", "&", "2>&1"].contains(&word.as_str())) {
            return Err(r#"no shell reads this command; for that, write ["sh", "-c", "…"]"#);
        }
        if words.is_empty() { Err("expected a command, found nothing") } else { Ok(Self(words)) }
    }
}

impl Words {
    pub fn render(&self, values: &Values) -> Vec<String> {
        self.0.iter().map(|word| render(word, values)).collect()
    }
}

/// A duration such as `500ms`.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Span(pub Duration);

impl TryFrom<String> for Span {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        ordalia_store::plan::span::parse(&text).map(Self)
    }
}

/// A JSON pointer (RFC 6901), which may have placeholders.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Pointer(String);

impl TryFrom<String> for Pointer {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        match text.is_empty() || text.starts_with('/') {
            true => Ok(Self(text)),
            false => Err(format!(
                "expected a JSON pointer, which begins with /; did you mean \"/{}\"?",
                text.trim_start_matches(['$', '.']).replace('.', "/")
            )),
        }
    }
}

impl Pointer {
    pub fn render(&self, values: &Values) -> String {
        render_pointer(&self.0, values)
    }

    /// What it points to in a text; `None` if that is not there, or if the text is not JSON. An integer of
    /// more than 64 bits is returned as a string of its digits.
    pub fn find(&self, text: &str, values: &Values) -> Option<serde_json::Value> {
        let mut whole: serde_json::Value = serde_json::from_str(&big_integers::quote(text)).ok()?;
        whole.pointer_mut(&self.render(values)).map(serde_json::Value::take)
    }
}
