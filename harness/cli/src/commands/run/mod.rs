//! `ordalia run`: one test with real processes.

mod batch;
mod replay;

use std::io::Write;
use std::path::Path;

use ordalia::Catalog;
use ordalia::deterministic::{OriginalRun, ReplayStopPoint};
use ordalia::run::{RealTest, as_usage, block_on, replay_plan};
use ordalia::{CalibrationRun, Error, calibration};
use ordalia_history::verdict::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_judge::{CoverageEntry, RequirementScope, RunVerdict};
use ordalia_nemesis::Schedule;
use ordalia_runner::{Section, dry_run};
use ordalia_store::plan::{Command, TestPlan};
use ordalia_store::record::{RunDirectory, read_json};
use tokio::sync::watch;

use self::replay::Replay;
use crate::args::{LimitArgs, RunArgs, random_seed};
use crate::commands::report::show;
use crate::commands::{consent, interrupt, shrink};
use crate::exit::Outcome;
use crate::streams::{note, stdout};
use crate::view::{CalibrationPrinter, View, waiting};

/// Runs one test, or a batch with one test per seed.
pub fn run(catalog: &Catalog, args: &RunArgs) -> Outcome {
    let common = &args.common;
    let mut plan = match &args.replay {
        Some(directory) => replayed_plan(catalog, directory, args)?,
        None => args.plan().with_seed(common.seed.unwrap_or_else(random_seed)),
    };
    // An exact replay must end as its original did.
    let is_exact_replay = plan.is_deterministic() && args.replay.is_some();
    if !is_exact_replay || common.no_fail_fast {
        plan.fail_fast = !common.no_fail_fast;
    }
    let seed = plan.seeds.get(0).ok_or_else(|| Error::usage("the stored run's seed is out of range"))?;
    let batch_seeds = common.batch_seeds(seed)?;
    if let Some(seeds) = &batch_seeds {
        plan = plan.with_seed(seeds.start);
    }

    // Creating the first test checks the plan, so wrong usage is reported before anything is started.
    let mut first = RealTest::new(catalog, &plan, crate::storage::local(&common.output.results))?;
    if common.dry_run {
        return print_dry_run(catalog, first, batch_seeds.is_some());
    }
    consent::ask_about_hazards(&mut first, args.processes.yes)?;
    match batch_seeds {
        Some(seeds) => batch::run(catalog, args, &first, seeds),
        None => run_single(catalog, args, first),
    }
}

/// Calibrates the system, and runs or replays one test.
fn run_single(catalog: &Catalog, args: &RunArgs, test: RealTest) -> Outcome {
    let display = args.common.output.display;
    // Only now may there be a second thread: the target may have had to enter a user namespace.
    let interrupted = interrupt::urgent_flag("stopping the test")?;
    let original = open_original(args, test.given())?;
    if let Some(at) = args.stop_at {
        return stop(original, at, display.plain, &interrupted);
    }
    if let Some(directory) = &args.replay {
        let replay = Replay { catalog, args, run: RunDirectory::open(directory)?, interrupted: &interrupted };
        return replay.run(test, original);
    }
    let (test, directory, verdict) = match execute_calibrated(catalog, args, test, &interrupted) {
        Err(Error::Calibration(invalid)) => return show_calibration(catalog, &invalid, display.json),
        executed => executed?,
    };
    present(catalog, args, &test, &directory, &verdict)?;
    Ok(Some(verdict.valid))
}

/// Runs one test with the timing of its system. It is repeated if a cached timing turns out to be outdated.
fn execute_calibrated(
    catalog: &Catalog,
    args: &RunArgs,
    uncalibrated: RealTest,
    interrupted: &watch::Receiver<bool>,
) -> Result<(RealTest, RunDirectory, RunVerdict), Error> {
    let run = |test| execute(args, &test, interrupted).map(|(directory, verdict)| (test, directory, verdict));
    let LimitArgs { fresh, resume, .. } = args.common.batch.limits;
    let cached = if fresh || resume { None } else { uncalibrated.provisional_timing(catalog)? };
    // The time limit may be too short only for the cached timing.
    let first = cached.and_then(|timing| Some((uncalibrated.with_timing(catalog, &timing).ok()?, timing)));
    let Some((test, timing)) = first else {
        return run(uncalibrated.calibrated(catalog, resume, &CalibrationPrinter, interrupted)?);
    };

    note!("using the cached calibration: {}; --fresh measures again", calibration::lines(&timing).join(", "));
    let (test, directory, verdict) = run(test)?;
    match uncalibrated.recalibrated(catalog, &timing, &verdict, &CalibrationPrinter, interrupted)? {
        Some(slower) => {
            note!("the system has become slower, so {} is disregarded", directory.root().display());
            run(slower)
        }
        None => Ok((test, directory, verdict)),
    }
}

/// Returns the plan of the stored run that `--replay` names.
///
/// Flags may change the target's options, the engine, the clock, the executable, the hosts and the checkers' limits, and may enable
/// `fail-fast`, `rotate-leaders`, `targeted-reads` or `capture`.
fn replayed_plan(catalog: &Catalog, directory: &Path, args: &RunArgs) -> Result<TestPlan, Error> {
    let given = args.plan();

    // Clear the settings that may accompany `--replay`, so that only the others are refused.
    args.common.target.check_alone(&TestPlan {
        options: Default::default(),
        executable: None,
        hosts: Vec::new(),
        fail_fast: false,
        rotate_leaders: false,
        targeted_reads: false,
        capture: false,
        compress_time: None,
        ..given.clone()
    })?;

    // Start from the stored plan, and override it with the settings from the command line.
    let stored = replay_plan(directory)?;
    let hosts = if given.hosts.is_empty() { stored.hosts.clone() } else { given.hosts.clone() };
    let mut plan = TestPlan { executable: given.executable.clone(), hosts, ..stored };
    for (setting, _) in given.given() {
        setting.copy(&mut plan, &given);
    }
    plan.options.extend(given.options);
    // The finding may need the tests before it. These flags ask for a cluster that cannot serve several tests.
    if plan.after.is_none() && !plan.capture && !plan.is_deterministic() && plan.hosts.is_empty() {
        plan.after = ordalia::run::after_earlier_tests(&RunDirectory::open(directory)?)?;
    }

    args.common.target.check_is(&plan.target, catalog.default_target())?;
    consent::ask_unless_made_here(catalog, directory, &plan, args.processes.yes || args.common.dry_run)?;
    Ok(plan)
}

/// Opens the deterministic run that `--replay` names, if it does, and says what has changed since that run.
fn open_original(args: &RunArgs, plan: &TestPlan) -> Result<Option<OriginalRun>, Error> {
    const MAX_SHOWN: usize = 10;
    let Some(directory) = &args.replay else { return Ok(None) };
    let Some(original) = OriginalRun::open(directory, plan)? else { return Ok(None) };
    let changes = original.changes();
    if changes.is_empty() {
        note!("the programs, libraries and processor match the stored run");
        return Ok(Some(original));
    }
    note!("the replay may not match the stored run exactly, because of {}:", many(changes.len(), "change"));
    for change in changes.iter().take(MAX_SHOWN) {
        note!("  {change}");
    }
    if changes.len() > MAX_SHOWN {
        note!("  …");
    }
    Ok(Some(original))
}

/// Replays a deterministic run up to a given time, and prints what the nodes left behind.
fn stop(
    original: Option<OriginalRun>,
    at: ReplayStopPoint,
    is_plain: bool,
    interrupted: &watch::Receiver<bool>,
) -> Outcome {
    let original = original
        .ok_or_else(|| Error::usage("--stop-at: expected a run recorded with --engine deterministic"))?;
    let view = View::new("replay", is_plain);
    let stopped = original.stop(at, &view, interrupted)?;
    drop(view);
    let mut out = stdout();
    writeln!(
        out,
        "stopped     {:.6} s into the load phase; the replay was exact up to that point",
        stopped.at.as_secs_f64()
    )?;
    writeln!(out, "files       {}", stopped.directory.join("nodes").display())?;
    for (position, (program, core)) in stopped.cores.iter().enumerate() {
        let program = program.as_ref().map_or("--core".to_owned(), |path| path.display().to_string());
        let command = Command::new(["gdb", &program, &core.display().to_string()]);
        writeln!(out, "{:12}{command}", if position == 0 { "debug" } else { "" })?;
    }
    writeln!(
        out,
        "note        {} contains any secrets that the nodes held; remove it when you are done",
        stopped.private.display()
    )?;
    Ok(None)
}

/// Prints what the test would do, without running it. Of a batch, this is the first test.
fn print_dry_run(catalog: &Catalog, mut test: RealTest, is_batch: bool) -> Outcome {
    let mut calibration = None;
    if test.needs_calibration(catalog) {
        if let Some(timing) = test.provisional_timing(catalog)? {
            test = test.with_timing(catalog, &timing)?;
        } else {
            note!(
                "an actual run calibrates the system first, so its faults, rate and duration will \
                 differ from those shown here"
            );
            calibration = Some(test.calibration_schedule()?);
        }
    }
    print_sections(&test, calibration.as_ref(), vec![requirements(&test.requirements())])?;
    let mut out = stdout();
    if is_batch {
        writeln!(out, "Nothing was done. To run this test and the other seeds, omit --dry-run")?;
    } else if calibration.is_some() {
        // The full command would fix the timeouts that the calibration is meant to choose.
        writeln!(out, "Nothing was done. To run the test, omit --dry-run")?;
    } else {
        writeln!(out, "Nothing was done. To run the test: {}", test.settings().command)?;
    }
    Ok(None)
}

/// Prints the commands, files and faults of a test, followed by `more`.
pub fn print_sections(
    test: &RealTest,
    calibration: Option<&Schedule>,
    more: Vec<Section>,
) -> Result<(), Error> {
    let describe = async || dry_run(test.target(), test.settings(), test.requests(), calibration);
    let sections = block_on(test.target(), describe)?.map_err(as_usage)?;
    let mut out = stdout();
    for Section { heading, lines } in sections.into_iter().chain(more) {
        writeln!(out, "{heading}:{}", if lines.is_empty() { " none" } else { "" })?;
        for line in &lines {
            writeln!(out, "  {line}")?;
        }
    }
    Ok(())
}

/// Lists what a test must demonstrate.
fn requirements(entries: &[CoverageEntry]) -> Section {
    let mut lines = Vec::new();
    for entry in entries.iter().filter(|entry| entry.scope == RequirementScope::Run) {
        match entry.needed {
            0 | 1 => lines.push(entry.requirement.to_string()),
            needed => lines.push(format!("at least {needed} {}", entry.requirement)),
        }
    }
    Section { heading: "a valid verdict requires".to_owned(), lines }
}

/// Runs one test and checks it.
fn execute(
    args: &RunArgs,
    test: &RealTest,
    interrupted: &watch::Receiver<bool>,
) -> Result<(RunDirectory, RunVerdict), Error> {
    note!("seed {}; to reproduce: {}", test.settings().seed(), test.settings().command);
    if let Some(note) = test.note() {
        note!("{note}");
    }

    let mut view = View::new(&test.settings().plan.target_words(), args.common.output.display.plain);
    // No seed could reproduce the timing of an interactively injected fault.
    if !test.settings().plan.is_deterministic() {
        view = view.with_keys().with_live_check();
    }
    test.run(&view, interrupted)
}

/// Writes the report of a run, and prints its summary with the commands that may follow.
fn present(
    catalog: &Catalog,
    args: &RunArgs,
    test: &RealTest,
    directory: &RunDirectory,
    verdict: &RunVerdict,
) -> Result<(), Error> {
    // The user can inject faults with keys, and an extension adds faults too. Then the stored schedule is longer than the planned
    // one, and the seed alone may not reproduce the test.
    let planned_faults = test.settings().schedule.faults.len();
    let stored_schedule = read_json::<Schedule>(&directory.schedule(), "a schedule");
    if stored_schedule.is_ok_and(|schedule| schedule.faults.len() > planned_faults) {
        let command =
            Command::new([catalog.program(), "run", "--replay", &directory.root().display().to_string()]);
        note!("to reproduce it with the added faults: {command}");
    }

    waiting("writing the report", || show(catalog, directory, verdict, args.common.output.display.json))?;
    let is_worth_shrinking =
        args.common.shrink || planned_faults > 1 || test.settings().plan.is_deterministic();
    if verdict.valid == Verdict::Invalid && is_worth_shrinking {
        shrink::follow_finding(catalog, directory, &args.common, &args.processes)?;
    }
    Ok(())
}

/// Prints a calibration that has decided the verdict like any other run.
pub fn show_calibration(catalog: &Catalog, invalid: &CalibrationRun, json: bool) -> Outcome {
    note!("{}; reporting the calibration run in {}", invalid.headline(), invalid.run.display());
    note!("to reproduce it: {}", invalid.command);
    show(catalog, &RunDirectory::open(&invalid.run)?, &invalid.verdict, json)?;
    Ok(Some(invalid.verdict.valid))
}
