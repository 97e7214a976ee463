//! The search for an order, limited by the budget.

use std::collections::{HashMap, HashSet};

use ordalia_history::{Operation, Outcome, Process, Value};

use crate::linearizable::{
    BudgetLimit, BudgetTracker, MemoryReservation, Model, ParsedOp, UnsupportedOperation, ValueInterner,
};

/// One operation of a session, parsed by the model.
pub(super) struct Step<'a, M: Model> {
    pub(super) op: M::Op,
    pub(super) operation: &'a Operation,
    /// The object, by number.
    key: usize,
    /// Whether the operation certainly took effect.
    required: bool,
    observation: bool,
}

/// The operations of each session, in order.
pub(super) struct Program<'a, M: Model> {
    pub(super) sessions: Vec<Vec<Step<'a, M>>>,
    /// The initial state of each object.
    initial: Vec<M::State>,
    /// The number of operations that certainly took effect.
    pub(super) required: usize,
    /// The number of operations that show the state of an object.
    pub(super) observed: usize,
}

impl<'a, M: Model> Program<'a, M> {
    /// Splits a history into sessions.
    ///
    /// # Errors
    /// Fails at the first operation that the model does not support.
    pub(super) fn read(
        model: &M,
        operations: &'a [Operation],
        values: &mut ValueInterner,
    ) -> Result<Self, UnsupportedOperation> {
        let mut session_by_process: HashMap<Process, usize> = HashMap::new();
        let mut at_key: HashMap<Option<&Value>, usize> = HashMap::new();
        let mut program = Program { sessions: Vec::new(), initial: Vec::new(), required: 0, observed: 0 };
        for operation in operations {
            let session = *session_by_process.entry(operation.process).or_insert(program.sessions.len());
            if session == program.sessions.len() {
                program.sessions.push(Vec::new());
            }
            if operation.outcome == Outcome::Info {
                session_by_process.remove(&operation.process);
            }
            let key = *at_key.entry(operation.key.as_ref()).or_insert(program.initial.len());
            if key == program.initial.len() {
                program.initial.push(model.init(values));
            }
            let (op, required) = match model.parse(operation, values)? {
                ParsedOp::Ignored => continue,
                ParsedOp::Required(op) => (op, true),
                ParsedOp::Optional(op) => (op, false),
            };
            program.required += usize::from(required);
            program.observed += usize::from(required && model.depends_on_state(&op));
            let observation = model.is_observation(&op);
            program.sessions[session].push(Step { op, operation, key, required, observation });
        }
        Ok(program)
    }
}

/// The result of the search.
pub(super) enum SearchOutcome {
    /// A sequentially consistent order exists.
    Order,
    /// No sequentially consistent order exists.
    NoOrder,
}

/// The number of placed operations of each session, and the state of each object.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Configuration<S> {
    placed: Vec<u32>,
    states: Vec<S>,
}

/// A placed operation: its session, and the object that it changed with its state before.
struct Advance<S> {
    session: usize,
    before: Option<(usize, S)>,
}

/// A choice, and the data to undo it.
struct Frame<S> {
    /// The operations that were placed since the previous choice.
    undo: Vec<Advance<S>>,
    /// The sessions that are still to be tried; the best one is last.
    untried: Vec<usize>,
}

/// A depth-first search.
pub(super) struct Search<'s, M: Model> {
    model: &'s M,
    program: &'s Program<'s, M>,
    tracker: &'s BudgetTracker,
    reservation: MemoryReservation<'s>,
    now: Configuration<M::State>,
    required: usize,
    /// Configurations that have no order.
    dead_ends: HashSet<Configuration<M::State>>,
    deepest: (usize, Configuration<M::State>),
    steps: u32,
}

/// Choices between two checks of the clock.
const STEPS_PER_CLOCK_CHECK: u32 = 64;

impl<'s, M: Model> Search<'s, M> {
    pub(super) fn new(model: &'s M, program: &'s Program<'s, M>, tracker: &'s BudgetTracker) -> Self {
        let now = Configuration { placed: vec![0; program.sessions.len()], states: program.initial.clone() };
        let deepest = (0, now.clone());
        let reservation = tracker.reservation();
        let dead_ends = HashSet::new();
        Self { model, program, tracker, reservation, now, required: 0, dead_ends, deepest, steps: 0 }
    }

    /// Returns the largest number of operations placed, excluding indeterminate ones.
    pub(super) fn deepest_placed(&self) -> usize {
        self.deepest.0
    }

    /// For the longest order: the next operation of each session, and the state of its object.
    pub(super) fn deepest(&self) -> Vec<(&Step<'s, M>, &M::State)> {
        let there = &self.deepest.1;
        let next = self.program.sessions.iter().zip(&there.placed);
        let next = next.filter_map(|(session, placed)| session.get(*placed as usize));
        next.filter(|step| step.required).map(|step| (step, &there.states[step.key])).collect()
    }

    /// Searches for a sequentially consistent order.
    ///
    /// # Errors
    /// Fails if the budget of time or memory runs out.
    pub(super) fn run(&mut self) -> Result<SearchOutcome, BudgetLimit> {
        self.tracker.check_time()?;
        let mut path: Vec<Frame<M::State>> = Vec::new();
        let mut undo = Vec::new();
        loop {
            self.steps = self.steps.wrapping_add(1);
            if self.steps.is_multiple_of(STEPS_PER_CLOCK_CHECK) {
                self.tracker.check_time()?;
            }
            self.observe(&mut undo);
            if self.required > self.deepest.0 {
                self.deepest.0 = self.required;
                self.deepest.1.clone_from(&self.now);
            }
            if self.required == self.program.required {
                return Ok(SearchOutcome::Order);
            }
            let untried = if self.dead_ends.contains(&self.now) { Vec::new() } else { self.choices() };
            path.push(Frame { undo: std::mem::take(&mut undo), untried });
            let Some(session) = self.next_choice(&mut path)? else { return Ok(SearchOutcome::NoOrder) };
            self.advance(session, &mut undo);
        }
    }

    /// The next session to try. Goes back if there is none left.
    fn next_choice(&mut self, path: &mut Vec<Frame<M::State>>) -> Result<Option<usize>, BudgetLimit> {
        while let Some(frame) = path.last_mut() {
            if let Some(session) = frame.untried.pop() {
                return Ok(Some(session));
            }
            self.mark_dead_end()?;
            let frame = path.pop().expect("the path has a last frame");
            for Advance { session, before } in frame.undo.into_iter().rev() {
                self.now.placed[session] -= 1;
                let step = &self.program.sessions[session][self.now.placed[session] as usize];
                self.required -= usize::from(step.required);
                if let Some((key, state)) = before {
                    self.now.states[key] = state;
                }
            }
        }
        Ok(None)
    }

    fn mark_dead_end(&mut self) -> Result<(), BudgetLimit> {
        let sizes = (self.now.placed.len() * size_of::<u32>(), self.now.states.len() * size_of::<M::State>());
        // The entry, a table that is at least half full, and the overhead of the allocator.
        self.reservation.charge(sizes.0 + sizes.1 + 2 * size_of::<Configuration<M::State>>() + 64)?;
        self.dead_ends.insert(self.now.clone());
        Ok(())
    }

    fn next_of(&self, session: usize) -> Option<&'s Step<'s, M>> {
        self.program.sessions[session].get(self.now.placed[session] as usize)
    }

    /// Places all observations that are legal now.
    fn observe(&mut self, undo: &mut Vec<Advance<M::State>>) {
        for session in 0..self.now.placed.len() {
            while let Some(step) = self.next_of(session).filter(|step| step.observation) {
                if self.model.step(&self.now.states[step.key], &step.op).is_none() {
                    break;
                }
                self.now.placed[session] += 1;
                self.required += usize::from(step.required);
                undo.push(Advance { session, before: None });
            }
        }
    }

    /// The sessions whose next operation is legal now; the one that completed first is last.
    fn choices(&self) -> Vec<usize> {
        let legal = |session: &usize| {
            let step = self.next_of(*session)?;
            self.model.step(&self.now.states[step.key], &step.op)?;
            let due =
                if step.required { step.operation.complete_index.unwrap_or(u64::MAX) } else { u64::MAX };
            Some((due, *session))
        };
        let mut legal: Vec<(u64, usize)> =
            (0..self.now.placed.len()).filter_map(|session| legal(&session)).collect();
        legal.sort_unstable();
        legal.into_iter().rev().map(|(_, session)| session).collect()
    }

    /// Places the next operation of a session, which must be legal.
    fn advance(&mut self, session: usize, undo: &mut Vec<Advance<M::State>>) {
        let step = self.next_of(session).expect("a chosen session has a next operation");
        let after =
            self.model.step(&self.now.states[step.key], &step.op).expect("a chosen operation is legal");
        let before = std::mem::replace(&mut self.now.states[step.key], after);
        self.now.placed[session] += 1;
        self.required += usize::from(step.required);
        undo.push(Advance { session, before: Some((step.key, before)) });
    }
}
