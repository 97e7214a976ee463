//! An unordered queue, or bag: any value in it can be dequeued. See [`super::buffer`] for the operations.
//!
//! A crashed dequeue may have taken any value, but a step has only one next state. So the state only counts
//! the unknown removals, and does not say which values they took. This is exact: removing a value only
//! matters for a dequeue that finds the queue empty, and the crashed dequeues can take effect just before
//! that one. So the queue is empty as soon as the number of unknown removals reaches the number of values.
//! Until then a value can be taken as long as enough values remain for the unknown removals.

use super::buffer::{BufferState, QueueDiscipline, QueueOrStack};
use super::persistent::Multiset;
use super::words::brief;
use crate::Checker;
use crate::linearizable::model_info::{ModelInfo, checker, list};
use crate::linearizable::{
    BudgetLimit, DecisionProcedure, Linearizable, MemoryReservation, ObjectHistory, SearchHeuristic,
    UnorderedQueueDecisionProcedure, ValueId, ValueInterner, guides,
};

/// The entry of the model `unordered-queue` in the list of models.
pub(super) const INFO: ModelInfo = ModelInfo {
    name: "unordered-queue",
    about: "like fifo-queue, but values may be dequeued in any order; initial value is a list",
    make: |initial, algorithm| checker(UnorderedQueue::new(list("unordered-queue", initial)?), algorithm),
    fits: |names| names.has(&["enqueue", "dequeue"], &[]),
};

/// The `unordered-queue` model.
pub type UnorderedQueue = QueueOrStack<UnorderedDiscipline>;

/// Values may be dequeued in any order.
#[derive(Clone, Copy, Debug, Default)]
pub struct UnorderedDiscipline;

impl UnorderedQueue {
    /// Returns this model's linearizability checker. Constructing it here ensures that the searches are
    /// compiled only once.
    pub fn checker(self) -> Box<dyn Checker> {
        Box::new(Linearizable::new(self))
    }
}

/// The state of an unordered queue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct UnorderedQueueState {
    held: Multiset,
    /// The number of unknown removals: less than the number of values, or 0.
    unknown_removals: u64,
}

impl UnorderedQueueState {
    /// The values in the queue; `None` if there are removals of unknown values.
    pub(crate) fn certain(&self) -> Option<&Multiset> {
        (self.unknown_removals == 0).then_some(&self.held)
    }
}

impl BufferState for UnorderedQueueState {
    fn put(&self, value: ValueId) -> Self {
        Self { held: self.held.with(value), unknown_removals: self.unknown_removals }
    }

    fn is_empty(&self) -> bool {
        self.held.is_empty()
    }

    fn held(&self) -> Vec<ValueId> {
        self.held.iter().collect()
    }

    fn renumber(&self, new: &mut dyn FnMut(ValueId) -> ValueId) -> Self {
        Self { held: self.held.iter().map(new).collect(), unknown_removals: self.unknown_removals }
    }

    fn heap_bytes(&self) -> usize {
        self.held.bytes_of_a_version()
    }

    fn show(&self, values: &ValueInterner) -> String {
        let held: Vec<ValueId> = self.held.iter().collect();
        let held = brief(&held, ", ", values);
        match self.unknown_removals {
            0 => format!("{{{held}}}"),
            unknown_removals => format!("{{{held}}}, of which {unknown_removals} were removed"),
        }
    }
}

impl QueueDiscipline for UnorderedDiscipline {
    type State = UnorderedQueueState;

    const NAME: &'static str = "unordered-queue";
    const OBJECT: &'static str = "queue";
    const WORDS: [&'static str; 3] = ["enqueue", "enqueued", "dequeue"];

    fn take(state: &UnorderedQueueState, value: ValueId) -> Option<UnorderedQueueState> {
        let held = state.held.without(value)?;
        // Enough values must remain for the unknown removals. If exactly enough remain, the queue is empty.
        Some(if held.len() == state.unknown_removals {
            UnorderedQueueState::default()
        } else {
            UnorderedQueueState { held, unknown_removals: state.unknown_removals }
        })
    }

    fn take_unknown(state: &UnorderedQueueState) -> Option<UnorderedQueueState> {
        let unknown_removals = state.unknown_removals + 1;
        match state.held.len() {
            0 => None,
            held if held == unknown_removals => Some(UnorderedQueueState::default()),
            _ => Some(UnorderedQueueState { held: state.held.clone(), unknown_removals }),
        }
    }

    fn takeable(state: &UnorderedQueueState) -> Vec<ValueId> {
        let mut values: Vec<ValueId> = state.held.iter().collect();
        values.dedup();
        values
    }

    fn decision_procedures() -> Vec<Box<dyn DecisionProcedure<UnorderedQueue>>> {
        vec![Box::new(UnorderedQueueDecisionProcedure)]
    }

    fn guide(
        history: &ObjectHistory<UnorderedQueue>,
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<Box<dyn SearchHeuristic>, BudgetLimit> {
        guides::bag_guide(history, reservation)
    }
}
