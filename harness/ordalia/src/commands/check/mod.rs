//! `ordalia check`: checks a recorded history.

mod choice;
mod draw;
mod hints;
pub mod input;
mod keys;
mod output;
mod progress;
mod properties;
pub mod transactions;

use std::sync::Arc;
use std::time::{Duration, Instant};

use ordalia_checker::linearizable::{Examination, LinearizabilityChecker, Progress};
use ordalia_checker::{Budget, Checker, History, TestVerdict, Verdict, linearizability_checker};
use ordalia_history::Value;

use crate::Catalog;
use crate::args::CheckArgs;
use crate::commands::interrupt;
use crate::commands::proof::CheckedHistory;
use crate::commands::verdict::print_json;
use crate::exit::{Failure, Outcome};
use crate::streams::note;
use crate::view::waiting;

pub(super) use choice::model;
use input::Input;

/// Checks a history.
pub fn check(catalog: &Catalog, args: &mut CheckArgs) -> Outcome {
    // Errors on the command line are reported before a large file is read.
    let initial = args.initial.as_deref().map(initial).transpose()?;
    let (import, as_transactions) = (args.import.import(args.memory), choice::as_transactions(args)?);
    if as_transactions != Some(true) {
        properties::check_files(args)?;
        args.model.iter().try_for_each(|model| make(model, initial.as_ref(), &args.algorithm).map(drop))?;
    }
    properties::named(catalog, args, initial.as_ref())?;
    let mut recorded =
        match waiting("reading", || input::read(&args.file, &import, as_transactions, initial.as_ref()))? {
            Input::Transactions(history, format) => {
                return waiting("checking", || transactions::check(args, &history, format));
            }
            Input::Events(recorded) => recorded,
        };
    if args.model.is_none() && args.checkers.is_empty() {
        args.checkers.extend(choice::checker(&recorded.events));
        properties::check_files(args)?;
    }
    properties::allow_completions_only(args, &mut recorded)?;
    let (mut history, unknown_reads) = input::history(&args.file, recorded, initial.as_ref())?;
    keys::keep(&mut history.operations, &args.keys)?;
    let others = properties::named(catalog, args, initial.as_ref())?;
    if !properties::with_linearizable(args) {
        return properties::check(&others, args, &history, unknown_reads);
    }
    let verdict = match choice::too_little(&history.operations)
        .filter(|_| args.model.is_none() && args.checkers.is_empty())
    {
        Some(unknown) => unknown,
        None => linearizable(args, &history, initial.as_ref(), unknown_reads, &others)?,
    };
    if args.display.json {
        print_json(&verdict)?;
    } else {
        output::print(&verdict, args)?;
    }
    Ok(Some(verdict.valid))
}

/// Checks linearizability, and then the other properties.
fn linearizable(
    args: &CheckArgs,
    history: &History,
    initial: Option<&Value>,
    unknown_reads: usize,
    others: &[Box<dyn Checker>],
) -> Result<TestVerdict, Failure> {
    let model = model(args.model.as_deref(), &history.operations)?;
    let checker = make(&model, initial, &args.algorithm)?;
    let started = Instant::now();
    let progress = Arc::new(Progress::default());
    let mut examination = examine(checker.as_ref(), history, args, &progress)?;
    let is_undecided = examination.judgement.valid == Verdict::Unknown && examination.keys.is_empty();
    if is_undecided && checker.fits(&history.operations).is_err() {
        let others = choice::other_models(&model, &history.operations);
        examination.judgement.detail("other_models", others);
    }
    let elapsed = started.elapsed();
    let (model, checker) = (model.as_str(), checker.as_ref());
    if examination.judgement.valid == Verdict::Invalid {
        let hints = hints::of(history, model, initial);
        hints.iter().for_each(|hint| note!("ordalia: {hint}"));
        if !hints.is_empty() {
            examination.judgement.detail("hints", hints);
        }
    }
    let budget = budget(args);
    let checked = CheckedHistory { model, initial, checker, history, found: &examination, budget };
    checked.write(args.certificate.as_deref(), args.minimal.as_deref())?;
    let mut verdict = conclude(args, checker, history, examination, unknown_reads, elapsed)?;
    properties::add(others, &budget, history, &progress, &mut verdict);
    Ok(verdict)
}

/// Composes the verdict on linearizability, and writes the page if there is `--html`.
fn conclude(
    args: &CheckArgs,
    checker: &dyn LinearizabilityChecker,
    history: &History,
    mut examination: Examination,
    unknown_reads: usize,
    elapsed: Duration,
) -> Result<TestVerdict, Failure> {
    let judgement = &mut examination.judgement;
    judgement.detail("seconds", elapsed.as_secs_f64());
    if unknown_reads > 0 {
        // Also for programs that read the verdict.
        judgement.detail("unknown_reads", unknown_reads);
    }
    if let Some(path) = &args.html {
        draw::draw(path, &args.file, checker, history, &examination)?;
    }
    Ok(TestVerdict::compose([(checker.name().to_owned(), examination.judgement)].into()))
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

/// Checks the history and displays the progress. An interrupt ends the check.
fn examine(
    checker: &dyn LinearizabilityChecker,
    history: &History,
    args: &CheckArgs,
    progress: &Arc<Progress>,
) -> anyhow::Result<Examination> {
    let interrupted = Arc::clone(progress);
    interrupt::on_interrupt("stopping the check", move || interrupted.interrupt())?;
    let _display = progress::Display::start(Arc::clone(progress), args.display.plain);
    Ok(checker.examine(history, &budget(args), progress))
}

fn budget(args: &CheckArgs) -> Budget {
    Budget { time: args.time_limit, memory_bytes: args.memory }
}
