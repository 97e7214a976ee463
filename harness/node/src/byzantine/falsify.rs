//! Alters one number or boolean in an arbitrary JSON message.

use serde_json::Value;

use super::{Behaviour, Strategy};

/// The message with one value changed. The change is small, so that the message stays plausible. `None` if the text is
/// not JSON.
pub(super) fn falsify(json: &[u8], behaviour: Behaviour) -> Option<String> {
    let mut message: Value = serde_json::from_slice(json).ok()?;
    let mut values = Vec::new();
    leaves(&mut message, &mut values);
    let (choice, bits) = match behaviour.strategy {
        Strategy::Random => (behaviour.random >> 4, u64::from(behaviour.random % 15) + 1),
        Strategy::Flip => (behaviour.random, 1),
        // The same for all Byzantine nodes and receivers.
        _ => (0, 1),
    };
    let from_end = choice as usize % values.len().max(1);
    match values.into_iter().nth_back(from_end) {
        Some(Value::Bool(truth)) => *truth = !*truth,
        Some(number) => *number = number.as_u64().map(|number| number ^ bits).into(),
        None => {}
    }
    Some(message.to_string())
}

fn leaves<'a>(value: &'a mut Value, found: &mut Vec<&'a mut Value>) {
    match value {
        Value::Array(items) => {
            for item in items.iter_mut() {
                leaves(item, found);
            }
        }
        Value::Object(fields) => {
            for field in fields.values_mut() {
                leaves(field, found);
            }
        }
        leaf if leaf.is_u64() || leaf.is_boolean() => found.push(leaf),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_value_changes_and_colluders_change_the_same() {
        let falsified = |strategy, random| {
            falsify(br#"["a",[true,6]]"#, Behaviour { strategy, to: crate::NodeId::new(1), random }).unwrap()
        };
        assert_eq!(falsified(Strategy::Flip, 1), r#"["a",[false,6]]"#);
        assert_eq!(falsified(Strategy::Random, 8), r#"["a",[true,15]]"#);
        assert!((0..9).all(|random| falsified(Strategy::Collude, random) == r#"["a",[true,7]]"#));
    }
}
