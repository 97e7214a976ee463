//! Replaces faults by simpler ones.

use ordalia_nemesis::TimedFault;

use super::Shrinker;

impl Shrinker<'_> {
    /// Replaces each fault by simpler ones of the same kind, as long as the test fails.
    pub(super) fn simplify_faults(&mut self) {
        for at in 0..self.best.schedule.faults.len() {
            while self.best.schedule.faults[at].simpler().into_iter().any(|fault| self.replace(at, fault)) {}
        }
    }

    fn replace(&mut self, at: usize, fault: TimedFault) -> bool {
        let mut smaller = self.best.clone();
        smaller.schedule.faults[at] = fault;
        self.take(smaller)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ordalia_nemesis::{Fault, Hold, Link, Schedule, TimedFault};
    use ordalia_node::NodeId;

    use crate::SimSettings;
    use crate::shrink::{ShrinkAttempt, ShrinkBudget, shrink};

    #[test]
    fn only_the_necessary_link_is_left_and_no_trigger() {
        let link = |from, to| Link { from: NodeId::new(from), to: NodeId::new(to) };
        let hold = |links| Fault::from(Hold { links, nth_type: 2 });
        let all = hold(vec![link(1, 2), link(1, 3), link(2, 3)]);
        let failing = TimedFault::new(100, 1_000, all).on("append", 5);
        let failing = SimSettings::under(Schedule::new(3, None, vec![failing]));
        let run = |settings: &SimSettings| {
            let is_held = |timed: &TimedFault| match &timed.fault {
                Fault::Hold(hold) => hold.links.contains(&link(1, 3)),
                _ => false,
            };
            ShrinkAttempt { fails: settings.schedule.faults.iter().any(is_held), events: 1 }
        };
        let shrunk = shrink(&failing, ShrinkBudget::within(Duration::MAX), &run).settings;
        let [timed] = &shrunk.schedule.faults[..] else { panic!("{shrunk:?}") };
        assert_eq!((&timed.fault, &timed.trigger), (&hold(vec![link(1, 3)]), &None));
    }
}
