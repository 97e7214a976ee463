//! Compares targets, or one target with different options, under the same faults and operations.
//!
//! [`ComparisonRequest`] makes the runs and compares them, `stored` compares stored runs. Both write a [`ComparisonDirectory`] with
//! `compare.json`, a page, CSV tables, figures and links to the runs.

mod by;
mod conditions;
mod curves;
mod directory;
mod environment;
mod experiment;
mod faults;
mod judged;
mod pairwise;
mod request;
mod runs;
mod settings;
mod shards;
mod side;
mod source;
mod stored;

use std::collections::BTreeSet;

pub use by::VariedSetting;
pub use directory::ComparisonDirectory;
pub use environment::SimEnvironment;
use experiment::{Experiment, Group};
pub use judged::with_whole;
use ordalia_campaign::junit::TestCase;
use ordalia_checker::Verdict;
use ordalia_nemesis::Schedule;
use ordalia_runner::Observer;
use ordalia_store::metrics::comparison::{Comparison, Design};
use ordalia_store::plan::{Command, TestPlan, span};
use pairwise::Runs;
pub use request::ComparisonRequest;
pub use settings::ComparisonSettings;
pub use shards::{MergedComparison, merge};
use source::Measured;
pub use stored::stored;
use tokio::sync::watch;

use crate::Error;
use crate::calibration::{slowest, with_timing};

/// A comparison that has been stored.
pub struct Compared<T> {
    /// The content of `compare.json`.
    pub summary: T,
    /// One test case for each side and combination of values.
    pub test_cases: Vec<TestCase>,
    /// Where the comparison is stored.
    pub directory: ComparisonDirectory,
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
        let experiment = Experiment::new(self, 1)?;
        let leaders =
            experiment.groups.iter().enumerate().filter(|(position, group)| group.leader == *position);
        let variants = leaders.flat_map(|(_, Group { conditions, variants, .. })| {
            variants.iter().map(move |side| (conditions, side))
        });
        let mut timings = Vec::new();
        let mut calibrated = BTreeSet::new();
        for (conditions, side) in variants {
            let plan = side.entry.with_defaults(side.plan(&conditions.merged));
            let test = self.real_test(&plan)?;
            if !test.needs_calibration(self.catalog) {
                timings.push(plan);
                continue;
            }
            if !calibrated.insert(&side.name) {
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
        let experiment = Experiment::new(self, 1)?;
        let schedule = experiment.schedule(self.catalog, 0, self.plan.seeds.get(0).unwrap_or_default())?;
        Ok((experiment.groups[0].conditions.plan.clone(), schedule, experiment.notes))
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
    ) -> Result<Compared<Comparison>, Error> {
        let experiment = Experiment::new(self, 2)?;
        for note in &experiment.notes {
            observer.note(note);
        }
        let directory = ComparisonDirectory::create(self.results)?;
        let planned = self.plan.seeds.range().unwrap_or_default();
        let Measured { rows, seeds, is_complete, journal } =
            self.measure(&experiment, planned, &directory, observer, interrupted)?;

        let Experiment { names, mut notes, .. } = experiment;
        if !is_complete {
            let note = "The comparison was interrupted or ran out of time, so it includes only the seeds that every side completed.";
            notes.push(note.to_owned());
        }
        let plan = TestPlan { seeds: seeds.into(), ..self.plan.clone() };
        let runs = Runs {
            names,
            rows,
            notes,
            command: ComparisonRequest { plan, ..*self }.command().to_string(),
            design: if self.is_sequential { Design::Sequential } else { Design::Fixed },
            min_verdict: if is_complete { Verdict::Valid } else { Verdict::Unknown },
        };
        let compared = runs.compare(directory, self.results)?;
        if !*interrupted.borrow() {
            journal.remove()?;
        }
        Ok(compared)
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
        for by in self.by {
            command.flag("--by", by);
        }
        command
    }
}
