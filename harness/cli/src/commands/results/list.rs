//! `ordalia results list`: lists the stored runs.

use std::io::Write;
use std::path::Path;

use ordalia::results::{RunListEntry, StoredRun, results_directory, runs};
use ordalia::run::read_info;
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::{count, many};

use crate::args::{ListResultsArgs, VerdictFilter};
use crate::commands::table::table;
use crate::exit::Outcome;
use crate::streams::{note, print_json, stdout};

/// The row of a run. If its settings cannot be read, a note says why.
fn row_or_note(run: &StoredRun) -> Option<RunListEntry> {
    let row = run.row();
    if row.is_none()
        && let Err(why) = read_info(&run.file("run.json"))
        && run.file("run.json").exists()
    {
        note!("ordalia: skipping {}: {why}", run.name);
    }
    row
}

/// Lists the stored runs, the newest first.
pub fn list(results: &Path, args: &ListResultsArgs) -> Outcome {
    let limit = if args.limit == 0 { usize::MAX } else { args.limit };
    let since = args.since.map(ordalia_store::record::time_stamp_before);
    let stored_runs = runs(&results_directory(results)?)?;
    let named = stored_runs.iter().filter(|run| name_matches(run, args, since.as_deref()));
    let rows =
        named.filter_map(row_or_note).filter(|row| args.verdict.is_none_or(|verdict| has(row, verdict)));
    let rows: Vec<RunListEntry> = rows.take(limit).collect();
    let mut out = stdout();
    if args.json {
        print_json(&rows)?;
        return Ok(None);
    }
    write!(out, "{}", table(rows.iter().map(line), &[4]))?;
    note!("{} of {}", count(rows.len() as u64), many(stored_runs.len(), "stored run"));
    Ok(None)
}

/// Applies the filters that need only the name of the directory.
fn name_matches(run: &StoredRun, args: &ListResultsArgs, since: Option<&str>) -> bool {
    let of_target =
        |target: &String| run.test.strip_prefix(target.as_str()).is_some_and(|rest| rest.starts_with('.'));
    args.target.as_ref().is_none_or(of_target) && since.is_none_or(|since| run.stamp.as_str() >= since)
}

fn has(row: &RunListEntry, verdict: VerdictFilter) -> bool {
    row.verdict
        == match verdict {
            VerdictFilter::Valid => Some(Verdict::Valid),
            VerdictFilter::Unknown => Some(Verdict::Unknown),
            VerdictFilter::Invalid => Some(Verdict::Invalid),
            VerdictFilter::Unjudged => None,
        }
}

fn line(row: &RunListEntry) -> [String; 6] {
    let verdict = row.verdict.map_or("–".to_owned(), |verdict| verdict.to_string());
    let early = row.ended_early.as_ref().map_or("", |_| "ended early");
    let nodes = many(row.nodes, "node");
    [verdict, row.run.clone(), row.target.clone(), row.workload.clone(), nodes, early.to_owned()]
}
