//! The history of one object of a model, with numbers for its states and operations.

use std::hash::{Hash, Hasher};

use super::budgeted_vec::BudgetedVec;
use super::index::{Index, NONE};
use super::mask::mix;
use super::objects::{Interval, NumberedHistory};
use super::replay::Replay;
use super::search::Outcome;
use crate::linearizable::wgl::Mix;
use crate::linearizable::{
    BudgetLimit, BudgetTracker, Counterexample, LinearizationResult, Model, ObjectHistory,
};

/// A history with the states that were reached and the classes of identical operations, both numbered.
pub(super) struct Numbers<'a, M: Model> {
    model: &'a M,
    history: &'a ObjectHistory<M>,
    tracker: &'a BudgetTracker,
    states: BudgetedVec<'a, M::State>,
    state_index: Index<'a>,
    /// For each class one of its calls.
    classes: BudgetedVec<'a, u32>,
    class_index: Index<'a>,
}

impl<'a, M: Model> Numbers<'a, M> {
    /// Creates a numbering without any states or classes.
    pub(super) fn new(model: &'a M, history: &'a ObjectHistory<M>, tracker: &'a BudgetTracker) -> Self {
        Self {
            model,
            history,
            tracker,
            states: BudgetedVec::new(tracker),
            state_index: Index::new(tracker),
            classes: BudgetedVec::new(tracker),
            class_index: Index::new(tracker),
        }
    }

    /// The number of a state.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn number(&mut self, state: M::State) -> Result<u32, BudgetLimit> {
        let hash = hash_of(&state);
        let states = &self.states;
        if let Some(known) = self.state_index.find(hash, |known| states[known as usize] == state) {
            return Ok(known);
        }
        self.states.reservation().charge(self.model.heap_bytes(&state))?;
        self.states.push(state)?;
        self.state_index.add(hash)
    }

    /// The result of a search in terms of the model.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn result(&self, outcome: Outcome) -> Result<LinearizationResult<M::State>, BudgetLimit> {
        let Self { model, history, tracker, .. } = *self;
        match outcome {
            Outcome::Legal { mutators } => {
                let completed = history.calls.iter().filter(|call| call.complete.is_some());
                let required = completed.filter(|call| !model.is_observation(&call.op)).count();
                let placed =
                    mutators.iter().filter(|call| history.calls[**call as usize].complete.is_some()).count();
                assert_eq!(placed, required, "a legal order has every completed mutator");
                let order = Replay { model, history, mutators }.order(tracker, &|_| true)?;
                Ok(LinearizationResult::Linearizable { order })
            }
            Outcome::Illegal { mutators, observations, stuck, states } => {
                let end = history.calls[stuck].complete.map(|end| end.max(history.calls[stuck].invoke));
                let before =
                    |call: usize| history.calls[call].complete.is_some_and(|complete| Some(complete) < end);
                let observed = |call: usize| before(call) || observations.contains(&(call as u32));
                let prefix = Replay { model, history, mutators }.order(tracker, &observed)?;
                let states = states.into_iter().map(|state| self.states[state as usize].clone()).collect();
                Ok(LinearizationResult::NotLinearizable(Counterexample {
                    prefix,
                    stuck,
                    states,
                    has_all_states: true,
                }))
            }
        }
    }
}

impl<M: Model> NumberedHistory for Numbers<'_, M> {
    fn call(&self, at: usize) -> Option<Interval> {
        let call = self.history.calls.get(at)?;
        let observes = self.model.is_observation(&call.op);
        Some(Interval { invoke: call.invoke, complete: call.complete, observes })
    }

    fn class_of(&mut self, call: usize) -> Result<u32, BudgetLimit> {
        let calls = &self.history.calls;
        let classes = &self.classes;
        let op = &calls[call].op;
        let hash = hash_of(op);
        let is = |class: u32| calls[classes[class as usize] as usize].op == *op;
        if let Some(known) = self.class_index.find(hash, is) {
            return Ok(known);
        }
        self.classes.push(call as u32)?;
        self.class_index.add(hash)
    }

    fn classes(&self) -> usize {
        self.classes.len()
    }

    fn init(&mut self) -> Result<u32, BudgetLimit> {
        self.number(self.history.init.clone())
    }

    fn step(&mut self, state: u32, class: u32) -> Result<u32, BudgetLimit> {
        let op = &self.history.calls[self.classes[class as usize] as usize].op;
        match self.model.step(&self.states[state as usize], op) {
            Some(after) => self.number(after),
            None => Ok(NONE),
        }
    }

    fn states(&self) -> usize {
        self.states.len()
    }

    fn keep_states(&mut self, marks: &mut [u32]) -> Result<(), BudgetLimit> {
        let mut kept = 0;
        for (at, mark) in marks.iter_mut().enumerate() {
            if *mark == NONE {
                let gone = self.model.heap_bytes(&self.states[at]);
                self.states.reservation().release(gone);
                continue;
            }
            self.states.swap(at, kept);
            *mark = kept as u32;
            kept += 1;
        }
        self.states.truncate(kept);
        self.state_index.clear();
        for state in self.states.iter() {
            self.state_index.add(hash_of(state))?;
        }
        Ok(())
    }

    fn again(&self, states: &[u32]) -> Result<(Box<dyn NumberedHistory + '_>, Vec<u32>), BudgetLimit> {
        let mut new = Numbers::new(self.model, self.history, self.tracker);
        let number = |state: &u32| new.number(self.states[*state as usize].clone());
        let numbers = states.iter().map(number).collect::<Result<_, _>>()?;
        Ok((Box::new(new), numbers))
    }
}

fn hash_of(what: &impl Hash) -> u64 {
    let mut hasher = Mix::default();
    what.hash(&mut hasher);
    mix(hasher.finish())
}
