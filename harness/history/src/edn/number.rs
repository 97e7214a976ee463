//! Numbers in EDN and Clojure.

use serde_json::{Number, Value};

use crate::digits::decimal;

/// Parses a word that begins like a number. `None` if JSON has no such number.
pub(super) fn number(word: &str) -> Option<Value> {
    if word.contains(['.', 'e', 'E']) {
        return Number::from_f64(word.parse().ok()?).map(|float| decimal(float, word));
    }
    // The suffix N only says that Clojure used a wider type.
    let digits = word.strip_suffix('N').unwrap_or(word);
    let is_octal = matches!(digits.trim_start_matches(['+', '-']).as_bytes(), [b'0', _, ..]);
    if is_octal {
        return None;
    }
    Number::from_i128(digits.parse().ok()?).map(Value::Number)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn numbers_are_exact() {
        for (word, value) in [
            ("0", json!(0)),
            ("-12", json!(-12)),
            ("+7", json!(7)),
            ("3N", json!(3)),
            ("18446744073709551615", json!(u64::MAX)),
            ("-9223372036854775808", json!(i64::MIN)),
            ("1.5", json!(1.5)),
            ("1.50", json!("1.50")),
            ("2e3", json!("2e3")),
        ] {
            assert_eq!(number(word), Some(value), "{word}");
        }
        for word in ["18446744073709551616", "-9223372036854775809"] {
            assert_eq!(number(word), None, "{word}");
        }
        for word in ["017", "0x1f", "1/2", "1.5M", "1e999", "1-2", "3M", "--1", "+-1", "2r101", "-"] {
            assert!(number(word).is_none(), "{word}");
        }
    }
}
