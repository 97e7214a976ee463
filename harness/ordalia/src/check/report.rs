//! `--html FILE` for a test of Jepsen or Maelstrom, and for checkers without a page of their own: the whole report.

use crate::check::Source;
use std::io::Write;
use std::path::{Path, PathBuf};

use crate::Catalog;
use ordalia_checker::{History, TestVerdict};
use ordalia_report::{HistoryReport, Reporter};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::jepsen::Test;
use super::model::LINEARIZABLE;
use super::proof::written;
use crate::check::Check;

/// Returns the path of the linearization timeline that accompanies a report: `run.timeline.html` for
/// `run.html`.
pub fn timeline(report: &Path) -> PathBuf {
    report.with_extension("timeline.html")
}

/// The address of a file for a page in the same directory.
pub fn address(file: &Path) -> String {
    utf8_percent_encode(&file.file_name().unwrap_or_default().to_string_lossy(), NON_ALPHANUMERIC).to_string()
}

/// Writes the report if `--html` was passed. The verdict identifies events as the input file does.
///
/// # Errors
/// Fails if the page cannot be rendered or written.
pub fn write(
    catalog: &Catalog,
    check: &Check,
    test: Option<&Test>,
    mut history: History,
    source: &Source,
    verdict: &TestVerdict,
) -> anyhow::Result<()> {
    let Some(path) = &check.html else { return Ok(()) };
    for operation in &mut history.operations {
        operation.invoke_index = source.numbering.number(operation.invoke_index);
        operation.complete_index = operation.complete_index.map(|index| source.numbering.number(index));
    }
    history.operations.sort_by_key(|operation| operation.invoke_index);
    let mut verdict = verdict.clone();
    let mut notices = vec![format!("the history was read from {}", check.file.display())];
    notices.extend(source.notices.iter().cloned().chain(source.numbering.describe_times()));
    notices.extend(begin_at_zero(&mut history, &mut verdict));
    let title = test.map_or_else(|| check.file.display().to_string(), |test| test.title.clone());
    let timeline = verdict.checkers.contains_key(LINEARIZABLE).then(|| address(&timeline(path)));
    let promises = catalog.checkers().map(|info| (info.name, info.about)).chain(ordalia_checker::CHECKERS);
    let promises = promises.chain([("availability", "as many operations succeed as the test requires")]);
    let reporter = Reporter { promises: promises.collect(), ..Reporter::default() };
    let report = HistoryReport {
        title: &title,
        history,
        verdict,
        notices: &notices,
        timeline: timeline.as_deref(),
        lacks_times: source.numbering.lacks_times,
    };
    let page = report.render(&reporter)?;
    written(path, |out| out.write_all(page.as_bytes()))?;
    check.note(&format!("wrote the report to {}", path.display()));
    Ok(())
}

/// Plots begin at time 0. So times that count from a distant origin, such as 1970, are moved. Returns a notice if they were.
fn begin_at_zero(history: &mut History, verdict: &mut TestVerdict) -> Option<String> {
    let first = history.events.first()?.time;
    let last = history.events.last()?.time;
    if first / 10 <= last.saturating_sub(first) {
        return None;
    }
    let events = history.events.iter_mut();
    let operations = history.operations.iter_mut();
    let findings = verdict.checkers.values_mut().flat_map(|judgement| &mut judgement.findings);
    let intervals = findings.filter_map(|finding| finding.facts.interval.as_mut());
    for time in events
        .map(|event| &mut event.time)
        .chain(
            operations
                .flat_map(|one| {
                    [Some(&mut one.invoked_ns), one.completed_ns.as_mut(), one.intended_ns.as_mut()]
                })
                .flatten(),
        )
        .chain(intervals.flat_map(|interval| [&mut interval.start_ns, &mut interval.end_ns]))
    {
        *time = time.saturating_sub(first);
    }
    Some(format!("times in the plots are relative to the first event, at {first}"))
}
