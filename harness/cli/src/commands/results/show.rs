//! `ordalia results show`: shows one run.

use std::io::Write;
use std::path::Path;

use ordalia::results::{bytes_of, named, references};
use ordalia::run::info_of;
use ordalia_history::verdict::text::{bytes, one_line};
use ordalia_store::metrics::metrics_of;
use ordalia_store::record::{RunDirectory, read_json};
use serde_json::{Value, json};

use crate::args::ShowArgs;
use crate::exit::Outcome;
use crate::streams::{print_json, stdout, wrapped};

/// Shows one run.
pub fn show(catalog: &ordalia::Catalog, results: &Path, args: &ShowArgs) -> Outcome {
    let run = named(results, &args.run)?;
    let directory = RunDirectory::open(&run.root)?;
    let info = info_of(&directory)?;
    let mut out = stdout();
    if args.json {
        let verdict: Option<Value> = read_json(&directory.verdict(), "a verdict").ok();
        let metrics = metrics_of(&directory).ok();
        let whole = json!({"run": run.name, "settings": info, "verdict": verdict, "metrics": metrics});
        print_json(&whole)?;
        return Ok(None);
    }
    write!(out, "{}", wrapped(&catalog.reporter(&directory).summary(&directory)))?;
    writeln!(out, "directory: {} ({})", directory.root().display(), bytes(bytes_of(directory.root())))?;
    writeln!(out, "started: {}", one_line(&info.started))?;
    if let Some(by) = references(results)?.get(&run.name) {
        writeln!(out, "used by: {by}")?;
    }
    writeln!(out, "to reproduce: {}", one_line(&info.command))?;
    Ok(None)
}
