//! The sequential specification of an object.

use std::fmt::Debug;
use std::hash::Hash;

use ordalia_history::verdict::Message;
use ordalia_history::{Operation, Outcome, Value};

use super::{
    Call, DecisionProcedure, Guide, Limit, MemoryReservation, Reachable, Task, Unsupported, ValueId, Values,
};

/// A sequential specification.
///
/// A model first parses each recorded operation into a small type of its own, so that the search handles no
/// JSON. Then it says how each operation changes the object. Its functions are pure.
pub trait Model: Send + Sync {
    /// The state of the object. It should be small: a search keeps many states.
    type State: Clone + Eq + Hash + Debug + Send + Sync + 'static;
    /// An operation with its result.
    type Op: Clone + Eq + Hash + Debug + Send + Sync + 'static;

    /// The model's name on the command line.
    fn name(&self) -> &'static str;

    /// The noun for such an object in messages: `register`.
    fn object(&self) -> &'static str;

    /// The state of the object before the first operation.
    fn init(&self, values: &mut Values) -> Self::State;

    /// Parses a recorded operation, and says whether it must or may have taken effect. The online checker also parses
    /// operations that are still open, as crashed ones. So a crashed operation must allow all that it could with any result.
    ///
    /// # Errors
    /// Fails if the model does not have such an operation, or if its value has the wrong shape.
    fn parse(&self, operation: &Operation, values: &mut Values) -> Result<Parsed<Self::Op>, Unsupported>;

    /// The state after the operation; `None` if the operation cannot return its result in this state.
    fn step(&self, state: &Self::State, op: &Self::Op) -> Option<Self::State>;

    /// Heap memory of the state in bytes, for the memory budget.
    fn heap_bytes(&self, state: &Self::State) -> usize {
        let _ = state;
        0
    }

    /// Whether the operation never changes the state. Searches place such operations as soon as they are
    /// legal. `false` is always correct, but makes searches slower.
    fn is_observation(&self, op: &Self::Op) -> bool {
        let _ = op;
        false
    }

    /// Whether the result of the operation depends on the state. Only such operations can show a violation: a
    /// blind write is always legal.
    fn depends_on_state(&self, op: &Self::Op) -> bool;

    /// The results that operations can have from that state on, in any order. With it a result that no order
    /// explains is found at once, even with high concurrency. `None` if the model does not support this.
    fn reachable(&self, init: &Self::State) -> Option<Box<dyn Reachable<Self::Op>>> {
        let _ = init;
        None
    }

    /// Which other operations this one depends on. Shrinking needs this: it says which operations can be left
    /// out of a history such that the rest still proves the failure.
    fn dependency(&self, op: &Self::Op) -> Dependency {
        let _ = op;
        Dependency::All
    }

    /// The polynomial algorithms for this model, the fastest first. Each decides some histories, and abstains
    /// from the others.
    fn decision_procedures(&self) -> Vec<Box<dyn DecisionProcedure<Self>>>
    where
        Self: Sized,
    {
        Vec::new()
    }

    /// Necessary conditions and a search that use the structure of this model, prepared for one history.
    ///
    /// # Errors
    /// Fails with [`Limit::NotApplicable`] if the model has none for this history, and if the memory cannot be reserved.
    fn guide(
        &self,
        task: &Task<Self>,
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<Box<dyn Guide>, Limit>
    where
        Self: Sized,
    {
        let _ = (task, reservation);
        Err(Limit::NotApplicable("the model has no guide"))
    }

    /// A model with fewer states, in which exactly the same orders of this history are legal. It merges states that no call
    /// of the history can tell apart. `None` if there is no such model.
    fn reduced(&self, task: &Task<Self>) -> Option<Self>
    where
        Self: Sized,
    {
        let _ = task;
        None
    }

    /// The state that the operation observed, if its result shows it: the only one in which the operation is legal.
    fn observes(&self, op: &Self::Op) -> Option<Self::State> {
        let _ = op;
        None
    }

    /// The state after the operation, if it is the same from every state.
    fn produces(&self, op: &Self::Op) -> Option<Self::State> {
        let _ = op;
        None
    }

    /// The state after the operation, if it is the same from every state in which the operation is legal. The online checker
    /// proves violations from such operations on. `None` is always correct, but then it may find a violation only at the end.
    fn state_after(&self, op: &Self::Op) -> Option<Self::State> {
        self.produces(op).or_else(|| self.step(&self.observes(op)?, op))
    }

    /// The same state, with each value in it replaced by its `new` number. With this the online checker forgets the values
    /// that are no longer in the state. `None` is always correct, but then it leaves a key with many values to the end.
    fn renumber(&self, state: &Self::State, new: &mut dyn FnMut(ValueId) -> ValueId) -> Option<Self::State> {
        let _ = (state, new);
        None
    }

    /// Why the call at this position is illegal in every order, as the end of a sentence: `7 was never
    /// enqueued`. For explanations only.
    fn why(&self, calls: &[Call<Self::Op>], stuck: usize, values: &Values) -> Option<Message> {
        let _ = (calls, stuck, values);
        None
    }

    /// A state as a value of the history, if it is one. Findings give it as the expected value.
    fn state_value(&self, state: &Self::State, values: &Values) -> Option<Value> {
        let _ = (state, values);
        None
    }

    /// A state as text.
    fn show_state(&self, state: &Self::State, values: &Values) -> String;

    /// An operation as text: `write 5`.
    fn show(&self, op: &Self::Op, values: &Values) -> String;

    /// The result of the operation as the end of a sentence: `returned 3`.
    fn claim(&self, op: &Self::Op, values: &Values) -> String;

    /// The operation with the result that would be legal in that state: `read 5`.
    fn legal(&self, state: &Self::State, op: &Self::Op, values: &Values) -> String;
}

/// Which operations must stay in a history together, when others are left out.
///
/// The contract of a model: take a legal order. Group the operations such that two operations with a common
/// value are in the same group. Leave out whole groups. The rest is still a legal order, if no operation that
/// stays is [`Dependency::All`] or [`Dependency::AllValues`], and none that is left out is
/// [`Dependency::Kept`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Dependency {
    /// The operation depends on all operations. While it is kept, only observations can be left out.
    All,
    /// The operation observes all values (a refused cas, a read of a whole set). It must be left out as soon as any group
    /// is left out.
    AllValues,
    /// The operation depends on the operations with one of these values; on none, if the list is empty.
    Values(Vec<ValueId>),
    /// The operation is never left out, because it may have made room for others. Others can be left out, since it may not
    /// have taken effect. Only for crashed operations, and for those that are legal in every state.
    Kept,
}

/// A parsed operation: whether it must have taken effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Parsed<Op> {
    /// The operation took effect between its invocation and its completion.
    Required(Op),
    /// The outcome is unknown: the operation took effect at any time after its invocation, or never.
    Optional(Op),
    /// The operation has no effect and shows nothing about the object, like a failed write.
    Ignored,
}

impl<Op> Parsed<Op> {
    /// An update with this outcome: required if it is ok, optional if it is unknown, and ignored if it failed.
    pub fn update(op: Op, outcome: Outcome) -> Self {
        match outcome {
            Outcome::Ok => Parsed::Required(op),
            Outcome::Info => Parsed::Optional(op),
            Outcome::Fail => Parsed::Ignored,
        }
    }
}
