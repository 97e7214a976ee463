//! A field such as `ok` that is false although there is no error.
//!
//! For most operations this says only that their outcome is unknown. For a cas it usually says that the value was another one,
//! as in Porcupine's own model. If that were taken for a crash, it would excuse a later read of the new value.

use super::outcome::Outcome;
use crate::{EventType, ParseError};

/// Where the outcomes of a file are false.
#[derive(Default)]
pub(super) struct FalseOutcomes {
    /// The line of the first such cas.
    of_cas: Option<u64>,
    /// The line of the first such operation of another name.
    of_other: Option<u64>,
}

impl FalseOutcomes {
    /// Looks at an operation whose outcome is false. If it is a cas, it is refused, unless the user has said otherwise.
    pub fn interpret(&mut self, outcome: &mut Outcome, is_cas: bool, is_renamed: bool, line: u64) {
        if !is_renamed {
            let first = if is_cas { &mut self.of_cas } else { &mut self.of_other };
            first.get_or_insert(line);
        }
        if is_cas && (!is_renamed || outcome.kind == EventType::Ok) {
            *outcome = Outcome::refused();
        }
    }

    /// The notice that says how the word was understood, if it needs one.
    ///
    /// # Errors
    /// Fails if other operations have that word too, because then it may stand for any failure.
    pub fn finish(&self) -> Result<Option<String>, ParseError> {
        let Some(line) = self.of_cas else {
            return Ok(None);
        };
        let Some(other) = self.of_other else {
            let notice = "a cas whose outcome is false is treated as rejected; if false means indeterminate, \
                 use --rename false=info";
            return Ok(Some(notice.to_owned()));
        };
        let why = format!(
            "the outcome false may mean that this cas was rejected, but the operation on line {other} \
             has the same outcome; use --rename false=info if it means indeterminate, --rename \
             false=fail if it means no effect, or --rename false=ok if only a cas sets that field"
        );
        Err(ParseError::Ambiguous { line, why })
    }
}
