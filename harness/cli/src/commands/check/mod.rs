//! `ordalia check` and `ordalia history verify`: prints what [`ordalia::check`] decides.

mod account;
mod output;
mod progress;
mod transactions;

use std::any::Any;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;

use ordalia::Catalog;
use ordalia::check::{
    Check, CheckedHistoryKind, ClientOutcomeCounts, HistoryCheckResult, LINEARIZABLE, Phase, ProgressObserver,
};
use ordalia_history::verdict::details::OperationCount;

use crate::args::{CheckArgs, ImportArgs, VerifyArgs};
use crate::exit::Outcome;
use crate::streams::{note, stdout};
use crate::view::BusyIndicator;

/// Shows the notes and the progress of a check on the standard error.
struct Terminal {
    plain: bool,
}

impl ProgressObserver for Terminal {
    fn note(&self, text: &str) {
        note!("ordalia: {text}");
    }

    fn enter(&self, phase: Phase<'_>) -> Box<dyn Any> {
        match phase {
            Phase::Reading => Box::new(BusyIndicator::start("reading")),
            Phase::Isolation => Box::new(BusyIndicator::start("checking")),
            Phase::Linearizability(progress) => {
                Box::new(progress::Display::start(Arc::clone(progress), self.plain))
            }
        }
    }
}

/// The check of a file, with its notes on the terminal.
pub fn new_check(file: &Path, import: &ImportArgs, plain: bool) -> Check {
    let mut check = Check::new(file);
    check.import = import.import();
    check.observer = Arc::new(Terminal { plain });
    check
}

/// Checks a history.
pub fn check(catalog: &Catalog, args: CheckArgs) -> Outcome {
    let mut check = new_check(&args.file, &args.import, args.display.plain);
    check.checkers = args.checkers;
    check.model = args.model;
    check.initial = args.initial;
    check.total = args.total;
    check.negative_balances = args.negative_balances;
    check.keys = args.keys;
    check.algorithm = args.algorithm;
    check.level_name = args.level_name;
    check.check_time = args.limits.check_time;
    check.check_memory = args.limits.check_memory;
    check.html = args.html;
    check.certificate = args.certificate;
    check.minimal = args.minimal;

    let checked = check.run(catalog)?;
    let json = args.display.json;
    match checked.kind {
        CheckedHistoryKind::Objects(outcomes) => print_objects(&check, &checked, outcomes, json)?,
        CheckedHistoryKind::Transactions { .. } => transactions::print(&check, &checked, json)?,
        CheckedHistoryKind::Unsupported if json => {
            writeln!(stdout(), "{:#}", serde_json::to_value(&checked.verdict)?)?
        }
        CheckedHistoryKind::Unsupported => output::print(&checked.verdict, &check)?,
    }
    Ok(Some(checked.verdict.valid))
}

fn print_objects(
    check: &Check,
    checked: &HistoryCheckResult,
    outcomes: ClientOutcomeCounts,
    json: bool,
) -> anyhow::Result<()> {
    if json {
        let mut verdict = serde_json::to_value(&checked.verdict)?;
        verdict["outcomes"] = serde_json::to_value(outcomes)?;
        return account::print_json(verdict, &checked.source);
    }
    output::print(&checked.verdict, check)?;
    account::print(&checked.source)?;
    let counted = checked.verdict.get::<OperationCount>(LINEARIZABLE).map(|count| count.operations);
    account::print_outcomes(outcomes, counted)
}

/// Verifies a certificate. The exit status reflects the proven verdict, or is 255 if the certificate is
/// invalid.
pub fn verify(args: VerifyArgs) -> Outcome {
    let mut check = new_check(&args.history, &args.import, false);
    check.model = args.model;
    check.initial = args.initial;
    check.level_name = args.level.map(|level| level.to_string());

    let verified = check.verify(&args.certificate)?;
    for line in &verified.statement {
        writeln!(stdout(), "{line}")?;
    }
    Ok(Some(verified.verdict))
}
