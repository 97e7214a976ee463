//! Redacts short secrets from the values of a history.
//!
//! A workload may generate such a string by chance. A history stays consistent only if the string is replaced in all of its
//! events or in none, so its first occurrence decides: in a request it is the workload's own data, and in a response the
//! system has revealed it.

use serde_json::Value;

use super::Redactor;

/// The secrets of fewer than [`Redactor::MIN_BYTES_IN_VALUES`] bytes that the workload has not generated.
#[derive(Debug, Default)]
pub struct ShortSecrets {
    unseen: Vec<String>,
    revealed: Vec<String>,
}

impl ShortSecrets {
    /// Takes the short secrets of a redactor.
    pub fn of(redactor: &Redactor) -> Self {
        let short = redactor.secrets.iter().filter(|secret| secret.len() < Redactor::MIN_BYTES_IN_VALUES);
        Self { unseen: short.cloned().collect(), revealed: Vec::new() }
    }

    /// Redacts the key or the value of the next event.
    pub fn redact(&mut self, value: &mut Value, is_request: bool) {
        if self.unseen.is_empty() && self.revealed.is_empty() {
            return;
        }
        match value {
            Value::String(text) => self.redact_text(text, is_request),
            Value::Array(elements) => {
                for element in elements {
                    self.redact(element, is_request);
                }
            }
            // Checkers rely on the names of members.
            Value::Object(members) => {
                for member in members.values_mut() {
                    self.redact(member, is_request);
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    fn redact_text(&mut self, text: &mut String, is_request: bool) {
        let seen = Vec::from_iter(self.unseen.extract_if(.., |secret| text.contains(secret.as_str())));
        if !is_request {
            self.revealed.extend(seen);
        }
        for secret in &self.revealed {
            *text = text.replace(secret, "***");
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Redacts values that are alternately in a request and in its response.
    fn redacted(mut values: Value) -> Value {
        let mut secrets = ShortSecrets::of(&Redactor::new(["guest"]));
        for (position, value) in values.as_array_mut().unwrap().iter_mut().enumerate() {
            secrets.redact(value, position % 2 == 0);
        }
        values
    }

    #[test]
    fn a_secret_that_the_system_reveals_is_redacted_from_then_on() {
        assert_eq!(redacted(json!([null, ["a guest"], "guest"])), json!([null, ["a ***"], "***"]));
    }

    #[test]
    fn a_value_that_the_workload_wrote_is_read_back_unchanged() {
        assert_eq!(redacted(json!(["guests", "guests"])), json!(["guests", "guests"]));
    }
}
