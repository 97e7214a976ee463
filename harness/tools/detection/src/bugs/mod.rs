//! Counts the seeds until each planted bug is found.

mod benchmark;
mod correlation;

use comfy_table::{Table, presets};
use ordalia::catalog::PlantedBug;
use ordalia::{Catalog, Error};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::{count, many};

use self::benchmark::{BugDetection, DetectionBenchmark, DetectionSummary};
use crate::args::BugsArgs;

/// Searches for every bug. The verdict is valid if each round has found each bug.
pub fn measure(catalog: &Catalog, args: &BugsArgs) -> Result<Verdict, Error> {
    let measurement = DetectionBenchmark {
        catalog,
        bugs: PlantedBug::all(catalog, args.target.as_deref(), &args.bugs)?,
        plan: args.plan()?,
        seeds: args.seeds.clone(),
        rounds: args.rounds,
        sample: args.sample,
        jobs: args.campaign.jobs(),
        shrink: args.shrink.then_some(args.shrink_time),
        keep: args.keep.clone(),
    };
    let summary = crate::campaign::run(catalog, &measurement.campaign()?, &args.campaign)?;
    let rows = measurement.rows(&summary)?;
    if args.json {
        println!("{}", serde_json::to_string_pretty(&rows)?);
    } else {
        print(&rows);
    }
    Ok(summary.verdict)
}

fn print(rows: &[DetectionSummary]) {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header(["bug", "seeds", "median", "seconds", "found", "by"]);
    println!("{}", table.add_rows(rows.iter().map(cells)).trim_fmt());
    for row in rows {
        for correlation in &row.correlations {
            println!("{}: found with {correlation}", row.bug);
        }
    }
    for row in rows {
        let Some((faults, operations)) = row.shrunk.as_ref().zip(row.shrunk_operations) else { continue };
        println!("{}: shrunk to {}, {}", row.bug, many(operations, "operation"), many(faults.len(), "fault"));
        for fault in faults {
            println!("  {fault}");
        }
    }
    let found = rows.iter().filter(|row| row.rounds.iter().all(Option::is_some)).count();
    println!("{} of {} found in every round", count(found as u64), many(rows.len(), "bug"));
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
