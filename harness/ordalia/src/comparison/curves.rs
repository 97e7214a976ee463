//! Repeats a comparison for each value of a setting.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use ordalia_campaign::pool;
use ordalia_checker::Verdict;
use ordalia_judge::{Coverage, CoveragePool};
use ordalia_runner::Observer;
use ordalia_store::metrics::comparison::ComparisonInput;
use ordalia_store::metrics::curves::{CurveRun, MetricCurves, TheoreticalCurve};
use ordalia_store::plan::unknown;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::conditions::Conditions;
use super::seeds::{FinishedSeed, Progress, Step};
use super::side::{self, Side};
use super::{ComparisonDirectory, ComparisonRequest, VariedSetting};
use crate::Error;

/// The settings of a test that a curve can vary.
const NUMERIC_SETTINGS: [&str; 5] = ["nodes", "concurrency", "rate", "keys", "value-size"];

/// A run of a curve with its evidence, which is pooled per side and value.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct MeasuredRun {
    run: CurveRun,
    coverage: Option<Coverage>,
}

impl MeasuredRun {
    fn new(value: u64, entry: ComparisonInput) -> Self {
        let coverage = Coverage::from_verdict(&entry.verdict);
        let is_thin = coverage.as_ref().is_some_and(|coverage| coverage.is_thin);
        Self { run: CurveRun::new(value, entry, is_thin), coverage }
    }
}

impl ComparisonRequest<'_> {
    /// Compares the sides for each value of a setting. `trade_off` specifies two metrics to plot against each
    /// other. For simulations, only the first invalid and the first unknown run are stored per side.
    ///
    /// # Errors
    /// Fails for the same reasons as [`ComparisonRequest::compare`], or if a value is invalid.
    pub fn curves(
        &self,
        by: &VariedSetting,
        trade_off: Option<[String; 2]>,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(MetricCurves, ComparisonDirectory), Error> {
        let (sides, notes) = side::sides(self, 1)?;
        let step = |value: &u64| self.step(&sides, &by.setting, *value, notes.clone());
        let steps: Vec<Step> = by.values.iter().map(step).collect::<Result<_, _>>()?;
        let curves = self.without_runs(by, trade_off, &sides, &steps);
        let mut measured = Vec::new();
        let directory = ComparisonDirectory::create(self.results)?;
        observer.note(&format!("the report is updated after each value: {}", directory.page().display()));
        let mut progress = self.open_progress(&sides, &steps[0].conditions, Some(by), observer)?;
        let seeds = self.plan.seeds.range().unwrap_or_default();
        for (step, &value) in steps.iter().zip(&by.values) {
            observer.note(&format!("{} {value}", by.setting));
            if self.plan.is_simulated() {
                self.add_simulated(step, &directory, &mut progress, interrupted, &mut measured)?;
            } else {
                let runs =
                    self.make_runs(step, seeds.clone(), &directory, &mut progress, observer, interrupted)?;
                for (entry, _) in runs.entries {
                    measured.push(MeasuredRun::new(value, entry));
                }
            }
            directory.write_curves(&summarized(curves.clone(), &measured, &steps, false))?;
        }
        measured.sort_by_key(|MeasuredRun { run, .. }| (run.value, run.seed, run.side));
        let planned = self.plan.seeds.len().saturating_mul((steps.len() * sides.len()) as u64);
        let is_complete = measured.len() as u64 == planned;
        let curves = summarized(curves, &measured, &steps, is_complete);
        progress.finish_unless(*interrupted.borrow())?;
        directory.write_curves(&curves)?;
        directory.point_latest(self.results)?;
        check_trade_off(&curves, &directory)?;
        Ok((curves, directory))
    }

    /// Checks the sides with one value. A side without such an option stays as it is.
    fn step(&self, sides: &[Side], setting: &str, value: u64, notes: Vec<String>) -> Result<Step, Error> {
        let has_option = |side: &Side| side.entry.info().options.iter().any(|option| option.name == setting);
        let mut plan = self.plan.clone();
        if setting == "nodes" && plan.nodes.is_some() {
            return Err(Error::usage("expected -n or --by nodes, not both"));
        } else if NUMERIC_SETTINGS.contains(&setting) {
            plan.set(setting, &value.to_string()).map_err(|why| Error::usage(format!("--by: {why}")))?;
        } else if !sides.iter().any(has_option) {
            let options = BTreeSet::from_iter(
                sides.iter().flat_map(|side| side.entry.info().options).map(|option| option.name),
            );
            let known = NUMERIC_SETTINGS.into_iter().chain(options.iter().map(String::as_str));
            return Err(Error::usage(unknown("--by setting", setting, known)));
        }
        let text = |side: &Side| {
            let words = side.plan(&plan).target_words();
            if has_option(side) { format!("{words} --{setting} {value}") } else { words }
        };
        let texts: Vec<String> = sides.iter().map(text).collect();
        let with_value = ComparisonRequest { sides: &texts, plan, ..*self };
        let (sides, _) = side::sides(&with_value, texts.len())?;
        let conditions = Conditions::new(self.catalog, &with_value.plan, &sides, notes)?;
        Ok(Step { value: Some(value), sides, conditions })
    }

    fn without_runs(
        &self,
        by: &VariedSetting,
        trade_off: Option<[String; 2]>,
        sides: &[Side],
        steps: &[Step],
    ) -> MetricCurves {
        let mut command = self.command();
        command.flag("--by", by);
        command.flag_if("--trade-off", trade_off.as_ref().map(|metrics| metrics.join(",")));
        let mut notes: Vec<String> = steps.iter().flat_map(|step| step.conditions.notes.clone()).collect();
        notes.sort();
        notes.dedup();
        MetricCurves {
            version: ordalia_store::format::COMPARISON.current,
            made: ordalia_store::record::time_text(),
            command: command.to_string(),
            workload: steps.iter().find_map(|step| step.conditions.plan.workload.clone()).unwrap_or_default(),
            simulated: self.plan.is_simulated(),
            setting: by.setting.clone(),
            values: by.values.clone(),
            sides: sides.iter().map(|side| side.name.clone()).collect(),
            trade_off,
            notes,
            ..MetricCurves::default()
        }
    }

    /// Simulates the seeds of a step that no earlier process has finished, and adds the runs of all its seeds to `runs`.
    fn add_simulated(
        &self,
        step: &Step,
        directory: &ComparisonDirectory,
        progress: &mut Progress,
        interrupted: &watch::Receiver<bool>,
        runs: &mut Vec<MeasuredRun>,
    ) -> Result<(), Error> {
        // Reuse the results of the seeds that were finished before the comparison was resumed.
        let Progress { checkpoint, earlier } = progress;
        for line in earlier.values().filter(|line| line.value == step.value) {
            runs.extend(
                line.measured.iter().filter(|measured| measured.run.side < step.sides.len()).cloned(),
            );
        }

        // For each seed, all sides run under the same fault schedule.
        let budget = self.plan.budget();
        let measure = |seed: &u64| {
            let schedule = step.conditions.schedule(self.catalog, &step.sides[0], *seed)?;
            let mut measured = Vec::new();
            for (position, side) in step.sides.iter().enumerate() {
                let test = self.simulated_test(side, &step.sides[0], &step.conditions, *seed, &schedule)?;
                let (verdict, metrics, info) = test.measured(&budget)?;
                let verdict = verdict.into_judgements();
                let schedule = schedule.clone();
                let entry = ComparisonInput {
                    side: position,
                    info,
                    schedule,
                    verdict,
                    metrics,
                    directory: String::new(),
                };
                measured.push((MeasuredRun::new(step.value.unwrap_or_default(), entry), test));
            }
            Ok(measured)
        };
        let waiting = self.plan.seeds.iter().filter(|seed| !earlier.contains_key(&(step.value, *seed)));
        let jobs = waiting.take_while(|_| self.may_go_on(interrupted));
        pool::run_each(jobs, self.jobs, measure, |seed, of_seed| {
            let mut measured = Vec::new();
            for (MeasuredRun { mut run, coverage }, test) in of_seed {
                // Store only the first run that is not valid for each side and verdict.
                let is_alike = |other: &CurveRun| {
                    other.is_problem() && other.side == run.side && other.verdict == run.verdict
                };
                if run.is_problem() && !runs.iter().any(|other| is_alike(&other.run)) {
                    run.directory = directory.relative(&self.store(&test)?);
                }
                run.metrics.retain(|metric| metric.value.is_finite());
                measured.push(MeasuredRun { run, coverage });
            }
            runs.extend(measured.iter().cloned());
            checkpoint.add(&FinishedSeed { value: step.value, seed, stored: Vec::new(), measured })?;
            Ok(ControlFlow::Continue(()))
        })
    }
}

/// Adds the runs, their curves and the verdict. Each side with each value is a batch of its own.
fn summarized(
    mut curves: MetricCurves,
    measured: &[MeasuredRun],
    steps: &[Step],
    is_complete: bool,
) -> MetricCurves {
    let mut pools = BTreeMap::<_, CoveragePool>::new();
    for MeasuredRun { run, coverage } in measured {
        pools.entry((run.side, run.value)).or_default().add(run.verdict, coverage.as_ref());
        curves.runs.push(run.clone());
    }
    curves.verdict = Verdict::Valid;
    for ((side, value), pool) in pools {
        let pooled = pool.conclude();
        let name = format!("{} with {} {value}", curves.sides[side], curves.setting);
        curves.verdict = curves.verdict.max(pooled.verdict());
        curves.notes.extend(pooled.describe_thin().map(|thin| format!("{name} has {thin}.")));
        if pooled.verdict() == Verdict::Unknown {
            curves.notes.extend(pooled.unmet.iter().map(|unmet| format!("{name}: {unmet}.")));
        }
    }

    curves.summarize(|side, metric| predicted(steps, side, metric));
    if !is_complete {
        curves.notes.push(
            "Some runs are missing, because the comparison was interrupted or is still running.".to_owned(),
        );
        curves.verdict = curves.verdict.max(Verdict::Unknown);
    }
    curves
}

/// What theory predicts for a metric of a side, if it does so for all values.
fn predicted(steps: &[Step], side: usize, metric: &str) -> Option<TheoreticalCurve> {
    let at = |step: &Step| {
        let theories = step.sides.get(side)?.theory(step.conditions.plan.nodes?);
        theories.into_iter().find(|theory| theory.metric == metric && theory.value.is_finite())
    };
    let theories: Vec<_> = steps.iter().map(at).collect::<Option<_>>()?;
    Some(TheoreticalCurve {
        formula: theories.first()?.formula.to_owned(),
        values: theories.iter().map(|theory| theory.value).collect(),
    })
}

/// Checks that the metrics of a trade-off exist, which is known only after the runs.
fn check_trade_off(curves: &MetricCurves, directory: &ComparisonDirectory) -> Result<(), Error> {
    let Some(name) = curves.trade_off.iter().flatten().find(|name| curves.curve(name).is_none()) else {
        return Ok(());
    };
    let why = unknown("metric", name, curves.curves.iter().map(|curve| curve.metric.as_str()));
    Err(Error::usage(format!("--trade-off: {why}; the other plots are in {}", directory.page().display())))
}
