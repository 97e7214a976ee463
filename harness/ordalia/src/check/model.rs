//! The names of models, and their checkers.

use ordalia_checker::linearizability_checker;
use ordalia_checker::linearizable::LinearizabilityChecker;
use ordalia_history::Value;

use crate::Error;
use ordalia_external::programs::{self, CustomModelChecker};

/// The name of the only checker with models and algorithms.
pub const LINEARIZABLE: &str = "linearizable";

/// The transactional models and their descriptions. One checker handles both, including mixed histories.
pub const TRANSACTION_MODELS: [(&str, &str); 2] = [
    ("list-append", "transactions that append to and read lists, checked against --level"),
    ("rw-register", "transactions that write and read unique values, checked against --level"),
];

/// True if this is the name of a model of transactions.
pub fn is_of_transactions(name: &str) -> bool {
    TRANSACTION_MODELS.iter().any(|(known, _)| *known == name)
}

/// True if failures of a model can be shrunk and certified.
pub fn has_proofs(model: Option<&str>) -> bool {
    model != Some("barrier")
}

/// The checker of a model, which is built in or a program.
pub fn make(
    model: &str,
    initial: Option<&Value>,
    algorithm: &str,
) -> Result<Box<dyn LinearizabilityChecker>, Error> {
    let Some(program) = programs::named(model) else {
        return linearizability_checker(model, initial, algorithm).map_err(Error::usage_from);
    };
    if initial.is_some() {
        return Err(Error::usage(
            "--initial requires a built-in model; a custom model defines its own initial state",
        ));
    }
    if algorithm != "auto" {
        return Err(Error::usage("--algorithm requires a built-in model"));
    }
    Ok(Box::new(CustomModelChecker::new(program)))
}
