//! The results of a transaction, in the forms in which servers list them.

use ordalia_node::Value;
use ordalia_runner::target::canonical;
use ordalia_vocabulary::txn::{MicroOp, MicroOpType};
use serde::Deserialize;

use super::{plain, rows};

/// The forms that [`complete`] accepts, for messages.
pub(super) const FORMS: &str = r#"a list with one element per step, which is either the step's result or the completed step, such as ["r", 1, [2]]"#;

/// Fills the reads among the `sent` steps with their results; `None` if `result` has none of the [`FORMS`].
pub(super) fn complete(mut sent: Vec<MicroOp>, result: &Value) -> Option<Vec<MicroOp>> {
    let results = result.as_array().filter(|results| results.len() == sent.len())?;
    for (step, result) in sent.iter_mut().zip(results).filter(|(step, _)| !step.writes()) {
        let value = value_read(step, result)?;
        step.2 = match step.0 {
            MicroOpType::Rp => rows::parse(&value)?
                .into_iter()
                .map(|(key, value)| vec![key.into(), value.clone()])
                .collect::<Vec<Vec<Value>>>()
                .into(),
            // No workload writes objects. To take one for a value would give a false alarm.
            _ if canonical(value.clone()).is_object() => return None,
            _ => value,
        };
    }
    Some(sent)
}

/// Extracts what a step has read. No workload writes the name of an operation, so a list cannot be mistaken for a step.
fn value_read(step: &MicroOp, result: &Value) -> Option<Value> {
    match MicroOp::deserialize(result) {
        Ok(MicroOp(verb, key, value)) => (verb == step.0 && plain(&key) == plain(&step.1)).then_some(value),
        Err(_) => Some(result.clone()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn completed(sent: Value, result: &Value) -> Option<Value> {
        complete(serde_json::from_value(sent).unwrap(), result).map(|steps| json!(steps))
    }

    #[test]
    fn the_results_are_read_in_each_form() {
        let sent = json!([["append", 1, 3], ["r", 1, null], ["r", 2, null]]);
        let expected = json!([["append", 1, 3], ["r", 1, [1, 2, 3]], ["r", 2, null]]);
        for result in [&expected, &json!(["ok", [1, 2, 3], null])] {
            assert_eq!(completed(sent.clone(), result).as_ref(), Some(&expected));
        }
    }

    #[test]
    fn a_range_is_read_like_a_scan() {
        let sent = json!([["rp", ["range", "a", "c"], null]]);
        assert_eq!(
            completed(sent, &json!([{"b": 1}])),
            Some(json!([["rp", ["range", "a", "c"], [["b", 1]]]]))
        );
    }

    #[test]
    fn results_that_do_not_fit_the_steps_are_malformed() {
        for result in [json!([]), json!([1, 2]), json!([["r", 2, 7]]), json!([{"value": 7}]), json!("ok")] {
            assert_eq!(completed(json!([["r", 1, null]]), &result), None, "{result}");
        }
    }
}
