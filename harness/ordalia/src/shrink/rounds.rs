//! Smaller tests for a run with rounds. A round is removed as a whole, and the others close the gap.

use ordalia_nemesis::{RoundPart, Series, WaitCondition};

use super::candidate::{Candidate, FailingRun, NumberedFault, TAIL_MS, complements};

/// The load between a recovery and the first round of a series, in milliseconds.
const CALM_MS: u64 = 300;
/// The shortest limit for the wait for that recovery, in milliseconds.
const MIN_WAIT_MS: u64 = 10_000;
/// Few bugs need more rounds than this.
const USUAL_ROUNDS: usize = 6;

impl FailingRun {
    /// Tests with the rounds that are nearest to the finding.
    pub(super) fn round_guesses(&self) -> Vec<Candidate> {
        let suspects = &self.suspected_rounds;
        let mut subsets = vec![suspects.clone()];
        if suspects.len() > USUAL_ROUNDS {
            subsets.extend(suspects.windows(USUAL_ROUNDS).rev().map(<[usize]>::to_vec));
        }
        // The damage may come from an earlier series, or only show in a later one.
        for series in self.test.series().iter().rev() {
            subsets.push(
                series.rounds.iter().map(|round| round.partition).filter(|at| self.has_begun(*at)).collect(),
            );
        }
        subsets.retain(|subset| !subset.is_empty());
        self.smaller_tests(subsets.iter().map(|partitions| self.test.only_rounds(partitions)))
    }

    /// Tests that lack some of the rounds, and then those that lack one fault of a round.
    pub(super) fn round_subsets(&self) -> Vec<Candidate> {
        let part_of = |at: usize| self.test.faults[at].timed.round;
        let mut partitions = Vec::from_iter(self.begun.iter().map(|(at, _)| *at));
        partitions.retain(|at| *at < self.test.faults.len() && part_of(*at) == Some(RoundPart::Next));

        let mut tests =
            Vec::from_iter(complements(&partitions).iter().map(|kept| self.test.only_rounds(kept)));
        let companions = (0..self.test.faults.len()).filter(|at| part_of(*at) == Some(RoundPart::Same));
        tests.extend(companions.map(|at| self.test.without(at)));
        self.smaller_tests(tests.into_iter())
    }

    fn smaller_tests(&self, tests: impl Iterator<Item = Candidate>) -> Vec<Candidate> {
        tests.filter(|test| test.faults.len() < self.test.faults.len()).collect()
    }

    fn has_begun(&self, position: usize) -> bool {
        self.begun.iter().any(|(at, _)| *at == position)
    }
}

impl Candidate {
    fn series(&self) -> Vec<Series> {
        // The grouping does not depend on the size of the cluster.
        self.schedule(0).series()
    }

    /// The test with only the rounds whose partitions are at these positions, and without any faults outside rounds.
    fn only_rounds(&self, partitions: &[usize]) -> Self {
        let mut faults = Vec::new();
        let mut end_ms = 0;
        for mut series in self.series() {
            series.rounds.retain(|round| partitions.contains(&round.partition));
            if !series.rounds.is_empty() {
                faults.extend(self.lay_out(&series, end_ms + CALM_MS));
                end_ms = faults.iter().map(|fault| fault.timed.end_ms()).max().unwrap_or(end_ms);
            }
        }
        let time_limit_ms = end_ms.saturating_add(self.first_write_ms).saturating_add(TAIL_MS);
        Self { faults, leader: None, time_limit_ms, ..self.clone() }
    }

    /// The faults of a series, timed so that it begins at `start_ms` and each round follows the previous one.
    fn lay_out(&self, series: &Series, start_ms: u64) -> Vec<NumberedFault> {
        let moved = |position: usize, at_ms: u64| {
            let mut fault = self.faults[position].clone();
            fault.timed.at_ms = at_ms;
            fault.timed.wait = None;
            fault
        };
        let mut faults = Vec::from_iter(series.background.iter().map(|position| moved(*position, start_ms)));
        let mut at_ms = start_ms;
        for round in &series.rounds {
            faults.extend(round.faults().map(|position| moved(position, at_ms)));
            at_ms = at_ms.saturating_add(self.faults[round.partition].timed.for_ms);
        }
        for background in &mut faults[..series.background.len()] {
            background.timed.for_ms = at_ms - start_ms;
        }
        let limit_ms = MIN_WAIT_MS.saturating_add(self.first_write_ms).saturating_add(self.recovery_ms);
        faults[0].timed.wait = Some(WaitCondition::Recovery { limit_ms });
        faults
    }
}
