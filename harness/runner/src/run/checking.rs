//! Connects a test to the check of its growing history.

use std::path::Path;

use ordalia_history::verdict::wording::listed;
use ordalia_history::verdict::{Checker, Finding};

use super::Test;
use crate::live_check::{self, is_live};
use crate::{LiveCheck, RunError, TestSettings};

/// Checks that a test that must end at its first violation has a checker that can find one.
pub(super) fn check_fail_fast(
    checkers: &[Box<dyn Checker>],
    settings: &TestSettings,
) -> Result<(), RunError> {
    if !settings.plan.fail_fast || checkers.iter().any(|checker| is_live(checker.as_ref())) {
        return Ok(());
    }
    let workload = settings.plan.workload.as_deref().unwrap_or_default();
    let claim =
        settings.plan.claim.as_ref().map_or(String::new(), |claim| format!(" with the claim {claim}"));
    Err(RunError::Settings(format!(
        "--fail-fast cannot end a test of the workload {workload}{claim} early, because its checkers need the whole history; \
         leave it out, or stop at the first of several short tests with --seeds"
    )))
}

impl Test<'_> {
    /// Starts the live check, if the test needs it or the observer shows it.
    pub(super) fn start_live_check(&mut self, history: &Path) -> Result<(), RunError> {
        let plan = &self.settings.plan;
        if !plan.fail_fast && !self.observer.shows_live_check() {
            return Ok(());
        }
        let checkers = self.workload.criteria(plan.claim.as_deref(), &self.info.target.options).checkers;
        if plan.fail_fast {
            let live_checkers = checkers.iter().filter(|checker| is_live(checker.as_ref()));
            let names = listed(live_checkers.map(|checker| checker.name())).text();
            self.observer.note(&format!("the test ends at the first violation of: {names}"));
        }
        let started = live_check::start(checkers, history, plan.budget(), plan.fail_fast);
        self.live_check =
            started.map_err(RunError::system("the check of the running test cannot be started"))?;
        Ok(())
    }

    /// The latest state of the live check, if one was started.
    pub(super) fn live_check(&self) -> Option<LiveCheck> {
        self.live_check.as_ref().map(|check| check.borrow().clone())
    }

    /// Tells the observer what the live check finds. Returns only if a violation must end the test.
    pub(super) async fn wait_for_violation(&self) {
        if let Some(violation) = self.follow_live_check().await {
            self.observer.note(&format!("{} is violated: {violation}", violation.property));
            if self.settings.plan.fail_fast {
                return;
            }
        }
        std::future::pending().await
    }

    /// Shows each new note of the live check, until it finds a violation. Returns `None` if no check runs, or if it stops.
    async fn follow_live_check(&self) -> Option<Finding> {
        let mut receiver = self.live_check.clone()?;
        let mut shown_notes = 0;
        while receiver.changed().await.is_ok() {
            let LiveCheck { violation, notes, .. } = receiver.borrow_and_update().clone();
            for note in &notes[shown_notes..] {
                self.observer.note(note);
            }
            shown_notes = notes.len();
            if let Some(violation) = violation {
                return Some(Finding { concurrency: Some(self.info.concurrency() as u64), ..violation });
            }
        }
        self.observer.note("the check of the running test has stopped; the history is checked at the end");
        None
    }
}
