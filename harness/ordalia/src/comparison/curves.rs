//! Repeats a comparison for each value of a setting.

use std::sync::atomic::AtomicBool;

use ordalia_checker::Verdict;
use ordalia_runner::Observer;
use ordalia_sim::Go;
use ordalia_store::metrics::comparison::Entry;
use ordalia_store::metrics::curves::{CurveRun, Curves, Predicted};
use ordalia_store::plan::{Mode, TestPlan, unknown};
use tokio::sync::watch;

use super::conditions::Conditions;
use super::side::{self, Side};
use super::{By, Directory, Sides};
use crate::Failure;
use crate::sweep::processors;

/// The comparison for one value of the setting.
struct Step {
    value: u64,
    sides: Vec<Side>,
    conditions: Conditions,
}

impl Sides<'_> {
    /// Compares the sides for each value of a setting. `trade_off` names two metrics to draw against each other. Of
    /// the simulated runs, only the first that is not valid is stored for each side and verdict.
    ///
    /// # Errors
    /// Fails for the same reasons as [`Sides::compare`], or if a value is not possible.
    pub fn curves(
        &self,
        by: &By,
        trade_off: Option<[String; 2]>,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(Curves, Directory), Failure> {
        let (sides, notes) = side::sides(self, 1)?;
        let step = |value: &u64| self.step(&sides, &by.setting, *value, notes.clone());
        let steps: Vec<Step> = by.values.iter().map(step).collect::<Result<_, _>>()?;
        let mut curves = self.without_runs(by, trade_off, &sides, &steps);
        let directory = Directory::create(self.results)?;
        observer.note(&format!("the page grows with each value: {}", directory.page().display()));
        for step in steps.iter().take_while(|_| !*interrupted.borrow()) {
            observer.note(&format!("{} {}", by.setting, step.value));
            if self.plan.mode == Mode::Sim {
                self.add_simulated(step, &directory, interrupted, &mut curves.runs)?;
            } else {
                let destination = (&directory, &*format!("{}-", step.value));
                let seeds = self.plan.seeds.range().unwrap_or_default();
                let runs = self.make_runs(
                    &step.sides,
                    &step.conditions,
                    destination,
                    &seeds,
                    observer,
                    interrupted,
                )?;
                curves
                    .runs
                    .extend(runs.entries.into_iter().map(|(entry, _)| CurveRun::new(step.value, entry)));
            }
            directory.write_curves(&summarized(curves.clone(), &steps, false))?;
        }
        let curves = summarized(curves, &steps, !*interrupted.borrow());
        directory.write_curves(&curves)?;
        directory.point_latest(self.results)?;
        check_trade_off(&curves, &directory)?;
        Ok((curves, directory))
    }

    /// Checks the sides with one value. A side without such an option stays as it is.
    fn step(&self, sides: &[Side], setting: &str, value: u64, notes: Vec<String>) -> Result<Step, Failure> {
        let has_option = |side: &Side| side.entry.info().options.iter().any(|option| option.name == setting);
        let nodes = match setting {
            By::NODES if self.plan.nodes.is_some() => {
                return Err(Failure::usage("expected -n or --by nodes, not both"));
            }
            By::NODES => Some(u16::try_from(value).unwrap_or(u16::MAX)),
            _ if sides.iter().any(has_option) => self.plan.nodes,
            _ => {
                let options =
                    sides.iter().flat_map(|side| side.entry.info().options).map(|option| option.name);
                let known: std::collections::BTreeSet<String> =
                    options.chain([By::NODES.to_owned()]).collect();
                return Err(Failure::usage(unknown(
                    "setting for --by",
                    setting,
                    known.iter().map(String::as_str),
                )));
            }
        };
        let text = |side: &Side| match has_option(side) {
            true => format!("{} --{setting} {value}", side.name),
            false => side.name.clone(),
        };
        let texts: Vec<String> = sides.iter().map(text).collect();
        let with_value = Sides { sides: &texts, plan: TestPlan { nodes, ..self.plan.clone() }, ..*self };
        let (sides, _) = side::sides(&with_value, texts.len())?;
        let conditions = Conditions::new(self.catalog, with_value.plan, &sides, notes)?;
        conditions.schedule(self.plan.seeds.get(0).unwrap_or_default())?;
        Ok(Step { value, sides, conditions })
    }

    fn without_runs(
        &self,
        by: &By,
        trade_off: Option<[String; 2]>,
        sides: &[Side],
        steps: &[Step],
    ) -> Curves {
        let mut command = self.command();
        command.flag("--by", by);
        command.flag_if("--trade-off", trade_off.as_ref().map(|metrics| metrics.join(",")));
        let mut notes: Vec<String> = steps.iter().flat_map(|step| step.conditions.notes.clone()).collect();
        notes.sort();
        notes.dedup();
        Curves {
            made: ordalia_store::record::time_text(),
            command: command.to_string(),
            workload: steps.iter().find_map(|step| step.conditions.plan.workload.clone()).unwrap_or_default(),
            simulated: self.plan.mode == Mode::Sim,
            setting: by.setting.clone(),
            values: by.values.clone(),
            sides: sides.iter().map(|side| side.name.clone()).collect(),
            trade_off,
            notes,
            ..Curves::default()
        }
    }

    /// Simulates all seeds of all sides, several at a time.
    fn add_simulated(
        &self,
        Step { value, sides, conditions }: &Step,
        directory: &Directory,
        interrupted: &watch::Receiver<bool>,
        runs: &mut Vec<CurveRun>,
    ) -> Result<(), Failure> {
        let budget = self.plan.budget();
        for seed in self.plan.seeds.iter().take_while(|_| !*interrupted.borrow()) {
            let schedule = conditions.schedule(seed)?;
            let test = |side| self.simulated_test(side, &sides[0], conditions, seed, &schedule);
            let tests = sides.iter().map(test).collect::<Result<Vec<_>, _>>()?;
            let mut results = std::collections::BTreeMap::new();
            let measure = |side: u64| tests[side as usize].measured(&budget);
            ordalia_sim::sweep(
                0..tests.len() as u64,
                processors(),
                &AtomicBool::new(false),
                measure,
                |side, result| {
                    results.insert(side as usize, result);
                    Go::On
                },
            )?;
            for (side, result) in results {
                let (verdict, metrics, info) = result?;
                let is_first = !runs.iter().any(|run| run.side == side && run.verdict == verdict.valid);
                let directory = match is_first && verdict.valid != Verdict::Valid {
                    true => directory.relative(&self.store(&tests[side])?),
                    false => String::new(),
                };
                runs.push(CurveRun::new(
                    *value,
                    Entry { side, info, schedule: schedule.clone(), verdict, metrics, directory },
                ));
            }
        }
        Ok(())
    }
}

fn summarized(mut curves: Curves, steps: &[Step], is_complete: bool) -> Curves {
    curves.summarize(|side, metric| predicted(steps, side, metric));
    if !is_complete {
        curves.notes.push("Interrupted, or still running: some runs are missing.".to_owned());
        curves.verdict = curves.verdict.max(Verdict::Unknown);
    }
    curves
}

/// What theory predicts for a metric of a side, if it does so for all values.
fn predicted(steps: &[Step], side: usize, metric: &str) -> Option<Predicted> {
    let at = |step: &Step| {
        let all = step.sides.get(side)?.theory(step.conditions.plan.nodes?);
        all.into_iter().find(|theory| theory.metric == metric && theory.value.is_finite())
    };
    let all: Vec<_> = steps.iter().map(at).collect::<Option<_>>()?;
    Some(Predicted {
        formula: all.first()?.formula.to_owned(),
        values: all.iter().map(|theory| theory.value).collect(),
    })
}

/// Checks that the metrics of a trade-off exist, which is known only after the runs.
fn check_trade_off(curves: &Curves, directory: &Directory) -> Result<(), Failure> {
    let Some(name) = curves.trade_off.iter().flatten().find(|name| curves.curve(name).is_none()) else {
        return Ok(());
    };
    let why = unknown("metric", name, curves.curves.iter().map(|curve| curve.metric.as_str()));
    Err(Failure::usage(format!("--trade-off: {why}; the other plots are in {}", directory.page().display())))
}
