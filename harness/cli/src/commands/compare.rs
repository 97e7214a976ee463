//! `ordalia compare`: compares sides under the same faults and operations.

use std::io::Write;

use ordalia::comparison::{
    ComparisonDirectory, ComparisonRequest, ComparisonSettings, MergedComparison, stored,
};
use ordalia::{Catalog, Error};
use ordalia_campaign::junit::TestCase;
use ordalia_campaign::shard::Shards;
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::{many, one_line};
use ordalia_store::metrics::comparison::{Comparison, MetricRow, SharedSettings};
use ordalia_store::metrics::curves::MetricCurves;
use ordalia_store::plan::Setting;

use crate::args::CompareArgs;
use crate::commands::batch::{self, BatchSize, Outputs, Submitter, print_note};
use crate::commands::interrupt;
use crate::commands::run::show_calibration;
use crate::commands::table::table;
use crate::exit::Outcome;
use crate::streams::{note, print_json, stdout, wrapped};
use crate::view::{View, waiting};

/// Runs and compares the sides, or compares stored runs, and prints the result.
pub fn compare(catalog: &Catalog, args: &CompareArgs) -> Outcome {
    args.check_engine()?;
    let outputs = Outputs::new(&args.batch, &args.output);
    if !args.runs.is_empty() {
        let (comparison, directory) = stored(catalog, &args.runs, &outputs.results)?;
        return conclude(&comparison, &directory, &outputs);
    }

    let limits = &args.batch.limits;
    let mut sides = ComparisonRequest {
        catalog,
        sides: &args.sides,
        plan: args.plan(),
        warm_up: args.warm_up,
        allows_hazards: args.yes,
        environment: args.environment.unwrap_or_default(),
        results: &outputs.results,
        jobs: limits.jobs_or(if args.plan().is_simulated() { None } else { Some(1) }),
        deadline: limits.deadline(),
        is_sequential: args.seeds.is_none() && limits.deadline().is_some(),
        fresh: limits.fresh && args.batch.is_local(),
        is_unchanged: limits.resume,
    };
    // Before any thread: a side may need a user namespace, which only a single thread can enter.
    sides.prepare();
    if args.by.is_none() {
        sides.check_sides()?;
    }
    // All sides use the first side's default workload.
    if let Some(mut first) = args.sides.first().and_then(|side| sides.plan.with_target(side).ok()) {
        if let Some(by) = args.by.as_ref().filter(|by| Setting::find(&by.setting).is_some()) {
            // An invalid value is reported when its step is planned.
            let _ = first.set(&by.setting, &by.values[0].to_string());
        }
        catalog.check_used(&first, false)?;
    }

    let size = BatchSize { count: sides.plan.seeds.len(), unit: "seed" };
    let assignment = batch::assignment(&args.batch, &outputs, size)?;
    let is_sharded = assignment.is_some() || args.batch.on.is_some();
    if is_sharded {
        sides.calibrate(None, &tokio::sync::watch::Sender::new(false).subscribe())?;
    }
    if let (None, Some(on)) = (&assignment, args.batch.on) {
        let define = |shards| sides.definition(shards);
        let submitter = Submitter::new(catalog, &args.batch, &outputs, size, &define);
        return Submitter { has_job_for_each_cpu: args.plan().is_simulated(), ..submitter }.submit(on);
    }

    let interrupted =
        interrupt::flag("comparing the runs so far; to continue, rerun the command with --resume")?;
    let view = View::new("compare", outputs.plain);
    if let Some(assignment) = &assignment {
        let published = sides.run_shard(assignment, &view, &interrupted)?;
        drop(view);
        return batch::conclude_shard(assignment, &published, "seed");
    }
    match sides.calibrate(Some(&view), &interrupted) {
        Err(Error::Calibration(invalid)) => {
            drop(view);
            let mut case = TestCase::new("calibration", 0.0);
            case.add_problem(Verdict::Invalid, "a calibration is invalid", &invalid.to_string());
            outputs.write_junit(|| vec![case])?;
            return show_calibration(catalog, &invalid, outputs.json);
        }
        calibrated => calibrated?,
    }
    if let Some(by) = &args.by {
        let (curves, directory) = sides.curves(by, args.trade_off.clone(), &view, &interrupted)?;
        drop(view);
        print(&curves, &curves_text(&curves), &directory, outputs.json)?;
        outputs.write_junit(|| curve_cases(&curves))?;
        return Ok(Some(curves.verdict));
    }
    let (comparison, directory) = sides.compare(&view, &interrupted)?;
    drop(view);
    conclude(&comparison, &directory, &outputs)
}

/// Merges the shards of a comparison, and prints the result.
pub fn merge(
    catalog: &Catalog,
    shards: &Shards,
    settings: &ComparisonSettings,
    outputs: &Outputs,
) -> Outcome {
    let merged = waiting("merging", || {
        ordalia::comparison::merge(catalog, shards, settings, &outputs.results, &print_note)
    })?;
    let (verdict, gaps) = match merged {
        MergedComparison::Compared(comparison, directory) => {
            return conclude(&comparison, &directory, outputs);
        }
        MergedComparison::Nothing { verdict, gaps } => (verdict, gaps),
    };
    for gap in &gaps {
        note!("incomplete: {gap}");
    }
    if outputs.json {
        print_json(&serde_json::json!({ "verdict": verdict, "gaps": gaps }))?;
    } else {
        writeln!(stdout(), "verdict     {verdict}: there are no runs to compare")?;
    }
    outputs.write_junit(|| with_whole(Vec::new(), verdict))?;
    Ok(Some(verdict))
}

/// Prints a comparison, and returns its verdict.
fn conclude(comparison: &Comparison, directory: &ComparisonDirectory, outputs: &Outputs) -> Outcome {
    print(comparison, &text(comparison), directory, outputs.json)?;
    outputs.write_junit(|| side_cases(comparison))?;
    Ok(Some(comparison.verdict))
}

/// A test case for each side.
fn side_cases(comparison: &Comparison) -> Vec<TestCase> {
    let mut cases = Vec::new();
    for side in &comparison.sides {
        let mut case = TestCase::new(&side.name, 0.0);
        if side.verdict != Verdict::Valid {
            case.add_problem(side.verdict, &format!("a run is {}", side.verdict), &side.why);
        }
        cases.push(case);
    }
    with_whole(cases, comparison.verdict)
}

/// A test case for each side of curves.
fn curve_cases(curves: &MetricCurves) -> Vec<TestCase> {
    let mut cases: Vec<TestCase> = curves.sides.iter().map(|name| TestCase::new(name, 0.0)).collect();
    for run in curves.runs.iter().filter(|run| run.is_problem()) {
        let title = format!("{} {}, seed {} is {}", curves.setting, run.value, run.seed, run.verdict);
        cases[run.side].add_problem(run.verdict, &title, &run.why);
    }
    with_whole(cases, curves.verdict)
}

/// Adds a test case for the whole comparison if its verdict is worse than every side's.
fn with_whole(mut cases: Vec<TestCase>, verdict: Verdict) -> Vec<TestCase> {
    if verdict != Verdict::Valid && cases.iter().all(|case| case.verdict < verdict) {
        let mut whole = TestCase::new("comparison", 0.0);
        whole.add_problem(verdict, "the comparison is incomplete", "some runs or their evidence are missing");
        cases.push(whole);
    }
    cases
}

/// Prints the content of `compare.json`, or a table.
fn print(
    comparison: &impl serde::Serialize,
    text: &str,
    directory: &ComparisonDirectory,
    json: bool,
) -> anyhow::Result<()> {
    let mut out = stdout();
    if json {
        return print_json(comparison);
    }
    write!(out, "{text}")?;
    writeln!(out, "json        {}", directory.json().display())?;
    Ok(writeln!(out, "report      {}", directory.page().display())?)
}

/// The verdict, the stored runs that are not valid, and a table for each metric.
fn curves_text(curves: &MetricCurves) -> String {
    let valid = curves.runs.iter().filter(|run| run.verdict == Verdict::Valid).count();
    let mut text =
        format!("verdict     {}: {valid} of {} valid\n", curves.verdict, many(curves.runs.len(), "run"));
    for run in curves.runs.iter().filter(|run| run.is_problem() && !run.directory.is_empty()) {
        let side = &curves.sides[run.side];
        let why = one_line(&run.why);
        text += &format!(
            "  {side}, {} {}, seed {} is {}: {why}\n",
            curves.setting, run.value, run.seed, run.verdict
        );
    }
    text.extend(curves.notes.iter().map(|note| format!("note        {}\n", one_line(note))));
    let numbers: Vec<usize> = (1..=curves.values.len()).collect();
    for curve in &curves.curves {
        text += &format!("\n{} ({})\n{}", curve.title, curve.metric, table(curves.table(curve), &numbers));
    }
    text + "\n"
}

/// The conclusion, a table of the headline metrics, and the conditions.
fn text(comparison: &Comparison) -> String {
    let mut heads = vec!["median".to_owned()];
    heads.extend(comparison.sides.iter().map(|side| side.name.clone()));
    let table = table([heads].into_iter().chain(comparison.headlines().map(cells)), &[]);

    let mut lines = Vec::new();
    for side in comparison.sides.iter().filter(|side| !side.why.is_empty()) {
        lines.push(format!("{:12}{}: {}", side.verdict.to_string(), side.name, one_line(&side.why)));
    }
    lines.push(conditions(&comparison.conditions));
    lines.extend(comparison.notes.iter().map(|note| format!("note        {}", one_line(note))));
    if !comparison.undecided().is_empty() {
        lines.push(
            "hint        pass a longer --budget without --seeds to add seeds until these metrics are \
             conclusive"
                .to_owned(),
        );
    }
    let [conclusion, details] =
        [&comparison.conclusion, &lines].map(|lines| wrapped(&(lines.join("\n") + "\n")));
    format!("{conclusion}\n{table}\n{details}")
}

/// What all sides had in common. The throughput cannot exceed the rate that the clients offer.
fn conditions(conditions: &SharedSettings) -> String {
    let mode = if conditions.simulated { "simulated" } else { "real processes" };
    let nodes = many(conditions.nodes, "node");
    let clients = many(conditions.concurrency, "client");
    let rate = match conditions.rate {
        Some(rate) => format!("{rate} operations per second"),
        None => "as much load as they can".to_owned(),
    };
    format!("test        {}, {mode}, {nodes}, {clients} offering {rate}", conditions.workload)
}

/// The title of a metric, and each side's median with its difference from the first side.
fn cells(row: &MetricRow) -> Vec<String> {
    let mut cells = vec![row.title.clone()];
    for (position, side) in row.sides.iter().enumerate() {
        let median = side.median.map_or("–".to_owned(), |median| row.unit.text(median));
        let difference =
            position.checked_sub(1).and_then(|other| row.differences.get(other)?.summary(row.unit));
        cells.push(median + &difference.map(|difference| format!(" ({difference})")).unwrap_or_default());
    }
    cells
}
