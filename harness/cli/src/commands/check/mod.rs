//! `ordalia check`: checks a recorded history.

mod account;
mod choice;
mod draw;
mod flags;
mod hints;
pub mod input;
mod keys;
mod objects;
mod observation;
mod output;
mod progress;
mod properties;
mod renumber;
pub mod ties;
pub mod transactions;
pub mod writes;

pub(super) use choice::model;
pub(super) use flags::for_reading;
use input::Input;
use ordalia::Catalog;
use ordalia::Failure;
use ordalia_checker::linearizability_checker;
use ordalia_checker::linearizable::LinearizabilityChecker;
use ordalia_history::Value;

use crate::args::CheckArgs;
use crate::exit::Outcome;
use crate::view::waiting;

/// Checks a history.
pub fn check(catalog: &Catalog, args: &mut CheckArgs) -> Outcome {
    // Errors on the command line are reported before a large file is read, as far as they do not depend on it.
    let initial = args.initial.as_deref().map(initial).transpose()?;
    let (initial, as_transactions) = (initial.as_ref(), choice::as_transactions(args)?);
    let others = properties::named(catalog, args, initial)?;
    if as_transactions == Some(false) {
        args.model.iter().try_for_each(|model| make(model, initial, args.algorithm()).map(drop))?;
        flags::for_objects(args, args.model.as_deref(), &others, initial)?;
    }
    let import = args.import.import(args.budget().memory_bytes);
    match waiting("reading", || input::read(&args.file, &import, as_transactions, initial))? {
        Input::Transactions(history, source) => {
            flags::for_transactions(args, &history, source.format, initial)?;
            waiting("checking", || transactions::check(args, &history, &source))
        }
        Input::Events(recorded) => objects::check(catalog, args, initial, recorded),
    }
}

/// The value of `--initial`.
pub(super) fn initial(text: &str) -> Result<Value, Failure> {
    ordalia_checker::initial_value(text).map_err(|error| Failure::usage(format!("--initial: {error}")))
}

/// The checker of a model.
pub(super) fn make(
    model: &str,
    initial: Option<&Value>,
    algorithm: &str,
) -> Result<Box<dyn LinearizabilityChecker>, Failure> {
    linearizability_checker(model, initial, algorithm).map_err(|error| Failure::usage(error.to_string()))
}
