//! Reports the progress of a calibration.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use ordalia_nemesis::Schedule;
use ordalia_runner::{Observer, Progress, lock};

/// The longest time without a line of progress during the load.
const PERIOD: Duration = Duration::from_secs(10);

/// Passes only the phases, the faults and the notes on to the observer of the test, because the counts would look like the test's own progress.
pub(super) struct Watcher<'a> {
    observer: &'a dyn Observer,
    steps: Mutex<Option<Steps>>,
}

/// How far the load of a calibration is. All times are real, also in the deterministic engine.
struct Steps {
    total: usize,
    begun: usize,
    /// The time from `started` until the latest fault began.
    begun_after: Duration,
    /// The label of the fault in force.
    fault: Option<String>,
    started: Instant,
    reported: Instant,
}

impl<'a> Watcher<'a> {
    pub(super) fn new(observer: &'a dyn Observer) -> Self {
        Self { observer, steps: Mutex::default() }
    }
}

impl Observer for Watcher<'_> {
    fn phase(&self, name: &str) {
        self.observer.phase(&format!("calibrating: {name}"));
    }

    fn note(&self, text: &str) {
        self.observer.note(text);
    }

    fn is_out_of_time(&self) -> bool {
        self.observer.is_out_of_time()
    }

    fn schedule(&self, schedule: &Schedule) {
        let now = Instant::now();
        *lock(&self.steps) = Some(Steps {
            total: schedule.faults.len(),
            begun: 0,
            begun_after: Duration::ZERO,
            fault: None,
            started: now,
            reported: now,
        });
    }

    fn progress(&self, progress: &Progress) {
        let mut steps = lock(&self.steps);
        let Some(steps) = steps.as_mut() else { return };
        let fault = progress.faults.first().cloned();
        let is_new = fault.is_some() && fault != steps.fault;
        steps.fault = fault;
        if is_new {
            steps.begun += 1;
            steps.begun_after = steps.started.elapsed();
        }
        if is_new || steps.reported.elapsed() >= PERIOD {
            steps.reported = Instant::now();
            self.phase(&steps.describe(steps.started.elapsed()));
        }
    }
}

impl Steps {
    /// `kill n2 (fault 2 of 3, 20 s so far, about 40 s left)`
    fn describe(&self, elapsed: Duration) -> String {
        let seconds = elapsed.as_secs() as usize;
        let Some(done) = self.begun.checked_sub(1) else {
            return format!("waiting for the first write ({seconds} s so far)");
        };
        let activity = self.fault.as_deref().unwrap_or("waiting for recovery");
        let expected = (self.begun_after.as_secs() as usize * self.total).checked_div(done);
        let left = expected.and_then(|expected| expected.checked_sub(seconds));
        let estimate = left.map(|left| format!(", about {left} s left")).unwrap_or_default();
        format!("{activity} (fault {} of {}, {seconds} s so far{estimate})", self.begun, self.total)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_estimate_extrapolates_from_the_finished_faults() {
        let now = Instant::now();
        let steps = Steps {
            total: 3,
            begun: 2,
            begun_after: Duration::from_secs(15),
            fault: Some("kill n2".to_owned()),
            started: now,
            reported: now,
        };
        assert_eq!(
            steps.describe(Duration::from_secs(20)),
            "kill n2 (fault 2 of 3, 20 s so far, about 25 s left)"
        );
    }
}
