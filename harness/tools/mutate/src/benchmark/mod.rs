//! The detection benchmark, which measures the CPU time until a client observes each handwritten bug.
//!
//! The bugs are compiled as mutants, so a single build contains all of them and the product contains none.

mod bugs;
mod patch;
mod table;

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, ensure};
use rayon::ThreadPoolBuilder;
use rayon::iter::{IndexedParallelIterator, IntoParallelRefIterator, ParallelIterator};

use self::bugs::Bug;
pub use self::bugs::Half;
use self::table::Row;
use crate::args::Args;
use crate::compile::build_all;
use crate::progress::say;
use crate::sweep::SweepRunner;

/// The directory of the bugs, from that of the workspace.
const DIRECTORY: &str = "harness/tools/mutate/benchmark";

/// Measures the selected bugs and reports the results. Returns `false` if a directed test misses its bug or
/// too few bugs are found.
///
/// # Errors
/// Fails if a bug cannot be read or built, or if the program cannot be started.
pub fn run(args: &Args) -> anyhow::Result<bool> {
    let bugs = bugs::read(Path::new(DIRECTORY))?;
    let chosen = choose(args, &bugs)?;
    let sources = patch::sources(Path::new("."), &bugs)?;
    let program = build_all(&args.directory, &Vec::from_iter(&sources))?;

    let limit = Duration::from_secs(args.cpu_time);
    let pool = ThreadPoolBuilder::new().num_threads(args.jobs.into()).build()?;
    let measure = |&(number, bug)| {
        let hunter = SweepRunner::for_thread(&program, args);
        let row = measure(&hunter, number, bug, limit)?;
        say(&row.line());
        anyhow::Ok(row)
    };
    // The times of the bugs differ widely, so each is a job of its own.
    let rows: Vec<Row<'_>> =
        pool.install(|| chosen.par_iter().with_max_len(1).map(measure).collect::<anyhow::Result<_>>())?;

    let tables = table::tables(&rows, limit);
    match &args.page {
        Some(page) => fs::write(page, &tables).with_context(|| format!("cannot write {}", page.display()))?,
        None => say(&tables),
    }

    let mut are_all_harmful = true;
    for Row { bug, directed, .. } in &rows {
        if directed.is_none() {
            say(&format!("the directed test for {} found nothing; expected: {}", bug.name, bug.harm));
            are_all_harmful = false;
        }
    }
    let found = rows.iter().filter(|row| row.blind.is_some()).count();
    say(&format!("blind sweeps found {found} of {} bugs", rows.len()));
    Ok(are_all_harmful && 100 * found >= usize::from(args.at_least) * rows.len())
}

/// The bugs that the arguments ask for, each with the number of its mutant.
fn choose<'a>(args: &Args, bugs: &'a [Bug]) -> anyhow::Result<Vec<(u32, &'a Bug)>> {
    for name in &args.bug {
        ensure!(
            bugs.iter().any(|bug| bug.name == *name),
            "--bug: expected a bug defined in {DIRECTORY}, found {name}"
        );
    }
    let mut chosen = Vec::new();
    for (number, bug) in (1..).zip(bugs) {
        let is_in_half = args.half.is_none_or(|half| half == bug.half);
        let is_named = args.bug.is_empty() || args.bug.contains(&bug.name);
        if is_in_half && is_named {
            chosen.push((number, bug));
        }
    }
    Ok(chosen)
}

/// Runs the directed test and the blind sweep of a bug. In both, only what clients see counts.
fn measure<'a>(
    hunter: &SweepRunner<'_>,
    number: u32,
    bug: &'a Bug,
    limit: Duration,
) -> anyhow::Result<Row<'a>> {
    let blind_sweep = format!("{} --no-invariants", bug.sweep);
    let directed_sweep = format!("{blind_sweep} {}", bug.directed);
    let directed = hunter.detect(number, &directed_sweep, limit)?;
    let blind = hunter.detect(number, &blind_sweep, limit)?;
    Ok(Row { bug, directed, blind })
}
