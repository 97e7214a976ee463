//! Runs tests in a process of their own, and forwards their [`Observer`] events to the controller. This guest runs in the
//! deterministic engine, on a compressed clock, or to keep a cluster from one test to the next.
//!
//! | module | purpose |
//! |---|---|
//! | this one | what the guest does |
//! | `process` | the controller's handle for a guest outside the deterministic engine |
//! | `session` | follows one test in such a guest |

mod process;
mod session;

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use anyhow::Context;
use ordalia_campaign::batch::{CaughtPanic, catch_panic};
use ordalia_deterministic::{Control, GUEST_DIRECTORY};
use ordalia_generator::Workload;
use ordalia_nemesis::Schedule;
use ordalia_runner::target::Target;
use ordalia_runner::{
    Observer, Progress, RecordedTest, TestSettings, adopt_run, compressed, lock, run_created, run_test,
};
use ordalia_store::record::ConfinedPath;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, watch};

pub(crate) use self::process::{Guest, NoClock};
pub(crate) use self::session::{Outcome, Pace};
use crate::run::{as_usage, runtime};
use crate::{Catalog, Error};

/// The hidden command that starts a guest. It must call [`serve_guest`].
pub const GUEST_COMMAND: &str = "guest";

/// The file in the engine's directory for guests that has the settings of the test.
pub(crate) const TEST_FILE: &str = "test.json";

/// A line from the controller to a [`Guest`]. The end of the input interrupts the test, and stops the cluster.
#[derive(Debug, Serialize, Deserialize)]
enum Order {
    Test(Box<Job>),
    /// See [`Observer::is_out_of_time`].
    OutOfTime,
}

#[derive(Debug, Serialize, Deserialize)]
struct Job {
    settings: TestSettings,
    run: PathBuf,
    /// A private directory for the capture, which may contain secrets.
    scratch: PathBuf,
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
    /// The test has ended, and its cluster waits for the next one. This is [its limit of keys](RecordedTest::key_limit).
    Kept(u64),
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
            Self::Kept(_) => {}
            Self::Failed { text, is_usage: true } => return Some(Error::usage(shown(text))),
            Self::Failed { text, .. } => return Some(anyhow::Error::msg(shown(text)).into()),
            Self::Panicked(message) => return Some(Error::harness(CaughtPanic { message })),
        }
        None
    }
}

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
    let Ok(control) = Control::open() else { return serve_orders(catalog, &interrupt) };
    let control = Mutex::new(control);
    let send = &|text| {
        if lock(&control).tell(text).unwrap_or(false) {
            interrupt.send_replace(true);
        }
    };
    let relay = Relay { send, is_out_of_time: Arc::default() };
    relay.report(|| {
        let settings = serde_json::from_slice(&fs::read(Path::new(GUEST_DIRECTORY).join(TEST_FILE))?)?;
        let target = make_target(catalog, &settings)?;
        let workload = make_workload(catalog, target.as_ref(), &settings)?;
        let test = run_test(target.as_ref(), workload.as_ref(), &settings, &relay, interrupt.subscribe());
        runtime()?.block_on(Box::pin(test)).map(drop).map_err(as_usage)
    });
    Ok(())
}

/// Runs the controller's tests on one cluster, for as long as each leaves it to the next.
fn serve_orders(catalog: &Catalog, interrupt: &watch::Sender<bool>) -> Result<(), Error> {
    let socket = compressed::connect()?;
    socket.peer_addr().context("this command is only for Ordalia's own use")?;
    let lines = BufReader::new(socket.try_clone()?).lines();
    let mut orders = lines.map_while(|line| serde_json::from_str::<Order>(&line.ok()?).ok());
    let Some(Order::Test(first)) = orders.next() else { return Ok(()) };

    let socket = Mutex::new(socket);
    let send = &|text: String| _ = lock(&socket).write_all((text + "\n").as_bytes());
    let relay = Relay { send, is_out_of_time: Arc::default() };
    relay.report(|| {
        // There may be no second thread yet, because the target may have to enter a user namespace.
        let target = make_target(catalog, &first.settings)?;
        if first.settings.plan.is_compressed() {
            compressed::follow_clock().map_err(Error::harness)?;
        }
        let (sender, jobs) = mpsc::unbounded_channel();
        let interrupter = interrupt.clone();
        let is_out_of_time = Arc::clone(&relay.is_out_of_time);
        let listen = move || {
            for order in [Order::Test(first)].into_iter().chain(orders) {
                is_out_of_time.store(matches!(order, Order::OutOfTime), Relaxed);
                if let Order::Test(job) = order {
                    let _ = sender.send(*job);
                }
            }
            interrupter.send_replace(true);
        };
        std::thread::Builder::new().name("orders".to_owned()).spawn(listen)?;
        runtime()?.block_on(Box::pin(run_jobs(catalog, target.as_ref(), jobs, &relay, interrupt)))
    });
    Ok(())
}

/// The runtime keeps running between two jobs, because the cluster's proxies are its tasks.
async fn run_jobs(
    catalog: &Catalog,
    target: &dyn Target,
    mut jobs: mpsc::UnboundedReceiver<Job>,
    relay: &Relay<'_>,
    interrupt: &watch::Sender<bool>,
) -> Result<(), Error> {
    let mut kept = None;
    while let Some(Job { settings, run, scratch }) = jobs.recv().await {
        let workload = make_workload(catalog, target, &settings)?;
        let run = adopt_run(target, workload.as_ref(), &settings, &run).map_err(as_usage)?;
        let test =
            run_created(target, workload.as_ref(), &settings, run, &mut kept, relay, interrupt.subscribe());
        let RecordedTest { capture, key_limit, .. } = Box::pin(test).await.map_err(as_usage)?;
        if let Some(capture) = capture {
            capture.leave_in(&ConfinedPath::new(&scratch))?;
        }
        let Some(key_limit) = key_limit else { break };
        relay.tell(&GuestMessage::Kept(key_limit));
    }
    match kept {
        Some(cluster) => cluster.stop().await.map_err(as_usage),
        None => Ok(()),
    }
}

fn make_target(catalog: &Catalog, settings: &TestSettings) -> Result<Box<dyn Target>, Error> {
    let plan = &settings.plan;
    catalog.startable_with(&plan.target, &plan.options)?.make(plan)
}

fn make_workload(
    catalog: &Catalog,
    target: &dyn Target,
    settings: &TestSettings,
) -> Result<Box<dyn Workload>, Error> {
    let entry = catalog.find_workload(settings.plan.workload.as_deref().unwrap_or_default())?;
    Ok(entry.with_programs(&target.info().programs, &settings.workload()))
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
