//! Large values in transactions.
//!
//! A read of a list returns all of its elements, so padded values would make the history enormous. Values are
//! therefore padded only in requests, and the history contains the numbers that they stand for. A value is
//! converted back only if every byte is intact. Otherwise it is recorded as a string, which no transaction has
//! written.

use ordalia_generator::LoadShape;
use ordalia_history::Value;
use ordalia_vocabulary::txn::{MicroOp, MicroOpType};

/// Pads the value that a step writes.
pub(super) fn pad(step: &mut MicroOp, shape: &LoadShape) {
    if step.writes() {
        step.2 = shape.padded(step.2.take());
    }
}

/// Removes the padding from the values that a completed step has written or read.
pub(super) fn unpad(step: &mut MicroOp, shape: &LoadShape) {
    if shape.value_bytes.is_none() {
        return;
    }
    match step {
        MicroOp(MicroOpType::Rp, _, rows) => {
            let values = rows.as_array_mut().into_iter().flatten().filter_map(|row| row.get_mut(1));
            values.for_each(|value| unpad_value(value, shape));
        }
        MicroOp(_, _, Value::Array(list)) => list.iter_mut().for_each(|element| unpad_value(element, shape)),
        MicroOp(_, _, value) => unpad_value(value, shape),
    }
}

fn unpad_value(value: &mut Value, shape: &LoadShape) {
    // Clients convert a string of digits to a number, whether it needed no padding or has lost it.
    if value.is_number() {
        *value = value.to_string().into();
    }
    let number = value.as_str().and_then(|text| text.split('-').next()?.parse::<u64>().ok());
    if let Some(number) = number
        && shape.padded(number.into()) == *value
    {
        *value = number.into();
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn shape(bytes: u64) -> LoadShape {
        LoadShape { value_bytes: Some(bytes), ..LoadShape::default() }
    }

    fn unpadded(verb: MicroOpType, result: Value, bytes: u64) -> Value {
        let mut step = MicroOp(verb, 1.into(), result);
        unpad(&mut step, &shape(bytes));
        step.2
    }

    #[test]
    fn intact_values_are_recorded_as_their_numbers() {
        let value = shape(100).padded(17.into());
        assert_eq!(unpadded(MicroOpType::R, value.clone(), 100), 17);
        assert_eq!(unpadded(MicroOpType::R, json!([value]), 100), json!([17]));
        assert_eq!(unpadded(MicroOpType::Rp, json!([["k", value]]), 100), json!([["k", 17]]));
    }

    #[test]
    fn a_missing_key_stays_missing() {
        assert_eq!(unpadded(MicroOpType::R, Value::Null, 100), Value::Null);
    }

    #[test]
    fn a_truncated_value_is_recorded_as_it_was_read() {
        let truncated = json!(shape(100).padded(17.into()).as_str().unwrap()[..99]);
        assert_eq!(unpadded(MicroOpType::R, truncated.clone(), 100), truncated);
    }

    #[test]
    fn a_bare_number_is_intact_only_if_it_needed_no_padding() {
        assert_eq!(unpadded(MicroOpType::R, json!(17), 2), 17);
        assert_eq!(unpadded(MicroOpType::R, json!(17), 100), "17");
    }
}
