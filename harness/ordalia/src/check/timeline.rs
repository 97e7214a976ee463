//! `--html FILE`: writes a page that shows the history and its first violation.

use std::path::Path;

use anyhow::Context;
use ordalia_checker::linearizable::{LinearizabilityAnalysis, LinearizabilityChecker};
use ordalia_checker::{Budget, History};
use ordalia_history::{EventNumbering, fault_windows};
use ordalia_report::LinearizationPage;

/// Writes the page to `path`. `back` is the address of the report that it belongs to, if there is one.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn write(
    (path, back): (&Path, Option<&str>),
    history_file: &Path,
    checker: &dyn LinearizabilityChecker,
    history: &History,
    numbering: &EventNumbering,
    analysis: &LinearizabilityAnalysis,
    hints: &[String],
) -> anyhow::Result<()> {
    let mut visualization = checker.visualize(history, analysis);
    if let Some(failed) = analysis.first_failure(history)
        && let Some(shrunk) = checker.shrink(history, failed, &Budget::default())
    {
        visualization.mark(&shrunk);
    }
    let title = history_file.file_name().unwrap_or(history_file.as_os_str()).to_string_lossy().into_owned();
    let page = LinearizationPage {
        title: &title,
        visualization: &visualization,
        operations: &history.operations,
        faults: &fault_windows(&history.events),
        clients: None,
        numbering: Some(numbering),
        back,
        hints,
    };
    std::fs::write(path, page.render()).with_context(|| format!("cannot write {}", path.display()))
}
