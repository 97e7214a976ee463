//! Parses scan results, which servers return in several formats.

use ordalia_node::Value;

use crate::plain;

/// Describes the formats that [`parse`] accepts, for error messages.
pub(super) const FORMATS: &str =
    r#"an object of keys and values, or a list of [key, value] or of {"key": …, "value": …}"#;

/// Returns each row's key and value, or `None` if the result is in none of the [`FORMATS`]. Null means no rows.
///
/// A list keeps its order, because row order is checked. An object is unordered, so its rows are sorted by key.
pub(super) fn parse(result: &Value) -> Option<Vec<(String, &Value)>> {
    match result {
        Value::Null => Some(Vec::new()),
        Value::Object(members) => {
            let mut rows: Vec<_> = members.iter().map(|(key, value)| (key.clone(), value)).collect();
            rows.sort_by(|left, right| left.0.cmp(&right.0));
            Some(rows)
        }
        Value::Array(rows) => rows.iter().map(row).collect(),
        _ => None,
    }
}

/// Parses a `[key, value]` pair, or an object with case-insensitive `key` and `value` fields.
fn row(row: &Value) -> Option<(String, &Value)> {
    if let Some([key, value]) = row.as_array().map(Vec::as_slice) {
        return Some((plain(key), value));
    }
    let members = row.as_object()?;
    let (_, key) = members.iter().find(|(name, _)| name.eq_ignore_ascii_case("key"))?;
    let (_, value) = members.iter().find(|(name, _)| name.eq_ignore_ascii_case("value"))?;
    Some((plain(key), value))
}
