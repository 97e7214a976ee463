//! What a model declares so that it can be chosen by name, and the readers of its initial value.

use std::collections::BTreeSet;

use ordalia_history::{Operation, Operations, Outcome, Value};
use thiserror::Error;

use super::checker::Linearizable;
use super::{LinearizabilityChecker, Model, UnknownAlgorithm, algorithm};

/// A model on the command line and in lists.
#[derive(Clone, Copy, Debug)]
pub struct ModelInfo {
    /// The name of the model on the command line.
    pub name: &'static str,
    /// A short description: its state and its operations.
    pub about: &'static str,
    /// Creates the model's checker from the initial value of each object (`None` for the model's default) and the name of
    /// an algorithm.
    pub make: MakeChecker,
    /// Whether a history looks like one of this model. This chooses the model if the user names none.
    pub fits: fn(&Words<'_>) -> bool,
}

/// A function that creates the checker of a model from an initial value and the name of an algorithm.
pub type MakeChecker = fn(Option<&Value>, &str) -> Result<Box<dyn LinearizabilityChecker>, ModelError>;

/// The names of a history's operations, and what they returned.
#[derive(Debug)]
pub struct Words<'a> {
    names: BTreeSet<&'a str>,
    operations: Operations<'a>,
}

impl<'a> Words<'a> {
    /// Collects the names of the clients' operations in a history.
    pub fn new(operations: impl Into<Operations<'a>>) -> Self {
        let operations = operations.into();
        Self { names: operations.names(), operations }
    }

    /// The distinct names of the clients' operations.
    pub fn names(&self) -> &BTreeSet<&'a str> {
        &self.names
    }

    /// Whether the history has an operation named in `some`, and no operations but those in `some` and `others`.
    pub fn has(&self, some: &[&str], others: &[&str]) -> bool {
        some.iter().any(|name| self.names.contains(name))
            && self.names.iter().all(|name| some.contains(name) || others.contains(name))
    }

    /// Whether some operation named `f` was ok and satisfies the predicate.
    pub fn returned(&self, f: &str, is: fn(&Operation) -> bool) -> bool {
        self.operations
            .find(&mut |_, operation| operation.f == f && operation.outcome == Outcome::Ok && is(operation))
            .is_some()
    }
}

/// Why no checker could be created for a model.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ModelError {
    /// There is no model of that name.
    #[error("there is no model {name:?}; known are {known}")]
    UnknownModel {
        /// The name that was asked for.
        name: String,
        /// The names of all models, separated by commas.
        known: String,
    },
    /// The model has no such algorithm.
    #[error(transparent)]
    Algorithm(#[from] UnknownAlgorithm),
    /// The initial value is not valid for this model.
    #[error("the model {model} begins with {expected}, found {found}")]
    Initial {
        /// The name of the model.
        model: &'static str,
        /// The initial values that the model accepts, in words.
        expected: &'static str,
        /// The initial value that was given, as JSON.
        found: String,
    },
}

impl ModelError {
    /// The error for an initial value that a model cannot begin with.
    pub(crate) fn initial(model: &'static str, expected: &'static str, found: &Value) -> Self {
        Self::Initial { model, expected, found: found.to_string() }
    }
}

/// The checker of a model with the algorithm of that name.
pub(crate) fn checker<M: Model + 'static>(
    model: M,
    name: &str,
) -> Result<Box<dyn LinearizabilityChecker>, ModelError> {
    let algorithm = algorithm(&model, name)?;
    Ok(Box::new(Linearizable::with_algorithm(model, algorithm)))
}

/// Reads an initial value that may be anything. It is null if none is given.
pub(crate) fn any(initial: Option<&Value>) -> Value {
    initial.cloned().unwrap_or(Value::Null)
}

/// A list of what is held at first: the empty one for nothing, and for the empty text.
pub(crate) fn list(model: &'static str, initial: Option<&Value>) -> Result<Vec<Value>, ModelError> {
    match initial {
        None | Some(Value::Null) => Ok(Vec::new()),
        Some(Value::String(text)) if text.is_empty() => Ok(Vec::new()),
        Some(Value::Array(list)) => Ok(list.clone()),
        Some(other) => Err(ModelError::initial(model, "a list", other)),
    }
}

/// Returns a model that has only one initial state, and rejects any initial value other than null.
pub(crate) fn nothing<M>(name: &'static str, initial: Option<&Value>, model: M) -> Result<M, ModelError> {
    match initial {
        None | Some(Value::Null) => Ok(model),
        Some(other) => Err(ModelError::initial(name, "nothing", other)),
    }
}
