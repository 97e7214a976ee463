//! Runs one side, with real processes or in the simulator.

use std::path::Path;

use ordalia_checker::Verdict;
use ordalia_nemesis::Schedule;
use ordalia_runner::Observer;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::RunDirectory;
use tokio::sync::watch;

use super::ComparisonRequest;
use super::conditions::Conditions;
use super::side::Side;
use crate::Error;
use crate::run::{RealTest, SimTest, SimTests, keep};

impl ComparisonRequest<'_> {
    /// Creates a test with real processes, and fails if it needs consent that the user has not given.
    pub(super) fn real_test(&self, plan: &TestPlan) -> Result<RealTest, Error> {
        let mut test = RealTest::new(self.catalog, plan, self.results)?;
        if self.allows_hazards {
            test.allow_hazards();
        }
        test.check_consent().map(|()| test)
    }

    /// A run with real processes and the fault schedule of a file.
    pub(super) fn real(
        &self,
        side: &Side,
        conditions: &Conditions,
        seed: u64,
        schedule: &Path,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(RunDirectory, Verdict), Error> {
        let schedule = Some(schedule.to_owned());
        let plan = TestPlan { schedule, faults: None, ..side.plan(&conditions.plan).with_seed(seed) };
        let test = self.real_test(&plan)?;
        let (directory, verdict) = test.run(observer, interrupted)?;
        observer.phase("writing the report");
        self.catalog.render(&directory)?;
        // It is not locked any more: each lock is an open file, and there may be many runs.
        Ok((RunDirectory::open(directory.root())?, verdict.valid))
    }

    /// A short run of each side without faults, so that caches are warm before the first run that counts.
    pub(super) fn warm_up(
        &self,
        sides: &[Side],
        conditions: &Conditions,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(), Error> {
        for side in sides {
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
    pub(super) fn simulated_test(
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
    pub(super) fn store(&self, test: &SimTest) -> Result<RunDirectory, Error> {
        let kept = keep(self.catalog, test, self.results, &self.plan.budget(), &|_| {})?;
        self.catalog.render(&kept.directory)?;
        Ok(RunDirectory::open(kept.directory.root())?)
    }
}
