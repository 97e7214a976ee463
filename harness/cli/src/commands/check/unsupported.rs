//! An isolation level that the literature has, but that cannot be checked. That is no error: the verdict is unknown.

use std::fmt;
use std::io::Write;

use ordalia::Failure;
use ordalia_checker::transactions::Isolation;
use ordalia_checker::{Judgement, TestVerdict, Verdict};

use super::output;
use crate::args::CheckArgs;
use crate::exit::Outcome;
use crate::streams::stdout;

/// Why a level is not supported. It ends a check like an error, and [`as_unknown`] makes a verdict of it.
#[derive(Debug)]
pub struct Unsupported(String);

impl Unsupported {
    /// The failure for a level that cannot be checked.
    pub fn level(why: String) -> Failure {
        Self(why).into()
    }
}

impl fmt::Display for Unsupported {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Unsupported {}

/// Prints an unknown verdict if a check has failed because its level is [`Unsupported`].
pub fn as_unknown(outcome: Outcome, args: &CheckArgs) -> Outcome {
    let Err(Failure::Harness(error)) = &outcome else { return outcome };
    let Some(Unsupported(why)) = error.downcast_ref() else { return outcome };
    let mut judgement = Judgement::new(Verdict::Unknown);
    judgement.unknown("unsupported-level", why.clone());
    let verdict = TestVerdict::compose([(Isolation::NAME.to_owned(), judgement)].into());
    if args.display.json {
        writeln!(stdout(), "{:#}", serde_json::to_value(&verdict)?)?;
    } else {
        output::print(&verdict, args)?;
    }
    Ok(Some(Verdict::Unknown))
}
