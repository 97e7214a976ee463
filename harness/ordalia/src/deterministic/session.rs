//! Follows one engine from outside, from its start to its end.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, fs};

use ordalia_deterministic::{
    self as engine, Engine, Event, GUEST_DIRECTORY, GUEST_OUTPUT, Settings, Summary, TerminationReason,
    copy_new_lines,
};
use ordalia_history::verdict::text::{many, one_line};
use ordalia_runner::Observer;
use ordalia_store::record::Redactor;
use tokio::sync::watch;

use super::ENGINE_COMMAND;
use super::job::NO_PURGE;
use crate::Error;
use crate::guest::GuestMessage;

/// The real time between two looks at the user's interruption.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The real time between two copies of the growing history. A kill of this process loses at most so much of it.
const COPY_INTERVAL: Duration = Duration::from_secs(1);

/// The real time that an interrupted test gets to stop in an orderly way.
const GRACE_PERIOD: Duration = Duration::from_secs(4);

/// An engine that has ended. The files of its guests exist as long as this does.
pub(super) struct Session {
    engine: Engine,
    pub summary: Summary,
    /// The directory of the run as the guest has seen it; `None` if the guest has not created it.
    guest_run: Option<PathBuf>,
    /// Why the guest could not complete the test.
    pub failure: Option<Error>,
    pub was_interrupted: bool,
    /// Redacts the secrets that the guest has reported.
    pub redactor: Redactor,
}

fn start(settings: &Settings) -> Result<Engine, engine::Failure> {
    let program = env::current_exe().map_err(|error| engine::Failure::Internal(error.to_string()))?;
    let mut command = Command::new(program);
    // The first guest is a fork of the engine, so it uses the engine's allocator until it executes the runner.
    command.arg(ENGINE_COMMAND).env(NO_PURGE.0, NO_PURGE.1);
    Engine::start(command, settings)
}

impl Session {
    /// Runs an engine to its end. `copy` is a directory that gets the history while it grows.
    ///
    /// # Errors
    /// Fails if this machine cannot run the engine.
    pub fn run(
        settings: &Settings,
        copy: Option<&Path>,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Self, Error> {
        let unavailable = |why| {
            Error::setting("engine", format!("{why}; run `ordalia doctor` to see what this machine supports"))
        };
        let mut engine = start(settings).map_err(unavailable)?;
        let mut guest_run = None;
        let mut failure = None;
        let mut redactor = Redactor::default();
        let mut interrupted_at: Option<Instant> = None;
        let mut last_copy = Instant::now();
        loop {
            let is_overdue = interrupted_at.is_some_and(|time| time.elapsed() > GRACE_PERIOD);
            let event =
                if is_overdue { Event::Ended(engine.abort()) } else { engine.next_event(POLL_INTERVAL) };
            match event {
                Event::Ended(summary) => {
                    let was_interrupted = interrupted_at.is_some();
                    return Ok(Self { engine, summary, guest_run, failure, was_interrupted, redactor });
                }
                Event::Nothing => {}
                Event::Told(text) => {
                    // Paths in messages must lead to the stored run.
                    let shown = |text: String| match guest_run.as_deref().zip(copy) {
                        Some((inside, outside)) => {
                            text.replace(&*Path::to_string_lossy(inside), &outside.to_string_lossy())
                        }
                        None => text,
                    };
                    match serde_json::from_str(&text)? {
                        GuestMessage::Directory(root) => guest_run = Some(root),
                        GuestMessage::Secrets(secrets) => redactor = Redactor::new(secrets),
                        other => failure = other.deliver(observer, shown).or(failure),
                    }
                }
            }

            if *interrupted.borrow() && interrupted_at.is_none() {
                interrupted_at = Some(Instant::now());
                engine.interrupt();
            }
            if let Some((inside, copy)) = guest_run.as_deref().zip(copy)
                && last_copy.elapsed() >= COPY_INTERVAL
            {
                // A file may be replaced meanwhile. The copy at the end reports errors.
                let _ = copy_new_lines(&from_outside(&engine, inside), copy);
                last_copy = Instant::now();
            }
        }
    }

    /// The path at which this process can read the guest's run.
    pub fn run_directory(&self) -> Option<PathBuf> {
        Some(from_outside(&self.engine, self.guest_run.as_deref()?))
    }

    /// Why the engine has not brought the first guest to its regular end.
    pub fn engine_failure(&self) -> Option<String> {
        match &self.summary.ending {
            TerminationReason::Exited(0) | TerminationReason::Stopped => None,
            TerminationReason::Exited(status) => {
                Some(format!("the runner exited with status {status}: {}", one_line(&self.output())))
            }
            TerminationReason::Failed(failure) => Some(failure.to_string()),
        }
    }

    fn output(&self) -> String {
        fs::read_to_string(self.engine.directory().join(GUEST_OUTPUT)).unwrap_or_default()
    }
}

fn from_outside(engine: &Engine, inside: &Path) -> PathBuf {
    engine.directory().join(inside.strip_prefix(GUEST_DIRECTORY).unwrap_or(Path::new("")))
}

/// Tests whether the engine works on this machine, and returns a summary.
///
/// # Errors
/// Fails with the reason if it does not.
pub fn probe() -> Result<String, Error> {
    let records = tempfile::tempdir()?;
    let script = "sleep 86400; date; head -c 8 /dev/urandom | od";
    let settings = Settings {
        command: ["/bin/sh", "-c", script].map(str::to_owned).into(),
        environment: env::var("PATH").map(|path| ("PATH".to_owned(), path)).into_iter().collect(),
        working_directory: "/".into(),
        records: records.path().to_owned(),
        ..Settings::default()
    };
    let run = || {
        let mut engine = start(&settings)?;
        loop {
            if let Event::Ended(summary) = engine.next_event(POLL_INTERVAL) {
                return Ok::<_, Error>(summary);
            }
        }
    };
    let first = run()?;
    match first.ending {
        TerminationReason::Failed(failure) => Err(failure.into()),
        TerminationReason::Exited(0) if run()?.digest == first.digest => {
            let caveat = if first.inputs.hides_random_instructions {
                ""
            } else {
                "; however, this CPU cannot hide rdrand from generated code"
            };
            Ok(format!("a one-day sleep and {} reproduced exactly{caveat}", many(first.calls, "system call")))
        }
        _ => Err(anyhow::anyhow!("a test script failed in the engine, or was not reproducible").into()),
    }
}
