//! `ordalia compare`: compares sides under the same faults and operations.

use std::io::Write;

use ordalia::Catalog;
use ordalia::comparison::{Directory, Sides, stored};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::{many, one_line};
use ordalia_store::metrics::comparison::{Comparison, Conditions, Row, Unit};
use ordalia_store::metrics::curves::Curves;
use ordalia_store::metrics::statistics::Difference;

use crate::args::CompareArgs;
use crate::commands::table::table;
use crate::commands::{interrupt, shard};
use crate::exit::Outcome;
use crate::streams::{print_json, stdout};
use crate::view::View;

/// Runs and compares the sides, or compares stored runs, and prints the result.
pub fn compare(catalog: &Catalog, args: &CompareArgs) -> Outcome {
    let results = &args.output.results;
    let display = args.output.display;
    let (comparison, directory) = if args.runs.is_empty() {
        let plan = args.plan(catalog);
        let warm_up = args.warm_up;
        let environment = args.environment.unwrap_or_default();
        let sides = Sides { catalog, sides: &args.sides, plan, warm_up, environment, results };
        // Before any thread: a side may need a user namespace, which only a single thread can enter.
        sides.prepare();
        let interrupted = interrupt::flag("comparing the runs so far")?;
        if let Some(own) = args.shard {
            shard::check_count(own.count(), sides.plan.seeds.len(), "seed")?;
            let assignment = shard::assignment(own, results)?;
            let published =
                sides.run_shard(&assignment, &View::new("compare", display.plain), &interrupted)?;
            shard::print(own, published.verdict(), &published, "seed")?;
            return Ok(Some(published.verdict()));
        }
        if let Some(by) = &args.by {
            let (curves, directory) = sides.curves(
                by,
                args.trade_off.clone(),
                &View::new("compare", display.plain),
                &interrupted,
            )?;
            print(&curves, &curves_text(&curves), &directory, display.json)?;
            return Ok(Some(curves.verdict));
        }
        sides.compare(&View::new("compare", display.plain), &interrupted)?
    } else {
        stored(catalog, &args.runs, results)?
    };
    conclude(&comparison, &directory, display.json)
}

/// Prints a comparison, and returns its verdict.
pub fn conclude(comparison: &Comparison, directory: &Directory, json: bool) -> Outcome {
    print(comparison, &text(comparison), directory, json)?;
    Ok(Some(comparison.verdict))
}

/// Prints the content of `compare.json`, or a table.
fn print(
    comparison: &impl serde::Serialize,
    text: &str,
    directory: &Directory,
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
fn curves_text(all: &Curves) -> String {
    let valid = all.runs.iter().filter(|run| run.verdict == Verdict::Valid).count();
    let mut text = format!("verdict     {}: {valid} of {} valid\n", all.verdict, many(all.runs.len(), "run"));
    for run in all.runs.iter().filter(|run| run.verdict != Verdict::Valid && !run.directory.is_empty()) {
        let side = &all.sides[run.side];
        let why = one_line(&run.why);
        text += &format!(
            "  {side}, {} {}, seed {} is {}: {why}\n",
            all.setting, run.value, run.seed, run.verdict
        );
    }
    text.extend(all.notes.iter().map(|note| format!("note        {}\n", one_line(note))));
    let numbers: Vec<usize> = (1..=all.values.len()).collect();
    for curve in &all.curves {
        text += &format!("\n{} ({})\n{}", curve.title, curve.metric, table(all.table(curve), &numbers));
    }
    text + "\n"
}

/// The verdict, the sides, and a table of the metrics.
fn text(comparison: &Comparison) -> String {
    let mut lines = vec![verdict(comparison), conditions(&comparison.conditions)];
    for (at, side) in comparison.sides.iter().enumerate() {
        let why = if side.why.is_empty() { String::new() } else { format!(": {}", one_line(&side.why)) };
        let counts = format!("{} valid, {} unknown, {} invalid", side.valid, side.unknown, side.invalid);
        lines.push(format!("side {}      {} is {} ({counts}){why}", at + 1, side.name, side.verdict));
    }
    lines.extend(comparison.notes.iter().map(|note| format!("note        {}", one_line(note))));
    let numbers: Vec<usize> = (0..comparison.sides.len()).map(|side| (2 * side).max(1)).collect();
    let others = (2..=comparison.sides.len())
        .flat_map(|side| [format!("side {side}"), "(difference per seed)".to_owned()]);
    let heads = ["median".to_owned(), "side 1".to_owned()].into_iter().chain(others).collect();
    lines.join("\n") + "\n\n" + &table([heads].into_iter().chain(comparison.rows.iter().map(cells)), &numbers)
}

/// What all sides had in common. The throughput cannot exceed the rate that the clients offer.
fn conditions(conditions: &Conditions) -> String {
    let mode = if conditions.simulated { "simulated" } else { "real processes" };
    let nodes = many(conditions.nodes, "node");
    let clients = many(conditions.concurrency, "client");
    let rate = match conditions.rate {
        Some(rate) => format!("{rate} operations per second"),
        None => "as much as they can".to_owned(),
    };
    format!("test        {}, {mode}, {nodes}, {clients} that offer {rate}", conditions.workload)
}

/// The verdict, and the sides that caused it.
fn verdict(comparison: &Comparison) -> String {
    let worst = comparison.verdict;
    let names = comparison.sides.iter().filter(|side| side.verdict == worst).map(|side| side.name.as_str());
    let names: Vec<&str> = names.collect();
    match worst {
        Verdict::Valid => "verdict     valid: all runs of all sides are valid".to_owned(),
        _ if names.is_empty() => format!("verdict     {worst}: the comparison is not complete"),
        _ => format!("verdict     {worst}: {}", names.join(", ")),
    }
}

/// A row: the median of the first side, then the median and the difference of each other side.
fn cells(row: &Row) -> Vec<String> {
    let median = |at: usize| {
        let median = row.sides.get(at).and_then(|side| side.median);
        median.map_or("–".to_owned(), |median| row.unit.text(median))
    };
    let others = row.differences.iter().enumerate();
    let others = others.flat_map(|(at, difference)| [median(at + 1), difference_text(row.unit, difference)]);
    [row.title.to_string(), median(0)].into_iter().chain(others).collect()
}

/// A difference with its interval, or why there is none.
fn difference_text(unit: Unit, difference: &Difference) -> String {
    let Some((median, interval)) = difference.median_difference.zip(difference.interval) else {
        return String::new();
    };
    if difference.why_not.is_some() {
        return "(too few pairs)".to_owned();
    }
    if !difference.significant {
        return "(not significant)".to_owned();
    }
    format!("({}; {} to {})", unit.signed(median), unit.signed(interval.low), unit.signed(interval.high))
}
