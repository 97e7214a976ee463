//! Compares targets, or one target with different options, under the same faults and operations.
//!
//! [`ComparisonRequest`] makes the runs and compares them, `stored` compares stored runs. Both write a [`ComparisonDirectory`] with
//! `compare.json`, a page and links to the runs.

mod by;
mod conditions;
mod curves;
mod directory;
mod environment;
mod faults;
mod request;
mod runs;
mod seeds;
mod settings;
mod shards;
mod side;
mod stored;

use ordalia_store::plan::TestPlan;
use std::path::Path;

pub use by::VariedSetting;
use conditions::Conditions;
pub use directory::ComparisonDirectory;
pub use environment::SimEnvironment;
use ordalia_checker::Verdict;
use ordalia_judge::{Coverage, CoveragePool};
use ordalia_nemesis::Schedule;
use ordalia_runner::Observer;
use ordalia_store::metrics::comparison::{Comparison, ComparisonInput, IncomparableRunsError, compare};
use ordalia_store::metrics::metrics_of;
use ordalia_store::plan::{Command, span};
use ordalia_store::record::{RunDirectory, RunInfo, read_json};
pub use request::ComparisonRequest;
use seeds::Step;
pub use settings::ComparisonSettings;
pub use shards::{MergedComparison, merge};
pub use stored::stored;
use tokio::sync::watch;

use crate::Error;
use crate::calibration::{slowest, with_timing};

/// The runs of a comparison.
struct Runs {
    /// The names of the sides, in their order.
    names: Vec<String>,
    /// One for each side and seed.
    entries: Vec<(ComparisonInput, RunDirectory)>,
    /// Notes for the reader of the comparison.
    notes: Vec<String>,
    /// Whether some runs are missing.
    interrupted: bool,
    /// The command that reproduces the comparison.
    command: String,
}

impl ComparisonRequest<'_> {
    /// Lets the targets acquire what they need. Errors are reported by the comparison itself.
    pub fn prepare(&self) {
        drop(side::sides(self, 1));
    }

    /// Checks that there is something to compare, so that no time is spent on calibration otherwise.
    ///
    /// # Errors
    /// Fails if a side is not a valid target, or if fewer than two sides are available.
    pub fn check_sides(&self) -> Result<(), Error> {
        side::sides(self, 2).map(drop)
    }

    /// Applies the slowest side's timing to all sides, so that one schedule suits them all. If an `observer`
    /// is provided, sides that do not declare their timing are calibrated.
    ///
    /// # Errors
    /// Fails if a side cannot be calibrated, or if it requires calibration and there is no observer, because
    /// shards would measure different timings.
    pub fn calibrate(
        &mut self,
        observer: Option<&dyn Observer>,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(), Error> {
        if self.plan.is_simulated() {
            return Ok(());
        }
        let (sides, notes) = side::sides(self, 1)?;
        let conditions = Conditions::new(self.catalog, &self.plan, &sides, notes)?;
        let mut timings = Vec::new();
        for side in &sides {
            let plan = side.entry.with_defaults(side.plan(&conditions.merged));
            let test = self.real_test(&plan)?;
            if !test.needs_calibration(self.catalog) {
                timings.push(plan);
                continue;
            }
            let Some(observer) = observer else {
                return Err(Error::usage(format!(
                    "all shards must use the same timing for {}; copy the lines that `target check` \
                     prints into its target file, or pass them as flags",
                    side.name
                )));
            };
            observer.note(&format!("determining the timing of {}", side.name));
            timings.push(with_timing(
                self.catalog,
                &plan,
                &test.timing(self.catalog, self.is_unchanged, observer, interrupted)?,
            )?);
        }
        self.plan = self.plan.or_defaults(&slowest(&timings));
        Ok(())
    }

    /// Resolves the comparison without running it. Returns the settings that all sides share, the schedule of the first
    /// seed, and the notes for the reader.
    ///
    /// # Errors
    /// Fails if a side is not a valid target, or if the sides do not support the requested faults.
    pub fn resolve(&self) -> Result<(TestPlan, Schedule, Vec<String>), Error> {
        let (sides, notes) = side::sides(self, 1)?;
        let conditions = Conditions::new(self.catalog, &self.plan, &sides, notes)?;
        let schedule =
            conditions.schedule(self.catalog, &sides[0], self.plan.seeds.get(0).unwrap_or_default())?;
        Ok((conditions.plan, schedule, conditions.notes))
    }

    /// Executes all runs and compares them. If `interrupted` becomes true, compares the runs completed so
    /// far.
    ///
    /// # Errors
    /// Fails if a side is not a valid target, if the sides do not support the same faults, or if a run cannot
    /// be executed.
    pub fn compare(
        &self,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(Comparison, ComparisonDirectory), Error> {
        let (sides, notes) = side::sides(self, 2)?;
        let conditions = Conditions::new(self.catalog, &self.plan, &sides, notes)?;
        for note in &conditions.notes {
            observer.note(note);
        }
        let directory = ComparisonDirectory::create(self.results)?;
        let mut progress = self.open_progress(&sides, &conditions, None, observer)?;
        if self.warm_up.is_some() {
            self.warm_up(&sides, &conditions, observer, interrupted)?;
        }
        let seeds = self.plan.seeds.range().unwrap_or_default();
        let step = Step { value: None, sides, conditions };
        let mut runs = self.make_runs(&step, seeds, &directory, &mut progress, observer, interrupted)?;
        if self.is_sequential {
            self.add_seeds(&mut runs, &step, &directory, &mut progress, observer, interrupted)?;
        }
        let directories: Vec<RunDirectory> = runs.entries.iter().map(|(_, run)| run.clone()).collect();
        let comparison = runs.compare(&directory, self.results, Verdict::Valid)?;
        // All commands can read compressed histories.
        for run in &directories {
            run.compress().map(drop)?;
        }
        progress.finish_unless(*interrupted.borrow())?;
        Ok((comparison, directory))
    }

    /// Returns the command that reproduces the comparison.
    fn command(&self) -> Command {
        let mut command = Command::new([self.catalog.program(), "compare"]);
        for side in self.sides {
            command.word(side);
        }
        let seeds = self.plan.seeds.range().unwrap_or_default();
        command.flag("--seeds", format!("{}..{}", seeds.start, seeds.end));
        self.plan.write_settings(&mut command);
        command.flag_if("--warm-up", self.warm_up.map(span::text));
        if self.plan.is_simulated() {
            let is_default = self.environment == SimEnvironment::default();
            command.flag_if("--environment", (!is_default).then_some(self.environment));
        }
        command
    }
}

/// The entry of a stored run with a verdict. `directory` is its path in `compare.json`.
fn entry(
    side: usize,
    info: RunInfo,
    run: &RunDirectory,
    directory: String,
) -> Result<ComparisonInput, Error> {
    Ok(ComparisonInput {
        side,
        info,
        schedule: read_json(&run.schedule(), "a fault schedule")?,
        verdict: read_json(&run.verdict(), "a verdict")?,
        metrics: metrics_of(run)?,
        directory,
    })
}

impl Runs {
    /// Compares the sides, and writes `compare.json` and the page. The verdict is at least `min_verdict`.
    fn compare(
        self,
        directory: &ComparisonDirectory,
        results: &Path,
        min_verdict: Verdict,
    ) -> Result<Comparison, Error> {
        let Runs { names, entries, mut notes, interrupted, command } = self;
        if entries.is_empty() {
            let why = "nothing to compare: interrupted before every side had completed a run";
            return Err(anyhow::anyhow!(why).into());
        }
        let (entries, runs): (Vec<ComparisonInput>, Vec<RunDirectory>) = entries.into_iter().unzip();
        let sides_and_seeds = entries.iter().map(|entry| (entry.side, entry.info.seed)).collect::<Vec<_>>();
        // Runs that cannot be compared are wrong usage.
        let refused = |unlike: IncomparableRunsError| Error::usage_from(unlike);
        let mut pools = vec![CoveragePool::default(); names.len()];
        for entry in &entries {
            pools[entry.side].add(entry.verdict.valid, Coverage::from_verdict(&entry.verdict).as_ref());
        }
        let mut comparison = compare(&names, entries).map_err(refused)?;

        // Each side is a batch of its own.
        comparison.verdict = min_verdict;
        for (side, pool) in comparison.sides.iter_mut().zip(&pools) {
            let pooled = pool.conclude();
            if pooled.verdict() == Verdict::Valid {
                side.why.clear();
            } else if side.verdict == Verdict::Valid {
                side.why = pooled.unmet.join("; ");
            }
            side.verdict = pooled.verdict();
            comparison.verdict = comparison.verdict.max(side.verdict);
            notes.extend(pooled.describe_thin().map(|thin| format!("{} has {thin}.", side.name)));
        }
        if interrupted {
            notes.push(
                "The comparison was interrupted or ran out of time, so it includes only the seeds that \
                 every side completed."
                    .to_owned(),
            );
            comparison.verdict = comparison.verdict.max(Verdict::Unknown);
        }
        notes.append(&mut comparison.notes);
        comparison.notes = notes;
        comparison.made = ordalia_store::record::time_text();
        comparison.command = command;
        comparison.conclusion = comparison.conclude();
        directory.write(&comparison, &sides_and_seeds.into_iter().zip(runs).collect::<Vec<_>>())?;
        directory.point_latest(results)?;
        Ok(comparison)
    }
}
