//! `ordalia run`: one test with real processes.

use ordalia::Catalog;
use ordalia::Failure;
use ordalia::test::{RealTest, repeated};
use ordalia_history::verdict::Verdict;
use ordalia_nemesis::Schedule;
use ordalia_store::plan::{Command, TestPlan};
use ordalia_store::record::read_json;
use tokio::sync::watch;

use crate::args::RunArgs;
use crate::commands::report::show;
use crate::commands::{consent, interrupt};
use crate::exit::Outcome;
use crate::streams::note;
use crate::view::{View, waiting};

/// Runs one test, or with `--test-count` several. The verdict is that of the last one.
pub fn run(catalog: &Catalog, args: &RunArgs) -> Outcome {
    let plan = match &args.repeat {
        Some(directory) => {
            args.target.check_alone(&TestPlan { executable: None, fail_fast: false, ..args.plan() })?;
            let mut plan = TestPlan { executable: args.executable.clone(), ..repeated(directory)? };
            plan.fail_fast |= args.fail_fast;
            args.target.check_is(&plan.target, catalog.default_target())?;
            consent::ask_unless_made_here(catalog, directory, &plan, args.yes)?;
            plan
        }
        None => TestPlan { seeds: args.seed.unwrap_or_else(draw_seed).into(), ..args.plan() },
    };
    let first = RealTest::new(catalog, &plan, &args.output.results)?;
    // Only now may there be a second thread: the target may have had to enter a user namespace.
    let interrupted = interrupt::flag("stopping the test")?;
    let mut verdict = run_one(catalog, args, &first, &interrupted)?;
    for number in 1..args.test_count {
        if verdict != Verdict::Valid || *interrupted.borrow() {
            break;
        }
        note!("\ntest {} of {}", number + 1, args.test_count);
        let step = if args.repeat.is_some() { 0 } else { number };
        let plan = plan.with_seed(first.settings().seed().wrapping_add(step));
        verdict =
            run_one(catalog, args, &RealTest::new(catalog, &plan, &args.output.results)?, &interrupted)?;
    }
    Ok(Some(verdict))
}

/// Runs one test, checks it and writes its report.
fn run_one(
    catalog: &Catalog,
    args: &RunArgs,
    test: &RealTest,
    interrupted: &watch::Receiver<bool>,
) -> Result<Verdict, Failure> {
    note!("seed {}; to repeat: {}", test.settings().seed(), test.settings().command);
    if let Some(note) = test.note() {
        note!("{note}");
    }
    let view = View::new(&test.settings().plan.target_words(), args.output.display.plain)
        .with_keys()
        .with_live_check();
    let (directory, verdict) = test.run(&view, interrupted.clone())?;
    drop(view);
    if read_json::<Schedule>(&directory.schedule(), "a schedule")
        .is_ok_and(|stored| stored.faults.len() > test.settings().schedule.faults.len())
    {
        let command =
            Command::new([catalog.program(), "run", "--repeat", &directory.root().display().to_string()]);
        note!("to repeat it with the faults that you made: {command}");
    }
    waiting("writing the report", || show(catalog, &directory, &verdict, args.output.display.json))?;
    Ok(verdict.valid)
}

/// A random seed that is short enough to type.
fn draw_seed() -> u64 {
    u64::from(rand::random::<u32>())
}
