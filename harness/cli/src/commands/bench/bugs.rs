//! `ordalia bench bugs`: counts the seeds until planted bugs are found.

use std::io::Write;

use ordalia::Catalog;
use ordalia::campaign::Campaign;
use ordalia::planted_bugs::{BugDetection, DetectionBenchmark, DetectionSummary, PlantedBug};
use ordalia_history::verdict::text::{count, many};
use ordalia_store::plan::Engine;

use crate::args::BenchBugsArgs;
use crate::commands::batch::Outputs;
use crate::commands::campaign;
use crate::commands::table::table;
use crate::exit::Outcome;
use crate::streams::{print_json, stdout};
use crate::view::waiting;

/// Searches for every bug. The verdict is valid if each round has found each bug.
pub fn bench(catalog: &Catalog, args: &BenchBugsArgs) -> Outcome {
    let measurement = DetectionBenchmark {
        catalog,
        bugs: PlantedBug::all(catalog, args.target.as_deref(), &args.bugs)?,
        plan: args.test.plan().with_engine(Engine::Sim),
        seeds: args.seeds.clone(),
        rounds: args.rounds,
        sample: args.sample,
        jobs: args.batch.limits.jobs_or(None),
        shrink: args.shrink.then_some(args.shrink_time),
        keep: args.keep.clone(),
    };
    let plan = measurement.campaign()?;
    let outputs = Outputs::new(&args.batch, &args.output);
    let campaign =
        Campaign { stores_simulated: false, ..campaign::new(catalog, &plan, &args.batch.limits, &outputs) };
    if !args.batch.is_local() {
        return campaign::distribute(campaign, &args.batch, &outputs, Vec::new());
    }

    let (_, summary) = campaign::run_here(&campaign, &outputs)?;
    let rows = waiting("sampling and shrinking", || measurement.rows(&summary))?;
    print(&rows, outputs.json)?;
    crate::commands::note_if_unoptimised();
    Ok(Some(summary.verdict))
}

fn print(rows: &[DetectionSummary], json: bool) -> anyhow::Result<()> {
    let mut out = stdout();
    if json {
        return print_json(rows);
    }
    let header = ["bug", "seeds", "median", "seconds", "found", "by"].map(ToOwned::to_owned);
    write!(out, "{}", table([header].into_iter().chain(rows.iter().map(cells)), &[2, 3]))?;
    for row in rows {
        for correlation in &row.correlations {
            writeln!(out, "{}: found with {correlation}", row.bug)?;
        }
    }
    for row in rows {
        let Some((faults, operations)) = row.shrunk.as_ref().zip(row.shrunk_operations) else { continue };
        writeln!(
            out,
            "{}: shrunk to {}, {}",
            row.bug,
            many(operations, "operation"),
            many(faults.len(), "fault")
        )?;
        for fault in faults {
            writeln!(out, "  {fault}")?;
        }
    }
    let found = rows.iter().filter(|row| row.rounds.iter().all(Option::is_some)).count();
    Ok(writeln!(out, "{} of {} found in every round", count(found as u64), many(rows.len(), "bug"))?)
}

/// One bug: the seeds that each round needed, their median, and how the first round found it.
fn cells(row: &DetectionSummary) -> [String; 6] {
    let found: Vec<&BugDetection> = row.rounds.iter().flatten().collect();
    let text = |found: &Option<BugDetection>| {
        found.as_ref().map_or("–".to_owned(), |found| found.seeds.to_string())
    };
    let seeds: Vec<String> = row.rounds.iter().map(text).collect();
    let by = found.first().map_or(String::new(), |found| {
        format!("{}: {} under {}", found.workload, found.checkers.join(", "), found.faults.join(", "))
    });
    [
        row.bug.clone(),
        seeds.join("/"),
        row.median_seeds.map_or("missed".to_owned(), |seeds| seeds.to_string()),
        row.median_seconds.map_or("–".to_owned(), |seconds| format!("{seconds:.2}")),
        format!("{}/{}", found.len(), row.rounds.len()),
        by,
    ]
}
