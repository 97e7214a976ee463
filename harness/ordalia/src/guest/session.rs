//! Follows one test in a [`Guest`] from outside, in real time.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ordalia_campaign::batch::CaughtPanic;
use ordalia_generator::Workload;
use ordalia_history::verdict::text::one_line;
use ordalia_runner::compressed::Clock;
use ordalia_runner::placement::ScratchDirectory;
use ordalia_runner::target::Target;
use ordalia_runner::{Observer, Progress, RecordedTest, RunError, TestSettings, create_run};
use ordalia_store::plan::{TestPlan, span};
use ordalia_store::record::{Capture, CompressedTime, ConfinedPath};
use tokio::sync::watch;

use super::process::Received;
use super::{Guest, GuestMessage, Job, Order};
use crate::Error;
use crate::compression::SLOW_FAILOVER;
use crate::run::{as_usage, info_of, runtime};

/// How fast a test's clock may run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pace {
    pub max_rate: u64,
    /// Whether the clock keeps to real time until a fault has lasted longer than a quick failover takes.
    pub waits_for_slowness: bool,
    /// Whether the test can be repeated in real time if it cannot be completed.
    pub is_optional: bool,
}

impl Pace {
    /// Later failovers are compared with the calibration's, so it gets only half of the highest rate.
    pub const CALIBRATION: Self =
        Self { max_rate: TestPlan::MAX_CLOCK_RATE / 2, waits_for_slowness: true, is_optional: true };
}

pub(crate) enum Outcome {
    Recorded(RecordedTest),
    /// The test cannot run on a compressed clock, for this reason. Nothing of it is kept.
    Impossible(String),
}

/// One test's use of the guest's clock.
struct Pacer {
    clock: Arc<Clock>,
    pace: Pace,
    /// How far the clock was ahead of real time when the test began.
    earlier_lead: Duration,
    /// The current faults, and the time of the load at which they were first seen.
    faults: (Vec<String>, Duration),
}

impl Guest {
    /// Runs a test without checking it. It has a `pace` if the guest has a clock. Afterwards the guest has exited, unless the
    /// test has [kept its cluster](RecordedTest::key_limit).
    ///
    /// # Errors
    /// Fails like [`run_test`](ordalia_runner::run_test).
    pub(crate) fn record(
        &mut self,
        (target, workload): (&dyn Target, &dyn Workload),
        settings: &TestSettings,
        pace: Option<Pace>,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Outcome, Error> {
        assert_eq!(self.clock.is_some(), pace.is_some(), "a test and its guest agree on the clock");
        let paced = pace.map_or_else(|| settings.clone(), |pace| with_rate(settings, pace.max_rate));
        let (directory, _) = create_run(target, workload, &paced).map_err(as_usage)?;
        observer.directory(directory.root());
        // A target is built once for all its tests, and its files must have real times.
        let mut interrupt = interrupted.clone();
        runtime()?.block_on(async {
            tokio::select! {
                built = target.setup().build(directory.root()) => built.map_err(|error| as_usage(RunError::Target(error))),
                Ok(_) = interrupt.wait_for(|is_interrupted| *is_interrupted) => Ok(()),
            }
        })?;

        let scratch = ScratchDirectory::new()?;
        let job =
            Job { settings: paced, run: directory.root().to_owned(), scratch: scratch.path().to_owned() };
        let mut pacer = self.clock.clone().zip(pace).map(|(clock, pace)| Pacer::start(clock, pace));
        let begun = Instant::now();
        let followed = self.follow(job, pacer.as_mut(), observer, interrupted);
        let real = begun.elapsed();
        if let Some(why) = pacer.as_ref().and_then(|pacer| pacer.finish(followed.as_ref().err())) {
            self.end();
            let name =
                directory.root().strip_prefix(&settings.results).unwrap_or(directory.root()).to_owned();
            // The run holds its own lock.
            drop(directory);
            let name = name.to_string_lossy();
            crate::results::remove(&settings.results, &name, None, None, "its time could not be compressed")?;
            return Ok(Outcome::Impossible(why));
        }
        let key_limit = followed?;

        if let Some(pacer) = pacer {
            let mut info = info_of(&directory)?;
            if pacer.has_kept_real_time() {
                info.plan.compress_time = settings.plan.compress_time;
                info.command.clone_from(&settings.command);
            } else {
                let (clock_ms, real_ms) = (span::in_ms(real + pacer.gain()), span::in_ms(real));
                info.compressed_time =
                    Some(CompressedTime { clock_ms, real_ms, max_rate: pacer.pace.max_rate });
            }
            directory.write_info(&info)?;
        }
        let capture = Capture::take_from(&ConfinedPath::new(scratch.path()))?;
        Ok(Outcome::Recorded(RecordedTest { directory, capture, key_limit }))
    }

    /// Sends the job, and handles the guest's messages until the test ends. Returns its limit of keys if the cluster was kept.
    fn follow(
        &mut self,
        job: Job,
        mut pacer: Option<&mut Pacer>,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Option<u64>, Error> {
        self.send(&Order::Test(Box::new(job)))?;
        let mut failure = None;
        let mut is_out_of_time = false;
        let mut is_stopping = false;
        loop {
            match self.receive()? {
                Received::Message(GuestMessage::Kept(key_limit)) if !is_stopping => {
                    return Ok(Some(key_limit));
                }
                // The observer knows the directory already.
                Received::Nothing | Received::Message(GuestMessage::Directory(_)) => {}
                Received::Message(message) => {
                    if let (GuestMessage::Progress(progress), Some(pacer)) = (&message, &mut pacer) {
                        pacer.note(progress);
                    }
                    failure = message.deliver(observer, |text| text).or(failure);
                }
                Received::End => break,
            }
            if observer.is_out_of_time() && !std::mem::replace(&mut is_out_of_time, true) {
                // The guest may have ended already.
                let _: io::Result<()> = self.send(&Order::OutOfTime);
            }
            let must_stop =
                *interrupted.borrow() || pacer.as_ref().is_some_and(|pacer| pacer.clock.escape().is_some());
            if must_stop && !std::mem::replace(&mut is_stopping, true) {
                self.interrupt();
            }
        }
        match (self.end(), failure) {
            (_, Some(failure)) => Err(failure),
            (Some(status), _) if status.success() => Ok(None),
            (Some(status), _) => {
                Err(anyhow::anyhow!("the process that ran the test ended early ({status})").into())
            }
            (None, _) => Err(anyhow::anyhow!("the process that ran the test was killed").into()),
        }
    }
}

fn is_panic(error: &Error) -> bool {
    matches!(error, Error::Harness(error) if error.find_cause::<CaughtPanic>().is_some())
}

/// The settings with a highest rate, which their command then has too.
fn with_rate(settings: &TestSettings, max_rate: u64) -> TestSettings {
    let mut settings = settings.clone();
    if settings.plan.compress_time.replace(max_rate).is_none() {
        settings.command += &format!(" --compress-time {max_rate}");
    }
    settings
}

impl Pacer {
    fn start(clock: Arc<Clock>, pace: Pace) -> Self {
        if !pace.waits_for_slowness {
            clock.limit_rate(pace.max_rate);
        }
        Self { earlier_lead: clock.ahead(), clock, pace, faults: Default::default() }
    }

    /// Speeds the clock up once the same faults have lasted longer than a quick failover takes. A calibration heals each as
    /// soon as it can.
    fn note(&mut self, progress: &Progress) {
        if progress.faults != self.faults.0 {
            self.faults = (progress.faults.clone(), progress.elapsed);
        }
        if !progress.faults.is_empty() && progress.elapsed.saturating_sub(self.faults.1) > SLOW_FAILOVER {
            self.clock.limit_rate(self.pace.max_rate);
        }
    }

    /// Returns to real time, so that a waiting cluster uses little CPU. Returns why the test must be repeated without the clock,
    /// if it must.
    fn finish(&self, failure: Option<&Error>) -> Option<String> {
        self.clock.limit_rate(1);
        if let Some((program, escape)) = self.clock.escape() {
            return Some(format!("{} cannot follow the clock, because {escape}", program.display()));
        }
        let may_be_cause = self.clock.has_refused_ring() || !self.has_kept_real_time();
        let failure =
            failure.filter(|failure| self.pace.is_optional && may_be_cause && !is_panic(failure))?;
        Some(format!("a test could not be completed that way ({})", one_line(&failure.to_string())))
    }

    /// The time that the clock has saved in this test.
    fn gain(&self) -> Duration {
        self.clock.ahead().saturating_sub(self.earlier_lead)
    }

    /// Whether this is a calibration that has never sped up.
    fn has_kept_real_time(&self) -> bool {
        self.pace.waits_for_slowness && self.gain().is_zero()
    }
}
