//! A value of a file that stands for nil, such as `NotFound` or -1.

use serde_json::Value;

/// Replaces `word` with null in the value of an operation named `f`, and returns whether it was found.
///
/// Only positions that hold an object's value are examined: the value itself, the second element of `[key
/// value]`, both values of a cas, and the value in each transaction step. A key can therefore be 0 even when
/// 0 means nil.
pub fn replace_by_nil(f: &str, value: &mut Value, word: &str) -> bool {
    match value.as_array_mut().map(Vec::as_mut_slice) {
        // The values of this register are lists. They must change as they do in its reads and writes.
        Some([from @ Value::Array(_), to @ Value::Array(_)]) if f == "cas" => {
            replace_in_places("write", from, word) | replace_in_places("write", to, word)
        }
        _ => replace_in_places(f, value, word),
    }
}

/// Finds the places that hold values from the shape of `value` and the operation name `f`, and replaces `word` by null in all
/// of them. Returns whether anything was replaced. An array of an unknown shape is left as it is.
fn replace_in_places(f: &str, value: &mut Value, word: &str) -> bool {
    let Value::Array(parts) = value else { return replace(value, word) };
    let places = match &mut parts[..] {
        // The steps of a transaction, each `[verb key value]`. An appended element is not the value of an object, and must
        // stay as it is in the lists that are read.
        steps @ [Value::Array(_), ..] => {
            return steps
                .iter_mut()
                .filter(|step| step[0] != "append")
                .filter_map(|step| step.get_mut(2))
                .map(|value| replace(value, word))
                .filter(|was| *was)
                .count()
                > 0;
        }
        // `[key [from to]]` or `[key steps]`.
        [_, inner @ Value::Array(_)] if f == "cas" || f == "txn" => return replace_in_places(f, inner, word),
        // `[from to]` or `[key from to]`.
        both @ [_, _] if f == "cas" => both,
        [_, both @ ..] if both.len() == 2 && f == "cas" => both,
        [_, value] => std::slice::from_mut(value),
        _ => return false,
    };
    places.iter_mut().map(|value| replace(value, word)).filter(|was| *was).count() > 0
}

fn replace(value: &mut Value, word: &str) -> bool {
    let is_word = match value {
        Value::String(text) => text == word,
        Value::Number(number) => word.parse().is_ok_and(|word: serde_json::Number| word == *number),
        Value::Bool(truth) => word.parse() == Ok(*truth),
        _ => false,
    };
    if is_word {
        *value = Value::Null;
    }
    is_word
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn values_become_nil_and_keys_stay() {
        for (f, mut value, expected) in [
            ("read", json!(0), json!(null)),
            ("read", json!("0"), json!(null)),
            ("read", json!(10), json!(10)),
            ("read", json!([0, 0]), json!([0, null])),
            ("cas", json!([0, 1]), json!([null, 1])),
            ("cas", json!([0, 0, 1]), json!([0, null, 1])),
            ("cas", json!([0, [1, 0]]), json!([0, [1, null]])),
            ("cas", json!([[0, 0], [1, 0]]), json!([[0, null], [1, null]])),
            (
                "txn",
                json!([["r", 0, 0], ["w", 0, 1], ["r", 1, 0]]),
                json!([["r", 0, null], ["w", 0, 1], ["r", 1, null]]),
            ),
        ] {
            let differs = value != expected;
            assert_eq!((replace_by_nil(f, &mut value, "0"), value), (differs, expected));
        }
    }
}
