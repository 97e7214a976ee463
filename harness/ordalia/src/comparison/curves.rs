//! Derives curves from the rows of an experiment with varied settings.

use std::collections::BTreeMap;

use ordalia_campaign::Row;
use ordalia_checker::Verdict;
use ordalia_history::verdict::Metric;
use ordalia_report::RunTable;
use ordalia_runner::Observer;
use ordalia_store::metrics::curves::{Curve, CurveRun, MetricCurves, MetricSeries, TheoreticalCurve};
use ordalia_store::metrics::{MetricKind, MetricSummary};
use ordalia_store::plan::unknown;
use ordalia_store::record::{Commit, time_text};
use tokio::sync::watch;

use super::experiment::{Experiment, Point};
use super::judged::{Judged, JudgedCell};
use super::source::Measured;
use super::{Compared, ComparisonDirectory, ComparisonRequest};
use crate::Error;

impl ComparisonRequest<'_> {
    /// Compares the sides at each value of the [varied settings](Self::by). `trade_off` specifies two metrics to plot against
    /// each other. For simulations, only the first invalid and the first unknown run are stored per side.
    ///
    /// # Errors
    /// Fails for the same reasons as [`ComparisonRequest::compare`], or if a value is invalid.
    ///
    /// # Panics
    /// Panics if no setting is varied.
    pub fn curves(
        &self,
        trade_off: Option<[String; 2]>,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Compared<MetricCurves>, Error> {
        let experiment = Experiment::new(self, 1)?;
        let directory = ComparisonDirectory::create(self.results)?;
        let seeds = self.plan.seeds.range().unwrap_or_default();
        let Measured { rows, is_complete, journal, .. } =
            self.measure(&experiment, seeds, &directory, observer, interrupted)?;
        let cells = experiment.cells();
        let table = RunTable { cells: &cells, rows: &rows };
        let judged = Judged::new(&table, if is_complete { Verdict::Valid } else { Verdict::Unknown });

        let mut notes = [experiment.notes.clone(), judged.notes.clone()].concat();
        for cell in judged
            .cells
            .iter()
            .filter(|cell| !cell.rows.is_empty() && cell.pooled.verdict() == Verdict::Unknown)
        {
            notes.extend(cell.pooled.unmet.iter().map(|unmet| format!("{}: {unmet}.", cell.name)));
        }
        if !is_complete {
            notes.push(
                "The comparison was interrupted or ran out of time, so the curves include only the seeds that ran with every \
                 value."
                    .to_owned(),
            );
        }
        let mut command = self.command();
        command.flag_if("--trade-off", trade_off.as_ref().map(|metrics| metrics.join(",")));
        let kinds = MetricKind::all(rows.iter().filter_map(|row| row.metrics.as_deref()));
        let first_plan = &experiment.plans()[0];
        let summary = MetricCurves {
            version: ordalia_store::format::COMPARISON.current,
            made: time_text(),
            command: command.to_string(),
            commit: Commit::of(first_plan),
            verdict: judged.verdict,
            workload: first_plan.workload.clone().unwrap_or_default(),
            simulated: self.plan.is_simulated(),
            axis: experiment.axes[0].clone(),
            second: experiment.axes.get(1).cloned(),
            sides: experiment.names.clone(),
            trade_off,
            curves: curves(&experiment, &judged.cells, &kinds),
            runs: self.curve_runs(&experiment, &judged.cells, &kinds, &directory),
            notes,
        };
        directory.write_curves(&summary, &table)?;
        directory.point_latest(self.results)?;
        if !*interrupted.borrow() {
            journal.remove()?;
        }
        check_trade_off(&summary, &directory)?;
        Ok(Compared { summary, test_cases: judged.test_cases(), directory })
    }

    fn curve_runs(
        &self,
        experiment: &Experiment,
        cells: &[JudgedCell<'_>],
        kinds: &[MetricKind],
        directory: &ComparisonDirectory,
    ) -> Vec<CurveRun> {
        let metric = |kind: &MetricKind, row: &Row| {
            let value = kind.of(row.metrics.as_deref()?)?;
            Some(Metric {
                name: kind.metric.clone(),
                title: kind.title.clone(),
                unit: kind.unit,
                better: kind.better,
                value,
            })
        };
        let mut runs = Vec::new();
        for (point, of_point) in experiment.points.iter().zip(cells.chunks(experiment.names.len())) {
            let start = runs.len();
            for (side, cell) in of_point.iter().enumerate() {
                runs.extend(cell.rows.iter().map(|row| {
                    CurveRun {
                        side,
                        value: point.values[0].clone(),
                        second: point.values.get(1).cloned(),
                        seed: row.seed,
                        verdict: row.verdict,
                        is_thin: row.is_thin(),
                        why: row.why().unwrap_or_default(),
                        directory: row
                            .directory
                            .as_ref()
                            .map(|run| directory.relative(&self.results.join(run)))
                            .unwrap_or_default(),
                        metrics: kinds.iter().filter_map(|kind| metric(kind, row)).collect(),
                    }
                }));
            }
            runs[start..].sort_by_key(|run| run.seed);
        }
        runs
    }
}

/// Returns a curve for each metric that a run has. A seed that some values lack is left out, because its faults would shift only
/// a part of the curve.
fn curves(experiment: &Experiment, cells: &[JudgedCell<'_>], kinds: &[MetricKind]) -> Vec<Curve> {
    let mut runs_by_seed = BTreeMap::<u64, usize>::new();
    for row in cells.iter().flat_map(|cell| &cell.rows) {
        *runs_by_seed.entry(row.seed).or_default() += 1;
    }
    let sides = experiment.names.len();
    let seconds = experiment.axes.get(1).map_or(1, |axis| axis.values.len());
    let line = |kind: &MetricKind, second: usize, side: usize| {
        let points = (second..experiment.points.len()).step_by(seconds);
        let summarize = |point: usize| {
            // The runs that finished are those with the mildest faults, so they do not represent the cell either.
            let mut metrics =
                cells[point * sides + side].rows.iter().filter_map(|row| row.metrics.as_deref());
            if metrics.any(|metrics| metrics.stopped_early) {
                return MetricSummary::default();
            }
            let rows =
                cells[point * sides + side].rows.iter().filter(|row| runs_by_seed[&row.seed] == cells.len());
            kind.summarize(rows.filter_map(|row| row.metrics.as_deref()))
        };
        MetricSeries {
            side,
            second: experiment.points[second].values.get(1).cloned(),
            measured: points.clone().map(summarize).collect(),
            theory: predicted(experiment, points.map(|point| &experiment.points[point]), side, &kind.metric),
        }
    };
    let curve = |kind: &MetricKind| {
        let lines = (0..seconds * sides).map(|position| line(kind, position / sides, position % sides));
        Curve { kind: kind.clone(), lines: lines.collect() }
    };
    let is_measured =
        |curve: &Curve| curve.lines.iter().flat_map(|line| &line.measured).any(|summary| summary.runs > 0);
    kinds.iter().map(curve).filter(is_measured).collect()
}

/// What theory predicts for a metric of a side, if it does so for all of these points.
fn predicted<'a>(
    experiment: &Experiment,
    points: impl Iterator<Item = &'a Point>,
    side: usize,
    metric: &str,
) -> Option<TheoreticalCurve> {
    let at = |point: &Point| {
        let theories = point.sides[side].theory(experiment.groups[point.group].conditions.plan.nodes?);
        theories.into_iter().find(|theory| theory.metric == metric && theory.value.is_finite())
    };
    let theories: Vec<_> = points.map(at).collect::<Option<_>>()?;
    Some(TheoreticalCurve {
        formula: theories.first()?.formula.to_owned(),
        values: theories.iter().map(|theory| theory.value).collect(),
    })
}

/// Checks that the metrics of a trade-off exist, which is known only after the runs.
fn check_trade_off(curves: &MetricCurves, directory: &ComparisonDirectory) -> Result<(), Error> {
    let missing = curves.trade_off.iter().flatten().find(|name| curves.curve(name).is_none());
    let Some(name) = missing.filter(|_| !curves.curves.is_empty()) else { return Ok(()) };
    let why = unknown("metric", name, curves.curves.iter().map(|curve| curve.kind.metric.as_str()));
    Err(Error::usage(format!("--trade-off: {why}; the other plots are in {}", directory.page().display())))
}
