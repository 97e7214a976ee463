//! Jepsen's `history.txt` and `jepsen.log`. An operation is a line with a process, a type, a name, a value and an error.

use std::borrow::Cow;
use std::io::BufRead;

use serde_json::Value;

use super::entry::{Entries, Entry};
use crate::ParseError;
use crate::edn::Parser;
use crate::encoding::utf8;
use crate::read_error::excerpt;
use crate::source::read_line;

/// The loggers that print operations.
const LOGGERS: [&str; 2] = ["jepsen.util", "jepsen.print"];

/// The first word, and the rest.
fn word(text: &str) -> (&str, &str) {
    text.trim_start().split_once(char::is_whitespace).unwrap_or((text.trim_start(), ""))
}

/// The process, the type and the rest of a line with an operation.
fn operation(text: &str) -> Option<[&str; 3]> {
    let (process, rest) = word(text);
    let (kind, rest) = word(rest);
    [":invoke", ":ok", ":fail", ":info"].contains(&kind).then_some([process, kind, rest.trim()])
}

fn logged(line: &str) -> Option<[&str; 3]> {
    let (_, message) = LOGGERS.iter().find_map(|logger| line.split_once(logger))?;
    operation(message.strip_prefix(':').or(message.strip_prefix(" -")).unwrap_or(message))
}

/// Whether a file begins like Jepsen's `history.txt` or `jepsen.log`. A log may have a long set-up before its first operation.
pub(crate) fn is_jepsen(head: &[u8]) -> bool {
    let text = String::from_utf8_lossy(head);
    operation(&text).is_some() || text.lines().any(|line| line.contains("INFO") && line.contains("jepsen"))
}

/// Whether clients invoke something that the logs of Porcupine's tests do not have.
pub(crate) fn has_more_than_registers(head: &[u8]) -> bool {
    let is_other = |[_, kind, rest]: [&str; 3]| {
        kind == ":invoke" && ![":read", ":write", ":cas"].iter().any(|f| f.starts_with(word(rest).0))
    };
    String::from_utf8_lossy(head).lines().filter_map(logged).any(is_other)
}

/// The first form of EDN in a text, if there is one.
fn form(parser: &mut Parser<'_>) -> Result<Value, ParseError> {
    parser.next_form()?.map_or(Ok(Value::Null), |_| Ok(parser.value()?))
}

fn is_one_form(text: &str) -> bool {
    let mut parser = Parser::new(text.as_bytes(), 0);
    parser.value().is_ok() && parser.rest().is_empty()
}

/// Returns the number of lines that were skipped in a file that is no log, and the first of them.
pub(super) fn read(mut input: impl BufRead, entries: Entries<'_>) -> Result<(u64, Vec<u64>), ParseError> {
    let mut bytes = Vec::new();
    let mut line = 0;
    let mut is_log = None;
    let mut skipped = Vec::new();
    let mut count = 0;
    while read_line(&mut input, &mut bytes, line + 1)? {
        line += 1;
        let text = String::from_utf8_lossy(&bytes);
        if text.trim().is_empty() {
            continue;
        }
        let is_log = *is_log.get_or_insert_with(|| operation(&text).is_none());
        let Some([process, kind, rest]) = (if is_log { logged(&text) } else { operation(&text) }) else {
            // An error may have several lines.
            if !is_log && skipped.len() < 5 {
                skipped.push(line);
            }
            count += u64::from(!is_log);
            continue;
        };
        // Two values that differ only in such bytes would be taken for the same.
        if matches!(text, Cow::Owned(_)) && kind != ":info" {
            utf8(&bytes, line)?;
        }
        let mut parser = Parser::new(rest.as_bytes(), line);
        let f = form(&mut parser)?;
        let value = form(&mut parser);
        // Texts are printed without quotes. Only the tabs between the columns show where they end.
        let words = rest
            .split('\t')
            .nth(1)
            .map(str::trim)
            .filter(|text| text.starts_with(char::is_alphanumeric) && !is_one_form(text));
        let value = words.map_or(value, |words| Ok(words.into()));
        let value =
            if kind == ":info" { value.unwrap_or_else(|_| excerpt(rest.as_bytes()).into()) } else { value? };
        let error = if words.is_none() { form(&mut parser).unwrap_or_default() } else { Value::Null };
        let fields = [
            ("process", process.into()),
            ("type", kind.into()),
            ("f", f),
            ("value", value),
            ("error", error),
        ];
        entries(
            Entry::Record(fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()),
            line,
        )?;
    }
    Ok((count, skipped))
}
