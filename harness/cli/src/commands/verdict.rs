//! Prints verdicts as JSON.

use std::io::Write;

use ordalia_checker::TestVerdict;

use crate::streams::stdout;

/// Prints the verdict in the format of `verdict.json`.
pub fn print_json(verdict: &TestVerdict) -> anyhow::Result<()> {
    let mut out = stdout();
    serde_json::to_writer_pretty(&mut out, verdict)?;
    Ok(writeln!(out)?)
}
