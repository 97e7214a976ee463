//! Tests that begin like another test, and continue with other random numbers and faults.

use std::time::Duration;

use ordalia_nemesis::{Schedule, TimedFault, ValidationError};
use ordalia_store::plan::TestPlan;

use super::{SHORTEST_INTERVAL_MS, Swarm};
use crate::{Branch, SimSettings};

impl Swarm {
    /// Creates a test that equals `test` up to `branch`, and then draws all random numbers and faults again. The new
    /// faults are frequent and of the same kinds, because these reached a new state. A given schedule is kept.
    #[must_use]
    pub fn branched(&self, test: &SimSettings, branch: Branch) -> SimSettings {
        let (nodes, options) = (Some(test.nodes), test.target.options.clone());
        let fault_interval = self.plan.fault_interval.or(Some(Duration::from_millis(SHORTEST_INTERVAL_MS)));
        let plan = TestPlan { nodes, options, fault_interval, ..self.plan.clone() };
        // No options are left to draw.
        let other = Self { plan, options: &[], ..self.clone() }.test_with_faults_of(test.seed, branch.seed);
        let is_kept = |fault: &&TimedFault| fault.at_ms.saturating_mul(1_000) < branch.at_us;
        let kept = test.schedule.faults.iter().filter(is_kept);
        let new = other.schedule.faults.iter().filter(|fault| !is_kept(fault));
        let mut schedule = Schedule::new(test.nodes, test.schedule.seed, kept.chain(new).cloned().collect());
        // Each half leaves a majority of the disks, but both together may not.
        while let Err(ValidationError::Damage { id, .. }) = schedule.check() {
            schedule.faults.retain(|fault| fault.id != id);
            schedule = Schedule::new(test.nodes, test.schedule.seed, schedule.faults);
        }
        let earlier = test.branches.iter().filter(|earlier| earlier.at_us < branch.at_us);
        let branches = earlier.copied().chain([branch]).collect();
        SimSettings { schedule, branches, ..test.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::free;
    use super::*;

    #[test]
    fn faults_before_the_moment_are_kept_and_the_others_drawn_anew() {
        let mut changed = 0;
        for seed in 0..100 {
            let test = free().test(seed);
            let branched = free().branched(&test, Branch { at_us: 12_000_000, seed: seed + 1_000 });
            assert_eq!(branched.check(), Ok(()));
            assert_eq!(branched.schedule.seed, Some(seed), "its faults are drawn, so they may miss");
            let early = |test: &SimSettings| -> Vec<TimedFault> {
                test.schedule.faults.iter().filter(|fault| fault.at_ms < 12_000).cloned().collect()
            };
            assert_eq!(early(&branched), early(&test));
            changed += u32::from(branched.schedule.faults != test.schedule.faults);
            let same = SimSettings { schedule: test.schedule.clone(), branches: Vec::new(), ..branched };
            assert_eq!(same, test);
        }
        assert!(changed > 80, "{changed}");
    }

    #[test]
    fn a_later_branch_keeps_earlier_ones_and_replaces_those_after_it() {
        let branch = |at_us| Branch { at_us, seed: at_us };
        let branched = |test: &SimSettings, at_us| free().branched(test, branch(at_us));
        let twice = branched(&branched(&free().test(1), 3_000), 8_000);
        assert_eq!(twice.branches, [branch(3_000), branch(8_000)]);
        assert_eq!(branched(&twice, 5_000).branches, [branch(3_000), branch(5_000)]);
    }
}
