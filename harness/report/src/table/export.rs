//! Tidy CSV files: one observation per line, one variable per column, and an empty field for a missing value.

use maud::{Markup, html};
use ordalia_store::metrics::{MetricKind, PERCENTILES};
use ordalia_store::record::ConfinedPath;

use super::faults::executed;
use super::{RunTable, TableCell};
use crate::ReportError;

const RUN_COLUMNS: [&str; 4] = ["seed", "round", "verdict", "stopped_early"];
const DETAIL_COLUMNS: [&str; 3] = ["why", "directory", "reproduce"];
const SUMMARY_COLUMNS: [&str; 6] = ["metric", "runs", "median", "ci_low", "ci_high", "ci_level"];

impl RunTable<'_> {
    /// Writes the CSV files beside a page, and returns the links to them.
    pub(crate) fn export(&self, page: &ConfinedPath) -> Result<Markup, ReportError> {
        let kinds = MetricKind::all(self.rows.iter().filter_map(|row| row.metrics.as_deref()));
        let files = [
            ("runs.csv", self.runs(&kinds)),
            ("summary.csv", self.summaries(&kinds)),
            ("faults.csv", self.faults()),
        ];
        for (name, records) in &files {
            crate::error::write(&page.with_file_name(name), &csv(records))?;
        }
        Ok(
            html! { "Tables: " @for (position, (name, _)) in files.iter().enumerate() { @if position > 0 { ", " } a href=(name) { (name) } } "." },
        )
    }

    /// The names of all settings, in the order of their first occurrence.
    fn setting_names(&self) -> Vec<&str> {
        let mut names = Vec::new();
        for (name, _) in self.cells.iter().flat_map(|cell| &cell.settings) {
            if !names.contains(&name.as_str()) {
                names.push(name.as_str());
            }
        }
        names
    }

    /// The header for a cell with its settings, followed by `own` columns.
    fn header<'n>(&'n self, own: impl IntoIterator<Item = &'n str>) -> Vec<String> {
        ["cell"].into_iter().chain(self.setting_names()).chain(own).map(str::to_owned).collect()
    }

    fn runs(&self, kinds: &[MetricKind]) -> Vec<Vec<String>> {
        let names = self.setting_names();
        let percentiles = PERCENTILES.map(|percent| format!("percentile_{percent}_us"));
        let metrics = kinds.iter().map(|kind| &kind.metric).chain(&percentiles).map(String::as_str);
        let mut records = vec![self.header(RUN_COLUMNS.into_iter().chain(metrics).chain(DETAIL_COLUMNS))];
        for (cell, rows) in self.by_cell() {
            for row in rows {
                let metrics = row.metrics.as_deref();
                let stopped_early = metrics.is_some_and(|metrics| metrics.stopped_early);
                let percentile =
                    |index| metrics.filter(|_| !stopped_early)?.percentiles_us.get(index).copied();
                let mut record = fields(cell, &names);
                record.extend([
                    row.seed.to_string(),
                    row.round.to_string(),
                    row.verdict.to_string(),
                    stopped_early.to_string(),
                ]);
                record.extend(kinds.iter().map(|kind| number(metrics.and_then(|metrics| kind.of(metrics)))));
                record.extend((0..PERCENTILES.len()).map(|index| number(percentile(index))));
                record.extend([
                    row.why().unwrap_or_default(),
                    row.directory.clone().unwrap_or_default(),
                    row.reproduce.clone(),
                ]);
                records.push(record);
            }
        }
        records
    }

    fn summaries(&self, kinds: &[MetricKind]) -> Vec<Vec<String>> {
        let names = self.setting_names();
        let mut records = vec![self.header(SUMMARY_COLUMNS)];
        for (cell, rows) in self.by_cell() {
            for kind in kinds {
                let summary = kind.summarize(rows.iter().filter_map(|row| row.metrics.as_deref()));
                let Some((median, interval)) = summary.median.zip(summary.interval) else { continue };
                let mut record = fields(cell, &names);
                record.extend([kind.metric.clone(), summary.runs.to_string()]);
                record.extend(
                    [median, interval.low, interval.high, interval.level].map(|value| value.to_string()),
                );
                records.push(record);
            }
        }
        records
    }

    fn faults(&self) -> Vec<Vec<String>> {
        let mut records = vec![
            ["cell", "seed", "round", "fault", "kind", "label", "start_ms", "end_ms"]
                .map(str::to_owned)
                .into(),
        ];
        for row in self.by_cell().into_iter().flat_map(|(_, rows)| rows) {
            for (id, fault) in executed(row) {
                let mut record =
                    vec![row.cell.clone(), row.seed.to_string(), row.round.to_string(), id.to_string()];
                record.extend([
                    fault.kind.to_owned(),
                    fault.label.to_owned(),
                    fault.start_ms.to_string(),
                    number(fault.end_ms),
                ]);
                records.push(record);
            }
        }
        records
    }
}

/// A cell's name, and its value for each of these settings.
fn fields(cell: &TableCell, names: &[&str]) -> Vec<String> {
    let value =
        |name: &&str| cell.settings.iter().find(|(own, _)| own == name).map(|(_, value)| value.clone());
    [cell.name.clone()].into_iter().chain(names.iter().map(|name| value(name).unwrap_or_default())).collect()
}

fn number(value: Option<f64>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

/// Keeps a spreadsheet from evaluating a text as a formula, with the apostrophe that OWASP recommends against CSV injection.
fn as_text(field: &str) -> String {
    let is_formula = field.trim_start().starts_with(['=', '+', '-', '@']) || field.starts_with(['\t', '\r']);
    if is_formula && !field.parse().is_ok_and(f64::is_finite) {
        format!("'{field}")
    } else {
        field.to_owned()
    }
}

/// Formats records, the first of which is the header. A repeated column name gets underscores.
fn csv(records: &[Vec<String>]) -> String {
    let mut header: Vec<String> = Vec::new();
    for mut name in records[0].iter().cloned() {
        while header.contains(&name) {
            name.push('_');
        }
        header.push(name);
    }
    // Where a spreadsheet splits lines at semicolons, only quotes keep a formula from starting after one.
    let mut writer =
        csv::WriterBuilder::new().quote_style(csv::QuoteStyle::NonNumeric).from_writer(Vec::new());
    for record in [&header].into_iter().chain(&records[1..]) {
        writer
            .write_record(record.iter().map(|field| as_text(field)))
            .expect("all records have the same length");
    }
    String::from_utf8(writer.into_inner().expect("a vector accepts all bytes")).expect("the fields are text")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_no_formula_but_numbers_stay_numbers() {
        let records =
            [["a", "a", "b"], ["=1+1", "-5", " @x,\"y"]].map(|record| record.map(str::to_owned).to_vec());
        assert_eq!(csv(&records), "\"a\",\"a_\",\"b\"\n\"'=1+1\",-5,\"' @x,\"\"y\"\n");
    }
}
