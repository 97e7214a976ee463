//! Which tests are tried, in which order, and how often. This does no I/O.
//!
//! A real test fails only in some of its runs. So one failure shows that a smaller test has the finding, but a pass shows little,
//! and the rarer the finding is, the more often each smaller test is tried.
//!
//! One failure does not show that the removed faults were innocent: the finding may have a second, rarer cause. So if the smallest
//! test fails only now and then, the rates of larger tests are compared with its rate.
//!
//! # A real run is shrunk by replaying a journal
//! The strategy (`shrink/strategy.rs`) does no I/O, and depends only on the outcomes of its trials. These are in a journal,
//! so resuming is running it again, and its tests need no processes. A rate is measured on new runs, because the run by which
//! a test was chosen has failed for certain.

use ordalia_store::record::ReproductionCounts;
use serde::{Deserialize, Serialize};

use super::candidate::{Candidate, FailingRun, Timing};
use crate::Error;

/// The repetitions from which a rate is computed, and the most if these do not tell a fault from chance.
const REPEATS: u8 = 10;
const MAX_REPEATS: u8 = 30;
/// The repetitions of a brief experiment. No fewer can tell a fault from chance.
const BRIEF_REPEATS: u8 = 4;
/// A brief experiment has no time for the controls of more faults.
const MAX_BRIEF_FAULTS: usize = 3;
/// The maximum number of runs per candidate.
const MAX_TRIES: u8 = 8;
/// A simpler test with the same faults is taken only if it fails so often in a row, because the rate is worth more than it.
const IN_A_ROW: u8 = 4;
/// A test is reliable if it fails in this many of its [`REPEATS`].
const RELIABLE: u16 = 8;
/// The maximum number of faults restored to make a test reliable. With many more, any rare finding would
/// become reliable.
const MAX_RESTORED_FAULTS: usize = 2;
/// The length up to which an unreliable test is stretched, in milliseconds.
const LONGEST_MS: u64 = 20_000;
/// Rates are measured on runs of their own, from this number on. The run by which a test was chosen has certainly failed.
const FIRST_MEASURED: u8 = 100;

/// One run of a test, by its number among the runs of that test.
pub(super) type Trial<'a> = (&'a Candidate, u8);

/// The result of a [`Trial`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Outcome {
    Failed(Box<FailingRun>),
    Passed,
    /// The verdict is unknown, or another checker has failed. The text says why.
    Undecided(String),
}

/// Why no more trials can be run.
#[derive(Debug)]
pub(super) enum Stop {
    OutOfTime,
    Interrupted,
    Broken(Error),
}

/// Runs trials. A trial that was run before gives the same outcome at no cost, so all of the strategy can be replayed.
pub(super) trait Trials {
    /// How many run at a time.
    fn jobs(&self) -> usize;

    /// Runs at most that many trials.
    fn run(&mut self, trials: &[Trial<'_>]) -> Result<Vec<Outcome>, Stop>;
}

/// The smallest failing test so far, and what is known about it.
pub(super) struct Strategy {
    nodes: u16,
    pub smallest: FailingRun,
    /// The test as it was tried, before its faults were fitted to the leader.
    pub test: Candidate,
    pub repeats: ReproductionCounts,
    /// The repetitions without each of its faults, as far as they were run.
    pub controls: Vec<ReproductionCounts>,
    /// No test becomes longer than the run that is shrunk, or than [`LONGEST_MS`] if that is more.
    longest_ms: u64,
    /// Larger tests that may fail more often: the first guesses, and those that were the smallest before.
    larger: Vec<Candidate>,
    /// Tests that were given up because a larger one fails more often. If there are any, only reliable tests are taken.
    rarer: Vec<Candidate>,
}

impl Strategy {
    pub(super) fn new(original: FailingRun, nodes: u16) -> Self {
        // Each round has a leader of its own.
        let leader = match original.begun.first() {
            Some((_, leader)) if !original.test.has_rounds() => *leader,
            _ => None,
        };
        let test = Candidate { leader, ..original.test.clone() };
        let longest_ms = test.time_limit_ms.max(LONGEST_MS);
        Self {
            nodes,
            larger: original.guesses(),
            rarer: Vec::new(),
            smallest: original,
            test,
            repeats: ReproductionCounts::default(),
            controls: Vec::new(),
            longest_ms,
        }
    }

    /// Returns whether the finding recurs in one of the trials with which [`Self::minimize`] begins.
    pub(super) fn reproduce(&self, trials: &mut dyn Trials) -> Result<bool, Stop> {
        let guesses = self.smallest.guesses();
        let distinct = guesses.iter().enumerate().filter(|(at, test)| !guesses[..*at].contains(test));
        let guessed = distinct.map(|(_, test)| (test, 0));
        let repeated = (0..IN_A_ROW).map(|number| (&self.test, FIRST_MEASURED + number));
        for batch in Vec::from_iter(guessed.chain(repeated)).chunks(trials.jobs()) {
            if trials.run(batch)?.into_iter().any(|outcome| outcome.failing().is_some()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Takes the tests with the faults that are nearest to the finding, for as long as one of them fails.
    pub(super) fn guess(&mut self, trials: &mut dyn Trials) -> Result<(), Stop> {
        while self.take_any(trials, &self.smallest.guesses(), 2)? {}
        Ok(())
    }

    /// Removes faults until no smaller test fails, and then simplifies the rest.
    pub(super) fn minimize(&mut self, trials: &mut dyn Trials) -> Result<(), Stop> {
        loop {
            self.guess(trials)?;
            measure(trials, &self.test, REPEATS, &mut self.repeats)?;
            if self.repeats.failed == 0 && self.smallest.run.is_none() {
                return Ok(());
            }
            if self.repeats.failed < RELIABLE && !self.test.faults.is_empty() {
                self.stretch(trials)?;
            }
            if self.repeats.failed < RELIABLE && self.restore_faults(trials)? {
                continue;
            }
            // A test without faults is stretched last, because more time for a rare cause would hide the frequent one.
            if self.repeats.failed < RELIABLE && self.test.faults.is_empty() {
                self.stretch(trials)?;
            }
            if !self.take_subset(trials)? {
                break;
            }
        }
        if self.repeats.failed >= RELIABLE { self.simplify(trials) } else { Ok(()) }
    }

    /// Makes the test longer if it then fails reliably. A fault that only just outlasts a timeout of the system has its effect
    /// in few runs, and these would show neither the cause nor, later, a repair.
    fn stretch(&mut self, trials: &mut dyn Trials) -> Result<(), Stop> {
        if self.test.has_rounds() {
            return Ok(());
        }
        let tests = [2, 4].map(|factor| self.test.stretched(factor));
        for test in tests {
            if test.time_limit_ms > self.longest_ms || self.rarer.contains(&test) {
                continue;
            }
            if let Some(failing) = fails_in_a_row(trials, &test)? {
                self.take(test, failing);
                return measure(trials, &self.test, REPEATS, &mut self.repeats);
            }
        }
        Ok(())
    }

    /// Goes back to the smallest of the larger tests that fails reliably, and more often than the present test. Returns false if
    /// there is none.
    fn restore_faults(&mut self, trials: &mut dyn Trials) -> Result<bool, Stop> {
        let present = self.test.faults.len();
        // "Without any fault" clears all faults of the run, so that claim is compared with tests of any size.
        let max_faults = if present == 0 { usize::MAX } else { present + MAX_RESTORED_FAULTS };
        let mut tests = self.larger.clone();
        tests.retain(|test| {
            (present + 1..=max_faults).contains(&test.faults.len()) && !self.rarer.contains(test)
        });
        tests.sort_by_key(Candidate::size);
        for test in tests {
            let Some(failing) = fails_in_a_row(trials, &test)? else { continue };
            if self.is_rarer_than(trials, &test)? {
                self.rarer.push(self.test.clone());
                self.take(test, failing);
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns true if `larger` is reliable, and fails more often than the present test. Both are repeated until that is clear.
    fn is_rarer_than(&self, trials: &mut dyn Trials, larger: &Candidate) -> Result<bool, Stop> {
        let mut with_faults = ReproductionCounts::default();
        let mut without_faults = ReproductionCounts::default();
        for count in (REPEATS..=MAX_REPEATS).step_by(REPEATS.into()) {
            measure(trials, larger, count, &mut with_faults)?;
            if with_faults.failed < u16::from(count / REPEATS) * RELIABLE {
                return Ok(false);
            }
            measure(trials, &self.test, count, &mut without_faults)?;
            if with_faults.exceeds(without_faults) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Looks for a test with fewer faults, with as many tries as the rate of the present one needs.
    fn take_subset(&mut self, trials: &mut dyn Trials) -> Result<bool, Stop> {
        // A test with the same rate is then missed with a probability of about a tenth.
        let tries =
            (2 * REPEATS / u8::try_from(self.repeats.failed.max(1)).unwrap_or(u8::MAX)).min(MAX_TRIES);
        let [compact, original] =
            [Timing::Compact, Timing::Original].map(|timing| self.smallest.subsets(timing));
        Ok(self.take_any(trials, &[self.smallest.guesses(), compact].concat(), tries)?
            || self.take_any(trials, &original, tries)?)
    }

    /// Tries each test once, then each again, and takes the smallest that fails among the trials that ran together.
    fn take_any(&mut self, trials: &mut dyn Trials, tests: &[Candidate], tries: u8) -> Result<bool, Stop> {
        let distinct =
            tests.iter().enumerate().filter(|(at, test)| !tests[..*at].contains(test)).map(|(_, test)| test);
        let distinct = Vec::from_iter(distinct.filter(|test| !self.rarer.contains(test)));
        let attempts = Vec::from_iter(
            (0..tries).flat_map(|number| distinct.iter().copied().map(move |test| (test, number))),
        );
        for batch in attempts.chunks(trials.jobs()) {
            let failures = batch
                .iter()
                .zip(trials.run(batch)?)
                .filter_map(|((test, _), outcome)| Some((*test, outcome.failing()?)));
            let mut failures = Vec::from_iter(failures);
            failures.sort_by_key(|(test, _)| test.size());
            for (test, failing) in failures {
                // Once a rare cause is known, a single failure may be due to that cause.
                if self.rarer.is_empty() || fails_in_a_row(trials, test)?.is_some() {
                    self.take(test.clone(), failing);
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    fn simplify(&mut self, trials: &mut dyn Trials) -> Result<(), Stop> {
        // What was refused for one test is not tried again for the next, which is no more likely to fail.
        let mut refused = Vec::new();
        while let Some((way, test)) =
            self.test.simpler(self.nodes).into_iter().find(|(way, _)| !refused.contains(way))
        {
            match fails_in_a_row(trials, &test)? {
                Some(failing) if !self.is_too_short(trials, &test)? => self.take(test, failing),
                _ => refused.push(way),
            }
        }
        Ok(())
    }

    /// Returns true if a test is shorter than the present test, and for that reason has too little evidence for a pass. Such a
    /// test could show neither which fault is the cause nor, later, a repair.
    fn is_too_short(&self, trials: &mut dyn Trials, test: &Candidate) -> Result<bool, Stop> {
        if test.time_limit_ms >= self.test.time_limit_ms || test.faults.is_empty() {
            return Ok(false);
        }
        Ok(has_undecided_control(trials, test)? && !has_undecided_control(trials, &self.test)?)
    }

    fn take(&mut self, test: Candidate, smallest: FailingRun) {
        let previous = std::mem::replace(&mut self.test, test);
        if !self.larger.contains(&previous) {
            self.larger.push(previous);
        }
        self.smallest = smallest;
        self.repeats = ReproductionCounts::default();
        self.controls.clear();
    }

    /// The minimum number of rounds of `jobs` parallel trials that [`Self::blame`] still needs.
    pub(super) fn rounds_to_blame(&self, jobs: usize) -> u32 {
        let tests = self.test.faults.len() + usize::from(self.repeats == ReproductionCounts::default());
        (tests * usize::from(REPEATS).div_ceil(jobs)) as u32
    }

    /// Reruns the smallest test with all its faults, and with each one removed in turn.
    pub(super) fn blame(&mut self, trials: &mut dyn Trials) -> Result<(), Stop> {
        self.blame_in_steps(trials, REPEATS)
    }

    /// Like [`Self::blame`], with the fewest runs that can be conclusive.
    pub(super) fn blame_briefly(&mut self, trials: &mut dyn Trials) -> Result<(), Stop> {
        if self.test.faults.len() > MAX_BRIEF_FAULTS {
            return measure(trials, &self.test, BRIEF_REPEATS / 2, &mut self.repeats);
        }
        self.blame_in_steps(trials, BRIEF_REPEATS)
    }

    fn blame_in_steps(&mut self, trials: &mut dyn Trials, step: u8) -> Result<(), Stop> {
        self.controls = vec![ReproductionCounts::default(); self.test.faults.len()];
        for count in (1..=MAX_REPEATS / REPEATS).map(|steps| steps * step) {
            measure(trials, &self.test, count, &mut self.repeats)?;
            if self.repeats.failed == 0 {
                break;
            }
            for (at, control) in self.controls.iter_mut().enumerate() {
                measure(trials, &self.test.without(at), count, control)?;
            }
            if self.controls.iter().all(|control| self.repeats.exceeds(*control)) {
                break;
            }
        }
        Ok(())
    }
}

impl Outcome {
    fn failing(self) -> Option<FailingRun> {
        if let Self::Failed(failing) = self { Some(*failing) } else { None }
    }
}

/// Tallies the outcomes of `count` runs of a test. If the trials stop early, `repeats` covers the runs so
/// far.
fn measure(
    trials: &mut dyn Trials,
    test: &Candidate,
    count: u8,
    repeats: &mut ReproductionCounts,
) -> Result<(), Stop> {
    *repeats = ReproductionCounts::default();
    for batch in
        Vec::from_iter((0..count).map(|number| (test, FIRST_MEASURED + number))).chunks(trials.jobs())
    {
        for outcome in trials.run(batch)? {
            *match outcome {
                Outcome::Failed(_) => &mut repeats.failed,
                Outcome::Passed => &mut repeats.passed,
                Outcome::Undecided(_) => &mut repeats.undecided,
            } += 1;
        }
    }
    Ok(())
}

/// Runs a test once without its first fault, and returns true if that run neither passes nor has the finding.
fn has_undecided_control(trials: &mut dyn Trials, test: &Candidate) -> Result<bool, Stop> {
    let outcomes = trials.run(&[(&test.without(0), 0)])?;
    Ok(matches!(outcomes[..], [Outcome::Undecided(_)]))
}

/// One of the failing runs, if the test fails [`IN_A_ROW`] times.
fn fails_in_a_row(trials: &mut dyn Trials, test: &Candidate) -> Result<Option<FailingRun>, Stop> {
    let mut last = None;
    for batch in Vec::from_iter((0..IN_A_ROW).map(|number| (test, number))).chunks(trials.jobs()) {
        let Some(mut failing_runs) =
            trials.run(batch)?.into_iter().map(Outcome::failing).collect::<Option<Vec<_>>>()
        else {
            return Ok(None);
        };
        last = failing_runs.pop();
    }
    Ok(last)
}
