//! Parses transaction results, which servers return in several formats.

use ordalia_node::Value;
use ordalia_runner::target::canonical;
use ordalia_vocabulary::txn::{MicroOp, MicroOpType};
use serde::Deserialize;

use super::rows;
use crate::plain;

/// Describes the formats that [`complete`] accepts, for error messages.
pub(super) const FORMATS: &str = r#"a list with one element per step, which is either the step's result or the completed step, such as ["r", 1, [2]]"#;

/// Fills in the results of the reads in `sent`. Returns `None` if `result` is in none of the [`FORMATS`].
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
            // Reject an object. No workload writes one, so a checker would report it as an anomaly.
            _ if canonical(value.clone()).is_object() => return None,
            _ => value,
        };
    }
    Some(sent)
}

/// Extracts the value that a step read, from either a completed step or a bare result. The two cannot be confused,
/// because no workload writes an operation name as a value.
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
    fn results_are_parsed_in_every_format() {
        let sent = json!([["append", 1, 3], ["r", 1, null], ["r", 2, null]]);
        let expected = json!([["append", 1, 3], ["r", 1, [1, 2, 3]], ["r", 2, null]]);
        for result in [&expected, &json!(["ok", [1, 2, 3], null])] {
            assert_eq!(completed(sent.clone(), result).as_ref(), Some(&expected));
        }
    }

    #[test]
    fn predicate_read_is_parsed_like_scan() {
        let sent = json!([["rp", ["range", "a", "c"], null]]);
        assert_eq!(
            completed(sent, &json!([{"b": 1}])),
            Some(json!([["rp", ["range", "a", "c"], [["b", 1]]]]))
        );
    }

    #[test]
    fn mismatched_results_are_rejected() {
        for result in [json!([]), json!([1, 2]), json!([["r", 2, 7]]), json!([{"value": 7}]), json!("ok")] {
            assert_eq!(completed(json!([["r", 1, null]]), &result), None, "{result}");
        }
    }
}
