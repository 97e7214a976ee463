//! The first guest, which runs the test and forwards [`Observer`] events to the controller.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use anyhow::Context;
use ordalia_campaign::batch::catch_panic;
use ordalia_deterministic::{Control, GUEST_DIRECTORY};
use ordalia_nemesis::Schedule;
use ordalia_runner::{Observer, Progress, TestSettings, lock, run_test};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::job::TEST_FILE;
use crate::run::{as_usage, runtime};
use crate::{Catalog, Error};

/// A message from the guest to the controller.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum GuestMessage {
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

struct Relay {
    control: Mutex<Control>,
    interrupt: watch::Sender<bool>,
}

/// Runs the test that the controller placed in the guest directory.
///
/// # Errors
/// Fails if called outside the engine. Test failures are reported to the controller instead.
pub fn serve_guest(catalog: &Catalog) -> Result<(), Error> {
    let control = Control::open().context("this command runs only inside the deterministic engine")?;
    let relay = Relay { control: Mutex::new(control), interrupt: watch::Sender::new(false) };
    match catch_panic(|| run(catalog, &relay)) {
        Ok(Ok(())) => {}
        Ok(Err(failure)) => relay.tell(&GuestMessage::Failed {
            text: failure.to_string(),
            is_usage: matches!(failure, Error::Usage(_)),
        }),
        Err(panic) => relay.tell(&GuestMessage::Panicked(panic.message)),
    }
    Ok(())
}

fn run(catalog: &Catalog, relay: &Relay) -> Result<(), Error> {
    let settings: TestSettings =
        serde_json::from_slice(&fs::read(Path::new(GUEST_DIRECTORY).join(TEST_FILE))?)?;
    let plan = &settings.plan;
    let target = catalog.startable_with(&plan.target, &plan.options)?.make(plan)?;
    let entry = catalog.find_workload(plan.workload.as_deref().unwrap_or_default())?;
    let workload = entry.with_programs(&target.info().programs, &settings.workload());
    let test = run_test(target.as_ref(), workload.as_ref(), &settings, relay, relay.interrupt.subscribe());
    runtime()?.block_on(Box::pin(test)).map(drop).map_err(as_usage)
}

impl Relay {
    fn tell(&self, message: &GuestMessage) {
        // A message that is lost only leaves a gap in the progress that the user sees.
        let Ok(text) = serde_json::to_string(message) else { return };
        if lock(&self.control).tell(text).unwrap_or(false) {
            self.interrupt.send_replace(true);
        }
    }
}

impl Observer for Relay {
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

    fn note(&self, text: &str) {
        self.tell(&GuestMessage::Note(text.to_owned()));
    }

    fn schedule(&self, schedule: &Schedule) {
        self.tell(&GuestMessage::Schedule(Box::new(schedule.clone())));
    }
}
