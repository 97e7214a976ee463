//! Formats values and operations for display.

pub use ordalia_history::verdict::text::{
    abridge, bytes, count, duration, many, one_line, percent, shorten, time, unpadded,
};
use ordalia_history::{Operation, Outcome};
use serde_json::Value;

/// Formats a value compactly: strings without quotes, null as `nil`, and objects as `(name: value, …)`.
pub fn value(value: &Value) -> String {
    shown(value, unpadded)
}

/// An argument or a result, like [`value`]. A string keeps its quotes if it would look like another value without them.
fn operand(value: &Value) -> String {
    shown(value, |text| {
        let is_ambiguous = ["", "nil"].contains(&text) || serde_json::from_str::<Value>(text).is_ok();
        if is_ambiguous { Value::from(text).to_string() } else { unpadded(text) }
    })
}

fn shown(value: &Value, string: fn(&str) -> String) -> String {
    match value {
        Value::Null => "nil".to_owned(),
        Value::String(text) => string(text),
        Value::Array(items) => {
            let follows = |previous: &Value, next: &Value| {
                previous.as_u64().and_then(|number| number.checked_add(1)).is_some_and(|after| *next == after)
            };
            // With ranges, the gap in a long list can be seen.
            let parts = items.chunk_by(follows).flat_map(|run| match run {
                [first, _, _, _, .., last] => vec![format!("{first}–{last}")],
                _ => run.iter().map(|item| shown(item, string)).collect(),
            });
            format!("[{}]", parts.collect::<Vec<_>>().join(" "))
        }
        Value::Object(members) => format!(
            "({})",
            members
                .iter()
                .map(|(name, item)| format!("{}: {}", name.replace('_', " "), shown(item, string)))
                .collect::<Vec<_>>()
                .join(", ")
        ),
        other => other.to_string(),
    }
}

/// Formats an operation compactly, such as `cas 1→2`, `read 3` or `write 5`. A read without a result is shown
/// as `read ?`.
pub fn operation(operation: &Operation) -> String {
    operation_within(operation, 28)
}

/// An operation as short text, such as `cas 1→2`, with at most `max_characters` characters.
pub(crate) fn operation_within(operation: &Operation, max_characters: usize) -> String {
    let has_result = operation.outcome == Outcome::Ok
        && matches!(operation.output, Value::Number(_) | Value::Array(_) | Value::Object(_))
        && operation.output != operation.input;
    let text = match (operation.f.as_str(), &operation.input) {
        ("cas", Value::Array(pair)) if pair.len() == 2 => {
            format!("cas {}→{}", operand(&pair[0]), operand(&pair[1]))
        }
        ("read", _) if operation.outcome != Outcome::Ok => "read ?".to_owned(),
        ("read", _) => format!("read {}", operand(&operation.output)),
        (f, Value::Null) if operation.output.is_null() => f.to_owned(),
        (f, Value::Null) => format!("{f} {}", operand(&operation.output)),
        ("txn", _) if operation.outcome == Outcome::Ok => operand(&operation.output),
        // Step results repeat their arguments.
        (_, input) if has_result && input[0][0].is_string() => operand(&operation.output),
        (f, input) if has_result => format!("{f} {} → {}", operand(input), operand(&operation.output)),
        (f, input) => format!("{f} {}", operand(input)),
    };
    shorten(&text, max_characters)
}

/// Returns an outcome's name.
pub fn outcome(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Ok => "ok",
        Outcome::Fail => "fail",
        Outcome::Info => "info",
    }
}

/// Formats a time with microsecond precision, because the operations around a failure are close together.
pub fn precise_time(ns: u64) -> String {
    format!("{}.{:06} s", ns / 1_000_000_000, ns % 1_000_000_000 / 1_000)
}

/// Formats an interval as `from 0.560 s to 0.812 s`, or as `at 0.560 s` if both times fall in the same
/// millisecond.
pub fn interval(start_ns: u64, end_ns: u64) -> String {
    let start = time(start_ns);
    let end = time(end_ns);
    if start == end { format!("at {start}") } else { format!("from {start} to {end}") }
}

/// A text with a full stop, and with a capital unless it begins with a name such as `n1`.
pub(crate) fn sentence(text: &str) -> String {
    let mut text = format!("{}.", text.trim_end_matches('.'));
    if text
        .split([' ', ':', '.', ','])
        .next()
        .is_some_and(|word| word.bytes().all(|byte| byte.is_ascii_lowercase()))
    {
        text[..1].make_ascii_uppercase();
    }
    text
}

/// A duration in a table, where 0 has no unit.
pub(crate) fn length(ns: u64) -> String {
    if ns == 0 { "0".to_owned() } else { duration(ns) }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_interval_within_a_millisecond_is_one_time() {
        assert_eq!(interval(560_000_000, 812_000_000), "from 0.560 s to 0.812 s");
        assert_eq!(interval(560_000_000, 560_300_000), "at 0.560 s");
    }

    #[test]
    fn strings_that_look_like_other_values_keep_their_quotes() {
        assert_eq!(
            operand(&json!([4, "4", "a", null, "nil", "true", ""])),
            r#"[4 "4" a nil "nil" "true" ""]"#
        );
    }
}
