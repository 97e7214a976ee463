//! `ordalia results show`: shows one run.

use std::io::Write;
use std::path::Path;

use ordalia_history::verdict::text::{bytes, one_line};
use ordalia_store::metrics::figures_of;
use ordalia_store::record::{RunFolder, read_json};
use serde_json::{Value, json};

use crate::args::ShowArgs;
use crate::exit::Outcome;
use crate::store::{bytes_of, named, references};
use crate::streams::{stdout, wrapped};
use crate::test::info_of;

/// Shows one run.
pub fn show(catalog: &crate::Catalog, results: &Path, args: &ShowArgs) -> Outcome {
    let run = named(results, &args.run)?;
    let folder = RunFolder::open(&run.root)?;
    let info = info_of(&folder)?;
    let mut out = stdout();
    if args.json {
        let verdict: Option<Value> = read_json(&folder.verdict(), "a verdict").ok();
        let figures = figures_of(&folder).ok();
        let whole = json!({"run": run.name, "settings": info, "verdict": verdict, "figures": figures});
        serde_json::to_writer_pretty(&mut out, &whole)?;
        writeln!(out)?;
        return Ok(None);
    }
    write!(out, "{}", wrapped(&catalog.reporter(&folder).summary(&folder)))?;
    writeln!(out, "folder: {} ({})", folder.root().display(), bytes(bytes_of(folder.root())))?;
    writeln!(out, "started: {}", one_line(&info.started))?;
    if let Some(by) = references(results)?.get(&run.name) {
        writeln!(out, "used by: {by}")?;
    }
    writeln!(out, "to repeat: {}", one_line(&info.command))?;
    Ok(None)
}
