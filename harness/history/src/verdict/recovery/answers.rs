//! The first answer after each start and each heal of a fault.

use crate::{FaultWindow, Operation};

/// The first answers to operations that were invoked after the starts and heals of some faults.
#[derive(Clone, Debug)]
pub struct Answers {
    /// Each start and heal in order of time, with the first answer to an operation that was invoked from then until the next.
    marks: Vec<(u64, Option<u64>)>,
}

impl Answers {
    /// Starts without operations.
    pub fn after(faults: &[FaultWindow]) -> Self {
        let times = faults.iter().flat_map(|fault| [Some(fault.start_ns), fault.end_ns]).flatten();
        let mut marks = Vec::from_iter(times.map(|time| (time, None)));
        marks.sort_unstable();
        Self { marks }
    }

    /// Adds an operation of a client.
    pub fn add(&mut self, operation: &Operation) {
        let passed = self.marks.partition_point(|(time, _)| *time <= operation.invoked_ns);
        if operation.is_answered()
            && let Some((_, first)) = self.marks[..passed].last_mut()
        {
            *first = first.iter().copied().chain(operation.completed_ns).min();
        }
    }

    /// The first answer to an operation that was invoked at that time or later; `None` if there was none. The time must be a
    /// start or a heal of one of the faults, in nanoseconds since the start of the load.
    pub fn first_from(&self, time: u64) -> Option<u64> {
        let later = &self.marks[self.marks.partition_point(|(mark, _)| *mark < time)..];
        later.iter().filter_map(|(_, first)| *first).min()
    }
}
