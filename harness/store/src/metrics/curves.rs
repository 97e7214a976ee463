//! Curves: how the metrics of several sides change with one setting, such as the number of nodes.

use ordalia_history::verdict::{Metric, MetricDirection, MetricUnit, Verdict};
use serde::Serialize;

use crate::metrics::comparison::{ComparisonInput, METRICS, MetricSummary, why};

/// The general metrics to plot after the workload's metrics.
const GENERAL: [&str; 6] =
    ["ok_per_s", "p50_us", "p99_us", "unavailable_ms", "recovery_start_ms", "messages_per_op"];

/// A comparison over the values of a setting: its `compare.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct MetricCurves {
    /// The version of the [format](crate::format::COMPARISON).
    pub version: u32,
    /// The time of the comparison, RFC 3339 in UTC.
    pub made: String,
    /// The command that reproduces the comparison.
    pub command: String,
    /// The worst verdict for any combination of side and value. Evidence is pooled across each combination's
    /// runs.
    pub verdict: Verdict,
    /// The name of the workload.
    pub workload: String,
    /// Whether the runs were simulated.
    pub simulated: bool,
    /// The setting: `nodes`, or an option of targets.
    pub setting: String,
    /// The values of the setting that is varied, in ascending order.
    pub values: Vec<u64>,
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

/// One metric of all sides.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Curve {
    /// The name of the metric.
    pub metric: String,
    /// The title of the metric in tables and plots.
    pub title: String,
    /// The unit of the metric's values.
    pub unit: MetricUnit,
    /// Whether higher or lower values of the metric are better.
    pub better: MetricDirection,
    /// One line for each side, in their order.
    pub lines: Vec<MetricSeries>,
}

/// One metric of one side.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct MetricSeries {
    /// The summary of the runs with each value of the setting.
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

/// One run of one side, with one value of the setting.
#[derive(Clone, Debug, PartialEq, Serialize, serde::Deserialize)]
pub struct CurveRun {
    /// The position of the run's side in the list of sides.
    pub side: usize,
    /// The value of the setting.
    pub value: u64,
    /// The seed of the run.
    pub seed: u64,
    /// The verdict on the run.
    pub verdict: Verdict,
    /// Whether the run is unknown only because it has too little evidence alone.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_thin: bool,
    /// Why the run is not valid. Empty if it is valid.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub why: String,
    /// The run directory, relative to the directory containing `compare.json`. Empty if the run was not
    /// stored.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub directory: String,
    /// The metrics of the run.
    pub metrics: Vec<Metric>,
}

impl CurveRun {
    /// Creates the record of a run that used this value of the setting.
    pub fn new(value: u64, entry: ComparisonInput, is_thin: bool) -> Self {
        let why = why(&entry.verdict);
        let ComparisonInput { side, info, verdict, metrics, directory, .. } = entry;
        let general = METRICS.iter().filter(|info| GENERAL.contains(&info.name)).filter_map(|info| {
            Some(Metric {
                better: info.better,
                ..Metric::cost(info.name, info.title, info.unit, (info.of)(&metrics)?)
            })
        });
        let metrics = verdict.metrics.into_iter().chain(general).collect();
        Self { side, value, seed: info.seed, verdict: verdict.valid, is_thin, why, directory, metrics }
    }

    /// Returns true if this run prevents a valid verdict regardless of the other runs.
    pub fn is_problem(&self) -> bool {
        self.verdict != Verdict::Valid && !self.is_thin
    }
}

impl MetricCurves {
    /// Computes the curves from the runs. `theory` is called with a side's index and a metric name.
    pub fn summarize(&mut self, theory: impl Fn(usize, &str) -> Option<TheoreticalCurve>) {
        for Metric { name, title, unit, better, .. } in self.runs.iter().flat_map(|run| &run.metrics) {
            if self.curve(name).is_none() {
                let line =
                    |side| MetricSeries { measured: self.measured(side, name), theory: theory(side, name) };
                let lines = (0..self.sides.len()).map(line).collect();
                self.curves.push(Curve {
                    metric: name.clone(),
                    title: title.clone(),
                    unit: *unit,
                    better: *better,
                    lines,
                });
            }
        }
        self.curves.sort_by_key(|curve| GENERAL.contains(&curve.metric.as_str()));
    }

    /// Returns a metric's curve, if any run measured it.
    pub fn curve(&self, metric: &str) -> Option<&Curve> {
        self.curves.iter().find(|curve| curve.metric == metric)
    }

    /// Formats a curve as a table, with the setting's values as the header and one row per side and per
    /// theoretical prediction.
    pub fn table(&self, curve: &Curve) -> Vec<Vec<String>> {
        let row = |name: String, cells: Vec<String>| [vec![name], cells].concat();
        let text = |value: Option<f64>| value.map_or("–".to_owned(), |value| curve.unit.text(value));
        let mut rows = vec![row(self.setting.clone(), self.values.iter().map(u64::to_string).collect())];
        for (name, line) in self.sides.iter().zip(&curve.lines) {
            rows.push(row(name.clone(), line.measured.iter().map(|middle| text(middle.median)).collect()));
            if let Some(TheoreticalCurve { formula, values }) = &line.theory {
                rows.push(row(
                    format!("· theory: {formula}"),
                    values.iter().map(|value| text(Some(*value))).collect(),
                ));
            }
        }
        rows
    }

    fn measured(&self, side: usize, name: &str) -> Vec<MetricSummary> {
        let at = |value: &u64| {
            let runs = self.runs.iter().filter(|run| run.side == side && run.value == *value);
            let metrics = runs.flat_map(|run| &run.metrics).filter(|metric| metric.name == name);
            MetricSummary::new(metrics.map(|metric| metric.value))
        };
        self.values.iter().map(at).collect()
    }
}
