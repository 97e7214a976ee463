//! `ordalia mutants`: counts the seeds until planted bugs are found.

use std::io::Write;

use ordalia::Catalog;
use ordalia::mutants::{Found, Mutant, Row, Search};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::{count, many};
use ordalia_store::plan::Mode;

use crate::args::MutantsArgs;
use crate::commands::table::table;
use crate::exit::Outcome;
use crate::streams::{print_json, stdout};
use crate::view::{Tally, View};

/// Searches for every bug.
pub fn mutants(catalog: &Catalog, args: &MutantsArgs) -> Outcome {
    let mutants = Mutant::all(catalog, args.target.as_deref(), &args.bugs)?;
    let search = Search {
        catalog,
        plan: args.test.plan(Mode::Sim),
        seeds: args.seeds,
        rounds: args.rounds,
        sample: args.sample,
        jobs: args.jobs.or(None),
        shrink: args.shrink,
        keep: args.keep.clone(),
    };
    // Without threads there is no live view to close.
    let _ = super::interrupt::on_interrupt("no result", super::interrupt::exit);
    let view = View::new("mutants", args.display.plain);
    let total = mutants.len() as u64 * args.rounds;
    let mut rows: Vec<Row> = Vec::new();
    for mutant in mutants {
        let done = rows.len() as u64 * args.rounds;
        rows.push(search.find(&mutant, &|round| {
            view.count(Tally { now: mutant.name(), ..Tally::new(done + round, total, "round") })
        })?);
    }
    drop(view);
    print(&rows, args.display.json)?;
    super::note_if_unoptimised();
    let missed = rows.iter().any(|row| row.rounds.iter().any(Option::is_none));
    Ok(Some(if missed { Verdict::Invalid } else { Verdict::Valid }))
}

fn print(rows: &[Row], json: bool) -> anyhow::Result<()> {
    let mut out = stdout();
    if json {
        return print_json(rows);
    }
    let header = ["bug", "seeds", "median", "seconds", "found", "by"].map(ToOwned::to_owned);
    write!(out, "{}", table([header].into_iter().chain(rows.iter().map(cells)), &[2, 3]))?;
    for row in rows {
        for telling in &row.telling {
            writeln!(out, "{}: found with {telling}", row.bug)?;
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
fn cells(row: &Row) -> [String; 6] {
    let found: Vec<&Found> = row.rounds.iter().flatten().collect();
    let text =
        |found: &Option<Found>| found.as_ref().map_or("–".to_owned(), |found| found.seeds.to_string());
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
