//! `ordalia run`: one test with real processes.

mod replay;

use std::io::Write;
use std::path::Path;

use ordalia::Catalog;
use ordalia::deterministic::{OriginalRun, ReplayStopPoint};
use ordalia::run::{RealTest, as_usage, block_on, replay_plan};
use ordalia::{Error, InvalidCalibration};
use ordalia_history::verdict::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_judge::{CoverageEntry, CoveragePool, RequirementScope, RunVerdict};
use ordalia_nemesis::Schedule;
use ordalia_runner::{Section, dry_run};
use ordalia_store::plan::{Command, Seeds, TestPlan};
use ordalia_store::record::{RunDirectory, read_json};
use tokio::sync::watch;

use self::replay::Replay;
use crate::args::RunArgs;
use crate::commands::batch::describe_coverage;
use crate::commands::report::show;
use crate::commands::{consent, interrupt};
use crate::exit::Outcome;
use crate::streams::{note, stdout, wrapped};
use crate::view::{CalibrationPrinter, View, waiting};

/// Runs one test, or with `--seeds` one test for each seed. Several tests are judged together, as a batch.
pub fn run(catalog: &Catalog, args: &RunArgs) -> Outcome {
    let mut plan = match &args.replay {
        Some(directory) => repeated_plan(catalog, directory, args)?,
        None => args.plan().with_seed(args.seed.unwrap_or_else(random_seed)),
    };
    // An exact replay must end as its original did.
    let is_replay = plan.is_deterministic() && args.replay.is_some();
    if !is_replay || args.no_fail_fast {
        plan.fail_fast = !args.no_fail_fast;
    }
    if let Some(seeds) = &args.seeds {
        plan.seeds = seeds.clone().into();
    }

    // Creating the first test checks the plan, so wrong usage is reported before anything is started.
    let first_seed = plan.seeds.get(0).unwrap_or_default();
    let mut first = RealTest::new(catalog, &plan.with_seed(first_seed), &args.output.results)?;
    if args.dry_run {
        return print_dry_run(catalog, first);
    }
    consent::ask_about_hazards(&mut first, args.yes)?;

    // Only now may there be a second thread: the target may have had to enter a user namespace.
    let interrupted = interrupt::urgent_flag("stopping the test")?;
    let original = open_original(args, &plan)?;
    if let Some(at) = args.stop_at {
        return stop(original, at, args.output.display.plain, &interrupted);
    }
    let first = match first.calibrated(catalog, &CalibrationPrinter, &interrupted) {
        Err(Error::Calibration(invalid)) => {
            return show_calibration(catalog, &invalid, args.output.display.json);
        }
        calibrated => calibrated?,
    };
    if let Some(directory) = &args.replay
        && args.seeds.is_none()
    {
        let replay = Replay { catalog, args, run: RunDirectory::open(directory)?, interrupted: &interrupted };
        return replay.run(first, original);
    }
    let verdict = run_one(catalog, args, &first, &interrupted)?;
    if plan.seeds.len() <= 1 {
        return Ok(Some(verdict.valid));
    }
    run_remaining(catalog, args, &first, verdict, &plan.seeds, &interrupted)
}

/// Runs the seeds after the first, until a test is neither valid nor thin, or the user interrupts.
fn run_remaining(
    catalog: &Catalog,
    args: &RunArgs,
    first: &RealTest,
    mut verdict: RunVerdict,
    seeds: &Seeds,
    interrupted: &watch::Receiver<bool>,
) -> Outcome {
    let mut pool = CoveragePool::default();
    let mut done = 0;
    loop {
        pool.add_run(&verdict);
        done += 1;
        if verdict.valid != Verdict::Valid && !verdict.coverage().is_thin {
            return Ok(Some(verdict.valid));
        }
        let Some(seed) = seeds.get(done) else { break };
        if *interrupted.borrow() {
            break;
        }
        note!("\ntest {} of {}", done + 1, seeds.len());
        // The later tests have the timing of the first one, and the user's consent to its hazards.
        let next = first.with_plan(catalog, &first.given().with_seed(seed))?;
        verdict = run_one(catalog, args, &next, interrupted)?;
    }

    pool.require_seeds(seeds.len(), done, "run the remaining seeds");
    let pooled = pool.conclude_with_counts();
    let head = format!("all tests   {}", pooled.verdict().to_string().to_uppercase());
    note!("\n{head}\n{}", wrapped(&describe_coverage(&pooled)).trim_end());
    Ok(Some(pooled.verdict()))
}

/// Returns the plan of the stored run that `--replay` names.
///
/// Flags may change the options of the target, may move the test to another executable or other hosts, and may add `--fail-fast`, `--set rotate-leaders=true`,
/// `--set targeted-reads=true`, `--capture` or `--engine deterministic`. They may also change the limits of the checkers.
fn repeated_plan(catalog: &Catalog, directory: &Path, args: &RunArgs) -> Result<TestPlan, Error> {
    let given = args.plan();

    // Clear the settings that may accompany `--replay`, so that only the others are refused.
    args.target.check_alone(&TestPlan {
        options: Default::default(),
        executable: None,
        hosts: Vec::new(),
        fail_fast: false,
        rotate_leaders: false,
        targeted_reads: false,
        capture: false,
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

    args.target.check_is(&plan.target, catalog.default_target())?;
    consent::ask_unless_made_here(catalog, directory, &plan, args.yes || args.dry_run)?;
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
    writeln!(out, "note        these files are not redacted: they contain any secrets that the nodes held")?;
    Ok(None)
}

/// Prints what the test would do, without running it.
fn print_dry_run(catalog: &Catalog, mut test: RealTest) -> Outcome {
    let mut calibration = None;
    if test.needs_calibration(catalog) {
        if let Some(calibrated) = test.with_cached_timing(catalog)? {
            test = calibrated;
        } else {
            note!(
                "an actual run calibrates the system first, so its faults, rate and duration will \
                 differ from those shown here"
            );
            calibration = Some(test.calibration_schedule()?);
        }
    }
    let describe = async || dry_run(test.target(), test.settings(), calibration.as_ref());
    let sections = block_on(test.target(), describe)?.map_err(as_usage)?;
    let mut out = stdout();
    for Section { heading, lines } in sections.into_iter().chain([requirements(&test.requirements())]) {
        writeln!(out, "{heading}:{}", if lines.is_empty() { " none" } else { "" })?;
        for line in &lines {
            writeln!(out, "  {line}")?;
        }
    }
    if calibration.is_some() {
        // The full command would fix the timeouts that the calibration is meant to choose.
        writeln!(out, "Nothing was done. To run the test, omit --dry-run")?;
    } else {
        writeln!(out, "Nothing was done. To run the test: {}", test.settings().command)?;
    }
    Ok(None)
}

/// Lists what a test must demonstrate.
fn requirements(entries: &[CoverageEntry]) -> Section {
    let mut lines = Vec::new();
    for entry in entries.iter().filter(|entry| entry.need == RequirementScope::Run) {
        match entry.needed {
            0 | 1 => lines.push(entry.requirement.to_string()),
            needed => lines.push(format!("at least {needed} {}", entry.requirement)),
        }
    }
    Section { heading: "a valid verdict requires".to_owned(), lines }
}

/// Runs one test, checks it and writes its report.
fn run_one(
    catalog: &Catalog,
    args: &RunArgs,
    test: &RealTest,
    interrupted: &watch::Receiver<bool>,
) -> Result<RunVerdict, Error> {
    let (directory, verdict) = execute(args, test, interrupted)?;
    present(catalog, args, test, &directory, &verdict)?;
    Ok(verdict)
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

    let mut view = View::new(&test.settings().plan.target_words(), args.output.display.plain);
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

    waiting("writing the report", || show(catalog, directory, verdict, args.output.display.json))?;
    if verdict.valid == Verdict::Invalid && (planned_faults > 1 || test.settings().plan.is_deterministic()) {
        note_shrink(catalog, directory.root());
    }
    Ok(())
}

/// Prints a calibration that has found a violation like any other invalid run.
pub fn show_calibration(catalog: &Catalog, invalid: &InvalidCalibration, json: bool) -> Outcome {
    note!("the calibration found a violation; reporting the calibration run in {}", invalid.run.display());
    note!("to reproduce it: {}", invalid.command);
    show(catalog, &RunDirectory::open(&invalid.run)?, &invalid.verdict, json)?;
    Ok(Some(Verdict::Invalid))
}

/// Prints the command that shrinks an invalid run.
pub fn note_shrink(catalog: &Catalog, run: &Path) {
    note!(
        "to find out which faults trigger it: {}",
        Command::new([catalog.program(), "shrink", &run.display().to_string()])
    );
}

/// A random seed that is short enough to type.
fn random_seed() -> u64 {
    u64::from(rand::random::<u32>())
}
