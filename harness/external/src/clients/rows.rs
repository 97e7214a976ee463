//! The rows of a scan, in the forms in which servers list them.

use ordalia_node::Value;

use super::plain;

/// The forms that [`parse`] accepts, for messages.
pub(super) const FORMS: &str =
    r#"an object of keys and values, or a list of [key, value] or of {"key": …, "value": …}"#;

/// The text of each key with its value; `None` if the result has none of the [`FORMS`]. Null stands for no rows.
///
/// A list keeps its order, because that is a part of what is checked. An object has no order, so its rows are sorted.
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

/// Parses a pair, or an object with the members `key` and `value` in any letter case.
fn row(row: &Value) -> Option<(String, &Value)> {
    if let Some([key, value]) = row.as_array().map(Vec::as_slice) {
        return Some((plain(key), value));
    }
    let members = row.as_object()?;
    let (_, key) = members.iter().find(|(name, _)| name.eq_ignore_ascii_case("key"))?;
    let (_, value) = members.iter().find(|(name, _)| name.eq_ignore_ascii_case("value"))?;
    Some((plain(key), value))
}
