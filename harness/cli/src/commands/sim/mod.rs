//! `ordalia sim`: runs tests in the simulator.
//!
//! A sweep runs many seeds. It shrinks the first failing test, stores it with a report, and prints the
//! commands that reproduce it. A single seed or a replay is always stored.

mod sweeping;

use std::io::Write;
use std::path::Path;
use std::time::Duration;

use ordalia::Catalog;
use ordalia::Error;
use ordalia::run::{
    OriginalSimRun, RealTest, SimTest, SimTests, StoredSimRun, command_for_file, fault_lines, info_of, keep,
    repeat_command, replay_plan,
};
use ordalia_campaign::not_valid;
use ordalia_checker::{Budget, Verdict};
use ordalia_history::verdict::text::many;
use ordalia_runner::NoopObserver;
use ordalia_store::plan::{Engine, span};
use ordalia_store::record::RunDirectory;
pub use sweeping::merge;
use tokio::sync::watch;

use crate::args::SimArgs;
use crate::commands::report::show;
use crate::exit::Outcome;
use crate::streams::{note, stdout};

/// How tests are stored, and what is done with one that fails.
struct StorageOptions<'a> {
    results: &'a Path,
    budget: Budget,
    shrink_time: Duration,
    /// How often the shrunk test is run with real processes.
    real: u32,
}

impl<'a> StorageOptions<'a> {
    fn new(args: &'a SimArgs) -> Self {
        let results = &args.common.output.results;
        let budget = args.plan().budget();
        Self { results, budget, shrink_time: args.common.shrink_time(), real: args.real }
    }
}

/// Runs tests in the simulator.
///
/// With `--replay` it runs the test of a stored run again, and with `--seed` the test of that seed. Otherwise it sweeps a
/// range of seeds. The verdict that it returns, if any, determines the exit status.
pub fn sim(catalog: &Catalog, args: &SimArgs) -> Outcome {
    if args.real > 0 && catalog.find_target(&args.plan().target).is_ok_and(|target| !target.has_real_nodes) {
        return Err(Error::usage(
            "--real: this binary contains only the simulated build; when a test fails, Ordalia prints \
             the command for the real build",
        ));
    }
    if let Some(engine) = args.common.plan().engine.filter(|engine| *engine != Engine::Sim) {
        return Err(Error::usage(format!(
            "`sim` always uses the simulator; use `run` or `search` with --engine {engine}"
        )));
    }
    if let Some(stored) = &args.replay {
        return replay(catalog, stored, args);
    }
    // If no workload is named, the seeds take turns with the workloads of the target, provided the cluster is large enough.
    let tests = SimTests::with_all_workloads(catalog, &args.plan())?;
    let common = &args.common;
    let has_default_seeds =
        common.seed.is_none() && common.seeds.is_none() && common.batch.limits.budget.is_none();
    let first_seed = common.seed.unwrap_or(DEFAULT_SEEDS.start);
    let seeds = if has_default_seeds { Some(DEFAULT_SEEDS) } else { common.batch_seeds(first_seed)? };
    catalog.check_used(&args.plan(), true)?;
    if seeds.is_none() {
        common.check_shrink_time()?;
    }
    if common.dry_run {
        return print_dry_run(&tests.test(seeds.map_or(first_seed, |seeds| seeds.start)));
    }
    match seeds {
        None => single_seed(catalog, tests.test(first_seed), args),
        Some(seeds) if common.batch.is_local() => sweeping::sweep(catalog, &tests, seeds, args),
        Some(seeds) => sweeping::distribute(catalog, &tests, seeds, args),
    }
}

/// Runs the test of a stored run again.
fn replay(catalog: &Catalog, stored: &Path, args: &SimArgs) -> Outcome {
    if args.common.batch_seeds(0)?.is_some() {
        return Err(Error::usage(
            "--replay repeats one simulated run exactly; omit --seeds, --budget, --junit, --shard and --on",
        ));
    }
    // The settings and the target come from the stored run, so reject a command line that asks for others.
    args.common.target.check_alone(&args.plan())?;
    let test = SimTest::read(catalog, stored)?;
    args.common.target.check_is(&test.settings.plan.target, catalog.default_target())?;
    if args.common.dry_run {
        return print_dry_run(&test);
    }
    if args.check_determinism {
        return check_determinism(&test);
    }
    // The replay moves `results/latest`, so the original is opened first.
    let original = OriginalSimRun::find(stored);
    let kept = record_single(catalog, &test, args)?;
    let outcome = conclude_single(catalog, &test, &kept, args)?;
    match original.map(|original| original.difference(&kept.directory)).transpose()? {
        Some(None) => note!("the replay was exact: it has the same history as the stored run"),
        Some(Some(difference)) => note!(
            "the replay was not exact: {difference}. It had the same settings and faults, but its verdict \
             describes a different run"
        ),
        None => note!(
            "the original history is not available, so the replay is known to be exact only if this build \
             stored the test"
        ),
    }
    Ok(outcome)
}

/// Prints the sampled settings and the faults of a test, without running it.
fn print_dry_run(test: &SimTest) -> Outcome {
    let mut out = stdout();
    writeln!(out, "seed {} with {}", test.settings.seed, test.described())?;
    let faults = fault_lines(&test.settings);
    writeln!(out, "faults:{}", if faults.is_empty() { " none" } else { "" })?;
    for fault in faults {
        writeln!(out, "  {fault}")?;
    }
    writeln!(out, "Nothing was done. To run the simulation, omit --dry-run")?;
    Ok(None)
}

/// Shrinks a stored simulated run for at most `time`, and stores the result beside it.
pub fn shrink_stored(catalog: &Catalog, run: &RunDirectory, time: Duration) -> Outcome {
    let test = SimTest::read(catalog, run.root())?;
    let budget = info_of(run)?.plan.budget();
    let verdict = test.check(&budget)?.0;
    let worst = not_valid(&verdict).into_iter().find(|worst| worst.verdict == Verdict::Invalid);
    let not_invalid =
        || format!("{}: expected an invalid run, but this one is {}", run.root().display(), verdict.valid);
    let worst = worst.ok_or_else(|| Error::usage(not_invalid()))?;
    let results = run.root().ancestors().nth(2).filter(|results| results.join("latest").is_symlink());
    let storage = StorageOptions {
        results: results.unwrap_or(Path::new("results")),
        budget,
        shrink_time: time,
        real: 0,
    };
    sweeping::shrink_and_store(catalog, &test, &worst.checker, &storage)?;
    Ok(Some(Verdict::Invalid))
}

/// The default seeds of a sweep. They find most bugs, and take only seconds.
const DEFAULT_SEEDS: std::ops::Range<u64> = 0..100;

/// How often the load of a single seed may be doubled.
const MAX_EXTENSIONS: usize = 2;

/// Runs one test twice and compares the events.
fn check_determinism(test: &SimTest) -> Outcome {
    let mut out = stdout();
    let seed = test.settings.seed;
    let difference = test.difference()?;
    match &difference {
        None => writeln!(out, "seed {seed} is deterministic: two runs produced the same events")?,
        Some(difference) => writeln!(out, "seed {seed} is not deterministic: {difference}")?,
    }
    Ok(Some(if difference.is_none() { Verdict::Valid } else { Verdict::Invalid }))
}

/// Runs and stores the test of a seed, and prints its verdict. Without an explicit time limit, a test that lacks evidence is run
/// again with twice the load.
fn single_seed(catalog: &Catalog, mut test: SimTest, args: &SimArgs) -> Outcome {
    test.settings.check().map_err(Error::Usage)?;
    if args.check_determinism {
        return check_determinism(&test);
    }
    let mut plan = args.plan();
    let extensions = if plan.time_limit.is_none() && plan.schedule.is_none() { MAX_EXTENSIONS } else { 0 };
    let mut kept = record_single(catalog, &test, args)?;
    for _ in 0..extensions {
        if !kept.verdict.coverage().is_thin {
            break;
        }
        plan.time_limit = Some(plan.time_limit().saturating_mul(2));
        note!("extending the test to {} to gather more evidence", span::text(plan.time_limit()));
        test = SimTests::with_all_workloads(catalog, &plan)?.test(test.settings.seed);
        kept = record_single(catalog, &test, args)?;
    }
    conclude_single(catalog, &test, &kept, args)
}

fn record_single(catalog: &Catalog, test: &SimTest, args: &SimArgs) -> Result<StoredSimRun, Error> {
    note!("seed {} with {}", test.settings.seed, test.described());
    record(catalog, test, &StorageOptions::new(args))
}

/// Prints the verdict on a stored test, and how to reproduce a violation.
fn conclude_single(catalog: &Catalog, test: &SimTest, kept: &StoredSimRun, args: &SimArgs) -> Outcome {
    let storage = StorageOptions::new(args);
    show(catalog, &kept.directory, &kept.verdict, args.common.output.display.json)?;
    if let Some(worst) = not_valid(&kept.verdict).first().filter(|worst| worst.verdict == Verdict::Invalid) {
        match args.common.shrink {
            true => sweeping::shrink_and_store(catalog, test, &worst.checker, &storage)?,
            false => repeat(catalog, &kept.directory, &worst.checker, &storage)?,
        }
    }
    Ok(Some(kept.verdict.valid))
}

/// Runs, stores and checks a test.
fn record(catalog: &Catalog, test: &SimTest, storage: &StorageOptions<'_>) -> Result<StoredSimRun, Error> {
    let recording = |root: &Path| note!("recording to {}", root.display());
    crate::view::waiting("simulating", || keep(catalog, test, storage.results, &storage.budget, &recording))
}

/// Prints the commands that reproduce a failing test in the simulator and with real processes. With `--real`,
/// also runs the test with real processes and prints how often the same checker fails. Real scheduling
/// varies, so that number depends on the machine and its load.
fn repeat(
    catalog: &Catalog,
    directory: &RunDirectory,
    checker: &str,
    storage: &StorageOptions<'_>,
) -> Result<(), Error> {
    note!("to replay it exactly: {}", repeat_command(catalog, directory.root()));
    let plan = replay_plan(directory.root())?;
    let target = catalog.find_target(&plan.target)?;
    if !target.has_real_nodes {
        note!(
            "to reproduce it with the real build, using its target file: {}",
            command_for_file(catalog, directory.root())?
        );
        return Ok(());
    }
    if (target.topology.invariants)().iter().any(|info| info.name == checker) {
        note!(
            "{checker} inspects internal node state, so the violation may not be visible with real \
             processes; sweep with --no-invariants to see what clients observe"
        );
    }

    // A test that cannot run with real processes is no error, because the simulated finding still stands.
    let test = match RealTest::new(catalog, &plan, storage.results) {
        Ok(test) => test,
        Err(why) => {
            note!("this test cannot run with real processes: {why}");
            return Ok(());
        }
    };
    note!("to reproduce it with real processes: {}", test.settings().command);

    // Real runs are not deterministic, so count in how many of them the same checker fails.
    let (_keep, never) = watch::channel(false);
    let mut found = 0;
    for number in 1..=storage.real {
        let (directory, verdict) = test.run(&NoopObserver, &never)?;
        found +=
            u32::from(verdict.checkers.get(checker).is_some_and(|judged| judged.valid == Verdict::Invalid));
        let times = storage.real;
        let directory = directory.root().display();
        note!("real run {number} of {times}: {} ({directory})", verdict.valid);
    }
    if storage.real > 0 {
        note!("with real processes, {checker} failed in {found} of {}", many(storage.real, "run"));
    }
    Ok(())
}
