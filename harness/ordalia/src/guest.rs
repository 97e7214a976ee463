//! Runs a test in a process of its own, and forwards its [`Observer`] events to the controller. This guest runs either in the
//! deterministic engine or on a compressed clock.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use anyhow::Context;
use ordalia_campaign::batch::{CaughtPanic, catch_panic};
use ordalia_deterministic::{Control, GUEST_DIRECTORY};
use ordalia_generator::Workload;
use ordalia_nemesis::Schedule;
use ordalia_runner::target::Target;
use ordalia_runner::{Observer, Progress, TestSettings, adopt_run, compressed, lock, run_created, run_test};
use ordalia_store::record::ConfinedPath;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::run::{as_usage, runtime};
use crate::{Catalog, Error};

/// The hidden command that starts a guest. It must call [`serve_guest`].
pub const GUEST_COMMAND: &str = "guest";

/// The file in the engine's directory for guests that has the settings of the test.
pub(crate) const TEST_FILE: &str = "test.json";

/// The byte that tells a guest on a compressed clock that it [is out of time](Observer::is_out_of_time).
pub(crate) const OUT_OF_TIME: u8 = b't';

/// The line that a guest on a compressed clock receives first. Any further byte but [`OUT_OF_TIME`] interrupts its test.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct CompressedJob {
    pub settings: TestSettings,
    pub run: PathBuf,
    /// A private directory for the capture, which may contain secrets.
    pub scratch: PathBuf,
}

/// A message from the guest to the controller.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum GuestMessage {
    /// The directory of the run, as the guest sees it.
    Directory(PathBuf),
    Secrets(Vec<String>),
    Phase(String),
    Progress(Box<Progress>),
    Note(String),
    Schedule(Box<Schedule>),
    /// The test could not be completed.
    Failed {
        text: String,
        is_usage: bool,
    },
    /// The harness panicked with this message.
    Panicked(String),
}

impl GuestMessage {
    /// Passes an event on to an observer, or returns the error that the guest reports. `shown` adapts texts for the user.
    pub fn deliver(self, observer: &dyn Observer, shown: impl Fn(String) -> String) -> Option<Error> {
        match self {
            Self::Directory(root) => observer.directory(&root),
            Self::Secrets(secrets) => observer.secrets(secrets),
            Self::Phase(name) => observer.phase(&name),
            Self::Progress(progress) => observer.progress(&progress),
            Self::Note(text) => observer.note(&shown(text)),
            Self::Schedule(schedule) => observer.schedule(&schedule),
            Self::Failed { text, is_usage: true } => return Some(Error::usage(shown(text))),
            Self::Failed { text, .. } => return Some(anyhow::Error::msg(shown(text)).into()),
            Self::Panicked(message) => return Some(Error::harness(CaughtPanic { message })),
        }
        None
    }
}

type Subjects = (Box<dyn Target>, Box<dyn Workload>);

/// Sends each message as one text. One that is lost only leaves a gap in the progress that the user sees.
struct Relay<'a> {
    send: &'a (dyn Fn(String) + Sync),
    is_out_of_time: Arc<AtomicBool>,
}

/// Runs the test that the controller has provided.
///
/// # Errors
/// Fails if no controller has started this process. Test failures are reported to the controller instead.
pub fn serve_guest(catalog: &Catalog) -> Result<(), Error> {
    let interrupt = watch::Sender::new(false);
    let Ok(control) = Control::open() else { return serve_compressed(catalog, &interrupt) };
    let control = Mutex::new(control);
    let send = &|text| {
        if lock(&control).tell(text).unwrap_or(false) {
            interrupt.send_replace(true);
        }
    };
    let relay = Relay { send, is_out_of_time: Arc::default() };
    relay.report(|| {
        let settings = serde_json::from_slice(&fs::read(Path::new(GUEST_DIRECTORY).join(TEST_FILE))?)?;
        let (target, workload) = make(catalog, &settings)?;
        let test = run_test(target.as_ref(), workload.as_ref(), &settings, &relay, interrupt.subscribe());
        runtime()?.block_on(Box::pin(test)).map(drop).map_err(as_usage)
    });
    Ok(())
}

fn serve_compressed(catalog: &Catalog, interrupt: &watch::Sender<bool>) -> Result<(), Error> {
    let socket = compressed::connect()?;
    socket.peer_addr().context("this command is only for Ordalia's own use")?;
    let mut input = BufReader::new(socket.try_clone()?);
    let mut line = String::new();
    input.read_line(&mut line)?;
    let CompressedJob { settings, run, scratch } = serde_json::from_str(&line)?;

    let socket = Mutex::new(socket);
    let send = &|text: String| _ = lock(&socket).write_all((text + "\n").as_bytes());
    let relay = Relay { send, is_out_of_time: Arc::default() };
    relay.report(|| {
        // There may be no second thread yet, because the target may have to enter a user namespace.
        let (target, workload) = make(catalog, &settings)?;
        let (target, workload) = (target.as_ref(), workload.as_ref());
        compressed::follow_clock().map_err(Error::harness)?;
        let interrupted = interrupt.subscribe();
        let sender = interrupt.clone();
        let is_out_of_time = Arc::clone(&relay.is_out_of_time);
        let listen = move || {
            let mut bytes = input.bytes();
            while let Some(Ok(OUT_OF_TIME)) = bytes.next() {
                is_out_of_time.store(true, Relaxed);
            }
            sender.send_replace(true);
        };
        std::thread::Builder::new().name("interrupt".to_owned()).spawn(listen)?;

        let run = adopt_run(target, workload, &settings, &run).map_err(as_usage)?;
        let test = run_created(target, workload, &settings, run, &relay, interrupted);
        let capture = runtime()?.block_on(Box::pin(test)).map_err(as_usage)?.capture;
        Ok(capture.map_or(Ok(()), |capture| capture.leave_in(&ConfinedPath::new(&scratch)))?)
    });
    Ok(())
}

fn make(catalog: &Catalog, settings: &TestSettings) -> Result<Subjects, Error> {
    let plan = &settings.plan;
    let target = catalog.startable_with(&plan.target, &plan.options)?.make(plan)?;
    let entry = catalog.find_workload(plan.workload.as_deref().unwrap_or_default())?;
    let workload = entry.with_programs(&target.info().programs, &settings.workload());
    Ok((target, workload))
}

impl Relay<'_> {
    fn tell(&self, message: &GuestMessage) {
        if let Ok(text) = serde_json::to_string(message) {
            (self.send)(text);
        }
    }

    /// Tells the controller if `work` fails or panics.
    fn report(&self, work: impl FnOnce() -> Result<(), Error>) {
        match catch_panic(work) {
            Ok(Ok(())) => {}
            Ok(Err(failure)) => self.tell(&GuestMessage::Failed {
                text: failure.to_string(),
                is_usage: matches!(failure, Error::Usage(_)),
            }),
            Err(panic) => self.tell(&GuestMessage::Panicked(panic.message)),
        }
    }
}

impl Observer for Relay<'_> {
    fn directory(&self, root: &Path) {
        self.tell(&GuestMessage::Directory(root.to_owned()));
    }

    fn secrets(&self, secrets: Vec<String>) {
        self.tell(&GuestMessage::Secrets(secrets));
    }

    fn phase(&self, name: &str) {
        self.tell(&GuestMessage::Phase(name.to_owned()));
    }

    fn progress(&self, progress: &Progress) {
        self.tell(&GuestMessage::Progress(Box::new(progress.clone())));
    }

    fn is_out_of_time(&self) -> bool {
        self.is_out_of_time.load(Relaxed)
    }

    fn note(&self, text: &str) {
        self.tell(&GuestMessage::Note(text.to_owned()));
    }

    fn schedule(&self, schedule: &Schedule) {
        self.tell(&GuestMessage::Schedule(Box::new(schedule.clone())));
    }
}
