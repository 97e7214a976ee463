//! `ordalia sim`: runs tests in the simulator.
//!
//! A sweep runs many seeds. The first failing test is shrunk and stored with a report, and the commands that repeat it
//! are printed. A single seed, or a stored run, is always stored.

mod sweeping;

use std::io::Write;

use ordalia::Catalog;
use ordalia::Failure;
use ordalia::test::{Kept, RealTest, SimTest, SimTests, keep, repeat_command, repeated};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_runner::Silent;
use ordalia_store::campaign::not_valid;
use ordalia_store::record::RunDirectory;
use tokio::sync::watch;

use crate::args::SimArgs;
use crate::commands::report::show;
use crate::exit::Outcome;
use crate::streams::{note, stdout};

/// Runs tests in the simulator.
pub fn sim(catalog: &Catalog, args: &SimArgs) -> Outcome {
    let one = |test: SimTest| match args.check_determinism {
        true => check_determinism(&test),
        false => single(catalog, &test, args),
    };
    if let Some(stored) = &args.repeat {
        args.target.check_alone(&args.plan())?;
        let test = SimTest::read(catalog, stored)?;
        args.target.check_is(&test.settings.target.name, catalog.default_target())?;
        return one(test);
    }
    let tests = SimTests::with_all_workloads(catalog, &args.plan())?;
    if let Some(seed) = args.seed {
        if !args.then.is_sorted_by(|earlier, later| earlier.at_us < later.at_us) {
            return Err(Failure::usage("--then: expected each moment to be later than the one before it"));
        }
        let test = tests.branched(seed, &args.then);
        test.settings.check().map_err(Failure::Usage)?;
        return one(test);
    }
    let tests = if args.search { tests.searching(true) } else { tests };
    let default = if args.time.is_some() { 0..u64::MAX } else { DEFAULT_SEEDS };
    sweeping::sweep(catalog, &tests, args.seeds.clone().unwrap_or(default), args)
}

/// The default seeds of a sweep. They find most bugs, and take only seconds.
const DEFAULT_SEEDS: std::ops::Range<u64> = 0..100;

/// Runs one test twice and compares the events.
fn check_determinism(test: &SimTest) -> Outcome {
    let (mut out, seed) = (stdout(), test.settings.seed);
    let difference = test.difference();
    match &difference {
        None => writeln!(out, "seed {seed} is deterministic: two runs had the same events")?,
        Some(difference) => writeln!(out, "seed {seed} is not deterministic: {difference}")?,
    }
    Ok(Some(if difference.is_none() { Verdict::Valid } else { Verdict::Invalid }))
}

/// Runs and stores one test, and prints its verdict.
fn single(catalog: &Catalog, test: &SimTest, args: &SimArgs) -> Outcome {
    note!("seed {} with {}", test.settings.seed, test.described());
    let kept = record(catalog, test, args)?;
    show(catalog, &kept.directory, &kept.verdict, args.output.display.json)?;
    if let Some(worst) = not_valid(&kept.verdict).first().filter(|worst| worst.verdict == Verdict::Invalid) {
        match args.shrink {
            true => sweeping::shrink_and_store(catalog, test, &worst.checker, args)?,
            false => repeat(catalog, &kept.directory, &worst.checker, args)?,
        }
    }
    Ok(Some(kept.verdict.valid))
}

/// Runs, stores and checks a test.
fn record(catalog: &Catalog, test: &SimTest, args: &SimArgs) -> Result<Kept, Failure> {
    let recording = |root: &std::path::Path| note!("recording to {}", root.display());
    crate::view::waiting("simulating", || {
        keep(catalog, test, &args.output.results, &args.plan().budget(), &recording)
    })
}

/// Prints the commands that repeat a failing test, in the simulator and with real processes. With `--real`, it also
/// runs the test with real processes, and prints how often the same checker fails. Real scheduling differs each time,
/// so this number depends on the machine and its load.
fn repeat(catalog: &Catalog, directory: &RunDirectory, checker: &str, args: &SimArgs) -> Result<(), Failure> {
    note!("to repeat it exactly: {}", repeat_command(catalog, directory.root()));
    let plan = repeated(directory.root())?;
    if (catalog.find_target(&plan.target)?.topology.invariants)().iter().any(|info| info.name == checker) {
        note!(
            "{checker} looks inside the nodes, so real processes may not show it; sweep with --no-invariants to see what clients notice"
        );
    }
    let test = match RealTest::new(catalog, &plan, &args.output.results) {
        Ok(test) => test,
        Err(why) => {
            note!("this test cannot run with real processes: {why}");
            return Ok(());
        }
    };
    note!("to repeat it with real processes: {}", test.settings().command);
    let (_keep, never) = watch::channel(false);
    let mut found = 0;
    for number in 1..=args.real {
        let (directory, verdict) = test.run(&Silent, never.clone())?;
        found +=
            u32::from(verdict.checkers.get(checker).is_some_and(|judged| judged.valid == Verdict::Invalid));
        let (times, directory) = (args.real, directory.root().display());
        note!("real run {number} of {times}: {} ({directory})", verdict.valid);
    }
    if args.real > 0 {
        note!("with real processes, {checker} failed in {found} of {}", many(args.real, "run"));
    }
    Ok(())
}
