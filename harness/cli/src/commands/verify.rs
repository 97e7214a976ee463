//! `ordalia verify`: whether a fix has removed the finding of a run.

use std::io::Write;

use ordalia::Catalog;
use ordalia::rerun::Recurrence;
use ordalia::run::replay_plan;
use ordalia::verify::{DEFAULT_BUDGET, Progress, Stage, Verifier, failing_test};
use ordalia_history::verdict::text::shorten;
use ordalia_store::record::RunDirectory;

use crate::args::VerifyFixArgs;
use crate::commands::{consent, interrupt};
use crate::exit::Outcome;
use crate::streams::{note, print_json, stdout, wrapped};

/// Verifies a fix. The verdict is valid if it works, and invalid if a test still fails.
pub fn verify(catalog: &Catalog, args: &VerifyFixArgs) -> Outcome {
    let run = RunDirectory::open(&args.run)?;
    let (test, _) = failing_test(&run)?;
    consent::ask_unless_made_here(catalog, test.root(), &replay_plan(test.root())?, args.yes)?;
    let mut verifier = Verifier::new(catalog, &run, args.options.clone())?;
    if let Some(first) = &mut verifier.first {
        consent::ask_about_hazards(first, args.yes)?;
    }

    // Only now may there be a second thread: the target may have had to enter a user namespace.
    let interrupted = interrupt::flag("concluding from the runs so far")?;
    let options = String::from_iter(args.options.iter().map(|(name, value)| format!(" --{name} {value}")));
    let change =
        if options.is_empty() { verifier.program().to_string() } else { format!("the fix is{options}") };
    note!("verifying the fix for {} in {}; {change}", verifier.finding(), run.root().display());
    let budget = args.budget.unwrap_or(DEFAULT_BUDGET);
    let report = verifier.run(budget, args.jobs.map(usize::from), &interrupted, &show)?;
    if args.display.json {
        print_json(&report)?;
    } else {
        writeln!(stdout(), "{}", wrapped(&report.to_string()).trim_end())?;
    }
    Ok(Some(report.conclusion.verdict()))
}

/// `rerun 3: passes`
fn show(Progress { stage, counts, recurrence }: Progress<'_>) {
    let stage = match stage {
        Stage::Before => "without the fix, run",
        Stage::After => "rerun",
        Stage::Nearby => "similar test",
    };
    let outcome = match recurrence {
        Recurrence::Recurred => "FAILS".to_owned(),
        Recurrence::Passed | Recurrence::MissedEvents(_) => "passes".to_owned(),
        Recurrence::Thin(why) => format!("not counted: {}", shorten(why, 200)),
        Recurrence::OtherFinding(checker) => format!("FAILS with a different finding ({checker})"),
        Recurrence::Undecided(why) => format!("undecided: {}", shorten(why, 200)),
    };
    let number = counts.decided() + u32::from(counts.undecided);
    note!("{stage} {number}: {outcome}");
}
