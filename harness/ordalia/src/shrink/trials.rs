//! Runs the smaller tests with real processes, and keeps their outcomes in a journal.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use ordalia_campaign::batch::TimeBudget;
use ordalia_campaign::shard::checksum;
use ordalia_checker::{TestVerdict, Verdict};
use ordalia_history::FaultPhase;
use ordalia_history::verdict::Interval;
use ordalia_nemesis::{ClusterView, PlayedRound, Schedule};
use ordalia_store::plan::{Concurrency, Engine, TestPlan};
use ordalia_store::record::{
    ConfinedPath, DiskFull, Journal, RecordError, ReproductionCounts, RunDirectory, StatusSample,
    each_json_line, inside, read_fault_records, read_json,
};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::candidate::{Candidate, FailingRun, NumberedFault};
use super::strategy::{Outcome, Stop, Trial, Trials};
use super::{Progress, RunShrinker};
use crate::Error;
use crate::rerun::{Recurrence, Rerun, Reruns};

const JOURNAL: &str = "trials.jsonl";

/// The maximum number of native runs used to confirm a finding from the deterministic engine, and their
/// journal marker.
const ORDINARY_TRIES: u8 = 5;
const ORDINARY: &str = "ordinary-";

/// A line of the journal.
#[derive(Serialize, Deserialize)]
struct Line {
    /// The checksum of the test.
    test: String,
    number: u8,
    outcome: Outcome,
}

/// How long a round of trials has taken.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Round {
    /// The longest load, on the test's clock.
    load: Duration,
    real_time: Duration,
}

impl Round {
    /// Estimates the real time of a round with another load. A compressed round may take less time than its load.
    pub fn predict(self, load: Duration) -> Duration {
        match self.real_time.checked_sub(self.load) {
            Some(overhead) => load + overhead,
            None => self.real_time.mul_f64(load.div_duration_f64(self.load)),
        }
    }
}

/// The trials of one run. Their directory is a directory of results of its own.
pub(super) struct RealTrials<'a> {
    shrink: &'a RunShrinker<'a>,
    /// No round begins that would end after its budget, except for the first.
    pub reruns: Reruns<'a>,
    journal: Journal<Line>,
    known: BTreeMap<(String, u8), Outcome>,
    pub last_round: Round,
    /// Whether this call has run a trial.
    has_run: bool,
    /// Whether a deterministic run's trials now use native execution.
    is_native: bool,
    /// The run whose earlier tests now precede each trial, although they did not at first.
    pub(super) after: Option<PathBuf>,
    on_progress: &'a dyn Fn(Progress<'_>),
}

impl<'a> RealTrials<'a> {
    /// Opens the journal, and reads the trials of earlier calls.
    pub(super) fn open(
        shrink: &'a RunShrinker<'a>,
        directory: PathBuf,
        interrupted: watch::Receiver<bool>,
        on_progress: &'a dyn Fn(Progress<'_>),
    ) -> Result<Self, Error> {
        let path = ConfinedPath::new(&directory).join(JOURNAL);
        let system = shrink.catalog.fingerprint([&shrink.plan]).vouched_for(shrink.is_unchanged);
        let (journal, restored) = Journal::<Line>::open(&path, &system)?;
        if let Err(stale) = &restored {
            on_progress(Progress::Discarded(stale));
        }
        let lines = restored.unwrap_or_default();
        if !lines.is_empty() {
            on_progress(Progress::Resumed(lines.len()));
        }
        let known = lines.into_iter().map(|line| ((line.test, line.number), line.outcome)).collect();
        let reruns = Reruns {
            catalog: shrink.catalog,
            directory,
            allows_hazards: shrink.first.settings().allows_hazards,
            jobs: shrink.jobs,
            budget: TimeBudget::new(None),
            interrupted,
            judges_stopped_runs: false,
            compression: crate::compression::Compression::for_reruns(shrink.catalog),
        };
        Ok(Self {
            shrink,
            reruns,
            journal,
            known,
            last_round: Round::default(),
            has_run: false,
            is_native: false,
            after: None,
            on_progress,
        })
    }

    /// Removes the failing runs of all calls, except for the smallest, and repairs the link to the latest run.
    ///
    /// They stay until now, because the strategy may go back to any of them, also when a later call replays the journal.
    pub(super) fn clean_up(&self, smallest: &FailingRun) -> Result<(), Error> {
        // A failing native run is the evidence that confirms the finding.
        for (_, outcome) in self.known.iter().filter(|((key, _), _)| !key.starts_with(ORDINARY)) {
            let Outcome::Failed(failing) = outcome else { continue };
            let Some(name) = &failing.run else { continue };
            let is_there =
                inside(&self.reruns.directory, name).is_ok_and(|run| RunDirectory::open(&run).is_ok());
            if is_there && failing.run != smallest.run {
                // A run that cannot be removed only takes space.
                let _ = self.remove(name, Verdict::Invalid);
            }
        }
        crate::results::repair_links(&self.reruns.directory)
    }

    /// Runs a deterministic test natively until it fails.
    pub(super) fn confirm(&mut self, test: &Candidate) -> Result<ReproductionCounts, Stop> {
        self.is_native = true;
        // The confirmation is the most important part, so its first run is made even if the time is over.
        self.has_run = false;
        let mut repeats = ReproductionCounts::default();
        for number in 0..ORDINARY_TRIES {
            let mut outcomes = match self.run(&[(test, number)]) {
                Err(Stop::OutOfTime) => break,
                outcomes => outcomes?,
            };
            match outcomes.pop() {
                Some(Outcome::Failed(_)) => return Ok(ReproductionCounts { failed: 1, ..repeats }),
                Some(Outcome::Passed) => repeats.passed += 1,
                _ => repeats.undecided += 1,
            }
        }
        Ok(repeats)
    }

    /// Puts the tests that have preceded a run before each further trial.
    pub(super) fn put_after(&mut self, run: PathBuf) {
        self.after = Some(run);
        self.has_run = false;
    }

    fn key(&self, test: &Candidate) -> String {
        let prefix = match &self.after {
            _ if self.is_native => ORDINARY,
            Some(_) => "after-",
            None => "",
        };
        format!("{prefix}{}", checksum(&serde_json::to_vec(test).unwrap_or_default()))
    }

    /// The number of trials so far.
    pub(super) fn count(&self) -> usize {
        self.known.len()
    }

    /// Builds a test's plan. The schedule is written to a file, so that each run's command reproduces it.
    fn plan(&self, (test, number): Trial<'_>) -> Result<TestPlan, Error> {
        let text = test.schedule(self.shrink.nodes).to_json();
        let schedules = ConfinedPath::new(&self.reruns.directory).join("schedules");
        let file = schedules.join(format!("{}.json", checksum(text.as_bytes())));
        schedules.create_dir_all().and_then(|()| file.write(text)).map_err(RecordError::at(&file))?;
        // A deterministic test would do the same again, so each further try has another seed.
        let original = &self.shrink.plan;
        let seed = original.seeds.get(0).unwrap_or_default();
        let seed = if original.is_deterministic() { seed.wrapping_add(number.into()) } else { seed };
        Ok(TestPlan {
            engine: if self.is_native { Some(Engine::Native) } else { original.engine },
            schedule: Some(file.path().to_owned()),
            after: self.after.clone().or_else(|| original.after.clone()),
            time_limit: Some(Duration::from_millis(test.time_limit_ms)),
            concurrency: Some(Concurrency::Total(test.concurrency)),
            ..original.with_seed(seed)
        })
    }

    fn run_new(&mut self, trials: &[Trial<'_>]) -> Result<(), Error> {
        let plans = trials.iter().map(|trial| self.plan(*trial)).collect::<Result<Vec<_>, _>>()?;
        let reruns = Reruns { jobs: plans.len(), ..self.reruns.without_limit() };
        reruns.run_batch(plans.into_iter().enumerate(), |position, ran, _| {
            self.record(trials[position], ran).map(ControlFlow::Continue)
        })
    }

    /// Judges the run of a trial, and adds its outcome to the journal.
    fn record(&mut self, (test, number): Trial<'_>, ran: Rerun) -> Result<(), Error> {
        let outcome = match ran {
            Ok(Some((run, verdict))) => self.outcome(test, run, &verdict)?,
            Ok(None) => return Ok(()),
            // Until one test has run, the cause is more likely in the setup than in the faults.
            Err(failure) if self.known.is_empty() => return Err(failure),
            Err(failure) => match DiskFull::diagnose(&failure, &self.reruns.directory) {
                Some(full) => return Err(full.into()),
                None => Outcome::Undecided(failure.to_string()),
            },
        };

        let faults: Vec<u64> = test.faults.iter().map(|fault| fault.origin).collect();
        let fault_ms = test.faults.iter().map(|fault| fault.timed.for_ms).fold(0, u64::saturating_add);
        let earlier_tries = self.known.range((self.key(test), 0)..=(self.key(test), u8::MAX)).count();
        (self.on_progress)(Progress::Tried {
            count: self.count() + 1,
            size: test.into(),
            faults: &faults,
            fault_time: Duration::from_millis(fault_ms),
            tries: earlier_tries + 1,
            fails: matches!(outcome, Outcome::Failed(_)),
            undecided: if let Outcome::Undecided(why) = &outcome { Some(why) } else { None },
        });

        let line = Line { test: self.key(test), number, outcome };
        self.journal.add(&line)?;
        self.known.insert((line.test, number), line.outcome);
        Ok(())
    }

    fn outcome(&self, test: &Candidate, run: RunDirectory, verdict: &TestVerdict) -> Result<Outcome, Error> {
        let name = self.reruns.name_of(&run);
        if let Some(finding) = self.shrink.finding.find_in(verdict) {
            let failing = FailingRun { run: Some(name), ..failing(&run, test, finding.facts.interval)? };
            return Ok(Outcome::Failed(Box::new(failing)));
        }
        let root = run.root().to_owned();
        drop(run);
        // Another violation is worth a look of its own.
        if verdict.valid != Verdict::Invalid {
            self.remove(&name, verdict.valid)?;
        }
        Ok(match self.shrink.finding.recurrence(verdict) {
            Recurrence::Recurred => unreachable!("the verdict does not have the finding"),
            Recurrence::Passed | Recurrence::MissedEvents(_) => Outcome::Passed,
            Recurrence::OtherFinding(checker) => {
                Outcome::Undecided(format!("{checker} reported a different finding, in {}", root.display()))
            }
            Recurrence::Thin(why) | Recurrence::Undecided(why) => Outcome::Undecided(why),
        })
    }

    fn remove(&self, name: &str, verdict: Verdict) -> Result<(), Error> {
        crate::results::remove(
            &self.reruns.directory,
            name,
            Some(verdict),
            None,
            "it is not the smallest test",
        )
        .map(drop)
    }
}

impl Trials for RealTrials<'_> {
    fn jobs(&self) -> usize {
        self.shrink.jobs
    }

    fn run(&mut self, trials: &[Trial<'_>]) -> Result<Vec<Outcome>, Stop> {
        let new = Vec::from_iter(
            trials
                .iter()
                .copied()
                .filter(|(test, number)| !self.known.contains_key(&(self.key(test), *number))),
        );
        if !new.is_empty() && !*self.reruns.interrupted.borrow() {
            let load =
                Duration::from_millis(new.iter().map(|(test, _)| test.time_limit_ms).max().unwrap_or(0));
            let is_too_long =
                self.reruns.budget.remaining().is_some_and(|left| left < self.last_round.predict(load));
            if std::mem::replace(&mut self.has_run, true) && is_too_long {
                return Err(Stop::OutOfTime);
            }
            let started = Instant::now();
            self.run_new(&new).map_err(Stop::Broken)?;
            self.last_round = Round { load, real_time: started.elapsed() };
        }
        let known = |&(test, number): &Trial<'_>| match self.known.get(&(self.key(test), number)) {
            // With such a line, tests would not become smaller, and there would be no end.
            Some(Outcome::Failed(failing)) if failing.test.size() != test.size() => {
                Err(Stop::Broken(Error::usage(format!(
                    "{}: a recorded run belongs to a different test; use --fresh to start over",
                    self.reruns.directory.join(JOURNAL).display()
                ))))
            }
            outcome => outcome.cloned().ok_or(Stop::Interrupted),
        };
        trials.iter().map(known).collect()
    }
}

/// How much longer than twice its recorded length a fault may wait for its event, in milliseconds.
const EVENT_MARGIN_MS: u64 = 1_000;

/// Returns a run's schedule with waits replaced by the actual stage start times, so that each fault can be
/// removed independently and its time compared with a finding's. Rounds have no times, so they keep their waits.
pub(super) fn as_it_happened(run: &RunDirectory, planned: &Schedule) -> Result<Schedule, Error> {
    let mut schedule = Schedule { tail_ms: None, ..planned.clone() };
    if schedule.has_rounds() {
        for timed in &mut schedule.faults {
            timed.origin = None;
        }
        return Ok(schedule);
    }
    let records = read_fault_records(&run.faults())?;
    let mut shift_ms = 0_i64;
    let mut previous_ms = 0;
    for timed in &mut schedule.faults {
        let start =
            records.iter().find(|record| record.fault == timed.id && record.phase == FaultPhase::Start);
        if timed.wait.take().is_some()
            && timed.trigger.is_none()
            && let Some(start) = start
        {
            shift_ms = ((start.time / 1_000_000) as i64).saturating_sub_unsigned(timed.at_ms);
        }
        // The length of a fault that ends at an event is only a limit, which may be far beyond what the event takes.
        let heal = records.iter().find(|record| record.fault == timed.id && record.phase == FaultPhase::Heal);
        if let Some((start, heal)) = start.zip(heal).filter(|_| timed.until.is_some()) {
            let actual_ms = heal.time.saturating_sub(start.time) / 1_000_000;
            timed.for_ms = timed.for_ms.min(2 * actual_ms + EVENT_MARGIN_MS);
        }
        timed.at_ms = timed.at_ms.saturating_add_signed(shift_ms).max(previous_ms);
        timed.origin = None;
        timed.leader = None;
        previous_ms = timed.at_ms;
    }
    Ok(schedule)
}

/// What the next candidates need to know of a run of `test` with a finding at this time.
pub(super) fn failing(
    run: &RunDirectory,
    test: &Candidate,
    finding: Option<Interval>,
) -> Result<FailingRun, Error> {
    let schedule = as_it_happened(run, &read_json(&run.schedule(), "a schedule")?)?;
    let faults = test
        .faults
        .iter()
        .zip(schedule.faults.iter().cloned())
        .map(|(fault, timed)| NumberedFault { origin: fault.origin, timed })
        .collect();
    let info = crate::run::info_of(run)?;
    let mut view = ClusterView::default();
    let mut leaders = Vec::new();
    each_json_line(&run.status(), "a node status", |StatusSample { time, node, status, .. }| {
        if info.elects_main_leader(node) {
            view.update(node, status);
        }
        let leader =
            view.roles().leader.filter(|leader| leaders.last().is_none_or(|(_, last)| last != leader));
        leaders.extend(leader.map(|leader| (time, leader)));
    })?;
    let leader_at =
        |ns| leaders.iter().rfind(|(time, _)| *time <= ns).or(leaders.first()).map(|(_, leader)| *leader);
    let records = read_fault_records(&run.faults())?;
    let missed = records.iter().filter(|record| record.evidence.has_missed_crash_point());
    let missed = Vec::from_iter(missed.map(|record| record.fault));
    let starts =
        records.iter().filter(|record| record.phase == FaultPhase::Start && !missed.contains(&record.fault));
    let mut begun = Vec::from_iter(
        starts.filter_map(|record| Some((usize::try_from(record.fault).ok()?, leader_at(record.time)))),
    );
    begun.sort();
    let mut points = Vec::new();
    for record in &records {
        points.extend(record.evidence.crash_points().map(|reached| (record.fault as usize, reached)));
    }
    let played =
        Vec::from_iter(schedule.series().iter().map(|series| schedule.played_rounds(series, &records)));
    let finding_ns = finding.map_or(u64::MAX..u64::MAX, |finding| finding.start_ns..finding.end_ns);
    let suspected = PlayedRound::leading_to(&played, finding_ns);
    Ok(FailingRun {
        run: None,
        suspected_rounds: suspected.iter().map(|played| played.round.partition).collect(),
        test: Candidate { faults, leader: schedule.leader, ..test.clone() },
        begun,
        points,
        finding,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_round_is_predicted_in_real_time() {
        let seconds = Duration::from_secs;
        let predict = |real_s| Round { load: seconds(40), real_time: seconds(real_s) }.predict(seconds(20));
        assert_eq!([45, 10].map(predict), [25, 5].map(seconds));
    }
}
