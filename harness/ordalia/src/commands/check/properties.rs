//! The properties other than linearizability that `--checker` selects.

use ordalia_checker::linearizable::Progress;
use ordalia_checker::{Budget, Checker, History, Judgement, TestVerdict, Verdict};
use ordalia_history::{Recorded, Value};
use ordalia_plan::unknown;

use super::output;
use crate::Catalog;
use crate::args::CheckArgs;
use crate::commands::verdict::print_json;
use crate::exit::{Failure, Outcome};
use crate::streams::note;

/// The only checker with models and algorithms.
pub const LINEARIZABLE: &str = "linearizable";

/// Whether linearizability is to be checked.
pub fn with_linearizable(args: &CheckArgs) -> bool {
    args.checkers.is_empty() || args.checkers.iter().any(|name| name == LINEARIZABLE)
}

/// The checkers that never ask when an operation began.
const TIMELESS: [&str; 8] = [
    "bank",
    "long-fork",
    "unique-ids",
    "sequential",
    "read-your-writes",
    "monotonic-reads",
    "monotonic-writes",
    "writes-follow-reads",
];

/// Completes a history without invocations.
///
/// # Errors
/// A checker needs the real ones.
pub fn allow_completions_only(args: &CheckArgs, recorded: &mut Recorded) -> Result<(), Failure> {
    if !recorded.invent_invocations() {
        return Ok(());
    }
    if with_linearizable(args) || args.checkers.iter().any(|name| !TIMELESS.contains(&name.as_str())) {
        let (place, others) = (recorded.lines.place(&args.file, 0), TIMELESS.join(", "));
        return Err(anyhow::anyhow!("{place}: expected an invocation for each operation, found only completions; these are enough for --checker {others}").into());
    }
    note!("ordalia: there are only completions, which is enough for {}", args.checkers.join(", "));
    Ok(())
}

/// Checks that the selected checkers can write the requested files.
///
/// # Errors
/// They cannot.
pub fn check_files(args: &CheckArgs) -> Result<(), Failure> {
    let files = [
        ("--html", args.html.is_some()),
        ("--minimal", args.minimal.is_some()),
        ("--certificate", args.certificate.is_some()),
        ("--algorithm", args.algorithm != "auto"),
    ];
    match files.iter().find(|(_, asked)| *asked) {
        Some((flag, _)) if !with_linearizable(args) => Err(Failure::usage(format!(
            "{flag} needs the checker {LINEARIZABLE}, found --checker {}",
            args.checkers.join(",")
        ))),
        _ => Ok(()),
    }
}

/// The selected checkers, without linearizability.
///
/// # Errors
/// There is no checker of that name. The message lists all names.
pub fn named(
    catalog: &Catalog,
    args: &CheckArgs,
    initial: Option<&Value>,
) -> Result<Vec<Box<dyn Checker>>, Failure> {
    let names = || std::iter::once(LINEARIZABLE).chain(catalog.listed_checkers().map(|checker| checker.name));
    let make = |name: &String| {
        let info = catalog.checkers().find(|checker| checker.name == name);
        let info = info.ok_or_else(|| Failure::usage(unknown("checker", name, names())))?;
        Ok((info.make)(initial.unwrap_or(&Value::Null)))
    };
    args.checkers.iter().filter(|name| *name != LINEARIZABLE).map(make).collect()
}

/// Runs the checkers and adds their judgements to the verdict. After an interrupt these are unknown.
pub fn add(
    checkers: &[Box<dyn Checker>],
    budget: &Budget,
    history: &History,
    progress: &Progress,
    verdict: &mut TestVerdict,
) {
    for checker in checkers {
        let judgement = if progress.is_interrupted() {
            let mut judgement = Judgement::new(Verdict::Unknown);
            judgement.unknown("interrupted", "the check was interrupted");
            judgement
        } else {
            checker.check(history, budget)
        };
        verdict.add(checker.name(), judgement);
    }
}

/// Checks the history with these checkers only.
pub fn check(
    checkers: &[Box<dyn Checker>],
    args: &CheckArgs,
    history: &History,
    unknown_reads: usize,
) -> Outcome {
    let mut verdict = TestVerdict::reach(checkers, history, &super::budget(args));
    if unknown_reads > 0 {
        verdict.checkers.values_mut().for_each(|judgement| judgement.detail("unknown_reads", unknown_reads));
    }
    if args.display.json {
        print_json(&verdict)?;
    } else {
        output::print(&verdict, args)?;
    }
    Ok(Some(verdict.valid))
}
