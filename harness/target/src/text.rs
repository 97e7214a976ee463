//! Values in stores that keep only text.

use serde_json::Value;

/// What is read from such a store after this value was written: text that is JSON counts as that JSON.
pub fn through_text(value: Value) -> Value {
    match value {
        Value::String(text) => serde_json::from_str(&text).map_or(Value::String(text), through_text),
        Value::Array(elements) => elements.into_iter().map(through_text).collect(),
        other => other,
    }
}
