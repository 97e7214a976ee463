//! `ordalia check`: checks a recorded history.
//!
//! # `check` ignores nothing in silence
//! The reader counts a field as used only when it takes its value, and refuses a file in which an unused field looks like an
//! outcome or a key. Each checker declares what it uses (`Checker::inputs`), and a flag that nothing claims is an error. So a
//! new flag or checker is refused until it says what it does.

mod account;
mod alternatives;
mod any_initial;
mod appends;
mod choice;
mod draw;
mod errors;
mod flags;
mod hints;
pub mod input;
pub mod jepsen;
mod keys;
mod levels;
mod loaded;
mod objects;
mod observation;
mod output;
mod progress;
mod properties;
mod recognition;
mod renumber;
mod report;
mod results;
pub mod ties;
pub mod transactions;
mod unsupported;
pub mod writes;

pub(super) use choice::model;
pub(super) use flags::for_reading;
use input::Input;
use jepsen::Test;
use ordalia::Catalog;
use ordalia::Failure;
use ordalia::programs::{self, OwnModel};
use ordalia_checker::linearizability_checker;
use ordalia_checker::linearizable::LinearizabilityChecker;
use ordalia_checker::transactions::Level;
use ordalia_history::Value;

use crate::args::CheckArgs;
use crate::exit::Outcome;
use crate::view::waiting;

/// Checks a history.
pub fn check(catalog: &Catalog, args: &mut CheckArgs) -> Outcome {
    let outcome = read_and_check(catalog, args);
    unsupported::as_unknown(outcome, args)
}

fn read_and_check(catalog: &Catalog, args: &mut CheckArgs) -> Outcome {
    // Errors on the command line are reported before a large file is read, as far as they do not depend on it.
    args.level = args.level_name.as_deref().map(levels::named).transpose()?;
    let initial =
        args.initial.as_deref().filter(|_| !any_initial::is_asked(args)).map(initial).transpose()?;
    let initial = initial.map(|value| with_nil(value, args.import.nil.as_deref()));
    let initial = initial.as_ref();
    let as_transactions = choice::as_transactions(args)?;
    any_initial::check_flags(args, as_transactions)?;
    let others = properties::named(catalog, args, initial)?;
    if as_transactions == Some(false) {
        if let Some(model) = &args.model {
            make(model, initial, args.algorithm()).map(drop)?;
        }
        flags::for_objects(args, args.model.as_deref(), &others, initial)?;
    }
    let import = args.reader();
    args.file = jepsen::history_file(&args.file)?;
    let test = Test::new(args);
    let is_any = any_initial::is_asked(args);
    let as_transactions = as_transactions.or(is_any.then_some(false));
    // The names of the user's own operations say nothing about their values.
    let has_programs = args.model.iter().chain(&args.checkers).any(|name| programs::named(name).is_some());
    let keys = (args.keys.as_slice(), !has_programs);
    match waiting("reading", || input::read_keys(&args.file, &import, as_transactions, initial, keys))? {
        Input::Transactions(history, mut source) => {
            flags::for_transactions(args, &history, source.format, initial)?;
            if let (None, Some(test)) = (args.level, &test) {
                args.level = test.level(&mut source)?.filter(|level| *level != Level::STRICT);
            }
            waiting("checking", || transactions::check(catalog, args, test.as_ref(), &history, &mut source))
        }
        Input::Events(events, mut source) => {
            let mut packed = Some(events);
            let is_guessed = args.model.is_none() && args.checkers.is_empty() && !is_any;
            if let Some(events) = packed.take_if(|events| is_guessed && !recognition::is_of_registers(events))
            {
                loaded::unpack(args, &events, &mut source)?;
                args.checkers.extend(recognition::checker(catalog, &mut source, test.as_ref()));
            }
            if let Some(test) = &test {
                test.configure_bank(args, &mut source);
            }
            let of_test = test.as_ref().filter(|_| args.initial.is_none() && args.checkers.is_empty());
            let of_test = of_test.and_then(|test| test.initial(packed.as_ref(), &mut source));
            let mut implied = of_test;
            if implied.is_none() && args.initial.is_none() {
                implied = input::implied_initial(&mut source, args.model.as_deref(), &import);
            }
            let initial = initial.or(implied.as_ref());
            objects::check(catalog, args, test.as_ref(), initial, is_guessed, (packed, source))
        }
    }
}

/// An initial value as the operations have it after `--nil`.
pub(super) fn with_nil(mut initial: Value, word: Option<&str>) -> Value {
    word.inspect(|word| _ = ordalia_history::replace_by_nil("write", &mut initial, word));
    initial
}

/// The value of `--initial`.
pub(super) fn initial(text: &str) -> Result<Value, Failure> {
    ordalia_checker::initial_value(text).map_err(|error| Failure::usage(format!("--initial: {error}")))
}

/// The checker of a model, which is built in or a program.
pub(super) fn make(
    model: &str,
    initial: Option<&Value>,
    algorithm: &str,
) -> Result<Box<dyn LinearizabilityChecker>, Failure> {
    let Some(program) = programs::named(model) else {
        return linearizability_checker(model, initial, algorithm)
            .map_err(|error| Failure::usage(error.to_string()));
    };
    match (initial, algorithm) {
        (None, "auto") => Ok(Box::new(OwnModel::new(program))),
        (None, _) => Err(Failure::usage("--algorithm needs a built-in model")),
        (Some(_), _) => {
            Err(Failure::usage("--initial needs a built-in model; a program names its own initial state"))
        }
    }
}
