//! Parses initial values from the command line.

use ordalia_history::{Value, jsonl};
use serde_json::Map;
use thiserror::Error;

/// The error returned when a string cannot be parsed as an initial value.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("expected JSON, nil, empty, free, held, or x=0 y=0 for multiple registers, found {0:?}")]
pub struct ParseInitialValueError(String);

/// Parses an initial value. Accepts JSON; `nil` or `free` for null; `held` for the string `"held"`; `empty`
/// for the empty string; or `x=0 y=0` for an object whose values use the same syntax.
///
/// # Errors
/// Fails if the input matches none of these forms.
pub fn initial_value(text: &str) -> Result<Value, ParseInitialValueError> {
    let unknown = || ParseInitialValueError(text.to_owned());
    if let Some(value) = simple(text.trim()) {
        return Ok(value);
    }
    let mut object = Map::new();
    for entry in text.split([' ', '\t', ',']).filter(|entry| !entry.is_empty()) {
        let (name, value) = entry.split_once('=').ok_or_else(unknown)?;
        let value = simple(value).ok_or_else(unknown)?;
        if name.is_empty() || object.insert(name.to_owned(), value).is_some() {
            return Err(unknown());
        }
    }
    if object.is_empty() { Err(unknown()) } else { Ok(Value::Object(object)) }
}

fn simple(text: &str) -> Option<Value> {
    match text {
        "nil" | "free" => Some(Value::Null),
        "empty" => Some(Value::String(String::new())),
        "held" => Some(Value::from("held")),
        json => jsonl::parse_value(json),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn initial_values_are_words_json_or_registers() {
        for (text, value) in [
            ("nil", json!(null)),
            ("null", json!(null)),
            ("free", json!(null)),
            ("empty", json!("")),
            ("held", json!("held")),
            (" 0 ", json!(0)),
            ("[1, 2]", json!([1, 2])),
            ("[1.5, 1.50]", json!([1.5, "1.50"])),
            ("\"a=b\"", json!("a=b")),
            ("{\"x\": 0}", json!({"x": 0})),
            ("x=0 y=nil", json!({"x": 0, "y": null})),
            ("x=\"a\",y=empty", json!({"x": "a", "y": ""})),
        ] {
            assert_eq!(initial_value(text), Ok(value), "{text}");
        }
    }

    #[test]
    fn other_texts_are_errors() {
        for text in ["", " ", "x", "x=", "=0", "x=0 x=1", "x=0 y", "[1", "1 2", "nil nil"] {
            let expected = "expected JSON, nil, empty, free, held, or x=0 y=0 for multiple registers";
            let error = initial_value(text).unwrap_err().to_string();
            assert_eq!(error, format!("{expected}, found {text:?}"));
        }
    }
}
