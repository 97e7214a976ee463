//! Resets sampled settings to their defaults, leaving only those that matter for the failure.

use ordalia_generator::LoadShape;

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
        for option in self.best.drawn.clone() {
            let mut plainer = self.best.clone();
            plainer.drawn.remove(&option);
            plainer.target.options.remove(&option);
            self.take(plainer);
        }
        if self.best.targeted_reads {
            self.take(SimSettings { targeted_reads: false, ..self.best.clone() });
        }
        if self.best.rotate_leaders {
            self.take(SimSettings { rotate_leaders: false, ..self.best.clone() });
        }
        if self.best.shape.value_bytes.is_some() {
            let shape = LoadShape { value_bytes: None, min_value_bytes: None, ..self.best.shape };
            self.take(SimSettings { shape, ..self.best.clone() });
        }
        if self.best.shape.bursts.is_some() {
            let shape = LoadShape { bursts: None, ..self.best.shape };
            self.take(SimSettings { shape, ..self.best.clone() });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ordalia_generator::Bursts;
    use ordalia_nemesis::Schedule;

    use super::super::{ShrinkBudget, Tried, shrink};
    use super::*;

    #[test]
    fn only_settings_that_matter_or_were_given_are_left() {
        let mut failing = SimSettings::under(Schedule::empty(3));
        for option in ["given", "needed", "useless"] {
            failing.target.options.insert(option.to_owned(), "4".to_owned());
        }
        failing.drawn = ["needed", "useless"].map(str::to_owned).into();
        failing.shape.bursts = Some(Bursts { every_ms: 1_000, for_ms: 100 });
        let run = |settings: &SimSettings| Tried {
            fails: settings.target.options.contains_key("needed"),
            events: 1,
        };
        let budget = ShrinkBudget { events: 10_000, time: Duration::MAX };
        let left = shrink(&failing, budget, &run).settings;
        assert!(left.target.options.keys().eq(["given", "needed"]), "{:?}", left.target.options);
        assert_eq!((left.drawn.len(), left.shape), (1, LoadShape::default()));
    }
}
