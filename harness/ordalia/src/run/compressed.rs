//! Puts a test in a guest and on a compressed clock, and repeats it in real time if its verdict needs that.

use std::time::Duration;

use ordalia_checker::Verdict;
use ordalia_judge::{RunVerdict, UNCONFIRMED};
use ordalia_runner::{ControllerLog, Observer, RecordedTest, lock};
use ordalia_store::plan::TestPlan;
use ordalia_store::record::RunDirectory;
use tokio::sync::watch;

use super::{RealTest, info_of};
use crate::compression::Compression;
use crate::guest::{Guest, NoClock, Outcome, Pace};
use crate::{Catalog, Error};

impl RealTest {
    /// Lets a batch's policy [choose](Self::with_chosen_clock) the clock of this test and of those made from it, unless the plan has chosen one.
    pub(crate) fn compressed_by(mut self, policy: Option<Compression>) -> Self {
        let plan = &self.settings().plan;
        let is_open = plan.compress_time.is_none() && !plan.is_deterministic();
        // A built-in target has the simulator for this.
        let is_external = self.target().probes().is_some();
        let election_timeout = plan.election_timeout(self.target().info().fault_model.election_timeout);
        self.compression =
            policy.filter(|_| is_open && is_external && !Compression::is_needless(plan, election_timeout));
        self
    }

    /// Returns this test on the clock that its policy chooses.
    pub(crate) fn with_chosen_clock(self, catalog: &Catalog) -> Result<Self, Error> {
        let Some(policy) = &self.compression else { return Ok(self) };
        let Some(max_rate) = policy.choose(&self.settings().plan) else { return Ok(self) };
        if let Some(why) = self.target().info().site.obstacle_to_compression() {
            policy.note_impossible(why);
            return Ok(self);
        }
        let mut test =
            self.with_plan(catalog, &TestPlan { compress_time: Some(max_rate), ..self.given().clone() })?;
        policy.note_start(max_rate);
        test.compression.clone_from(&self.compression);
        Ok(test)
    }

    /// The same test, with the same load, in real time.
    fn in_real_time(&self) -> Result<Self, Error> {
        let mut settings = self.settings().clone();
        if let Some(max_rate) = settings.plan.compress_time.take() {
            settings.command = settings.command.replace(&format!(" --compress-time {max_rate}"), "");
        }
        self.with_settings(settings)
    }

    /// How fast the test's clock may run. `None` for real time.
    fn pace(&self) -> Option<Pace> {
        let settings = self.settings();
        match (settings.plan.compress_time, &self.compression) {
            (Some(max_rate @ 2..), policy) => {
                Some(Pace { max_rate, waits_for_slowness: false, is_optional: policy.is_some() })
            }
            (None, Some(_)) if settings.is_calibration && self.target().info().site.is_here() => {
                Some(Pace::CALIBRATION)
            }
            _ => None,
        }
    }

    /// Runs the test without checking it, if its clock may be compressed or its cluster is shared. Returns `None` if it is to run
    /// in this process instead.
    pub(super) fn record_in_guest(
        &self,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Option<RecordedTest>, Error> {
        let pace = self.pace();
        let cluster = match &self.keeper {
            _ if !self.earlier.is_empty() => Some(self.repeat_earlier_tests(pace, observer, interrupted)?),
            Some(keeper) => keeper.cluster_for(self, pace)?.map(Ok),
            None => None,
        };
        let outcome = match (cluster, pace) {
            (Some(Ok(mut cluster)), _) => {
                let outcome = cluster.record(self, self.settings(), pace, observer, interrupted)?;
                *lock(&self.cluster) = matches!(outcome, Outcome::Recorded(_)).then_some(cluster);
                outcome
            }
            (Some(Err(NoClock(why))), _) => Outcome::Impossible(why),
            (None, None) => return Ok(None),
            _ if !self.can_be_guest() => {
                Outcome::Impossible("only the command line can run such a test".to_owned())
            }
            (None, Some(own)) => match Guest::start(Some(own.max_rate))? {
                Ok(mut guest) => guest.record(
                    (self.target(), self.workload()),
                    self.settings(),
                    pace,
                    observer,
                    interrupted,
                )?,
                Err(NoClock(why)) => Outcome::Impossible(why),
            },
        };
        match (outcome, &self.compression) {
            (Outcome::Recorded(recorded), _) => {
                ControllerLog::echo_stored(&recorded.directory);
                Ok(Some(recorded))
            }
            (Outcome::Impossible(why), None) => Err(Error::setting("compress-time", why)),
            (Outcome::Impossible(why), Some(policy)) => {
                policy.note_impossible(&why);
                self.in_real_time()?.record(observer, interrupted).map(Some)
            }
        }
    }

    /// Returns the run that stands for this test. If all that a compressed run has found may be due to its clock, the test is
    /// repeated in real time, and a violation there takes its place.
    pub(super) fn confirm_in_real_time(
        &self,
        (run, verdict): (RunDirectory, RunVerdict),
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(RunDirectory, RunVerdict), Error> {
        let own = self.settings();
        let Some(time) = info_of(&run)?.compressed_time else { return Ok((run, verdict)) };
        if let Some(policy) = &self.compression {
            policy.note_test(&own.plan, time.max_rate, Duration::from_millis(time.real_ms), &verdict);
        }
        let mut findings = verdict.checkers.values().flat_map(|judgement| &judgement.findings);
        if verdict.valid == Verdict::Invalid
            || !findings.any(|finding| finding.kind == UNCONFIRMED)
            || *interrupted.borrow()
        {
            return Ok((run, verdict));
        }

        observer.note("a liveness or timing finding may be due to the compressed clock, so the test is repeated in real time");
        let (real_run, real_verdict) = self.in_real_time()?.run_without_cross_check(observer, interrupted)?;
        ControllerLog::append(
            &run,
            self.target(),
            &format!("in real time, the verdict is {}", real_verdict.valid),
        );
        let (kept, (dropped, dropped_verdict), why) = match real_verdict.valid {
            Verdict::Invalid => {
                ((real_run, real_verdict), (run, verdict), "a run in real time has confirmed its finding")
            }
            _ => {
                ((run, verdict), (real_run, real_verdict), "it did not confirm a finding of a compressed run")
            }
        };
        let name =
            |run: &RunDirectory| run.root().strip_prefix(&own.results).unwrap_or(run.root()).to_owned();
        let dropped_name = name(&dropped);
        // The run holds its own lock.
        drop(dropped);
        crate::results::remove(
            &own.results,
            &dropped_name.to_string_lossy(),
            Some(dropped_verdict.valid),
            None,
            why,
        )?;
        ordalia_store::record::link_latest(&own.results, &name(&kept.0))?;
        Ok(kept)
    }
}
