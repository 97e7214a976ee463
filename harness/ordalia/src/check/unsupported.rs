//! An isolation level that the literature has, but that cannot be checked. That is no error: the verdict is unknown.

use std::fmt;

use crate::Error;
use ordalia_checker::transactions::IsolationChecker;
use ordalia_checker::{Judgement, TestVerdict, Verdict};

use super::{CheckedHistoryKind, HistoryCheckResult};
use ordalia_history::LoadedHistory;

/// Why a level is not supported. It ends a check like an error, and [`as_unknown`] makes a verdict of it.
#[derive(Debug)]
pub struct UnsupportedLevel(String);

impl UnsupportedLevel {
    /// The failure for a level that cannot be checked.
    pub fn level(why: String) -> Error {
        Error::harness(Self(why))
    }
}

impl fmt::Display for UnsupportedLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for UnsupportedLevel {}

/// Turns the failure for an [`UnsupportedLevel`] level into an unknown verdict, and returns any other failure.
pub fn as_unknown(failure: Error) -> Result<HistoryCheckResult, Error> {
    let Error::Harness(error) = &failure else { return Err(failure) };
    let Some(UnsupportedLevel(why)) = error.find_cause() else { return Err(failure) };
    let mut judgement = Judgement::new(Verdict::Unknown);
    judgement.unknown("unsupported-level", why.clone());
    let verdict = TestVerdict::compose([(IsolationChecker::NAME.to_owned(), judgement)].into());
    Ok(HistoryCheckResult {
        verdict,
        kind: CheckedHistoryKind::Unsupported,
        source: LoadedHistory::default(),
    })
}
