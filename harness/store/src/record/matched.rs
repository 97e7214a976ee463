//! Decides whether a malformed response is the fault of the system or of the target file.
//!
//! If clients have never parsed this kind of response, the target file is probably incorrect. If they have,
//! the target file is known to work, and the system has violated its own format.

use std::collections::{BTreeMap, HashMap};

use ordalia_history::Value;

/// The error kind for a response that does not match the protocol or the target file.
pub const MALFORMED_RESPONSE: &str = "malformed-response";
/// The error kind for an operation that the server rejected for lack of credentials.
pub const ACCESS_DENIED: &str = "access-denied";
/// The error kind for an operation during which the user's client program exited.
pub const CLIENT_ENDED: &str = "client-ended";
/// The error kind for a response that failed an assertion in the user's client program.
pub const CLIENT_ASSERTION: &str = "client-assertion";
/// The error kind for a connection exception caught by the user's client program.
pub const CLIENT_CONNECTION: &str = "client-connection";
/// The error kind for any other unexpected exception caught by the user's client program.
pub const CLIENT_EXCEPTION: &str = "client-exception";

/// The only operation with two response forms: a value, or not found.
const READ: &str = "read";

/// The operations whose refusals do not show that their results can be read.
const WITH_RESULT: [&str; 3] = [READ, "acquire", "generate"];

/// A reason to suspect that a malformed response is caused by a mistake in the target file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SuspectedConfigError {
    /// No response to this kind of operation has been parsed successfully, or none contained the required
    /// result.
    NeverFitted,
    /// The key may not exist, and no response has yet shown how the system reports a missing key.
    MayBeAbsent,
}

/// Tracks the responses in a run that were parsed successfully.
#[derive(Debug, Default)]
pub struct ParsedResponses {
    by_kind: BTreeMap<String, Forms>,
    /// For each key, the first time at which it was known to have a value, in nanoseconds since the start of the load.
    valued_ns: HashMap<Value, u64>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Forms {
    with_value: bool,
    without_value: bool,
}

impl ParsedResponses {
    /// Records a response, with its result (null for a rejection) and completion time.
    pub fn note(&mut self, f: &str, key: Option<&Value>, result: &Value, completed_ns: u64) {
        let forms = self.by_kind.entry(f.to_owned()).or_default();
        forms.with_value |= !result.is_null();
        forms.without_value |= result.is_null();
        if !result.is_null()
            && let Some(key) = key
        {
            let first_ns = self.valued_ns.entry(key.clone()).or_insert(completed_ns);
            *first_ns = completed_ns.min(*first_ns);
        }
    }

    /// Returns true if an operation of this kind has received a response.
    pub fn has_response(&self, f: &str) -> bool {
        self.by_kind.contains_key(f)
    }

    /// Returns a reason to suspect the target file for a malformed response to an operation invoked at
    /// `invoked_ns`, or `None` if the system is at fault.
    pub fn doubt(&self, f: &str, key: Option<&Value>, invoked_ns: u64) -> Option<SuspectedConfigError> {
        let had_value = |key| self.valued_ns.get(key).is_some_and(|first_ns| *first_ns < invoked_ns);
        match self.by_kind.get(f) {
            None => Some(SuspectedConfigError::NeverFitted),
            Some(Forms { with_value: false, .. }) if WITH_RESULT.contains(&f) => {
                Some(SuspectedConfigError::NeverFitted)
            }
            Some(_) if f != READ => None,
            Some(Forms { without_value: false, .. }) if !key.is_none_or(had_value) => {
                Some(SuspectedConfigError::MayBeAbsent)
            }
            Some(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_description_is_proven_only_for_the_forms_that_have_fitted() {
        let mut fits = ParsedResponses::default();
        let old = Value::from("k1");
        let new = Value::from("k2");
        fits.note("write", Some(&old), &1.into(), 10);
        assert_eq!(fits.doubt("write", Some(&new), 20), None);
        assert_eq!(fits.doubt(READ, Some(&old), 20), Some(SuspectedConfigError::NeverFitted));
        fits.note(READ, Some(&old), &1.into(), 30);
        assert_eq!(fits.doubt(READ, Some(&old), 20), None);
        assert_eq!(
            fits.doubt(READ, Some(&old), 5),
            Some(SuspectedConfigError::MayBeAbsent),
            "it began before the write ended"
        );
        assert_eq!(fits.doubt(READ, Some(&new), 40), Some(SuspectedConfigError::MayBeAbsent));
        fits.note(READ, Some(&new), &Value::Null, 50);
        assert_eq!(fits.doubt(READ, Some(&new), 40), None);
    }

    #[test]
    fn absent_keys_do_not_prove_the_pointer_to_a_value() {
        let mut fits = ParsedResponses::default();
        fits.note(READ, Some(&1.into()), &Value::Null, 10);
        assert_eq!(fits.doubt(READ, Some(&1.into()), 20), Some(SuspectedConfigError::NeverFitted));
    }
}
