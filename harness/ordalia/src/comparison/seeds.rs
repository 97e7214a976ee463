//! Runs the seeds of a comparison. A job is one seed with a run of each side, so no side is ever a run ahead.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};
use std::path::PathBuf;
use std::time::Instant;

use ordalia_campaign::{Checkpoint, pool};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_runner::Observer;
use ordalia_store::metrics::comparison::{ComparisonInput, MetricUnit, compare};
use ordalia_store::plan::{Engine, TestPlan};
use ordalia_store::record::RunDirectory;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::conditions::Conditions;
use super::curves::MeasuredRun;
use super::side::Side;
use super::{ComparisonDirectory, ComparisonRequest, Runs, VariedSetting, entry};
use crate::Error;
use crate::resume::ResumeOptions;
use crate::run::info_of;

/// A budget adds no seeds beyond this number, because each one stores a run of every side.
const MAX_SEQUENTIAL_SEEDS: u64 = 200;

/// The sides of a comparison, and what they have in common. Curves have a step for each value of their setting.
pub(super) struct Step {
    /// The value of the setting that curves vary.
    pub value: Option<u64>,
    pub sides: Vec<Side>,
    pub conditions: Conditions,
}

/// A line of the journal: a seed that has a run of each side.
#[derive(Serialize, Deserialize)]
pub(super) struct FinishedSeed {
    pub value: Option<u64>,
    pub seed: u64,
    /// The stored run of each side, relative to the directory of results.
    pub stored: Vec<PathBuf>,
    /// The metrics of each side, for simulated curves, which do not store their runs.
    pub measured: Vec<MeasuredRun>,
}

/// The journal of a comparison, and the seeds that earlier processes have finished.
pub(super) struct Progress {
    pub checkpoint: Checkpoint<FinishedSeed>,
    /// By the value of the step, and the seed.
    pub earlier: BTreeMap<(Option<u64>, u64), FinishedSeed>,
}

impl Progress {
    /// Removes the journal, unless the comparison is to be resumed.
    pub fn finish_unless(self, is_interrupted: bool) -> Result<(), Error> {
        if !is_interrupted {
            self.checkpoint.finish()?;
        }
        Ok(())
    }
}

impl ComparisonRequest<'_> {
    /// Opens the journal of the comparison, or of its curves by a setting.
    pub(super) fn open_progress(
        &self,
        sides: &[Side],
        conditions: &Conditions,
        by: Option<&VariedSetting>,
        observer: &dyn Observer,
    ) -> Result<Progress, Error> {
        let settings = (self.command().to_string(), by.map(VariedSetting::to_string));
        let plans: Vec<TestPlan> = sides.iter().map(|side| side.plan(&conditions.plan)).collect();
        let resume =
            ResumeOptions { directory: self.results, fresh: self.fresh, is_unchanged: self.is_unchanged };
        let note = |text: &str| observer.note(text);
        let system = self.catalog.fingerprint(&plans);
        let batch = resume.batch("compare", &(settings, &plans), system, &note)?;
        let (mut checkpoint, lines) = batch.open::<FinishedSeed>()?;
        checkpoint.lock()?;

        let earlier = BTreeMap::from_iter(lines.into_iter().map(|line| ((line.value, line.seed), line)));
        if !earlier.is_empty() {
            let seeds = many(earlier.len(), "seed");
            observer.note(&format!("resuming after {seeds}; --fresh starts over"));
        }
        Ok(Progress { checkpoint, earlier })
    }

    /// True if another seed may begin.
    pub(super) fn may_go_on(&self, interrupted: &watch::Receiver<bool>) -> bool {
        !*interrupted.borrow() && self.deadline.is_none_or(|deadline| Instant::now() < deadline)
    }

    /// Makes and stores the runs of these seeds, unless an earlier process has.
    pub(super) fn make_runs(
        &self,
        step: &Step,
        seeds: Range<u64>,
        directory: &ComparisonDirectory,
        progress: &mut Progress,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Runs, Error> {
        let seed_count = seeds.end - seeds.start;
        let mut finished = BTreeMap::new();
        for (_, line) in progress.earlier.range((step.value, seeds.start)..(step.value, seeds.end)) {
            // If a run has been removed since, its seed is run again.
            let runs = line.stored.iter().map(|run| RunDirectory::open(&self.results.join(run)));
            if let Ok(runs) = runs.collect::<Result<Vec<_>, _>>()
                && runs.len() == step.sides.len()
                && let Ok(entries) = entries(runs, directory)
            {
                finished.insert(line.seed, entries);
            }
        }

        let done_before: Vec<u64> = finished.keys().copied().collect();
        let waiting = seeds.filter(|seed| done_before.binary_search(seed).is_err());
        let jobs = waiting.take_while(|_| self.may_go_on(interrupted));
        let execute = |seed: &u64| self.run_seed(step, *seed, directory, observer, interrupted);
        pool::run_each(jobs, self.jobs, execute, |seed, runs| {
            let Some(runs) = runs else { return Ok(ControlFlow::Break(())) };
            let relative =
                |run: &RunDirectory| run.root().strip_prefix(self.results).unwrap_or(run.root()).to_owned();
            let stored = runs.iter().map(relative).collect();
            progress.checkpoint.add(&FinishedSeed {
                value: step.value,
                seed,
                stored,
                measured: Vec::new(),
            })?;

            let entries = entries(runs, directory)?;
            for (entry, _) in &entries {
                let side = &step.sides[entry.side].name;
                let done = finished.len() * step.sides.len() + entry.side + 1;
                let total = seed_count.saturating_mul(step.sides.len() as u64);
                observer.note(&describe(side, seed, entry));
                observer.tested(side, entry.verdict.valid, done as u64, total);
            }
            finished.insert(seed, entries);
            Ok(ControlFlow::Continue(()))
        })?;

        Ok(Runs {
            names: step.sides.iter().map(|side| side.name.clone()).collect(),
            interrupted: (finished.len() as u64) < seed_count,
            entries: finished.into_values().flatten().collect(),
            notes: step.conditions.notes.clone(),
            command: self.command().to_string(),
        })
    }

    /// Adds seeds to the planned ones until the headline metrics are decided, or the time is over.
    pub(super) fn add_seeds(
        &self,
        runs: &mut Runs,
        step: &Step,
        directory: &ComparisonDirectory,
        progress: &mut Progress,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(), Error> {
        let mut seeds = self.plan.seeds.range().unwrap_or_default();
        while seeds.end - seeds.start < MAX_SEQUENTIAL_SEEDS && self.may_go_on(interrupted) {
            let so_far = compare(&runs.names, runs.entries.iter().map(|(entry, _)| entry.clone()).collect())
                .map_err(Error::harness)?;
            let undecided = so_far.undecided();
            if undecided.is_empty() {
                break;
            }
            observer.note(&format!("adding seeds for inconclusive metrics: {}", undecided.join(", ")));
            let added = seeds.end..seeds.end.saturating_add(self.jobs as u64);
            let added = self.make_runs(step, added, directory, progress, observer, interrupted)?.entries;
            let Some((last, _)) = added.last() else { break };
            seeds.end = last.info.seed + 1;
            runs.entries.extend(added);
        }
        let plan = TestPlan { seeds: seeds.into(), ..self.plan.clone() };
        runs.command = ComparisonRequest { plan, ..*self }.command().to_string();
        Ok(())
    }

    /// Runs each side with one seed, and returns the runs in the order of the sides. `None` if a run was interrupted,
    /// unless a side is invalid: that result must be kept, so the remaining sides get runs that end immediately.
    fn run_seed(
        &self,
        step: &Step,
        seed: u64,
        directory: &ComparisonDirectory,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Option<Vec<RunDirectory>>, Error> {
        let Step { value, sides, conditions } = step;
        let schedule = conditions.schedule(self.catalog, &sides[0], seed)?;
        let schedule_name = match value {
            Some(value) => format!("{value}-{seed}"),
            None => seed.to_string(),
        };
        let schedule_file = directory.keep_schedule(&schedule_name, &schedule)?;

        // Each seed starts with another side, so that no side always runs on a warmer machine.
        let position = seed - self.plan.seeds.get(0).unwrap_or_default();
        let first_side = (position % sides.len() as u64) as usize;
        let mut runs = Vec::new();
        let mut has_violation = false;
        for side in sides[first_side..].iter().chain(&sides[..first_side]) {
            observer.note(&format!(
                "seed {seed} ({} of {}), {}",
                position + 1,
                self.plan.seeds.len().max(position + 1),
                side.name
            ));
            runs.push(match self.plan.engine() {
                Engine::Sim => {
                    self.store(&self.simulated_test(side, &sides[0], conditions, seed, &schedule)?)?
                }
                Engine::Native | Engine::Deterministic => {
                    let (run, verdict) =
                        self.real(side, conditions, seed, &schedule_file, observer, interrupted)?;
                    has_violation |= verdict == Verdict::Invalid;
                    run
                }
            });
            if *interrupted.borrow() && !has_violation {
                return Ok(None);
            }
        }
        runs.rotate_right(first_side);
        Ok(Some(runs))
    }
}

/// Reads the runs of one seed, which are in the order of the sides.
fn entries(
    runs: Vec<RunDirectory>,
    directory: &ComparisonDirectory,
) -> Result<Vec<(ComparisonInput, RunDirectory)>, Error> {
    let mut entries = Vec::new();
    for (side, run) in runs.into_iter().enumerate() {
        entries.push((entry(side, info_of(&run)?, &run, directory.relative(&run))?, run));
    }
    Ok(entries)
}

/// A line for a run that is done.
fn describe(side: &str, seed: u64, entry: &ComparisonInput) -> String {
    let metrics = &entry.metrics;
    let p99 = metrics
        .latency
        .map_or("–".to_owned(), |latency| MetricUnit::Microseconds.text(latency.invocation.p99_us));
    let unavailable = MetricUnit::Milliseconds.text(metrics.unavailable_ms as f64);
    let verdict = entry.verdict.valid;
    let ok = MetricUnit::PerSecond.text(metrics.ok_per_s);
    format!("seed {seed}, {side}: {verdict}, {ok} ok, p99 {p99}, unavailable {unavailable}")
}
