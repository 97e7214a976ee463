//! The operations of one key, with the data to leave them out.

use ordalia_history::{Operation, Outcome, Value};

use super::super::partition::sorted_by;
use super::super::{
    Call, Model, ObjectHistory, OperationDependency, ParsedOp, UnsupportedOperation, ValueInterner,
};
use crate::clients;

/// The operations of one key.
pub(super) struct Pieces<M: Model> {
    /// The state of the object before the first operation.
    pub(super) init: M::State,
    /// The operations, in order of invocation.
    pub(super) pieces: Vec<Piece<M::Op>>,
}

/// An operation that can be left out.
#[derive(Clone)]
pub(super) struct Piece<Op> {
    /// The position of the operation in the history.
    pub(super) source: usize,
    /// The parsed operation and its interval.
    pub(super) call: Call<Op>,
    /// Which other operations this one depends on.
    pub(super) dependency: OperationDependency,
    /// Whether the operation never changes the state.
    pub(super) observation: bool,
    /// The parsed operation if its completion were unknown; `None` if the model ignores it then.
    open: Option<Op>,
    /// Whether the completion of the operation is ignored.
    forgotten: bool,
}

impl<M: Model> Pieces<M> {
    /// The operations of a key. Observations without a completion are left out.
    pub(super) fn from_model(
        model: &M,
        operations: &[Operation],
        key: &Option<Value>,
    ) -> Result<Self, UnsupportedOperation> {
        let mut values = ValueInterner::default();
        let init = model.init(&mut values);
        let mut pieces = Vec::new();
        let of_key =
            clients(operations).filter(|(_, operation)| operation.key == *key).map(|(source, _)| source);
        for source in sorted_by(of_key.collect(), &|source| operations[source].invoke_index) {
            let operation = &operations[source];
            let (op, complete) = match model.parse(operation, &mut values)? {
                ParsedOp::Ignored => continue,
                ParsedOp::Optional(op) => (op, None),
                ParsedOp::Required(op) => (op, Some(operation.complete_index.unwrap_or(u64::MAX))),
            };
            let observation = model.is_observation(&op);
            if observation && complete.is_none() {
                continue;
            }
            let open = match model.parse(&without_completion(operation), &mut values) {
                Ok(ParsedOp::Optional(op)) => Some(op),
                _ => None,
            };
            let dependency = model.dependency(&op);
            let invoke = operation.invoke_index;
            let call = Call { op, invoke, complete };
            pieces.push(Piece { source, call, dependency, observation, open, forgotten: false });
        }
        Ok(Self { init, pieces })
    }

    /// The operations up to an event; `None` if a later completion cannot be ignored.
    pub(super) fn until(&self, end: u64) -> Option<Self> {
        let mut pieces = Vec::new();
        for piece in self.pieces.iter().filter(|piece| piece.call.invoke <= end) {
            let mut piece = piece.clone();
            if piece.call.complete.is_some_and(|complete| complete > end) {
                if piece.observation {
                    continue;
                }
                piece.call.op = piece.open.clone()?;
                piece.call.complete = None;
                piece.forgotten = true;
            }
            pieces.push(piece);
        }
        Some(Self { init: self.init.clone(), pieces })
    }

    /// A history of some of the pieces.
    pub(super) fn history(&self, kept: &[usize]) -> ObjectHistory<M> {
        let calls = kept.iter().map(|at| self.pieces[*at].call.clone()).collect();
        ObjectHistory { init: self.init.clone(), calls }
    }

    /// The positions of the kept pieces whose completion is ignored.
    pub(super) fn forgotten(&self, kept: &[usize]) -> Vec<usize> {
        let forgotten = kept.iter().map(|at| &self.pieces[*at]).filter(|piece| piece.forgotten);
        forgotten.map(|piece| piece.source).collect()
    }
}

/// The operation as if its completion were unknown.
fn without_completion(operation: &Operation) -> Operation {
    Operation {
        output: Value::Null,
        outcome: Outcome::Info,
        error: None,
        completed_ns: None,
        complete_index: None,
        ..operation.clone()
    }
}
