//! Computes the verdict for a simulated test without storing it. The judgements match those computed from a
//! run directory, but the `claim` field is omitted, because sweeps and shrinking do not use weaker claims.

use ordalia_generator::Workload;
use ordalia_history::EventPairingError;
use ordalia_history::verdict::{Budget, History, TestVerdict};
use ordalia_judge::{RecordedRun, RunVerdict, judge};

use crate::{SimRun, SimSettings};

impl SimRun {
    /// Judges the run, and returns its judgements. This consumes its history, because a copy would be expensive.
    pub fn judge(
        mut self,
        settings: &SimSettings,
        workload: &dyn Workload,
        budget: &Budget,
    ) -> Result<TestVerdict, EventPairingError> {
        let history = History::new(std::mem::take(&mut self.events))?;
        Ok(self.judge_history(&history, settings, workload, budget).into_judgements())
    }

    /// Judges the run by the history of its events.
    pub fn judge_history(
        &self,
        history: &History,
        settings: &SimSettings,
        workload: &dyn Workload,
        budget: &Budget,
    ) -> RunVerdict {
        let Self { info, faults, .. } = self;
        let run = RecordedRun { info, schedule: &settings.schedule, faults, history, is_torn: false };
        let criteria = workload.criteria(settings.plan.claim.as_deref(), &info.target.options);
        judge(&run, &self.status, &criteria, budget)
    }
}
