//! Runs a range of seeds.

use std::collections::BTreeMap;
use std::io::Write;
use std::ops::Range;

use ordalia::Catalog;
use ordalia::Error;
use ordalia::resume::ResumeOptions;
use ordalia::run::{SimTest, SimTests, fault_lines, shrink};
use ordalia::shard::{SweepSettings, merge_sweep, sweep_shard};
use ordalia::sweep::{DETERMINISM, Sweep, SweepSummary, SweepWatcher};
use ordalia_campaign::shard::Shards;
use ordalia_history::verdict::text::{count, many};
use ordalia_node::Assertions;
use ordalia_report::FindingSummary;
use ordalia_sim::{SimShrinkResult, SimShrinkStopReason};
use ordalia_store::plan::span;
use ordalia_store::record::read_json;

use super::{StorageOptions, record, repeat};
use crate::args::SimArgs;
use crate::commands::batch::{self, BatchSize, Outputs, Submitter, print_note};
use crate::commands::interrupt;
use crate::exit::Outcome;
use crate::streams::{note, print_json, stdout};
use crate::view::{BatchProgress, View, waiting};

/// How many failing seeds are listed for each checker.
const LISTED: usize = 3;

/// How many faults of a shrunk test are listed.
const LISTED_FAULTS: usize = 20;

/// Runs all seeds of a range, then shrinks and stores the first failing test.
pub fn sweep(catalog: &Catalog, tests: &SimTests, seeds: Range<u64>, args: &SimArgs) -> Outcome {
    let limits = &args.common.batch.limits;
    let outputs = Outputs::new(&args.common.batch, &args.common.output);
    let sweep = Sweep {
        tests,
        seeds,
        jobs: limits.jobs_or(None),
        time: limits.budget,
        fail_fast: args.fails_fast(),
        check_determinism: args.check_determinism,
        requires_points: args.require_coverage,
        resume: Some(ResumeOptions {
            directory: &outputs.results,
            fresh: limits.fresh,
            is_unchanged: limits.resume,
        }),
    };
    let swept = with_progress(&sweep.seeds, args, |watcher| sweep.run(watcher))?;
    conclude(catalog, tests, &swept, &StorageOptions::new(args), &outputs)
}

/// Runs the seeds of one shard, or submits all shards.
pub fn distribute(catalog: &Catalog, tests: &SimTests, seeds: Range<u64>, args: &SimArgs) -> Outcome {
    if args.common.batch.limits.budget.is_some() {
        return Err(Error::usage(
            "--budget cannot be used with --shard or --on, which divide a range of --seeds",
        ));
    }
    let outputs = Outputs::new(&args.common.batch, &args.common.output);
    let size = BatchSize { count: seeds.end - seeds.start, unit: "seed" };
    let settings = SweepSettings {
        plan: args.plan(),
        seeds,
        fail_fast: args.fails_fast(),
        check_determinism: args.check_determinism,
        requires_points: args.require_coverage,
        shrink_time: args.common.shrink_time(),
    };
    if let Some(assignment) = batch::assignment(&args.common.batch, &outputs, size)? {
        let jobs = args.common.batch.limits.jobs_or(None);
        let run = |watcher: SweepWatcher<'_>| sweep_shard(&settings, tests, &assignment, jobs, watcher);
        let published = with_progress(&assignment.shard.part(&settings.seeds), args, run)?;
        return batch::conclude_shard(&assignment, &published, "seed");
    }
    let Some(on) = args.common.batch.on else { return Ok(None) };
    Submitter::new(catalog, &args.common.batch, &outputs, size, &|shards| settings.definition(shards))
        .submit(on)
}

/// Merges the shards of a sweep, then shrinks and stores the first failing test.
pub fn merge(catalog: &Catalog, shards: &Shards, settings: &SweepSettings, outputs: &Outputs) -> Outcome {
    let (tests, swept) = waiting("merging", || merge_sweep(catalog, shards, settings, &print_note))?;
    let storage = StorageOptions {
        results: &outputs.results,
        budget: settings.plan.budget(),
        shrink_time: settings.shrink_time,
        real: 0,
    };
    conclude(catalog, &tests, &swept, &storage, outputs)
}

/// Calls `run` with a watcher that shows the progress of these seeds, and that Ctrl-C interrupts.
fn with_progress<T>(
    seeds: &Range<u64>,
    args: &SimArgs,
    run: impl FnOnce(SweepWatcher<'_>) -> Result<T, Error>,
) -> Result<T, Error> {
    let interrupted = interrupt::flag("printing the results so far; run the same command to resume")?;
    let view = View::new(&format!("sim {}", args.plan().target_words()), args.common.output.display.plain);
    let show = |so_far: &SweepSummary| {
        let tally = match args.common.batch.limits.budget {
            Some(budget) => BatchProgress::new(so_far.wall_s as u64, budget.as_secs(), "second"),
            None => BatchProgress::new(so_far.ran, seeds.end - seeds.start, "seed"),
        };
        view.count(BatchProgress { findings: so_far.by_checker.clone(), now: line(so_far), ..tally });
    };
    run(SweepWatcher { is_interrupted: &|| *interrupted.borrow(), on_progress: &show, note: &print_note })
}

/// Prints the result of a sweep, then shrinks and stores the first failing test.
fn conclude(
    catalog: &Catalog,
    tests: &SimTests,
    swept: &SweepSummary,
    storage: &StorageOptions<'_>,
    outputs: &Outputs,
) -> Outcome {
    print(tests, swept, outputs.json)?;
    outputs.write_junit(|| vec![swept.test_case(tests)])?;
    if let Some((seed, checker, _)) = swept.failures.first().filter(|(_, checker, _)| checker != DETERMINISM)
    {
        note!("shrinking seed {seed} while {checker} still fails");
        shrink_and_store(catalog, &tests.test(*seed), checker, storage)?;
    }
    Ok(Some(swept.verdict()))
}

/// Shrinks a test as long as the same checker fails, and stores it.
pub(super) fn shrink_and_store(
    catalog: &Catalog,
    test: &SimTest,
    checker: &str,
    storage: &StorageOptions<'_>,
) -> Result<(), Error> {
    let shrunk = waiting("shrinking", || shrink(test, &[checker], &storage.budget, storage.shrink_time))?;
    let kept = record(catalog, &test.with(&shrunk.settings), storage)?;
    catalog.render(&kept.directory)?;
    print_shrunk(&shrunk, kept.operations);
    let reasons = kept.verdict.checkers.get(checker).map(|judgement| judgement.reasons());
    for reason in &reasons.unwrap_or_default() {
        note!("  {reason}");
    }
    if let Ok(story) = read_json::<FindingSummary>(&kept.directory.file(FindingSummary::FILE), "a finding") {
        note!("{}", crate::streams::wrapped(&story.to_string()).trim_end());
    }
    note!("report: {}", kept.directory.report().join("index.html").display());
    if ordalia::script::store(&kept.directory)?.is_some() {
        note!("fault script: {}", kept.directory.file(ordalia::script::FILE).display());
    }
    repeat(catalog, &kept.directory, checker, storage)
}

/// Prints the size and the faults of a shrunk test. `operations` is how many its run has: the settings only limit them.
fn print_shrunk(shrunk: &SimShrinkResult, operations: u64) {
    let SimShrinkResult { settings, tried, end } = shrunk;
    let more = match end {
        SimShrinkStopReason::Smallest => "",
        SimShrinkStopReason::OutOfEvents => "; stopped at the simulated event limit",
        SimShrinkStopReason::OutOfTime => "; stopped at the time limit, see --shrink-time",
    };
    let parts = [
        many(settings.nodes(), "node"),
        many(settings.concurrency(), "client"),
        many(operations, "operation"),
        many(settings.schedule.faults.len(), "fault"),
    ];
    let parts = parts.join(", ");
    let tried = many(*tried, "test");
    note!(
        "shrunk to {parts} with a load phase of {} ({tried}{more}):",
        span::text(settings.plan.time_limit())
    );
    let faults = fault_lines(settings);
    for fault in faults.iter().take(LISTED_FAULTS) {
        note!("  planned {fault}");
    }
    if faults.len() > LISTED_FAULTS {
        note!("  and {} more, which are in schedule.json", faults.len() - LISTED_FAULTS);
    }
    if let Some(node) = settings.schedule.leader {
        note!(
            "  in these faults, {node} is swapped with whichever node is the leader when the load \
             phase starts"
        );
    }
    note!("  with {}", settings.described());
}

/// The progress of a sweep.
fn line(swept: &SweepSummary) -> String {
    let SweepSummary { invalid, unknown, ran, wall_s, .. } = swept;
    format!("{invalid} invalid, {unknown} unknown, {} runs/min", per_minute(*ran, *wall_s))
}

fn per_minute(number: u64, wall_s: f64) -> String {
    count((number as f64 / wall_s.max(1e-9) * 60.0) as u64)
}

fn print(tests: &SimTests, swept: &SweepSummary, json: bool) -> anyhow::Result<()> {
    let mut out = stdout();
    if json {
        return print_json(swept);
    }
    let SweepSummary { ran, valid, unknown, invalid, wall_s, virtual_s, messages, .. } = swept;
    let verdict = swept.verdict();
    let seeds = many(*ran, "seed");
    write!(out, "{verdict}: {seeds}, {valid} valid, {unknown} unknown, {invalid} invalid")?;
    if swept.coverage.thin > 0 {
        write!(out, ", {} thin", swept.coverage.thin)?;
    }
    writeln!(out)?;
    writeln!(
        out,
        "{wall_s:.1} s for {} s of virtual time; {} runs/min, {} messages/s",
        count(*virtual_s as u64),
        per_minute(*ran, *wall_s),
        count((*messages as f64 / wall_s) as u64)
    )?;
    crate::commands::note_if_unoptimised();
    if swept.failures.is_empty() {
        write!(out, "{}", crate::streams::wrapped(&batch::describe_coverage(&swept.coverage)))?;
    } else {
        for gap in &swept.gaps {
            writeln!(out, "incomplete: {gap}")?;
        }
    }
    if swept.interrupted && swept.gaps.is_empty() {
        match swept.seeds[1].saturating_sub(swept.seeds[0]) - ran {
            0 => writeln!(out, "interrupted")?,
            left => writeln!(out, "interrupted: {} not run", many(left, "seed"))?,
        }
    }
    for (what, list) in [("invalid", &swept.failures), ("unknown", &swept.unknowns)] {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for (seed, checker, why) in list {
            let count = counts.entry(checker).or_default();
            *count += 1;
            if *count > LISTED {
                continue;
            }
            writeln!(out, "  seed {seed} {what}: {checker}: {why}")?;
            writeln!(out, "    with {}", tests.test(*seed).described())?;
        }
        for (checker, total) in counts.into_iter().filter(|(_, total)| *total > LISTED) {
            writeln!(
                out,
                "  and {} more {what} according to {checker}; use --json to list them all",
                count((total - LISTED) as u64)
            )?;
        }
    }
    // A finding ends its run, so much is not reached then.
    if !swept.failures.is_empty() { Ok(()) } else { print_missing(&swept.assertions, &mut out) }
}

/// Prints which coverage points in the code of the nodes no run reached. Bugs hide there.
fn print_missing(assertions: &Assertions, out: &mut impl Write) -> anyhow::Result<()> {
    let missing = assertions.missing().count();
    let total = assertions.iter().len();
    if missing > 0 {
        writeln!(out, "{missing} of {} were not reached:", many(total, "coverage point"))?;
    }
    for (message, what) in assertions.missing() {
        writeln!(out, "  {what}: {message}")?;
    }
    Ok(())
}
