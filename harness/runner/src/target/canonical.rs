//! Defines when two values in an external system's responses are equal.

use serde_json::Value;

/// The magnitude up to which `f64` represents every integer exactly.
const EXACT: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;

/// Converts a value to its canonical form. Many stores hold only strings, and many languages have only
/// floating-point numbers, so a string containing JSON is treated as that JSON, and `0.0` is treated as `0`,
/// at any depth.
pub fn canonical(value: Value) -> Value {
    match value {
        Value::String(text) => serde_json::from_str(&text).map_or(Value::String(text), canonical),
        Value::Array(elements) => elements.into_iter().map(canonical).collect(),
        Value::Object(members) => members.into_iter().map(|(name, value)| (name, canonical(value))).collect(),
        other => match other.as_f64() {
            Some(number) if other.is_f64() && number.fract() == 0.0 && number.abs() <= EXACT => {
                (number as i64).into()
            }
            _ => other,
        },
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn equivalent_number_representations_are_equal() {
        for zero in
            [json!(0), json!(0.0), json!(-0.0), json!("0"), json!("0.0"), json!("\"0\""), json!("0e0")]
        {
            assert_eq!(canonical(zero), json!(0));
        }
        assert_eq!(canonical(json!({"1": [["2", -3.0]], "b": "[4.0]"})), json!({"1": [[2, -3]], "b": [4]}));
    }

    #[test]
    fn different_values_stay_different() {
        for value in
            [json!(0.5), json!("007"), json!("7-"), json!(""), json!(false), json!(u64::MAX), json!(1e300)]
        {
            assert_eq!(canonical(value.clone()), value);
        }
    }
}
