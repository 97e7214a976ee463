//! Numbers for states and operations, and a cache of the steps of the model.

use super::index::NONE;
use super::steps::Steps;
use crate::linearizable::{BudgetLimit, BudgetTracker};

/// When an operation took effect, in event indices, and whether it is an observation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Interval {
    pub(super) invoke: u64,
    /// The index of the completion; `None` if the operation may take effect at any later time, or never.
    pub(super) complete: Option<u64>,
    pub(super) observes: bool,
}

/// The history of one object, with numbers for its states and for the classes of identical operations.
///
/// This is all that the search knows about a model. So the search is compiled once, and not for each model.
pub(super) trait NumberedHistory {
    /// The call at this position of the history.
    fn call(&self, at: usize) -> Option<Interval>;

    /// The class of a call.
    fn class_of(&mut self, call: usize) -> Result<u32, BudgetLimit>;

    /// The number of classes.
    fn classes(&self) -> usize;

    /// The initial state.
    fn init(&mut self) -> Result<u32, BudgetLimit>;

    /// The state after an operation of that class; [`NONE`] if the operation is not legal.
    fn step(&mut self, state: u32, class: u32) -> Result<u32, BudgetLimit>;

    /// The number of states.
    fn states(&self) -> usize;

    /// Keeps only the marked states (those with a mark other than [`NONE`]), and sets each mark to the new
    /// number.
    fn keep_states(&mut self, marks: &mut [u32]) -> Result<(), BudgetLimit>;

    /// Creates a new numbering of the same history, and returns it with the numbers that `states` have in it.
    fn again(&self, states: &[u32]) -> Result<(Box<dyn NumberedHistory + '_>, Vec<u32>), BudgetLimit>;
}

/// A numbered history with a cache of its steps: the states of a model can be large.
pub(super) struct Objects<'a> {
    history: &'a mut dyn NumberedHistory,
    steps: Steps<'a>,
    /// The steps of effort since the search last took them.
    pub(super) work: usize,
}

impl<'a> Objects<'a> {
    /// An empty cache. All methods fail if the memory runs out.
    pub(super) fn new(history: &'a mut dyn NumberedHistory, tracker: &'a BudgetTracker) -> Self {
        Self { history, steps: Steps::new(tracker), work: 0 }
    }

    /// See [`NumberedHistory::call`].
    pub(super) fn call(&self, at: usize) -> Option<Interval> {
        self.history.call(at)
    }

    /// See [`NumberedHistory::class_of`].
    pub(super) fn class_of(&mut self, call: usize) -> Result<u32, BudgetLimit> {
        self.history.class_of(call)
    }

    /// See [`NumberedHistory::classes`].
    pub(super) fn classes(&self) -> usize {
        self.history.classes()
    }

    /// See [`NumberedHistory::init`].
    pub(super) fn init(&mut self) -> Result<u32, BudgetLimit> {
        self.history.init()
    }

    /// See [`NumberedHistory::states`].
    pub(super) fn states(&self) -> usize {
        self.history.states()
    }

    /// See [`NumberedHistory::step`].
    #[inline]
    pub(super) fn step(&mut self, state: u32, class: u32) -> Result<u32, BudgetLimit> {
        self.work += 1;
        match self.steps.get(state, class) {
            Some(known) => Ok(known),
            None => self.first_step(state, class),
        }
    }

    #[cold]
    fn first_step(&mut self, state: u32, class: u32) -> Result<u32, BudgetLimit> {
        let after = self.history.step(state, class)?;
        self.work += if after == NONE { 2 } else { 32 };
        self.steps.fit(self.history.states())?;
        self.steps.put(state, class, after);
        Ok(after)
    }

    /// See [`NumberedHistory::keep_states`].
    pub(super) fn keep_states(&mut self, marks: &mut [u32]) -> Result<(), BudgetLimit> {
        self.history.keep_states(marks)?;
        self.steps.clear();
        Ok(())
    }

    /// See [`NumberedHistory::again`].
    pub(super) fn again(
        &self,
        states: &[u32],
    ) -> Result<(Box<dyn NumberedHistory + '_>, Vec<u32>), BudgetLimit> {
        self.history.again(states)
    }

    /// All states that operations of the known classes can lead to; `None` if there are more than `max_states`, or if that
    /// takes more than `max_steps`.
    pub(super) fn reachable(
        &mut self,
        max_states: usize,
        max_steps: usize,
    ) -> Result<Option<Vec<u32>>, BudgetLimit> {
        let mut states = vec![self.init()?];
        let mut at = 0;
        while at < states.len() {
            if states.len() > max_states || self.classes() * states.len() > max_steps {
                return Ok(None);
            }
            for class in 0..self.classes() as u32 {
                let after = self.step(states[at], class)?;
                if after != NONE && !states.contains(&after) {
                    states.push(after);
                }
            }
            at += 1;
        }
        Ok(Some(states))
    }
}
