//! Limits for the values in a verdict. They come from the system under test, which can return anything.

use crate::Value;

/// The deepest nesting of a value. JSON parsers refuse a file that is nested much deeper (`serde_json` at 128).
const MAX_DEPTH: usize = 32;

/// Limits on a value: the total number of list and object elements, and the length of each string in
/// characters.
const MAX_ELEMENTS: usize = 100;
const MAX_CHARACTERS: usize = 200;

const CUT: &str = "…";

/// A copy of a value that is small enough for a finding. What is left out is replaced by `"…"`.
pub(crate) fn bounded(value: &Value) -> Value {
    copy(value, MAX_DEPTH, &mut { MAX_ELEMENTS })
}

fn copy(value: &Value, depth: usize, elements: &mut usize) -> Value {
    let mut child = |child: &Value| {
        *elements = elements.checked_sub(1)?;
        Some(copy(child, depth - 1, elements))
    };
    match value {
        Value::Array(_) | Value::Object(_) if depth == 0 => CUT.into(),
        Value::Array(items) => {
            let mut kept: Vec<Value> = items.iter().map_while(child).collect();
            kept.extend((kept.len() < items.len()).then(|| CUT.into()));
            kept.into()
        }
        Value::Object(members) => {
            let mut kept: serde_json::Map<_, _> =
                members.iter().map_while(|(name, value)| Some((cut(name), child(value)?))).collect();
            kept.extend((kept.len() < members.len()).then(|| (CUT.to_owned(), CUT.into())));
            kept.into()
        }
        Value::String(text) => cut(text).into(),
        other => other.clone(),
    }
}

fn cut(text: &str) -> String {
    text.char_indices()
        .nth(MAX_CHARACTERS)
        .map_or_else(|| text.to_owned(), |(end, _)| text[..end].to_owned() + CUT)
}

/// Replaces everything that is nested too deeply by `"…"`. Lists keep their length.
pub(crate) fn shallow(mut value: Value) -> Value {
    fn limit(value: &mut Value, depth: usize) {
        match value {
            Value::Array(_) | Value::Object(_) if depth == 0 => *value = CUT.into(),
            Value::Array(items) => {
                for item in items.iter_mut() {
                    limit(item, depth - 1);
                }
            }
            Value::Object(members) => {
                for item in members.values_mut() {
                    limit(item, depth - 1);
                }
            }
            _ => {}
        }
    }
    limit(&mut value, MAX_DEPTH);
    value
}
