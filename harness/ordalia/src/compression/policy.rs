//! Chooses the clock of each test in a batch that has no `compress-time` setting.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ordalia_judge::{FailoverOutcome, RunVerdict};
use ordalia_runner::lock;
use ordalia_store::plan::{FailoverExpectation, TestPlan};

use crate::Catalog;

/// A system that fails over within this time gains too little to pay for the clock's overhead.
pub(crate) const SLOW_FAILOVER: Duration = Duration::from_secs(2);

/// The highest rate for each second of the failover time. A sudden burst of work then seems longer by about a tenth of that time.
const RATE_PER_SECOND: f64 = 2.0;

/// The rate is halved if the failovers of a test take this much longer than the calibrated one.
const MAX_STRETCH: f64 = 1.3;
const MIN_RATE: u64 = 2;

/// A search spends this many times as long on compressed tests as on tests in real time.
const COMPRESSED_SHARE: u32 = 4;

/// What the tests of one batch have shown about compressing their system's time. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct Compression(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// Whether every other test is in real time, instead of a share of the time.
    alternates: bool,
    tests: u64,
    max_rate: u64,
    has_started: bool,
    is_impossible: bool,
    /// The real time that compressed tests have taken, and the planned length of the others.
    compressed_time: Duration,
    real_time: Duration,
    /// What the user has not been told yet.
    notes: Vec<String>,
}

impl Compression {
    /// The policy of a search. `None` if this program cannot start a guest.
    pub fn for_search(catalog: &Catalog) -> Option<Self> {
        Self::new(catalog, false)
    }

    /// The policy for repeating a test that has failed in real time. Races differ on a compressed clock, so half of the reruns
    /// stay in real time.
    pub fn for_reruns(catalog: &Catalog) -> Option<Self> {
        Self::new(catalog, true)
    }

    fn new(catalog: &Catalog, alternates: bool) -> Option<Self> {
        let state = State { alternates, max_rate: TestPlan::MAX_CLOCK_RATE, ..State::default() };
        catalog.has_commands().then(|| Self(Arc::new(Mutex::new(state))))
    }

    /// Whether a plan's system is known to fail over quickly, or never.
    pub fn is_needless(plan: &TestPlan, election_timeout: Option<Duration>) -> bool {
        match plan.failover_time {
            Some(expectation) => expectation.time().is_none_or(|time| time <= SLOW_FAILOVER),
            None => election_timeout.is_some_and(|timeout| timeout < SLOW_FAILOVER),
        }
    }

    /// Returns the highest rate for the next test, or `None` for real time.
    pub fn choose(&self, plan: &TestPlan) -> Option<u64> {
        let mut state = lock(&self.0);
        let failover = failover_time(plan).filter(|time| *time > SLOW_FAILOVER && !state.is_impossible)?;
        // Every test begins with an election.
        let length = plan.time_limit().saturating_add(failover);
        state.tests += 1;
        let is_real = match state.alternates {
            true => state.tests.is_multiple_of(2),
            false => (state.real_time + length) * COMPRESSED_SHARE <= state.compressed_time,
        };
        if is_real {
            state.real_time += length;
            return None;
        }
        Some(state.max_rate.min((failover.as_secs_f64() * RATE_PER_SECOND) as u64))
    }

    /// Records that a test is about to run with this highest rate.
    pub fn note_start(&self, max_rate: u64) {
        let mut state = lock(&self.0);
        if !std::mem::replace(&mut state.has_started, true) {
            state.notes.push(format!(
                "idle time passes up to {max_rate}× as fast in the tests; --compress-time 1 keeps real time"
            ));
        }
    }

    /// Keeps all further tests in real time.
    pub fn note_impossible(&self, why: &str) {
        let mut state = lock(&self.0);
        if !std::mem::replace(&mut state.is_impossible, true) {
            state.notes.push(format!("the tests run in real time, because time cannot be compressed: {why}"));
        }
    }

    /// Learns from a test that has taken `real_time` with this highest rate.
    pub fn note_test(&self, plan: &TestPlan, max_rate: u64, real_time: Duration, verdict: &RunVerdict) {
        let attempts = verdict.coverage().failover_attempts.iter();
        let completed = attempts.filter(|attempt| attempt.outcome == FailoverOutcome::Completed);
        let failovers = completed.map(|attempt| Duration::from_nanos(attempt.waited_ns)).collect();
        lock(&self.0).note_test(max_rate, real_time, has_stretched(failovers, failover_time(plan)));
    }

    /// Returns the notes for the user that have not been taken yet.
    pub fn take_notes(&self) -> Vec<String> {
        std::mem::take(&mut lock(&self.0).notes)
    }
}

impl State {
    fn note_test(&mut self, max_rate: u64, real_time: Duration, has_stretched: bool) {
        self.compressed_time += real_time;
        let halved = (max_rate / 2).max(MIN_RATE);
        if has_stretched && halved < self.max_rate {
            self.max_rate = halved;
            self.notes.push(format!(
                "failovers took longer on the compressed clock, so it now runs at most {halved}× as fast"
            ));
        }
    }
}

fn failover_time(plan: &TestPlan) -> Option<Duration> {
    plan.failover_time.and_then(FailoverExpectation::time)
}

/// Whether the median of a test's failovers is much longer than expected. A single one may have been a split vote.
fn has_stretched(mut failovers: Vec<Duration>, expected: Option<Duration>) -> bool {
    failovers.sort_unstable();
    failovers.len() > 1
        && expected
            .is_some_and(|expected| failovers[(failovers.len() - 1) / 2] > expected.mul_f64(MAX_STRETCH))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    fn policy(alternates: bool) -> Compression {
        Compression::new(&Catalog::default().with_commands(), alternates).unwrap()
    }

    /// The highest rate of the next one-minute test of a system with this failover time.
    fn next_rate(policy: &Compression, failover_s: u64) -> Option<u64> {
        let failover_time = Some(FailoverExpectation::After(Duration::from_secs(failover_s)));
        policy.choose(&TestPlan { failover_time, time_limit: Some(MINUTE), ..TestPlan::default() })
    }

    #[test]
    fn a_slower_system_gets_a_faster_clock() {
        assert_eq!(
            [2, 3, 60].map(|failover_s| next_rate(&policy(false), failover_s)),
            [None, Some(6), Some(20)]
        );
    }

    #[test]
    fn a_search_keeps_a_fifth_of_its_time_real() {
        let policy = policy(false);
        let is_real = [(); 10].map(|()| {
            let rate =
                next_rate(&policy, 60).inspect(|rate| lock(&policy.0).note_test(*rate, 2 * MINUTE, false));
            u8::from(rate.is_none())
        });
        assert_eq!(is_real, [0, 0, 0, 0, 1, 0, 0, 0, 0, 1]);
    }

    #[test]
    fn every_other_rerun_is_in_real_time() {
        let policy = policy(true);
        assert_eq!([(); 4].map(|()| next_rate(&policy, 60)), [Some(20), None, Some(20), None]);
    }

    #[test]
    fn stretched_failovers_halve_the_rate_once_for_tests_that_ran_together() {
        let policy = policy(false);
        let stretches = |seconds: &[u64]| {
            has_stretched(seconds.iter().map(|count| Duration::from_secs(*count)).collect(), Some(MINUTE))
        };
        assert_eq!([&[200][..], &[60, 200], &[80, 200]].map(stretches), [false, false, true]);
        for _ in 0..2 {
            lock(&policy.0).note_test(20, Duration::ZERO, true);
        }
        assert_eq!((next_rate(&policy, 60), policy.take_notes().len()), (Some(10), 1));
    }

    #[test]
    fn an_obstacle_is_reported_once() {
        let policy = policy(false);
        policy.note_impossible("of this");
        policy.note_impossible("of that");
        assert_eq!((next_rate(&policy, 60), policy.take_notes().len()), (None, 1));
    }
}
