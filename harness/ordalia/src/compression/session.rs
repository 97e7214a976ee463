//! Follows one test on a compressed clock from outside, in real time.

use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use ordalia_runner::compressed::{self, Clock};
use ordalia_runner::placement::ScratchDirectory;
use ordalia_runner::{Observer, Progress, RecordedTest, TestSettings};
use ordalia_store::plan::{TestPlan, span};
use ordalia_store::record::{Capture, CompressedTime, ConfinedPath, RunDirectory};
use tokio::sync::watch;

use super::policy::SLOW_FAILOVER;
use crate::Error;
use crate::guest::{CompressedJob, GUEST_COMMAND, GuestMessage};
use crate::run::info_of;

/// The real time between two looks at the user's interruption, and at whether a process has escaped the clock.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How fast a test's clock may run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pace {
    pub max_rate: u64,
    /// Whether the clock keeps to real time until a fault has lasted longer than a quick failover takes.
    pub waits_for_slowness: bool,
}

impl Pace {
    /// Later failovers are compared with those of the calibration, so it gets only half of the highest rate.
    pub const CALIBRATION: Self = Self { max_rate: TestPlan::MAX_CLOCK_RATE / 2, waits_for_slowness: true };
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
    run: Option<PathBuf>,
    failure: Option<Error>,
    /// The current faults, and the time of the load at which they were first seen.
    faults: (Vec<String>, Duration),
}

/// Runs a test without checking it.
///
/// # Errors
/// Fails like [`run_test`](ordalia_runner::run_test).
pub(crate) fn record(
    settings: &TestSettings,
    pace: Pace,
    observer: &dyn Observer,
    interrupted: &watch::Receiver<bool>,
) -> Result<Outcome, Error> {
    let clock = match Clock::start(pace.max_rate) {
        Ok(clock) => clock,
        Err(why) => return Ok(Outcome::Impossible(why.to_string())),
    };
    if !pace.waits_for_slowness {
        clock.accelerate();
    }
    let scratch = ScratchDirectory::new()?;
    let job =
        CompressedJob { settings: with_rate(settings, pace.max_rate), scratch: scratch.path().to_owned() };
    let mut command = Command::new(std::env::current_exe()?);
    command.arg(GUEST_COMMAND);
    let begun = Instant::now();
    let (mut guest, socket) = match compressed::spawn(command, &clock) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            return Ok(Outcome::Impossible(format!("this machine does not allow ptrace ({error})")));
        }
        spawned => spawned?,
    };
    let mut session = Session { clock, pace, observer, run: None, failure: None, faults: Default::default() };
    let followed = session.follow(&socket, &job, interrupted);
    if followed.is_err() {
        guest.kill()?;
    }
    let status = compressed::wait(guest).map(|output| output.status);
    let (real, ahead) = (begun.elapsed(), session.clock.ahead());

    // A process can only have seen another time if the clock has been ahead.
    if let Some((program, escape)) =
        session.clock.escape().filter(|_| !(pace.waits_for_slowness && ahead.is_zero()))
    {
        if let Some(name) = session.run.as_ref().and_then(|run| run.strip_prefix(&settings.results).ok()) {
            crate::results::remove(
                &settings.results,
                &name.to_string_lossy(),
                None,
                None,
                "a process escaped its clock",
            )?;
        }
        return Ok(Outcome::Impossible(format!(
            "{} cannot follow the clock, because {escape}",
            program.display()
        )));
    }
    session.failure.map_or(followed, Err)?;
    let Some(run) = session.run.filter(|_| status.as_ref().is_ok_and(|status| status.success())) else {
        let how = status.map_or_else(|_| "killed".to_owned(), |status| status.to_string());
        return Err(anyhow::anyhow!("the process that ran the test ended early ({how})").into());
    };

    let directory = RunDirectory::open(&run)?.locked()?;
    let mut info = info_of(&directory)?;
    if ahead.is_zero() && pace.waits_for_slowness {
        info.plan.compress_time = settings.plan.compress_time;
        info.command.clone_from(&settings.command);
    } else {
        let (clock_ms, real_ms) = (span::in_ms(real + ahead), span::in_ms(real));
        info.compressed_time = Some(CompressedTime { clock_ms, real_ms, max_rate: pace.max_rate });
    }
    directory.write_info(&info)?;
    let capture = Capture::take_from(&ConfinedPath::new(scratch.path()))?;
    Ok(Outcome::Recorded(RecordedTest { directory, capture }))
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
        loop {
            match input.read_until(b'\n', &mut line) {
                Ok(_) if line.ends_with(b"\n") => {
                    self.handle(serde_json::from_slice(&std::mem::take(&mut line))?)
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) if error.kind() != ErrorKind::ConnectionReset => return Err(error.into()),
                _ => return Ok(()),
            }
            let has_escape = self.clock.escape().is_some()
                && !(self.pace.waits_for_slowness && self.clock.ahead().is_zero());
            if (*interrupted.borrow() || has_escape) && !std::mem::replace(&mut is_stopping, true) {
                // The guest may have ended already.
                let _: io::Result<()> = socket.write_all(b"\n");
            }
        }
    }

    fn handle(&mut self, message: GuestMessage) {
        match &message {
            GuestMessage::Directory(run) => self.run = Some(run.clone()),
            GuestMessage::Progress(progress)
                if self.pace.waits_for_slowness && self.shows_slowness(progress) =>
            {
                self.clock.accelerate();
            }
            _ => {}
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
