//! Runs the sides, with real processes or in the simulator.

use std::path::Path;
use std::time::Instant;

use ordalia_campaign::Row;
use ordalia_checker::Verdict;
use ordalia_judge::RunVerdict;
use ordalia_nemesis::Schedule;
use ordalia_runner::Observer;
use ordalia_store::metrics::metrics_of;
use ordalia_store::plan::{TestPlan, span};
use ordalia_store::record::RunDirectory;
use tokio::sync::watch;

use super::conditions::Conditions;
use super::experiment::{Experiment, Group};
use super::side::Side;
use super::{ComparisonDirectory, ComparisonRequest};
use crate::Error;
use crate::run::{RealTest, SimTest, SimTests, info_of, keep};

/// The run of one side.
pub(super) struct SideRun {
    pub row: Row,
    /// The test, if it was only measured. Curves have too many simulated runs to store them all.
    pub unstored: Option<SimTest>,
}

impl ComparisonRequest<'_> {
    /// Runs each side with one seed at one point, and returns the runs in the order of the sides. `None` if a run was interrupted,
    /// unless a side is invalid: that result must be kept, so the remaining sides get runs that end immediately.
    pub(super) fn run_sides(
        &self,
        experiment: &Experiment,
        (seed, point): (u64, usize),
        directory: &ComparisonDirectory,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Option<Vec<SideRun>>, Error> {
        let point = &experiment.points[point];
        let Group { conditions, variants, .. } = &experiment.groups[point.group];
        let schedule = experiment.schedule(self.catalog, point.group, seed)?;
        let name = if self.by.is_empty() { seed.to_string() } else { format!("{seed}-{}", point.group + 1) };
        let is_stored = self.by.is_empty() || !self.plan.is_simulated();
        let schedule_file = is_stored.then(|| directory.keep_schedule(&name, &schedule)).transpose()?;

        // Each seed starts with another side, so that no side always runs on a warmer machine.
        let position = seed - self.plan.seeds.get(0).unwrap_or_default();
        let first_side = (position % point.sides.len() as u64) as usize;
        let mut runs: Vec<SideRun> = Vec::new();
        for side in point.sides[first_side..].iter().chain(&point.sides[..first_side]) {
            if is_stored {
                let seeds = self.plan.seeds.len().max(position + 1);
                observer.note(&format!("seed {seed} ({} of {seeds}), {}", position + 1, side.name));
            }
            let started = Instant::now();
            let simulated = || self.simulated_test(side, &variants[0], conditions, seed, &schedule);
            let (row, unstored) = match &schedule_file {
                Some(_) if self.plan.is_simulated() => (self.store(&simulated()?)?, None),
                Some(file) => (self.real(side, conditions, seed, file, observer, interrupted)?, None),
                None => {
                    let test = simulated()?;
                    let (verdict, metrics, _) = test.measured(&self.plan.budget())?;
                    (Row::judged(seed, &verdict).with_metrics(metrics), Some(test))
                }
            };
            runs.push(SideRun { row: Row { wall_ms: span::in_ms(started.elapsed()), ..row }, unstored });
            if *interrupted.borrow() && runs.iter().all(|run| run.row.verdict != Verdict::Invalid) {
                return Ok(None);
            }
        }
        runs.rotate_right(first_side);
        Ok(Some(runs))
    }

    /// Writes the report of a run that has just been made, compresses the run, and returns its row.
    fn finish_run(&self, run: &RunDirectory, verdict: &RunVerdict) -> Result<Row, Error> {
        self.catalog.render(run)?;
        let info = info_of(run)?;
        let directory = run.root().strip_prefix(self.results).unwrap_or(run.root()).display().to_string();
        let row = Row::judged(info.seed, verdict).with_metrics(metrics_of(run)?);
        run.compress()?;
        Ok(Row { directory: Some(directory), reproduce: info.command, ..row })
    }

    /// Creates a test with real processes, and fails if it needs consent that the user has not given.
    pub(super) fn real_test(&self, plan: &TestPlan) -> Result<RealTest, Error> {
        let mut test = RealTest::new(self.catalog, plan, self.results)?;
        if self.allows_hazards {
            test.allow_hazards();
        }
        test.check_consent().map(|()| test)
    }

    /// A run with real processes and the fault schedule of a file.
    fn real(
        &self,
        side: &Side,
        conditions: &Conditions,
        seed: u64,
        schedule: &Path,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Row, Error> {
        let schedule = Some(schedule.to_owned());
        let plan = TestPlan { schedule, faults: None, ..side.plan(&conditions.plan).with_seed(seed) };
        let test = self.real_test(&plan)?;
        let (directory, verdict) = test.run(observer, interrupted)?;
        observer.phase("writing the report");
        self.finish_run(&directory, &verdict)
    }

    /// A short run of each side without faults, so that caches are warm before the first run that counts.
    pub(super) fn warm_up(
        &self,
        Group { conditions, variants, .. }: &Group,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(), Error> {
        for side in variants {
            observer.note(&format!("warming up {}", side.name));
            let plan = TestPlan {
                faults: Some("none".to_owned()),
                schedule: None,
                time_limit: self.warm_up,
                ..side.plan(&conditions.plan)
            };
            self.real_test(&plan)?.run(observer, interrupted)?;
        }
        Ok(())
    }

    /// Builds a simulated test with this fault schedule. All sides share the same network, disks and clocks,
    /// taken from the first side if randomized. Options and load shape keep their defaults unless specified.
    fn simulated_test(
        &self,
        side: &Side,
        first: &Side,
        conditions: &Conditions,
        seed: u64,
        schedule: &Schedule,
    ) -> Result<SimTest, Error> {
        let without_faults =
            TestPlan { faults: Some("none".to_owned()), schedule: None, ..conditions.plan.clone() };
        let plan = side.plan(&without_faults);
        let test = SimTests::new(self.catalog, &plan)?.test(seed);
        let mut settings = test.settings.clone();
        let of_first = SimTests::new(self.catalog, &first.plan(&without_faults))?.test(seed).settings;
        settings.environment = self.environment.fixed().unwrap_or(of_first.environment);
        settings.schedule = schedule.clone();
        // Both sides get the same load, so nothing about its shape is randomized.
        let TestPlan { options, keys, value_size, max_writes_per_key, .. } = plan;
        settings.plan = TestPlan { options, keys, value_size, max_writes_per_key, ..settings.plan };
        settings.randomized_options.clear();
        settings.bursts = None;
        Ok(test.with(&settings))
    }

    /// Runs a simulated test, and stores it with its report.
    pub(super) fn store(&self, test: &SimTest) -> Result<Row, Error> {
        let kept = keep(self.catalog, test, self.results, &self.plan.budget(), &|_| {})?;
        self.finish_run(&kept.directory, &kept.verdict)
    }
}
