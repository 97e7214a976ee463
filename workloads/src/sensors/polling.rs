//! Waits for the sensors to pass the barrier, by polling their counter.

use ordalia_generator::{Context, Generator, NextOp};
use ordalia_history::{Event, EventType};

use super::load::counter_read;

/// The time between two reads. It is about the length of a round in the final phase.
const INTERVAL_NS: u64 = 400_000_000;

/// A generator that reads the counter until the counter has grown a number of times, or has stopped growing.
#[derive(Debug)]
pub(super) struct UntilCounterGrows {
    /// How many more reads must return a higher value than all reads before them.
    increases_left: usize,
    /// How long the counter may keep its value before the generator gives up.
    timeout_ns: u64,
    highest: Option<u64>,
    /// When the highest value was first read, or when the generator started.
    grown_ns: Option<u64>,
    last_read_ns: Option<u64>,
}

impl UntilCounterGrows {
    pub(super) fn new(increases: usize, timeout_ns: u64) -> Self {
        Self { increases_left: increases, timeout_ns, highest: None, grown_ns: None, last_read_ns: None }
    }
}

impl Generator for UntilCounterGrows {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        let grown_ns = *self.grown_ns.get_or_insert(context.time);
        if let Some(last_read_ns) = self.last_read_ns {
            // Checkers know only the times of events, so the last read must come after the timeout.
            let has_stopped = last_read_ns.saturating_sub(grown_ns) >= self.timeout_ns;
            if self.increases_left == 0 || has_stopped {
                return NextOp::Done;
            }
            let due_ns = last_read_ns.saturating_add(INTERVAL_NS);
            if context.time < due_ns {
                return NextOp::Pending { until: Some(due_ns) };
            }
        }
        let Some(&thread) = context.free.first() else { return NextOp::Pending { until: None } };
        self.last_read_ns = Some(context.time);
        NextOp::Op { op: counter_read(), thread, intended: context.time }
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        let value = event.value.as_u64();
        if event.kind != EventType::Ok || value <= self.highest {
            return;
        }
        // The first value is only the basis of the comparison.
        if self.highest.is_some() {
            self.increases_left = self.increases_left.saturating_sub(1);
        }
        self.highest = value;
        self.grown_ns = Some(context.time);
    }
}
