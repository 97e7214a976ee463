//! `ordalia compare`: compares sides under the same faults and operations.

use std::io::Write;

use ordalia::comparison::{
    Compared, ComparisonRequest, ComparisonSettings, MergedComparison, stored, with_whole,
};
use ordalia::{Catalog, Error};
use ordalia_campaign::batch::TimeBudget;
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
        return conclude(&stored(catalog, &args.runs, &outputs.results)?, &outputs);
    }

    let limits = &args.batch.limits;
    let mut sides = ComparisonRequest {
        catalog,
        sides: &args.sides,
        plan: args.plan(),
        by: &args.by,
        warm_up: args.warm_up,
        allows_hazards: args.yes,
        environment: args.environment.unwrap_or_default(),
        results: &outputs.results,
        jobs: limits.jobs_or(if args.plan().is_simulated() { None } else { Some(1) }),
        budget: TimeBudget::new(limits.budget),
        is_sequential: args.is_sequential(),
        fresh: limits.fresh && args.batch.is_local(),
        is_unchanged: limits.resume,
    };
    // Before any thread: a side may need a user namespace, which only a single thread can enter.
    sides.prepare();
    if args.by.is_empty() {
        sides.check_sides()?;
    }
    // All sides use the first side's default workload.
    if let Some(mut first) = args.sides.first().and_then(|side| sides.plan.with_target(side).ok()) {
        for by in args.by.iter().filter(|by| Setting::find(&by.setting).is_some()) {
            // An invalid value is reported when the runs are planned.
            let _ = first.set(&by.setting, &by.values[0].to_string().replace('+', ","));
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
        return batch::conclude_shard(assignment, &published, "run");
    }
    match sides.calibrate(Some(&view), &interrupted) {
        Err(Error::Calibration(invalid)) => {
            drop(view);
            let mut case = TestCase::new("calibration", 0.0);
            case.add_problem(invalid.verdict.valid, invalid.headline(), &invalid.to_string());
            outputs.write_junit(|| vec![case])?;
            return show_calibration(catalog, &invalid, outputs.json);
        }
        calibrated => calibrated?,
    }
    if !args.by.is_empty() {
        let compared = sides.curves(args.trade_off.clone(), &view, &interrupted)?;
        drop(view);
        print(&compared, &curves_text(&compared.summary), &outputs)?;
        return Ok(Some(compared.summary.verdict));
    }
    let compared = sides.compare(&view, &interrupted)?;
    drop(view);
    conclude(&compared, &outputs)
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
        MergedComparison::Compared(compared) => return conclude(&compared, outputs),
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
fn conclude(compared: &Compared<Comparison>, outputs: &Outputs) -> Outcome {
    print(compared, &text(&compared.summary), outputs)?;
    Ok(Some(compared.summary.verdict))
}

/// Prints the content of `compare.json`, or the text, and writes the JUnit report.
fn print(compared: &Compared<impl serde::Serialize>, text: &str, outputs: &Outputs) -> anyhow::Result<()> {
    let Compared { summary, test_cases, directory } = compared;
    outputs.write_junit(|| test_cases.clone())?;
    if outputs.json {
        return print_json(summary);
    }
    let mut out = stdout();
    write!(out, "{text}")?;
    writeln!(out, "csv         {}", directory.root().join("runs.csv").display())?;
    writeln!(out, "figures     {}", directory.root().join("figures").display())?;
    writeln!(out, "json        {}", directory.json().display())?;
    Ok(writeln!(out, "report      {}", directory.page().display())?)
}

/// The verdict, the stored runs that are not valid, and a table for each main metric.
fn curves_text(curves: &MetricCurves) -> String {
    let valid = curves.runs.iter().filter(|run| run.verdict == Verdict::Valid).count();
    let mut text =
        format!("verdict     {}: {valid} of {} valid\n", curves.verdict, many(curves.runs.len(), "run"));
    for run in curves.runs.iter().filter(|run| run.is_problem() && !run.directory.is_empty()) {
        let side = &curves.sides[run.side];
        let why = one_line(&run.why);
        text +=
            &format!("  {side}, {}, seed {} is {}: {why}\n", curves.point_label(run), run.seed, run.verdict);
    }
    text.extend(curves.notes.iter().map(|note| format!("note        {}\n", one_line(note))));
    let numbers: Vec<usize> = (1..=curves.axis.values.len()).collect();
    for curve in curves.main_curves() {
        text += &format!(
            "\n{} ({})\n{}",
            curve.kind.title,
            curve.kind.metric,
            table(curves.table(curve), &numbers)
        );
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
