//! Curves: how the metrics of several sides change with one or two settings, such as the number of nodes.

use std::fmt;

use ordalia_history::verdict::{Metric, Verdict};
use serde::Serialize;

use crate::metrics::{MetricKind, MetricSummary};
use crate::record::Commit;

/// A comparison over the values of one or two settings: its `compare.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct MetricCurves {
    /// The version of the [format](crate::format::COMPARISON).
    pub version: u32,
    /// The time of the comparison, RFC 3339 in UTC.
    pub made: String,
    /// The command that reproduces the comparison.
    pub command: String,
    /// The commit of the first side's system.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commit: Option<Commit>,
    /// The worst verdict for any combination of side and values. Evidence is pooled across each combination's runs.
    pub verdict: Verdict,
    /// The name of the workload.
    pub workload: String,
    /// Whether the runs were simulated.
    pub simulated: bool,
    /// The setting on the horizontal axis, with its values.
    #[serde(flatten)]
    pub axis: Axis,
    /// The second setting, each value of which has its own lines.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub second: Option<Axis>,
    /// The names of the sides.
    pub sides: Vec<String>,
    /// Two metrics to plot against each other, horizontal axis first.
    pub trade_off: Option<[String; 2]>,
    /// One curve for each metric.
    pub curves: Vec<Curve>,
    /// All runs.
    pub runs: Vec<CurveRun>,
    /// Notes for the reader.
    pub notes: Vec<String>,
}

/// A setting that is varied.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Axis {
    /// The name of a test setting or of a target option.
    pub setting: String,
    /// The values of the setting. Numbers are in ascending order.
    pub values: Vec<AxisValue>,
    /// The positions of the sides that lack the option, and so run unchanged.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lacking_sides: Vec<usize>,
}

/// One value of a varied setting.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum AxisValue {
    /// A plain number.
    Number(serde_json::Number),
    /// Any other value, such as `kill` or `500ms`.
    Text(String),
}

impl fmt::Display for AxisValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Text(text) => text.fmt(f),
        }
    }
}

impl AxisValue {
    /// Returns the value if it is a number.
    pub fn number(&self) -> Option<f64> {
        match self {
            Self::Number(number) => number.as_f64(),
            Self::Text(_) => None,
        }
    }
}

/// One metric of all sides.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Curve {
    /// The metric.
    #[serde(flatten)]
    pub kind: MetricKind,
    /// One line for each side, in their order. With a second setting, these lines repeat for each of its values.
    pub lines: Vec<MetricSeries>,
}

/// One metric of one side.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct MetricSeries {
    /// The position of the side.
    pub side: usize,
    /// The value of the second setting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub second: Option<AxisValue>,
    /// The summary of the runs with each value of the first setting.
    pub measured: Vec<MetricSummary>,
    /// What theory predicts for this line; `None` if there is no prediction.
    pub theory: Option<TheoreticalCurve>,
}

/// What theory predicts for a line.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct TheoreticalCurve {
    /// The formula of the prediction, as text.
    pub formula: String,
    /// The result of the formula for each value of the setting.
    pub values: Vec<f64>,
}

/// One run of one side, with one value of each setting.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct CurveRun {
    /// The position of the run's side in the list of sides.
    pub side: usize,
    /// The value of the first setting.
    pub value: AxisValue,
    /// The value of the second setting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub second: Option<AxisValue>,
    /// The seed of the run.
    pub seed: u64,
    /// The verdict on the run.
    pub verdict: Verdict,
    /// Whether the run is unknown only because it has too little evidence alone.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_thin: bool,
    /// Why the run is not valid. Empty if it is valid.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub why: String,
    /// The run directory, relative to the directory containing `compare.json`. Empty if the run was not
    /// stored.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub directory: String,
    /// The metrics of the run.
    pub metrics: Vec<Metric>,
}

impl CurveRun {
    /// Returns true if this run prevents a valid verdict regardless of the other runs.
    pub fn is_problem(&self) -> bool {
        self.verdict != Verdict::Valid && !self.is_thin
    }
}

impl MetricCurves {
    /// Returns a metric's curve, if any run measured it.
    pub fn curve(&self, metric: &str) -> Option<&Curve> {
        self.curves.iter().find(|curve| curve.kind.metric == metric)
    }

    /// Returns the curves that summaries show: those of the workload, the headlines, and the effects of faults.
    pub fn main_curves(&self) -> impl Iterator<Item = &Curve> {
        self.curves.iter().filter(|Curve { kind, .. }| {
            kind.is_headline
                || kind.is_of_workload()
                || ["unavailable_ms", "recovery_start_ms"].contains(&&*kind.metric)
        })
    }

    /// Returns a side's name, marked with the varied options that it lacks.
    pub fn side_label(&self, side: usize) -> String {
        let axes =
            [&self.axis].into_iter().chain(&self.second).filter(|axis| axis.lacking_sides.contains(&side));
        axes.fold(self.sides[side].clone(), |label, axis| format!("{label} (has no {})", axis.setting))
    }

    /// Names the value of the second setting, as in `nodes 5`.
    pub fn second_label(&self, value: Option<&AxisValue>) -> Option<String> {
        Some(format!("{} {}", self.second.as_ref()?.setting, value?))
    }

    /// Names the values of a run, as in `rate 100, nodes 5`.
    pub fn point_label(&self, run: &CurveRun) -> String {
        let second = self.second_label(run.second.as_ref()).map(|label| format!(", {label}"));
        format!("{} {}{}", self.axis.setting, run.value, second.unwrap_or_default())
    }

    /// Formats a curve's medians as a table, with the first setting's values as the header and one row per line and per
    /// theoretical prediction.
    pub fn table(&self, curve: &Curve) -> Vec<Vec<String>> {
        let row = |name: String, cells: Vec<String>| [vec![name], cells].concat();
        let text = |value: Option<f64>| value.map_or("–".to_owned(), |value| curve.kind.unit.text(value));
        let values = self.axis.values.iter().map(AxisValue::to_string);
        let mut rows = vec![row(self.axis.setting.clone(), values.collect())];
        for line in &curve.lines {
            let second = self.second_label(line.second.as_ref()).map(|label| format!("{label}: "));
            let name = second.unwrap_or_default() + &self.side_label(line.side);
            rows.push(row(name, line.measured.iter().map(|middle| text(middle.median)).collect()));
            if let Some(TheoreticalCurve { formula, values }) = &line.theory {
                rows.push(row(
                    format!("· theory: {formula}"),
                    values.iter().map(|value| text(Some(*value))).collect(),
                ));
            }
        }
        rows
    }
}
