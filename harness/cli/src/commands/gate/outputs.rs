//! Prints and writes what the gate found.

use std::fs;
use std::io::Write;
use std::path::Path;

use anyhow::Context;
use ordalia_campaign::gate::{GateReport, annotations, junit, markdown};

use crate::commands::batch::{Outputs, write_file};
use crate::streams::stdout;

/// Prints the summary, and writes the requested files.
pub fn print(found: GateReport, outputs: &Outputs) -> anyhow::Result<()> {
    let results = &outputs.results;
    let args = &outputs.gate;
    let found = &GateReport {
        results: args.results_url.clone().unwrap_or_else(|| results.display().to_string()),
        ..found
    };
    let summary = markdown::markdown(found);
    let mut out = stdout();
    // A terminal cannot fold.
    write!(
        out,
        "{}",
        summary.replace("<details><summary>", "").replace("</summary>", ":").replace("\n</details>\n", "")
    )?;
    if let Some(path) = &args.markdown {
        // A link in a file begins at the directory of that file.
        let results = std::path::absolute(results)?;
        let file = std::path::absolute(path)?;
        let relative = match file.parent() {
            Some(directory) if args.results_url.is_none() => pathdiff::diff_paths(results, directory),
            _ => None,
        };
        let results =
            relative.map_or(found.results.clone(), |path| Path::new(".").join(path).display().to_string());
        write_file(path, &markdown::markdown(&GateReport { results, ..found.clone() }))?;
    }
    outputs.write_junit(|| junit::test_cases(found))?;
    if args.github {
        for line in annotations::annotations(found) {
            writeln!(out, "{line}")?;
        }
        if let Some(path) = std::env::var_os("GITHUB_STEP_SUMMARY") {
            append(Path::new(&path), &summary)?;
        }
    }
    Ok(())
}

#[expect(clippy::disallowed_methods, reason = "the user chose this path")]
fn append(path: &Path, text: &str) -> anyhow::Result<()> {
    let file = fs::OpenOptions::new().append(true).create(true).open(path);
    file.and_then(|mut file| file.write_all(text.as_bytes()))
        .with_context(|| format!("cannot write {}", path.display()))
}
