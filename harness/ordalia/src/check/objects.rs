//! Judges a history of operations on objects.

use crate::check::Source;
use std::borrow::Cow;
use std::sync::Arc;
use std::time::Instant;

use crate::Catalog;
use crate::Failure;
use ordalia_checker::linearizable::{Examination, LinearizabilityChecker, Progress};
use ordalia_checker::properties::GlobalRevision;
use ordalia_checker::{Checker, History, Scope, TestVerdict, Verdict, wording};
use ordalia_history::verdict::message;
use ordalia_history::{Dropped, Numbering, PackedEvents, Value};

use super::jepsen::Test;
use super::loaded::Loaded;
use super::proof::CheckedHistory;
use super::renumber::renumber;
use super::ties::Order;
use super::{
    Checked, Outcomes, Phase, Subject, alternatives, any_initial, choice, errors, flags, hints, input,
    model::make, properties, report, results, timeline, writes,
};
use crate::check::Check;

/// The selected checkers, and what they need.
struct Checks<'a> {
    check: &'a Check,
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

/// Checks the events of a file. They are in their source, unless they are still packed.
/// `is_guessed` says that the user has named neither a model nor a checker.
pub fn judge(
    catalog: &Catalog,
    check: &Check,
    test: Option<&Test>,
    initial: Option<&Value>,
    is_guessed: bool,
    packed: Option<PackedEvents>,
    mut source: Source,
) -> Result<Checked, Failure> {
    let others = properties::named(catalog, check, initial)?;
    flags::for_objects(check, check.model.as_deref(), &others, initial)?;
    if check.total.is_none() && others.iter().any(|checker| checker.name() == properties::BANK) {
        source.notice("the total of the bank is taken from the first read; --total gives the true one");
    }
    let uses_sessions = others.iter().any(|checker| checker.inputs().sessions);
    if uses_sessions {
        input::require_plain_sessions(&source)?;
    }
    let mut history = Loaded::new(check, packed, &mut source, initial)?;
    if others.iter().all(|checker| checker.scope() == Scope::Clients) {
        source.reading.drop_records(Dropped::NoClient, history.events_of_nodes());
    }
    let lacks_model = check.model.is_none() && check.checkers.is_empty();
    let guessed_from = is_guessed.then_some(catalog);
    let outcomes = Outcomes::new(history.operations());
    let has_report = test.is_some() || !properties::with_linearizable(check);
    let mut verdict = match lacks_model
        .then(|| choice::too_little(history.operations(), test.is_some()))
        .flatten()
    {
        Some(unknown) => {
            let html = check.html.as_ref().filter(|_| !has_report);
            for path in html.into_iter().chain(&check.certificate).chain(&check.minimal) {
                check.note(&format!("{} was not written: the model is unknown", path.display()));
            }
            unknown
        }
        None => {
            let checks =
                Checks { has_report, guessed_from, ..Checks::new(check, initial, others, &history)? };
            let has_writes =
                uses_sessions || checks.model().is_some_and(|model| writes::MODELS.contains(&model));
            if has_writes && writes::have_results(history.operations()) {
                writes::interpret(&check.file, history.listed_mut(check, &source)?, initial, &mut source)?;
            }
            let recorded = history.operations().len();
            if any_initial::is_asked(check) {
                checks.assume_any_initial(history.listed_mut(check, &source)?, &mut source)?;
            }
            let mut verdict = checks.judge(&mut history, &source)?;
            if let Some(model) = checks.model() {
                let is_of_test = test.is_some() || !input::has_ties(&check.file);
                results::require_checked(model, history.operations(), is_of_test, &mut source, &mut verdict);
                if !is_of_test && crate::programs::named(model).is_none() {
                    results::require_no_arguments(
                        model,
                        history.operations(),
                        &check.import.ignored,
                        &mut verdict,
                    );
                }
            }
            ordalia_judge::require_observation(
                history.operations(),
                history.operations().len() - recorded,
                verdict,
            )
        }
    };
    hints::add_to_properties(check, guessed_from, &history, &mut verdict);
    properties::note_limits(&verdict, &mut source);
    if verdict.valid == Verdict::Unknown {
        errors::note_in(check, history.operations());
    }
    if let Some(test) = &test {
        test.requirements.judge(history.operations(), &mut verdict);
        test.compare(verdict.valid, &mut source);
    }
    if has_report && let Loaded::Listed(history) = history {
        report::write(catalog, check, test, (history, &source), &verdict)?;
    }
    Ok(Checked { verdict, subject: Subject::Objects(outcomes), source: source.recorded })
}

impl<'a> Checks<'a> {
    fn new(
        check: &'a Check,
        initial: Option<&'a Value>,
        others: Vec<Box<dyn Checker>>,
        history: &Loaded,
    ) -> Result<Self, Failure> {
        let mut checks = Self {
            check,
            initial,
            linearizable: None,
            others,
            progress: Arc::default(),
            has_report: false,
            guessed_from: None,
        };
        if properties::with_linearizable(check) {
            let model = choice::model(check, history.operations())?;
            flags::for_objects(check, Some(&model), &checks.others, initial)?;
            let checker = make(&model, initial, check.algorithm())?;
            if check.checkers.is_empty() && properties::shares_revisions(&model, history.operations()) {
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
    fn assume_any_initial(&self, history: &mut History, source: &mut Source) -> Result<(), Failure> {
        match &self.linearizable {
            Some((model, checker)) if any_initial::supports(model, history) => {
                source
                    .notice("the initial value that fits each key counts as a write by the process initial");
                any_initial::assume(history, &mut source.numbering, checker.as_ref(), &self.check.budget())
            }
            _ => Err(Failure::usage(any_initial::NEEDS)),
        }
    }

    /// Checks a history, and writes the requested files. Events are named as in the file.
    fn judge(&self, history: &mut Loaded, source: &Source) -> Result<TestVerdict, Failure> {
        let mut found = self.examine(history);
        // Less order can only help, so it matters only for a history that is invalid.
        let is_in_doubt = found.verdict() == Verdict::Invalid && input::has_ties(&self.check.file);
        let untied = is_in_doubt.then(|| history.untied()).flatten();
        let mut for_report = None;
        let numbering = match untied {
            Some(order) => {
                let tied = std::mem::replace(history, history.reordered(&order));
                for_report = Some(tied).filter(|_| self.check.html.is_some());
                found = self.examine_untied(history, &order, &found);
                &source.numbering.reordered(order.former)
            }
            None => &source.numbering,
        };
        self.require_working_programs()?;
        let mut verdict = found.others;
        if let Some(mut examination) = found.linearizable {
            self.explain(history, numbering, &mut examination)?;
            self.require_working_programs()?;
            verdict.add(super::LINEARIZABLE, examination.judgement);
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
    fn require_working_programs(&self) -> Result<(), Failure> {
        let of_model = self.linearizable.as_ref().and_then(|(_, checker)| checker.failure());
        let failure = of_model.or_else(|| self.others.iter().find_map(|checker| checker.failure()));
        failure.map_or(Ok(()), |why| Err(Failure::usage(why)))
    }

    /// Runs all checkers. An interrupt ends the check.
    fn examine(&self, history: &Loaded) -> Found {
        let budget = self.check.budget();
        let linearizable = self.linearizable.as_ref().map(|(_, checker)| {
            let _display = self.check.observer.enter(Phase::Linearizability(&self.progress));
            let started = Instant::now();
            let mut examination = checker.examine_operations(history.operations(), &budget, &self.progress);
            examination.judgement.detail("seconds", started.elapsed().as_secs_f64());
            examination
        });
        // A packed history is unpacked only if another checker needs that.
        let listed = if self.others.is_empty() {
            Cow::Owned(History { events: Vec::new(), operations: Vec::new() })
        } else {
            history.listed()
        };
        Found { linearizable, others: properties::judge(&self.others, &budget, &listed, &self.progress) }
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
        let (Some((model, checker)), Self { check, initial, .. }) = (&self.linearizable, self) else {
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
        let is_built_in = crate::programs::named(model).is_none();
        let hints = if judgement.valid == Verdict::Invalid && !any_initial::is_asked(check) && is_built_in {
            let alternative =
                self.guessed_from.and_then(|catalog| alternatives::hint(catalog, model, history, initial));
            hints::for_model(history, model, initial).into_iter().chain(alternative).collect()
        } else {
            Vec::new()
        };
        for hint in &hints {
            check.note(hint);
        }
        if !hints.is_empty() {
            judgement.detail("hints", &hints);
        }
        // The history is packed only if no file is to be written.
        let Loaded::Listed(history) = history else { return Ok(()) };
        let checked = CheckedHistory { model, initial, checker, history, found: examination, check };
        checked.write()?;
        if let Some(path) = &check.html {
            let beside = report::timeline(path);
            let back = report::address(path);
            let place = if self.has_report {
                (beside.as_path(), Some(back.as_str()))
            } else {
                (path.as_path(), None)
            };
            timeline::write(place, &check.file, checker, history, numbering, examination, &hints)?;
        }
        Ok(())
    }

    /// Adds what the file does not say to the judgements.
    fn qualify(&self, verdict: &mut TestVerdict, source: &Source) {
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
