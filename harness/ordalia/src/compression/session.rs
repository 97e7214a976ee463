//! Follows one test on a compressed clock from outside, in real time.

use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::os::unix::net::UnixStream;
use std::process::Command;
use std::time::{Duration, Instant};

use ordalia_campaign::batch::CaughtPanic;
use ordalia_generator::Workload;
use ordalia_history::verdict::text::one_line;
use ordalia_runner::compressed::{self, Clock};
use ordalia_runner::placement::ScratchDirectory;
use ordalia_runner::target::Target;
use ordalia_runner::{Observer, Progress, RecordedTest, TestSettings, create_run};
use ordalia_store::plan::{TestPlan, span};
use ordalia_store::record::{Capture, CompressedTime, ConfinedPath};
use tokio::sync::watch;

use super::policy::SLOW_FAILOVER;
use crate::Error;
use crate::guest::{CompressedJob, GUEST_COMMAND, GuestMessage, OUT_OF_TIME};
use crate::run::{as_usage, info_of, runtime};

/// The real time between two looks at the user's interruption, and at whether a process has escaped the clock.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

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
    /// Later failovers are compared with those of the calibration, so it gets only half of the highest rate.
    pub const CALIBRATION: Self =
        Self { max_rate: TestPlan::MAX_CLOCK_RATE / 2, waits_for_slowness: true, is_optional: true };
}

pub(crate) enum Outcome {
    Recorded(RecordedTest),
    /// The test cannot run on a compressed clock, for this reason. Nothing of it is kept.
    Impossible(String),
}

/// A guest that is running, or has just ended.
struct Session<'a> {
    clock: Clock,
    pace: Pace,
    observer: &'a dyn Observer,
    failure: Option<Error>,
    /// The current faults, and the time of the load at which they were first seen.
    faults: (Vec<String>, Duration),
}

/// Runs a test without checking it.
///
/// # Errors
/// Fails like [`run_test`](ordalia_runner::run_test).
pub(crate) fn record(
    target: &dyn Target,
    workload: &dyn Workload,
    settings: &TestSettings,
    pace: Pace,
    observer: &dyn Observer,
    interrupted: &watch::Receiver<bool>,
) -> Result<Outcome, Error> {
    let clock = match Clock::start(pace.max_rate) {
        Ok(clock) => clock,
        Err(why) => return Ok(Outcome::Impossible(why.to_string())),
    };
    let compressed = with_rate(settings, pace.max_rate);
    let (directory, _) = create_run(target, workload, &compressed).map_err(as_usage)?;
    // A target is built once for all its tests, and its files must have real times.
    let mut interrupt = interrupted.clone();
    runtime()?.block_on(async {
        tokio::select! {
            built = target.setup().build(directory.root()) => built.map_err(Error::usage_from),
            Ok(_) = interrupt.wait_for(|is_interrupted| *is_interrupted) => Ok(()),
        }
    })?;

    let scratch = ScratchDirectory::new()?;
    let job = CompressedJob {
        settings: compressed,
        run: directory.root().to_owned(),
        scratch: scratch.path().to_owned(),
    };
    let mut session = Session { clock, pace, observer, failure: None, faults: Default::default() };
    let begun = Instant::now();
    if let Some(why) = session.run(&job, interrupted)? {
        // The run holds its own lock.
        drop(directory);
        let name = job.run.strip_prefix(&settings.results).unwrap_or(&job.run).to_string_lossy();
        crate::results::remove(&settings.results, &name, None, None, "its time could not be compressed")?;
        return Ok(Outcome::Impossible(why));
    }

    let mut info = info_of(&directory)?;
    if session.has_kept_real_time() {
        info.plan.compress_time = settings.plan.compress_time;
        info.command.clone_from(&settings.command);
    } else {
        let real = begun.elapsed();
        let (clock_ms, real_ms) = (span::in_ms(real + session.clock.ahead()), span::in_ms(real));
        info.compressed_time = Some(CompressedTime { clock_ms, real_ms, max_rate: pace.max_rate });
    }
    directory.write_info(&info)?;
    let capture = Capture::take_from(&ConfinedPath::new(scratch.path()))?;
    Ok(Outcome::Recorded(RecordedTest { directory, capture }))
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

impl Session<'_> {
    /// Runs a guest to its end. Returns the reason if it could not be kept on the clock.
    fn run(
        &mut self,
        job: &CompressedJob,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Option<String>, Error> {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg(GUEST_COMMAND);
        let (mut guest, socket) = match compressed::spawn(command, &self.clock) {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                return Ok(Some(format!("this machine does not allow ptrace ({error})")));
            }
            spawned => spawned?,
        };
        if !self.pace.waits_for_slowness {
            self.clock.accelerate();
        }
        let followed = self.follow(&socket, job, interrupted);
        if followed.is_err() {
            guest.kill()?;
        }
        let status = compressed::wait(guest).map(|output| output.status);

        if let Some((program, escape)) = self.clock.escape() {
            return Ok(Some(format!("{} cannot follow the clock, because {escape}", program.display())));
        }
        let may_be_cause = self.clock.has_refused_ring() || !self.has_kept_real_time();
        match self.failure.take() {
            Some(failure) if self.pace.is_optional && may_be_cause && !is_panic(&failure) => {
                return Ok(Some(format!(
                    "a test could not be completed that way ({})",
                    one_line(&failure.to_string())
                )));
            }
            failure => failure.map_or(followed, Err)?,
        }
        match status {
            Ok(status) if status.success() => Ok(None),
            Ok(status) => Err(anyhow::anyhow!("the process that ran the test ended early ({status})").into()),
            Err(_) => Err(anyhow::anyhow!("the process that ran the test was killed").into()),
        }
    }

    /// Whether this is a calibration that has never sped up.
    fn has_kept_real_time(&self) -> bool {
        self.pace.waits_for_slowness && self.clock.ahead().is_zero()
    }

    /// Sends the job, and handles the guest's messages until it ends.
    fn follow(
        &mut self,
        mut socket: &UnixStream,
        job: &CompressedJob,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(), Error> {
        socket.write_all((serde_json::to_string(job)? + "\n").as_bytes())?;
        socket.set_read_timeout(Some(POLL_INTERVAL))?;
        let mut input = BufReader::new(socket);
        let mut line = Vec::new();
        let mut is_stopping = false;
        let mut is_out_of_time = false;
        loop {
            match input.read_until(b'\n', &mut line) {
                Ok(_) if line.ends_with(b"\n") => {
                    self.handle(serde_json::from_slice(&std::mem::take(&mut line))?)
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) if error.kind() != ErrorKind::ConnectionReset => return Err(error.into()),
                _ => return Ok(()),
            }
            if self.observer.is_out_of_time() && !std::mem::replace(&mut is_out_of_time, true) {
                let _: io::Result<()> = socket.write_all(&[OUT_OF_TIME]);
            }
            let must_stop = *interrupted.borrow() || self.clock.escape().is_some();
            if must_stop && !std::mem::replace(&mut is_stopping, true) {
                // The guest may have ended already.
                let _: io::Result<()> = socket.write_all(b"\n");
            }
        }
    }

    fn handle(&mut self, message: GuestMessage) {
        if let GuestMessage::Progress(progress) = &message
            && self.shows_slowness(progress)
        {
            self.clock.accelerate();
        }
        if let Some(failure) = message.deliver(self.observer, |text| text) {
            self.failure = Some(failure);
        }
    }

    /// Whether the same faults have lasted longer than a quick failover takes. A calibration heals each as soon as it can.
    fn shows_slowness(&mut self, progress: &Progress) -> bool {
        if progress.faults != self.faults.0 {
            self.faults = (progress.faults.clone(), progress.elapsed);
        }
        !progress.faults.is_empty() && progress.elapsed.saturating_sub(self.faults.1) > SLOW_FAILOVER
    }
}

/// Tests whether this machine can compress time, and returns a summary.
///
/// # Errors
/// Fails with the reason if it cannot.
pub fn probe() -> Result<String, Error> {
    let clock = Clock::start(TestPlan::MAX_CLOCK_RATE).map_err(Error::harness)?;
    clock.accelerate();
    let mut command = Command::new("sleep");
    clock.admit(command.arg("1"));
    compressed::wait(command.spawn()?)?;
    match clock.escape() {
        Some((_, escape)) => {
            Err(anyhow::anyhow!("a process cannot follow the clock, because {escape}").into())
        }
        None => Ok(format!("a sleep of one second saved {} ms", clock.ahead().as_millis())),
    }
}
