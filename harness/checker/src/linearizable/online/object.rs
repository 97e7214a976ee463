//! An object in some state, without the type of its model. Only this file is compiled for each model.

use ordalia_history::{Operation, Value};

use crate::linearizable::{
    Algorithm, BudgetTracker, Call, LinearizationResult, Model, ObjectHistory, ParsedOp, ValueInterner,
};

/// The maximum number of values that a state may require. They are renumbered for each search.
const MAX_VALUES: usize = 1 << 16;

/// What an operation is to the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// It took effect. `observes` says whether its result depends on the state.
    Required { observes: bool },
    /// It may take effect.
    Optional,
    /// It has no effect, and shows nothing.
    Ignored,
}

/// The outcome of a search. Operations are identified by their position in its input.
pub(super) enum SearchOutcome {
    /// This order is legal.
    Legal(Vec<usize>),
    /// No order passes the completion of this operation.
    Illegal(usize),
    /// The budget ran out, or the algorithm does not apply.
    Exhausted,
    /// The model does not support one of the operations. An open one may still get a result that it supports.
    Unsupported,
}

/// An object in one state.
pub(super) trait Object<'a>: Send {
    /// What an operation is to the model; `None` if it is not supported.
    fn role(&self, operation: &Operation, values: &mut ValueInterner) -> Option<Role>;

    /// Whether the model takes two operations for the same, apart from their outcomes.
    fn are_same(&self, first: &Operation, second: &Operation) -> bool;

    /// Searches for a legal order from this state. The operations are in order of invocation, each with the index of its
    /// completion, or `None` if it need not take effect.
    fn search(&self, operations: &[(&Operation, Option<u64>)], tracker: &BudgetTracker) -> SearchOutcome;

    /// The object after these operations; `None` if they are not legal, or if its state is too large.
    fn after(&self, order: &[&Operation]) -> Option<Box<dyn Object<'a> + 'a>>;

    /// The object after an operation, whatever came before it; `None` unless its result shows the state.
    fn after_anchor(&self, operation: &Operation) -> Option<Box<dyn Object<'a> + 'a>>;

    /// The result of an operation as the end of a sentence: `returned 3`.
    fn claim(&self, operation: &Operation) -> String;
}

/// An [`Object`] backed by a model and one of its states.
struct ModelObject<'a, M: Model> {
    model: &'a M,
    algorithm: &'a dyn Algorithm<M>,
    state: M::State,
    /// The values that the state refers to, as [`ValueInterner::into_list`] gives them.
    values: Box<[Value]>,
}

/// The object before its first operation.
pub(super) fn initial<'a, M: Model>(
    model: &'a M,
    algorithm: &'a dyn Algorithm<M>,
) -> Box<dyn Object<'a> + 'a> {
    let mut values = ValueInterner::default();
    let state = model.init(&mut values);
    Box::new(ModelObject { model, algorithm, state, values: values.into_list() })
}

impl<'a, M: Model> ModelObject<'a, M> {
    /// The parsed operation; `None` if it is ignored or not supported.
    fn op(&self, operation: &Operation, values: &mut ValueInterner) -> Option<M::Op> {
        match self.model.parse(operation, values).ok()? {
            ParsedOp::Required(op) | ParsedOp::Optional(op) => Some(op),
            ParsedOp::Ignored => None,
        }
    }

    fn with(&self, state: M::State, values: ValueInterner) -> Option<Box<dyn Object<'a> + 'a>> {
        let model = self.model;
        let algorithm = self.algorithm;
        let values = values.into_list();
        (values.len() <= MAX_VALUES).then(|| Box::new(Self { model, algorithm, state, values }) as _)
    }
}

impl<'a, M: Model> Object<'a> for ModelObject<'a, M> {
    fn role(&self, operation: &Operation, values: &mut ValueInterner) -> Option<Role> {
        Some(match self.model.parse(operation, values).ok()? {
            ParsedOp::Required(op) => Role::Required { observes: self.model.depends_on_state(&op) },
            ParsedOp::Optional(_) => Role::Optional,
            ParsedOp::Ignored => Role::Ignored,
        })
    }

    fn are_same(&self, first: &Operation, second: &Operation) -> bool {
        let values = &mut ValueInterner::default();
        self.op(first, values) == self.op(second, values)
    }

    fn search(&self, operations: &[(&Operation, Option<u64>)], tracker: &BudgetTracker) -> SearchOutcome {
        let mut values = ValueInterner::from_list(&self.values);
        let mut sources = Vec::new();
        let mut history =
            ObjectHistory { init: self.state.clone(), calls: Vec::with_capacity(operations.len()) };
        for (source, &(operation, complete)) in operations.iter().enumerate() {
            match self.model.parse(operation, &mut values) {
                Ok(ParsedOp::Required(op) | ParsedOp::Optional(op)) => {
                    history.calls.push(Call { op, invoke: operation.invoke_index, complete });
                    sources.push(source);
                }
                Ok(ParsedOp::Ignored) => {}
                Err(_) => return SearchOutcome::Unsupported,
            }
        }
        let step = |state, call: &usize| self.model.step(&state, &history.calls[*call].op);
        match self.algorithm.decide(self.model, &history, tracker).0 {
            // A decision procedure of a user may assume that every history begins in the initial state of the model.
            LinearizationResult::Linearizable { order }
                if order.iter().try_fold(history.init.clone(), step).is_none() =>
            {
                SearchOutcome::Exhausted
            }
            LinearizationResult::Linearizable { order } => {
                SearchOutcome::Legal(order.iter().map(|call| sources[*call]).collect())
            }
            LinearizationResult::NotLinearizable(counterexample) => {
                SearchOutcome::Illegal(sources[counterexample.stuck])
            }
            LinearizationResult::Exhausted { .. } => SearchOutcome::Exhausted,
        }
    }

    fn after(&self, order: &[&Operation]) -> Option<Box<dyn Object<'a> + 'a>> {
        let mut state = self.state.clone();
        let mut values = ValueInterner::from_list(&self.values);
        for operation in order {
            state = self.model.step(&state, &self.op(operation, &mut values)?)?;
        }
        let mut kept = ValueInterner::default();
        match self.model.renumber(&state, &mut |old| kept.intern(values.value(old))) {
            Some(renumbered) => self.with(renumbered, kept),
            None => self.with(state, values),
        }
    }

    fn after_anchor(&self, operation: &Operation) -> Option<Box<dyn Object<'a> + 'a>> {
        let mut values = ValueInterner::default();
        let state = self.model.state_after(&self.op(operation, &mut values)?)?;
        self.with(state, values)
    }

    fn claim(&self, operation: &Operation) -> String {
        let mut values = ValueInterner::default();
        self.op(operation, &mut values).map(|op| self.model.claim(&op, &values)).unwrap_or_default()
    }
}
