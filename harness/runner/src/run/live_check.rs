//! Integrates the live check into a test.

use std::path::Path;
use std::time::Duration;

use ordalia_history::verdict::{Finding, Verdict};

use super::Test;
use crate::live_check::{self, Effort};
use crate::{LiveCheck, Recorder, RunError};

/// How long the load continues after a violation. The extra operations distinguish a lost write from a stale read.
const LOAD_AFTER_VIOLATION: Duration = Duration::from_secs(1);

impl Test<'_> {
    /// Starts the live check, if the test needs it or the observer shows it.
    pub(super) fn start_live_check(&mut self, history: &Path) -> Result<(), RunError> {
        let plan = &self.settings.plan;
        let effort = if plan.is_deterministic() {
            // Always use the same effort. The check runs inside the deterministic execution, which `fail_fast` must not
            // alter.
            Effort::Minimal
        } else if plan.fail_fast {
            Effort::Thorough
        } else if self.observer.shows_live_check() {
            Effort::Online
        } else {
            return Ok(());
        };
        let checkers = self.workload.criteria(plan.claim.as_deref(), &self.info.target.options).checkers;
        let started = live_check::start(checkers, history, plan.budget(), effort);
        self.live_check = started.map_err(RunError::system("cannot start the live check"))?;
        Ok(())
    }

    /// Asks the judge whether the records so far show an outage, and notes it if it is a violation. Read errors are left for the
    /// final verdict to report.
    pub(super) async fn note_outage(&self, recorder: &Recorder) -> std::io::Result<bool> {
        recorder.flush()?;
        let directory = self.directory.clone();
        let info = self.info.clone();
        let schedule = self.schedule.clone();
        let found =
            tokio::task::spawn_blocking(move || ordalia_judge::find_outage(&directory, &info, &schedule));
        let Some(outage) = found.await?.unwrap_or_default() else { return Ok(false) };
        if outage.valid == Verdict::Invalid {
            self.outage.send_replace(Some(outage));
        }
        Ok(true)
    }

    /// The latest state of the live check, if one was started.
    pub(super) fn live_check(&self) -> Option<LiveCheck> {
        self.live_check.as_ref().map(|check| check.borrow().clone())
    }

    /// Reports the live check's findings to the observer. Returns only if a violation should end the load.
    pub(super) async fn wait_for_violation(&self) {
        if let Some(violation) = self.follow_live_check().await {
            self.observer.note(&format!("{} is violated", violation.property));
            if self.settings.plan.fail_fast {
                tokio::time::sleep(LOAD_AFTER_VIOLATION).await;
                return;
            }
        }
        std::future::pending().await
    }

    /// Shows the live check's notes until it finds a violation. Returns `None` if there is no live check or it stops
    /// early.
    async fn follow_live_check(&self) -> Option<Finding> {
        let mut receiver = self.live_check.clone()?;
        let mut shown_notes = 0;
        while receiver.changed().await.is_ok() {
            let LiveCheck { violation, notes, .. } = receiver.borrow_and_update().clone();
            for note in &notes[shown_notes..] {
                self.observer.note(note);
            }
            shown_notes = notes.len();
            if violation.is_some() {
                return violation;
            }
        }
        self.observer.note("the live check has stopped; the history will be checked at the end");
        None
    }
}
