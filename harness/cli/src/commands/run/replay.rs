//! `ordalia run --replay`: repeats a stored run, and says whether its finding has recurred.

use std::time::{Duration, Instant};

use ordalia::deterministic::OriginalRun;
use ordalia::rerun::{FindingKind, Recurrence};
use ordalia::run::{RealTest, info_of};
use ordalia::verify::program_change;
use ordalia::{Catalog, Error};
use ordalia_judge::RunVerdict;
use ordalia_store::plan::Command;
use ordalia_store::record::{ReplayOutcome, RunDirectory};
use tokio::sync::watch;

use super::{execute, present};
use crate::args::RunArgs;
use crate::exit::Outcome;
use crate::streams::note;

/// A deterministic test that cannot be replayed exactly gets at most this many further seeds, and no new one after this time.
const MAX_RETRIES: u64 = 20;
const RETRY_TIME: Duration = Duration::from_secs(60);

/// The replay of a stored run.
pub(super) struct Replay<'a> {
    pub catalog: &'a Catalog,
    pub args: &'a RunArgs,
    pub run: RunDirectory,
    pub interrupted: &'a watch::Receiver<bool>,
}

impl Replay<'_> {
    /// Runs `test`, which has the plan of the stored run. `original` is present if that run was deterministic.
    pub(super) fn run(&self, test: RealTest, original: Option<OriginalRun>) -> Outcome {
        // A run without a violation has no finding that could recur.
        let finding = FindingKind::of(&self.run).ok();
        let (test, mut directory, mut verdict) = self.run_first(test, original)?;
        let is_exact = outcome_of(&directory)?.is_some();

        let begun = Instant::now();
        let mut attempts = 1;
        while let Some(finding) = &finding
            && test.settings().plan.is_deterministic()
            && !is_exact
            && finding.recurrence(&verdict).is_absent()
            && attempts <= MAX_RETRIES
            && begun.elapsed() < RETRY_TIME
            && !*self.interrupted.borrow()
        {
            note!("the finding did not recur; trying the same faults with another seed");
            let seed = test.settings().seed().wrapping_add(attempts);
            let next = test.with_plan(self.catalog, &test.given().with_seed(seed))?;
            (directory, verdict) = execute(self.args, &next, self.interrupted)?;
            attempts += 1;
        }

        present(self.catalog, self.args, &test, &directory, &verdict)?;
        if let Some(finding) = finding.filter(|finding| finding.recurrence(&verdict) != Recurrence::Recurred)
        {
            self.note_absence(&finding, attempts)?;
        }
        Ok(Some(verdict.valid))
    }

    /// Replays the run exactly if that is possible, and otherwise runs its schedule as a new test.
    fn run_first(
        &self,
        test: RealTest,
        original: Option<OriginalRun>,
    ) -> Result<(RealTest, RunDirectory, RunVerdict), Error> {
        let fresh = test.with_plan(self.catalog, test.given())?;
        if let Some(original) = original.filter(|original| original.changes().is_empty()) {
            let may_have_changed = original.possible_changes().is_some();
            let exact = test.replaying(original);
            let (directory, verdict) = execute(self.args, &exact, self.interrupted)?;
            match outcome_of(&directory)? {
                Some(ReplayOutcome::Differs(why)) if may_have_changed => {
                    note!("the replay diverged: {why}\ncontinuing with a new execution of the same faults");
                }
                _ => return Ok((exact, directory, verdict)),
            }
        }
        let (directory, verdict) = execute(self.args, &fresh, self.interrupted)?;
        Ok((fresh, directory, verdict))
    }

    /// Warns that the absence of the finding does not show a fix.
    fn note_absence(&self, finding: &FindingKind, attempts: u64) -> Result<(), Error> {
        let mut verify =
            Command::new([self.catalog.program(), "verify", &self.run.root().display().to_string()]);
        for (name, value) in &self.args.common.target.options {
            verify.flag(&format!("--{name}"), value);
        }
        let program = program_change(self.catalog, &self.run)?;
        let runs =
            if attempts == 1 { "One run proves".to_owned() } else { format!("These {attempts} runs prove") };
        note!("the stored run's finding, {finding}, did not recur; {program}");
        note!("{runs} little, because most failures are intermittent. To verify a fix: {verify}");
        Ok(())
    }
}

/// How a deterministic run compares with its original or its repetition. `None` if it was not compared.
fn outcome_of(run: &RunDirectory) -> Result<Option<ReplayOutcome>, Error> {
    Ok(info_of(run)?.determinism.and_then(|determinism| determinism.repetition))
}
