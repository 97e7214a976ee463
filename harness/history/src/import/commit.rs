//! The commit timestamp of a transaction becomes its last micro-operation, `["commit", timestamp]`. There it survives
//! sorting and converting, and no other event needs room for it.

use serde_json::{Value, json};

use super::fields::{Field, Fields};
use super::time::{BILLION, Time};
use super::words::text;
use crate::ParseError;
use crate::read_error::excerpt;

/// Moves the timestamp of a completion, if it has one, to the end of its micro-operations.
pub(super) fn append(fields: &mut Fields<'_, '_>, value: &mut Value, line: u64) -> Result<(), ParseError> {
    let is_step = |step: &Value| step.is_array() || step.is_object();
    let Some(steps) = value.as_array_mut().filter(|steps| steps.first().is_some_and(is_step)) else {
        return Ok(());
    };
    if let Some(found) = fields.take(Field::Commit).filter(|found| *found != "") {
        let expected = "a commit timestamp: a number, a date, or a pair of integers";
        let wrong = || ParseError::form(line, expected, excerpt(text(&found).as_bytes()));
        steps.push(json!(["commit", timestamp(&found).ok_or_else(wrong)?]));
    }
    Ok(())
}

/// Parses an integer or a pair of integers: either a hybrid logical clock, or a whole number and its
/// billionths.
fn timestamp(found: &Value) -> Option<Value> {
    if let Some(pair) = found.as_array() {
        let is_integer = |part: &Value| part.is_i64() || part.is_u64();
        return (pair.len() == 2 && pair.iter().all(is_integer)).then(|| found.clone());
    }
    let Time(billionths) = Time::new(found)?;
    let whole = Value::Number(serde_json::Number::from_i128(billionths.div_euclid(BILLION))?);
    Some(match billionths.rem_euclid(BILLION) as u64 {
        0 => whole,
        fraction => json!([whole, fraction]),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_become_integers_or_pairs() {
        for (found, expected) in [
            (json!(7), Some(json!(7))),
            (json!("1700000000.000000001"), Some(json!([1_700_000_000, 1]))),
            (json!(-0.25), Some(json!([-1, 750_000_000]))),
            (json!("1970-01-01T00:00:01Z"), Some(json!(1_000_000_000))),
            (json!([3, 4]), Some(json!([3, 4]))),
            (json!([3, 4, 5]), None),
            (json!("soon"), None),
        ] {
            assert_eq!(timestamp(&found), expected, "{found}");
        }
    }
}
