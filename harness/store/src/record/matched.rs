//! Decides who is to blame for an answer that cannot be read.
//!
//! If the clients have never understood such an answer, the description of the system is probably wrong. If they have, the
//! description is proven, and the system has broken its own format.

use std::collections::{BTreeMap, HashMap};

use ordalia_history::Value;

/// The kind of error of an operation whose answer does not fit the protocol or the description.
pub const MALFORMED_ANSWER: &str = "malformed-answer";
/// The kind of error of an operation for which the server demands credentials.
pub const ACCESS_DENIED: &str = "access-denied";
/// The kind of error of an operation during which the client program of the user ended.
pub const CLIENT_ENDED: &str = "client-ended";
/// The kind of error of an operation whose answer has failed an assertion in the client program of the user.
pub const CLIENT_ASSERTION: &str = "client-assertion";
/// The kind of error of an operation for which the client program of the user has caught an exception of its connection.
pub const CLIENT_CONNECTION: &str = "client-connection";
/// The kind of error of an operation for which the client program of the user has caught any other unexpected exception.
pub const CLIENT_EXCEPTION: &str = "client-exception";

/// The only operation whose answer has two forms: a value, or that there is none.
const READ: &str = "read";

/// The operations whose refusals do not show that their results can be read.
const WITH_RESULT: [&str; 3] = [READ, "acquire", "generate"];

/// Why a malformed answer may be a mistake of the description.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// No answer to this kind of operation has fitted, or none with a result that it should have.
    NeverFitted,
    /// The key may not exist, and no answer has shown how the system says so.
    MayBeAbsent,
}

/// The answers of a run that have fitted.
#[derive(Debug, Default)]
pub struct MatchedAnswers {
    by_kind: BTreeMap<String, Forms>,
    /// For each key, the first time at which it was known to have a value, in nanoseconds since the start of the load.
    valued_ns: HashMap<Value, u64>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Forms {
    with_value: bool,
    without_value: bool,
}

impl MatchedAnswers {
    /// Notes an answered operation with its result, which is null for a refusal, and the time of its completion.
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

    /// Whether an operation of this kind was answered.
    pub fn was_answered(&self, f: &str) -> bool {
        self.by_kind.contains_key(f)
    }

    /// The doubt about a malformed answer to an operation that was invoked at that time; `None` if the system is to blame.
    pub fn doubt(&self, f: &str, key: Option<&Value>, invoked_ns: u64) -> Option<Doubt> {
        let had_value = |key| self.valued_ns.get(key).is_some_and(|first_ns| *first_ns < invoked_ns);
        match self.by_kind.get(f) {
            None => Some(Doubt::NeverFitted),
            Some(Forms { with_value: false, .. }) if WITH_RESULT.contains(&f) => Some(Doubt::NeverFitted),
            Some(_) if f != READ => None,
            Some(Forms { without_value: false, .. }) if !key.is_none_or(had_value) => {
                Some(Doubt::MayBeAbsent)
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
        let mut fits = MatchedAnswers::default();
        let old = Value::from("k1");
        let new = Value::from("k2");
        fits.note("write", Some(&old), &1.into(), 10);
        assert_eq!(fits.doubt("write", Some(&new), 20), None);
        assert_eq!(fits.doubt(READ, Some(&old), 20), Some(Doubt::NeverFitted));
        fits.note(READ, Some(&old), &1.into(), 30);
        assert_eq!(fits.doubt(READ, Some(&old), 20), None);
        assert_eq!(
            fits.doubt(READ, Some(&old), 5),
            Some(Doubt::MayBeAbsent),
            "it began before the write ended"
        );
        assert_eq!(fits.doubt(READ, Some(&new), 40), Some(Doubt::MayBeAbsent));
        fits.note(READ, Some(&new), &Value::Null, 50);
        assert_eq!(fits.doubt(READ, Some(&new), 40), None);
    }

    #[test]
    fn absent_keys_do_not_prove_the_pointer_to_a_value() {
        let mut fits = MatchedAnswers::default();
        fits.note(READ, Some(&1.into()), &Value::Null, 10);
        assert_eq!(fits.doubt(READ, Some(&1.into()), 20), Some(Doubt::NeverFitted));
    }
}
