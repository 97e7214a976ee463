//! `ordalia results gc`: compresses stored runs and removes old valid ones.
//!
//! Runs that are not valid, that have no verdict, or that a campaign, comparison or baseline refers to are kept.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;

use ordalia::Error;
use ordalia::results::{StoredRun, bytes_of, references, remove, repair_links, results_directory, runs};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::{bytes, many};
use ordalia_store::record::{RecordError, RunDirectory};

use crate::args::GcArgs;
use crate::exit::Outcome;
use crate::streams::stdout;

/// What is to be done with the stored runs.
#[derive(Default)]
struct GcPlan<'a> {
    compress: Vec<&'a StoredRun>,
    remove: Vec<&'a StoredRun>,
    /// The number of runs that are old enough but are kept, by the reason.
    kept: BTreeMap<&'static str, u64>,
}

/// Compresses and removes stored runs, or prints what would be done.
pub fn gc(results: &Path, args: &GcArgs) -> Outcome {
    let results = &results_directory(results)?;
    let stored_runs = runs(results)?;
    let plan = plan(results, &stored_runs, args)?;
    let mut out = stdout();
    if args.yes {
        let saved = compress(&plan)?;
        writeln!(out, "compressed {} (saved {})", many(plan.compress.len(), "run"), bytes(saved))?;
        let why = why(args);
        let mut freed = 0;
        for run in &plan.remove {
            let command = run.info().map(|info| info.command);
            freed += remove(results, &run.name, run.verdict(), command, &why)?;
        }
        repair_links(results)?;
        writeln!(out, "removed {} ({})", many(plan.remove.len(), "run"), bytes(freed))?;
    } else {
        for run in &plan.remove {
            writeln!(out, "would remove {} ({})", run.name, bytes(bytes_of(&run.root)))?;
        }
        let plain = plan.compress.iter().map(|run| bytes_plain(run)).sum();
        writeln!(out, "would compress {} ({})", many(plan.compress.len(), "run"), bytes(plain))?;
        writeln!(out, "would remove {}; add --yes to proceed", many(plan.remove.len(), "run"))?;
    }
    for (reason, count) in &plan.kept {
        writeln!(out, "kept {}: {reason}", many(*count, "run"))?;
    }
    Ok(None)
}

/// The flags of this command, which `removed.jsonl` records as the reason.
fn why(args: &GcArgs) -> String {
    let age = args.older_than.map(|age| format!(" --older-than {}", ordalia_store::plan::span::text(age)));
    let keep = args.keep.map(|keep| format!(" --keep {keep}"));
    format!("gc{}{}", age.unwrap_or_default(), keep.unwrap_or_default())
}

fn plan<'a>(results: &Path, stored_runs: &'a [StoredRun], args: &GcArgs) -> Result<GcPlan<'a>, Error> {
    let cutoff = args.older_than.map(ordalia_store::record::time_stamp_before);
    let fresh = ordalia_store::record::time_stamp_before(args.min_age);
    let removing = args.older_than.is_some() || args.keep.is_some();
    let references = references(results)?;
    let mut seen: BTreeMap<&str, usize> = BTreeMap::new();
    let mut plan = GcPlan::default();
    for run in stored_runs.iter().filter(|run| run.stamp < fresh) {
        // The newest run comes first, so this is the number of newer runs of the same test.
        let newer = seen.entry(&run.test).or_default();
        let old = cutoff.as_ref().is_none_or(|cutoff| run.stamp < *cutoff);
        let beyond = args.keep.is_none_or(|keep| *newer >= keep);
        *newer += 1;
        if matches!(RunDirectory::open(&run.root), Err(RecordError::Version(_))) {
            *plan.kept.entry("stored by a newer version of Ordalia").or_default() += 1;
            continue;
        }
        let kept = if removing && old && beyond { why_kept(run, &references) } else { Some("") };
        match kept {
            None => plan.remove.push(run),
            Some(reason) => {
                if !reason.is_empty() {
                    *plan.kept.entry(reason).or_default() += 1;
                }
                if bytes_plain(run) > 0 && run.verdict().is_some() {
                    plan.compress.push(run);
                }
            }
        }
    }
    Ok(plan)
}

/// Why a run is kept although it is old enough.
fn why_kept(run: &StoredRun, references: &BTreeMap<String, String>) -> Option<&'static str> {
    if references.contains_key(&run.name) {
        return Some("used by a campaign, comparison or baseline");
    }
    match run.verdict() {
        Some(Verdict::Valid) => None,
        Some(_) => Some("not valid"),
        None => Some("no verdict"),
    }
}

/// The bytes of the files that could be compressed.
fn bytes_plain(run: &StoredRun) -> u64 {
    let files = ["history.jsonl", "trace.jsonl"];
    files.iter().filter_map(|file| run.file(file).bytes()).sum()
}

/// Compresses the runs, and returns the saved bytes.
fn compress(plan: &GcPlan<'_>) -> Result<u64, Error> {
    let mut saved = 0;
    for run in &plan.compress {
        let done = RunDirectory::open(&run.root)?.compress()?;
        saved += done.before.saturating_sub(done.after);
    }
    Ok(saved)
}
