//! Pairs the events of a history one at a time, and keeps only the operations that are open.

use foldhash::HashMap;

use crate::operation::{begin, complete};
use crate::{Event, EventPairingError, EventType, Operation, Process};

/// The result of pairing one event. An operation's position is the number of earlier invocations, which
/// matches its position in the result of [`pair`](crate::pair).
#[derive(Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "a box would cost an allocation for each operation")]
pub enum PairingUpdate<'a> {
    /// The operation at the given position was invoked. Its outcome is not yet known.
    Invoked(usize, &'a Operation),
    /// The operation at the given position completed.
    Completed(usize, Operation),
    /// The event belongs to the nemesis, which has no operations.
    Nemesis,
}

/// An incremental version of [`pair`](crate::pair), for histories that are still growing or too large to fit
/// in memory.
#[derive(Debug, Default)]
pub struct EventPairer {
    open: HashMap<Process, (usize, Operation)>,
    invoked: usize,
    previous_ns: u64,
}

impl EventPairer {
    /// Adds the next event.
    ///
    /// # Errors
    /// Fails if the event is inconsistent with earlier events; see [`EventPairingError`].
    pub fn push(&mut self, event: &Event) -> Result<PairingUpdate<'_>, EventPairingError> {
        let Event { index, time, process, .. } = *event;
        if time < self.previous_ns {
            return Err(EventPairingError::TimeBackwards { index, time, previous: self.previous_ns });
        }
        self.previous_ns = time;
        if process == Process::Nemesis {
            return Ok(PairingUpdate::Nemesis);
        }
        let f = || event.f.clone();
        if event.kind != EventType::Invoke {
            let nothing_open = || EventPairingError::NothingOpen { index, process, f: f() };
            let (at, mut operation) = self.open.remove(&process).ok_or_else(nothing_open)?;
            complete(&mut operation, event)?;
            return Ok(PairingUpdate::Completed(at, operation));
        }
        if let Some((_, open)) = self.open.get(&process) {
            return Err(EventPairingError::AlreadyOpen { index, process, f: f(), open: open.invoke_index });
        }
        let (at, operation) = self.open.entry(process).or_insert((self.invoked, begin(process, event)));
        self.invoked += 1;
        Ok(PairingUpdate::Invoked(*at, operation))
    }

    /// Finishes the history and returns the operations that never completed, with their positions, in
    /// invocation order.
    pub fn finish(self) -> Vec<(usize, Operation)> {
        let mut open: Vec<_> = self.open.into_values().collect();
        open.sort_unstable_by_key(|(at, _)| *at);
        open
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{Value, pair};

    fn one_at_a_time(events: &[Event]) -> Result<Vec<Operation>, EventPairingError> {
        let mut pairing = EventPairer::default();
        let mut operations = Vec::new();
        for event in events {
            if let PairingUpdate::Completed(at, operation) = pairing.push(event)? {
                operations.push((at, operation));
            }
        }
        operations.extend(pairing.finish());
        operations.sort_by_key(|(at, _)| *at);
        Ok(operations.into_iter().map(|(_, operation)| operation).collect())
    }

    proptest! {
        #[test]
        fn operations_and_errors_are_those_of_the_whole_history(steps in prop::collection::vec((0..4usize, 0..40u8), 0..20)) {
            let processes = [Process::Client(0), Process::Client(u64::MAX), Process::Node(1), Process::Nemesis];
            let mut is_open = [false; 4];
            let event = |(index, (who, flaw)): (u64, (usize, u8))| {
                is_open[who] ^= flaw != 0;
                let kind = if is_open[who] { EventType::Invoke } else { EventType::Ok };
                let time = if flaw == 1 { 0 } else { index };
                let f = if flaw == 2 { "write" } else { "read" };
                Event::new(index, time, processes[who], kind, f.into(), Value::from(index))
            };
            let events: Vec<Event> = (0..).zip(steps).map(event).collect();
            prop_assert_eq!(one_at_a_time(&events), pair(&events));
        }
    }
}
