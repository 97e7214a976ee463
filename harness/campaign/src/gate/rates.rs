//! Decides whether a known finding has become more frequent.
//!
//! The runs of the baseline and the new runs are two samples. Their rates are compared with Fisher's exact test. With a handful
//! of runs no difference is significant, so a large rise that is not significant is unknown instead of a pass.

use ordalia_store::metrics::Proportion;

/// The probability of a false alarm that all comparisons of one gate share.
const SIGNIFICANCE: f64 = 0.01;

/// A rise of the rate by this much never passes, however few the runs are. It is a little less than two thirds.
const MAX_PASSING_RISE: f64 = 0.66;

/// A finding that every run has now never passes with a p-value below this.
const SUSPICION_IF_ALWAYS: f64 = 0.05;

/// A rise with a p-value below this is worth further real runs.
const SUSPICION: f64 = 0.25;

/// How the rate of a finding has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RateChange {
    /// The finding is rarer, or about as frequent.
    Unchanged,
    /// The finding is more frequent, but chance explains that.
    Suspicious,
    /// The finding is far more frequent, but the runs are too few to exclude chance.
    Undecided,
    /// The finding is more frequent than chance explains.
    Risen,
}

/// The test of rates for one gate.
#[derive(Clone, Copy, Debug)]
pub(super) struct RateTest {
    significance: f64,
}

impl RateTest {
    /// A test for a gate that compares so many rates. They share the probability of a false alarm (Bonferroni's correction).
    pub(super) fn new(comparisons: usize) -> Self {
        Self { significance: SIGNIFICANCE / comparisons.max(1) as f64 }
    }

    pub(super) fn change(self, before: Proportion, now: Proportion) -> RateChange {
        let rise = now.rate() - before.rate();
        if rise <= 0.0 {
            return RateChange::Unchanged;
        }
        let p_value = now.p_value_above(before);
        if p_value < self.significance {
            RateChange::Risen
        } else if rise > MAX_PASSING_RISE || now.complement().count() == 0 && p_value < SUSPICION_IF_ALWAYS {
            RateChange::Undecided
        } else if p_value < SUSPICION {
            RateChange::Suspicious
        } else {
            RateChange::Unchanged
        }
    }

    /// Returns true if chance does not explain that none of `runs` new runs has a finding, or if all earlier runs had it.
    pub(super) fn has_vanished(self, before: Proportion, runs: u64) -> bool {
        // The runs without the finding are more frequent than before.
        let absent_before = before.complement();
        let absent_now = Proportion::new(runs, runs);
        absent_before.count() == 0 || absent_now.p_value_above(absent_before) < self.significance
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The probability of each count in so many runs.
    fn binomial(runs: u64, rate: f64) -> Vec<f64> {
        let mut probabilities = vec![(1.0 - rate).powi(runs as i32)];
        for count in 1..=runs {
            let factor = (runs - count + 1) as f64 / count as f64 * rate / (1.0 - rate);
            probabilities.push(probabilities[count as usize - 1] * factor);
        }
        probabilities
    }

    /// The exact probability that the gate does not pass, if the baseline knows a finding whose rate has not changed.
    fn false_alarms(runs: u64, rate: f64) -> f64 {
        let test = RateTest::new(1);
        let probabilities = binomial(runs, rate);
        let mut alarms = 0.0;
        for count_before in 1..=runs {
            for count_now in 0..=runs {
                let before = Proportion::new(count_before, runs);
                let has_risen =
                    test.change(before, Proportion::new(count_now, runs)) >= RateChange::Undecided;
                let has_vanished = count_now == 0 && test.has_vanished(before, runs);
                if has_risen || has_vanished {
                    alarms += probabilities[count_before as usize] * probabilities[count_now as usize];
                }
            }
        }
        alarms / (1.0 - probabilities[0])
    }

    #[test]
    fn an_unchanged_rate_raises_fewer_than_one_alarm_in_fifty() {
        for runs in [5, 6, 7, 8, 10, 12, 20, 40] {
            for percent in (5..100).step_by(5) {
                let alarms = false_alarms(runs, f64::from(percent) / 100.0);
                assert!(alarms < 0.02, "{alarms} with {runs} runs at {percent} %");
            }
        }
        assert!(false_alarms(4, 0.25) < 0.02);
    }

    #[test]
    fn a_rise_from_a_quarter_to_all_runs_never_passes() {
        for comparisons in [1, 1_000] {
            for count_before in 1..=25 {
                for runs_now in 1..=40 {
                    let before = Proportion::new(count_before, 4 * count_before);
                    let now = Proportion::new(runs_now, runs_now);
                    assert!(RateTest::new(comparisons).change(before, now) >= RateChange::Undecided);
                }
            }
        }
    }

    #[test]
    fn an_unlikely_rise_to_all_runs_never_passes() {
        let change = RateTest::new(1).change(Proportion::new(3, 8), Proportion::new(8, 8));
        assert_eq!(change, RateChange::Undecided);
    }

    #[test]
    fn many_runs_show_a_small_rise() {
        let change = RateTest::new(1).change(Proportion::new(50, 200), Proportion::new(80, 200));
        assert_eq!(change, RateChange::Risen);
    }
}
