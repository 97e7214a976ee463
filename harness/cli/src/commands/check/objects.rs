//! `ordalia check` for a history of operations on objects.

use std::sync::Arc;
use std::time::Instant;

use ordalia::Catalog;
use ordalia::Failure;
use ordalia_checker::linearizable::{Examination, LinearizabilityChecker, Progress};
use ordalia_checker::properties::GlobalRevision;
use ordalia_checker::{Checker, Scope, TestVerdict, Verdict, wording};
use ordalia_history::verdict::message;
use ordalia_history::{Dropped, Numbering, PackedEvents, Recorded, Value};

use super::jepsen::Test;
use super::loaded::Loaded;
use super::renumber::renumber;
use super::ties::Order;
use super::{
    account, alternatives, any_initial, choice, draw, errors, flags, hints, input, make, observation, output,
    progress, properties, report, results, writes,
};
use crate::args::CheckArgs;
use crate::commands::proof::CheckedHistory;
use crate::exit::Outcome;
use crate::streams::note;

/// The selected checkers, and what they need.
struct Checks<'a> {
    args: &'a CheckArgs,
    initial: Option<&'a Value>,
    /// The name of the model and its checker, if linearizability is checked.
    linearizable: Option<(String, Box<dyn LinearizabilityChecker>)>,
    others: Vec<Box<dyn Checker>>,
    progress: Arc<Progress>,
    /// Whether `--html` is the whole report, so that the timeline goes to a file beside it.
    has_report: bool,
    /// The catalog with the alternatives to the model, if that was guessed.
    guessed_from: Option<&'a Catalog>,
}

/// What the checkers have found in one order of the events.
struct Found {
    linearizable: Option<Examination>,
    others: TestVerdict,
}

impl Found {
    fn verdict(&self) -> Verdict {
        self.linearizable.iter().map(|found| found.judgement.valid).fold(self.others.valid, Verdict::max)
    }
}

/// Checks the events of a file, and prints the verdict. They are in their source, unless they are still packed.
/// `is_guessed` says that the user has named neither a model nor a checker.
pub fn check(
    catalog: &Catalog,
    args: &CheckArgs,
    test: Option<&Test>,
    initial: Option<&Value>,
    is_guessed: bool,
    (packed, mut source): (Option<PackedEvents>, Recorded),
) -> Outcome {
    let others = properties::named(catalog, args, initial)?;
    flags::for_objects(args, args.model.as_deref(), &others, initial)?;
    if args.total.is_none() && others.iter().any(|checker| checker.name() == properties::BANK) {
        input::notice(
            &mut source,
            "the total of the bank is taken from the first read; --total gives the true one",
        );
    }
    let uses_sessions = others.iter().any(|checker| checker.inputs().sessions);
    if uses_sessions {
        input::demand_plain_sessions(&source)?;
    }
    let mut history = Loaded::new(args, packed, &mut source, initial)?;
    if others.iter().all(|checker| checker.scope() == Scope::Clients) {
        source.reading.drop_records(Dropped::NoClient, history.events_of_nodes());
    }
    let lacks_model = args.model.is_none() && args.checkers.is_empty();
    let guessed_from = is_guessed.then_some(catalog);
    let outcomes = account::Outcomes::new(history.operations());
    let has_report = test.is_some() || !properties::with_linearizable(args);
    let mut verdict = match lacks_model
        .then(|| choice::too_little(history.operations(), test.is_some()))
        .flatten()
    {
        Some(unknown) => {
            let html = args.html.as_ref().filter(|_| !has_report);
            for path in html.into_iter().chain(&args.certificate).chain(&args.minimal) {
                note!("ordalia: {} was not written: the model is unknown", path.display());
            }
            unknown
        }
        None => {
            let checks = Checks { has_report, guessed_from, ..Checks::new(args, initial, others, &history)? };
            let has_writes =
                uses_sessions || checks.model().is_some_and(|model| writes::MODELS.contains(&model));
            if has_writes && writes::have_results(history.operations()) {
                writes::interpret(&args.file, history.listed_mut(args, &source)?, initial, &mut source)?;
            }
            let recorded = history.operations().len();
            if any_initial::is_asked(args) {
                checks.assume_any_initial(history.listed_mut(args, &source)?, &mut source)?;
            }
            let mut verdict = checks.judge(&mut history, &source)?;
            if let Some(model) = checks.model() {
                let is_of_test = test.is_some() || !input::has_ties(&args.file);
                results::require_checked(model, history.operations(), is_of_test, &mut source, &mut verdict);
                if !is_of_test && ordalia::programs::named(model).is_none() {
                    results::require_no_arguments(
                        model,
                        history.operations(),
                        &args.import.ignored,
                        &mut verdict,
                    );
                }
            }
            observation::require(history.operations(), history.operations().len() - recorded, verdict)
        }
    };
    hints::add_to_properties(guessed_from, &history, &mut verdict);
    properties::note_limits(&verdict, &mut source);
    if verdict.valid == Verdict::Unknown {
        errors::note_in(history.operations());
    }
    if let Some(test) = &test {
        test.demands.judge(history.operations(), &mut verdict);
    }
    if let Some(test) = &test {
        test.compare(verdict.valid, &mut source);
    }
    if has_report && let Loaded::Listed(history) = history {
        report::write(catalog, args, test, (history, &source), &verdict)?;
    }
    print(args, &verdict, outcomes, &source)
}

fn print(args: &CheckArgs, verdict: &TestVerdict, outcomes: account::Outcomes, source: &Recorded) -> Outcome {
    if args.display.json {
        let mut json = serde_json::to_value(verdict)?;
        json["outcomes"] = serde_json::to_value(outcomes)?;
        account::print_json(json, source)?;
    } else {
        output::print(verdict, args)?;
        account::print(source)?;
        let linearizable = verdict.checkers.get(properties::LINEARIZABLE);
        outcomes.print(linearizable.and_then(|judgement| judgement.details.get("operations")?.as_u64()))?;
    }
    Ok(Some(verdict.valid))
}

impl<'a> Checks<'a> {
    fn new(
        args: &'a CheckArgs,
        initial: Option<&'a Value>,
        others: Vec<Box<dyn Checker>>,
        history: &Loaded,
    ) -> Result<Self, Failure> {
        let mut checks = Self {
            args,
            initial,
            linearizable: None,
            others,
            progress: Arc::default(),
            has_report: false,
            guessed_from: None,
        };
        if properties::with_linearizable(args) {
            let model = choice::model(args.model.as_deref(), history.operations())?;
            flags::for_objects(args, Some(&model), &checks.others, initial)?;
            let checker = make(&model, initial, args.algorithm())?;
            if args.checkers.is_empty() && properties::shares_revisions(&model, history.operations()) {
                checks.others.push(Box::new(GlobalRevision));
            }
            checks.linearizable = Some((model, checker));
        }
        Ok(checks)
    }

    fn model(&self) -> Option<&str> {
        self.linearizable.as_ref().map(|(model, _)| model.as_str())
    }

    /// Gives each key the initial value that fits it, as `--initial any` asks.
    fn assume_any_initial(
        &self,
        history: &mut ordalia_checker::History,
        source: &mut Recorded,
    ) -> Result<(), Failure> {
        match &self.linearizable {
            Some((model, checker)) if any_initial::supports(model, history) => {
                input::notice(
                    source,
                    "the initial value that fits each key counts as a write by the process initial",
                );
                any_initial::assume(history, &mut source.numbering, checker.as_ref(), &self.args.budget())
            }
            _ => Err(Failure::usage(any_initial::NEEDS)),
        }
    }

    /// Checks a history, and writes the requested files. Events are named as in the file.
    fn judge(&self, history: &mut Loaded, source: &Recorded) -> Result<TestVerdict, Failure> {
        let mut found = self.examine(history);
        // Less order can only help, so it matters only for a history that is invalid.
        let is_in_doubt = found.verdict() == Verdict::Invalid && input::has_ties(&self.args.file);
        let untied = is_in_doubt.then(|| history.untied()).flatten();
        let mut for_report = None;
        let numbering = match untied {
            Some(order) => {
                let tied = std::mem::replace(history, history.reordered(&order));
                for_report = Some(tied).filter(|_| self.args.html.is_some());
                found = self.examine_untied(history, &order, &found);
                &source.numbering.reordered(order.former)
            }
            None => &source.numbering,
        };
        self.demand_working_programs()?;
        let mut verdict = found.others;
        if let Some(mut examination) = found.linearizable {
            self.explain(history, numbering, &mut examination)?;
            self.demand_working_programs()?;
            verdict.add(properties::LINEARIZABLE, examination.judgement);
        }
        self.qualify(&mut verdict, source);
        for judgement in verdict.checkers.values_mut() {
            renumber(judgement, numbering);
        }
        if let Some(tied) = for_report {
            *history = tied;
        }
        Ok(verdict)
    }

    /// Fails as wrong usage if a model or a checker of the user has failed.
    fn demand_working_programs(&self) -> Result<(), Failure> {
        let of_model = self.linearizable.as_ref().and_then(|(_, checker)| checker.failure());
        let failure = of_model.or_else(|| self.others.iter().find_map(|checker| checker.failure()));
        failure.map_or(Ok(()), |why| Err(Failure::usage(why)))
    }

    /// Runs all checkers, and displays the progress. An interrupt ends the check.
    fn examine(&self, history: &Loaded) -> Found {
        let budget = self.args.budget();
        let linearizable = self.linearizable.as_ref().map(|(_, checker)| {
            let _display = progress::Display::start(Arc::clone(&self.progress), self.args.display.plain);
            let started = Instant::now();
            let mut examination = checker.examine_operations(history.operations(), &budget, &self.progress);
            examination.judgement.detail("seconds", started.elapsed().as_secs_f64());
            examination
        });
        Found { linearizable, others: properties::judge(&self.others, &budget, history, &self.progress) }
    }

    /// Checks again without the order that equal times gave. `tied` is what was found with that order.
    fn examine_untied(&self, untied: &Loaded, order: &Order, tied: &Found) -> Found {
        let mut found = self.examine(untied);
        let Some(index) = order.loosened else { return found };
        let others = found.others.checkers.values_mut().zip(tied.others.checkers.values());
        let linearizable = found
            .linearizable
            .iter_mut()
            .zip(&tied.linearizable)
            .map(|(now, before)| (&mut now.judgement, &before.judgement));
        for (judgement, _) in others
            .chain(linearizable)
            .filter(|(now, before)| now.valid == Verdict::Valid && before.valid != Verdict::Valid)
        {
            let why = message!(
                "the clock is too coarse: several processes complete and invoke operations at one time, first at {}, and the verdict depends on their order",
                wording::event(index)
            );
            judgement.unknown("coarse-clock", why);
        }
        found
    }

    /// Adds hints to the result for linearizability, and writes the requested files.
    fn explain(
        &self,
        history: &Loaded,
        numbering: &Numbering,
        examination: &mut Examination,
    ) -> Result<(), Failure> {
        let (Some((model, checker)), Self { args, initial, .. }) = (&self.linearizable, self) else {
            return Ok(());
        };
        let checker = checker.as_ref();
        let initial = *initial;
        let judgement = &mut examination.judgement;
        if judgement.valid == Verdict::Unknown
            && examination.keys.is_empty()
            && checker.fits(history.operations()).is_err()
        {
            judgement.detail("other_models", choice::other_models(model, history.operations()));
        }
        let is_built_in = ordalia::programs::named(model).is_none();
        let hints = if judgement.valid == Verdict::Invalid && !any_initial::is_asked(args) && is_built_in {
            let alternative =
                self.guessed_from.and_then(|catalog| alternatives::hint(catalog, model, history, initial));
            hints::for_model(history, model, initial).into_iter().chain(alternative).collect()
        } else {
            Vec::new()
        };
        for hint in &hints {
            note!("ordalia: {hint}");
        }
        if !hints.is_empty() {
            judgement.detail("hints", &hints);
        }
        // The history is packed only if no file is to be written.
        let Loaded::Listed(history) = history else { return Ok(()) };
        let checked =
            CheckedHistory { model, initial, checker, history, found: examination, budget: args.budget() };
        checked.write(args.certificate.as_deref(), args.minimal.as_deref())?;
        if let Some(path) = &args.html {
            let timeline = report::timeline(path);
            let back = report::address(path);
            let place = if self.has_report {
                (timeline.as_path(), Some(back.as_str()))
            } else {
                (path.as_path(), None)
            };
            draw::draw(place, &args.file, checker, history, numbering, examination, &hints)?;
        }
        Ok(())
    }

    /// Adds what the file does not say to the judgements.
    fn qualify(&self, verdict: &mut TestVerdict, source: &Recorded) {
        for checker in
            self.others.iter().filter(|checker| checker.inputs().sessions && source.reading.lacks_processes)
        {
            let why =
                "the operations have no sessions; if that field has another name, use --map process=NAME";
            if let Some(judgement) = verdict.checkers.get_mut(checker.name()) {
                judgement.unknown("no-sessions", why);
            }
        }
        if let Some(reads) = source.reading.dropped.get(&Dropped::NilRead) {
            for judgement in verdict.checkers.values_mut() {
                judgement.detail("unknown_reads", reads);
            }
        }
        *verdict = TestVerdict::compose(std::mem::take(&mut verdict.checkers));
    }
}
