//! `ordalia results diff`: shows how two runs differ.

use std::io::Write;
use std::path::Path;

use ordalia::results::RunDiff;

use crate::args::DiffArgs;
use crate::exit::Outcome;
use crate::streams::{print_json, stdout};

/// Prints how two runs differ.
pub fn diff(results: &Path, args: &DiffArgs) -> Outcome {
    let differences = RunDiff::new(results, &args.first, &args.second, true)?;
    let mut out = stdout();
    if args.json {
        print_json(&differences)?;
        return Ok(None);
    }
    let [first, second] = &differences.runs;
    writeln!(out, "first   {first}\nsecond  {second}")?;
    for (what, rows) in differences.tables() {
        writeln!(out, "{what}:{}", if rows.is_empty() { " none" } else { "" })?;
        for [what, first, second] in &rows {
            writeln!(out, "  {what:26} {first:>22} {second:>22}")?;
        }
    }
    Ok(None)
}
