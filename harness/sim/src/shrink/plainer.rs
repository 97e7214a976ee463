//! Resets sampled settings to their defaults, leaving only those that matter for the failure.

use super::{SEEDS, Shrinker};
use crate::SimSettings;

impl Shrinker<'_> {
    /// Resets each randomized target option to its default, and switches the load to short values and a
    /// steady rate. User-specified options are kept.
    pub(super) fn plainer_settings(&mut self) {
        if self.seeds > SEEDS {
            // The failure is so rare that the effort is better spent on the faults.
            return;
        }
        for option in self.best.randomized_options.clone() {
            let mut plainer = self.best.clone();
            plainer.randomized_options.remove(&option);
            plainer.plan.options.remove(&option);
            self.take(plainer);
        }
        if self.best.plan.targeted_reads {
            self.take(self.best.clone().with_plan(|plan| plan.targeted_reads = false));
        }
        if self.best.plan.rotate_leaders {
            self.take(self.best.clone().with_plan(|plan| plan.rotate_leaders = false));
        }
        if self.best.plan.value_size.is_some() {
            self.take(self.best.clone().with_plan(|plan| plan.value_size = None));
        }
        if self.best.bursts.is_some() {
            self.take(SimSettings { bursts: None, ..self.best.clone() });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ordalia_generator::{Bursts, LoadShape};
    use ordalia_nemesis::Schedule;

    use super::super::{ShrinkAttempt, ShrinkBudget, shrink};
    use super::*;

    #[test]
    fn only_settings_that_matter_or_were_given_are_left() {
        let mut failing = SimSettings::under(Schedule::empty(3));
        for option in ["given", "needed", "useless"] {
            failing.plan.options.insert(option.to_owned(), "4".to_owned());
        }
        failing.randomized_options = ["needed", "useless"].map(str::to_owned).into();
        failing.bursts = Some(Bursts { every_ms: 1_000, for_ms: 100 });
        let run = |settings: &SimSettings| ShrinkAttempt {
            fails: settings.plan.options.contains_key("needed"),
            events: 1,
        };
        let budget = ShrinkBudget { events: 10_000, time: Duration::MAX };
        let left = shrink(&failing, budget, &run).settings;
        assert!(left.plan.options.keys().eq(["given", "needed"]), "{:?}", left.plan.options);
        assert_eq!((left.randomized_options.len(), left.shape()), (1, LoadShape::default()));
    }
}
