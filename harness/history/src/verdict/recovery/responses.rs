//! The first response after each fault starts and after it is healed.

use crate::{FaultWindow, Operation};

/// The first responses to operations invoked after each fault started and after it was healed.
#[derive(Clone, Debug)]
pub struct ResponsesAfterFaults {
    /// Each fault start and heal in chronological order, with the first response to an operation invoked
    /// between it and the next.
    marks: Vec<(u64, Option<u64>)>,
}

impl ResponsesAfterFaults {
    /// Creates an empty collector for the given faults.
    pub fn after(faults: &[FaultWindow]) -> Self {
        let times = faults.iter().flat_map(|fault| [Some(fault.start_ns), fault.end_ns]).flatten();
        let mut marks = Vec::from_iter(times.map(|time| (time, None)));
        marks.sort_unstable();
        Self { marks }
    }

    /// Adds a client operation.
    pub fn add(&mut self, operation: &Operation) {
        let passed = self.marks.partition_point(|(time, _)| *time <= operation.invoked_ns);
        if operation.received_response()
            && let Some((_, first)) = self.marks[..passed].last_mut()
        {
            *first = first.iter().copied().chain(operation.completed_ns).min();
        }
    }

    /// Returns the time of the first response to an operation invoked at or after `time`, or `None` if there
    /// was none. `time` must be a fault's start or heal time, in nanoseconds since the start of the load
    /// phase.
    pub fn first_from(&self, time: u64) -> Option<u64> {
        let later = &self.marks[self.marks.partition_point(|(mark, _)| *mark < time)..];
        later.iter().filter_map(|(_, first)| *first).min()
    }
}
