//! The planned faults together with those that are added by hand.
//!
//! Faults are numbered in the order of time. So one that is added moves the numbers of all that have not begun yet.

use std::cell::RefCell;

use ordalia_nemesis::{Fault, Schedule, TimedFault};

pub(crate) struct Agenda<'a> {
    pub planned: &'a Schedule,
    added: RefCell<Vec<TimedFault>>,
    limit_ms: u64,
}

impl<'a> Agenda<'a> {
    pub fn new(planned: &'a Schedule, limit_ms: u64) -> Self {
        Self { planned, added: RefCell::default(), limit_ms }
    }

    /// A planned fault whose time has come, with its final number.
    pub fn due(&self, fault: &TimedFault) -> TimedFault {
        let earlier = self.added.borrow().partition_point(|added| added.at_ms < fault.at_ms);
        TimedFault { id: fault.id + earlier as u64, ..fault.clone() }
    }

    /// Adds a fault that lasts until the end of the load.
    pub fn add(&self, now_ms: u64, fault: Fault) -> TimedFault {
        let earlier = self.planned.faults.partition_point(|planned| planned.at_ms <= now_ms)
            + self.added.borrow().len();
        let timed = TimedFault {
            id: earlier as u64,
            ..TimedFault::new(now_ms, self.limit_ms.saturating_sub(now_ms).max(1), fault)
        };
        self.added.borrow_mut().push(timed.clone());
        timed
    }

    pub fn end(&self, id: u64, now_ms: u64) {
        if let Some(added) = self.added.borrow_mut().iter_mut().find(|added| added.id == id) {
            added.for_ms = now_ms.saturating_sub(added.at_ms).max(1);
        }
    }

    pub fn schedule(&self) -> Schedule {
        Schedule::new(
            self.planned.nodes,
            self.planned.seed,
            [&self.planned.faults[..], &self.added.borrow()].concat(),
        )
    }
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{Kill, Pause, Role, Targets};

    use super::*;

    #[test]
    fn faults_have_the_numbers_of_the_final_schedule() {
        let targets = || Targets::Role(Role::Leader);
        let planned = Schedule::new(
            3,
            None,
            [10, 20, 30].map(|at| TimedFault::new(at, 5, Kill { targets: targets() })).into(),
        );
        let agenda = Agenda::new(&planned, 100);
        let first = agenda.due(&planned.faults[0]);
        let added = agenda.add(20, Pause { targets: targets() }.into());
        assert_eq!(
            agenda.schedule().faults,
            [first, agenda.due(&planned.faults[1]), added, agenda.due(&planned.faults[2])]
        );
    }
}
