//! Judges a history of operations on objects.

use crate::check::Source;
use std::borrow::Cow;
use std::sync::Arc;
use std::time::Instant;

use crate::Catalog;
use crate::Error;
use ordalia_checker::linearizable::{CheckProgress, LinearizabilityAnalysis, LinearizabilityChecker};
use ordalia_checker::properties::RevisionOrderChecker;
use ordalia_checker::{Checker, CheckerScope, History, TestVerdict, Verdict};
use ordalia_history::verdict::details::{CheckDuration, CompatibleModels, ImportHints};
use ordalia_history::{EventNumbering, PackedEvents, RecordDropReason, Value};

use super::arguments::{self, Examiner};
use super::jepsen::Test;
use super::loaded::CheckInput;
use super::proof::CheckedHistory;
use super::ties::{self, TieBreakOrder};
use super::{
    CheckedHistoryKind, ClientOutcomeCounts, HistoryCheckResult, Phase, alternatives, any_initial, choice,
    errors, flags, hints, input, model::make, properties, report, results, scans, timeline, writes,
};
use crate::check::Check;

/// The selected checkers, and what they need.
struct Checks<'a> {
    check: &'a Check,
    initial: Option<&'a Value>,
    /// The name of the model and its checker, if linearizability is checked.
    linearizable: Option<(String, Box<dyn LinearizabilityChecker>)>,
    others: Vec<Box<dyn Checker>>,
    progress: Arc<CheckProgress>,
    /// Whether `--html` is the whole report, so that the timeline goes to a file beside it.
    has_report: bool,
    /// The catalog in which to look for alternatives to a guessed model. `None` if the user chose what to check.
    guessed_from: Option<&'a Catalog>,
}

/// The results of all checkers for one order of the events.
struct CheckerResults {
    linearizable: Option<LinearizabilityAnalysis>,
    others: TestVerdict,
}

impl CheckerResults {
    /// Returns the worst verdict of all checkers.
    fn verdict(&self) -> Verdict {
        match &self.linearizable {
            Some(examination) => self.others.valid.max(examination.judgement.valid),
            None => self.others.valid,
        }
    }
}

/// Checks a history of operations on objects, and writes the requested files.
///
/// The events are in `packed` if that is given, and otherwise in `source`. `is_guessed` is true if the user has named
/// neither a model nor a checker.
pub fn judge(
    catalog: &Catalog,
    check: &Check,
    test: Option<&Test>,
    initial: Option<&Value>,
    is_guessed: bool,
    packed: Option<PackedEvents>,
    mut source: Source,
) -> Result<HistoryCheckResult, Error> {
    // Create the checkers other than linearizability, and check that the flags and the file suit them.
    let others = properties::named(catalog, check, initial)?;
    flags::for_objects(check, check.model.as_deref(), &others, initial)?;
    if check.total.is_none() && others.iter().any(|checker| checker.name() == properties::BANK) {
        source.notice(
            "the bank's total is inferred from the first read; specify the actual total with --total",
        );
    }
    let uses_sessions = others.iter().any(|checker| checker.inputs().sessions);
    if uses_sessions {
        input::require_plain_sessions(&source)?;
    }

    // Pair the events into operations. The events of nodes count as dropped if no checker looks at them.
    let mut history = CheckInput::new(check, packed, &mut source, initial)?;
    if others.iter().all(|checker| checker.scope() == CheckerScope::Clients) {
        source.reading.drop_records(RecordDropReason::NoClient, history.events_of_nodes());
    }
    let lacks_model = check.model.is_none() && check.checkers.is_empty();
    let guessed_from = is_guessed.then_some(catalog);
    let outcomes = ClientOutcomeCounts::new(history.operations());
    let has_report = test.is_some() || !properties::with_linearizable(check);

    // Without a named model or checker, the model must be guessed from the operations. If they do not allow a guess, the
    // verdict is unknown and nothing is checked.
    let unknown_verdict =
        if lacks_model { choice::too_little(history.operations(), test.is_some()) } else { None };
    let mut verdict = match unknown_verdict {
        Some(verdict) => {
            // A whole report needs no model, so it is still written below.
            let html = if has_report { None } else { check.html.as_ref() };
            for path in html.into_iter().chain(&check.certificate).chain(&check.minimal) {
                check.note(&format!("{} was not written: the model is unknown", path.display()));
            }
            verdict
        }
        None => {
            let checks =
                Checks { has_report, guessed_from, ..Checks::new(check, initial, others, &history)? };
            checks.prepare_and_judge(&mut history, &mut source, uses_sessions, test.is_some())?
        }
    };

    // Add the hints and notes that help the user to understand the verdict.
    hints::add_to_properties(check, guessed_from, &history, &mut verdict);
    properties::note_limits(&verdict, &mut source);
    if verdict.valid == Verdict::Unknown {
        errors::note_in(check, history.operations());
    }

    // A test of Jepsen or Maelstrom has requirements of its own, and its own verdict to compare with.
    if let Some(test) = &test {
        test.requirements.judge(history.operations(), &mut verdict);
        test.compare(is_guessed, &mut verdict, &mut source);
    }

    if has_report && let CheckInput::Listed(history) = history {
        report::write(catalog, check, test, history, &source, &verdict)?;
    }
    Ok(HistoryCheckResult { verdict, kind: CheckedHistoryKind::Objects(outcomes), source: source.recorded })
}

impl<'a> Checks<'a> {
    fn new(
        check: &'a Check,
        initial: Option<&'a Value>,
        others: Vec<Box<dyn Checker>>,
        history: &CheckInput,
    ) -> Result<Self, Error> {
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

            // The model may have been guessed just now, so the flags are checked against it again.
            flags::for_objects(check, Some(&model), &checks.others, initial)?;
            let checker = make(&model, initial, check.algorithm())?;
            if check.checkers.is_empty() && properties::shares_revisions(&model, history.operations()) {
                checks.others.push(Box::new(RevisionOrderChecker));
            }
            checks.linearizable = Some((model, checker));
        }
        Ok(checks)
    }

    fn model(&self) -> Option<&str> {
        self.linearizable.as_ref().map(|(model, _)| model.as_str())
    }

    /// Rewrites the history as the model needs it, checks it, and asks for the evidence of a pass. `has_test` is true if the history
    /// is part of a test of Jepsen or Maelstrom.
    fn prepare_and_judge(
        &self,
        history: &mut CheckInput,
        source: &mut Source,
        uses_sessions: bool,
        has_test: bool,
    ) -> Result<TestVerdict, Error> {
        let check = self.check;
        let initial = self.initial;

        // The original checker of a test has dropped the same arguments.
        let is_of_test = has_test || !input::has_ties(&check.file);
        arguments::require_keys(history.operations(), &check.import)?;
        let checkers = self.others.iter().map(|checker| Examiner::Checker(checker.name()));
        let mut dropped = Vec::new();
        for examiner in self.model().map(Examiner::Model).into_iter().chain(checkers).filter(|_| !is_of_test)
        {
            dropped.extend(examiner.find_dropped(history.operations(), &check.import)?);
        }

        // Models ignore the results of writes. If the results are values of the key, rewrite the writes as operations
        // whose results are checked.
        let has_writes = uses_sessions || self.model().is_some_and(|model| writes::MODELS.contains(&model));
        if has_writes && writes::have_results(history.operations()) {
            writes::interpret(&check.file, history.listed_mut(check, source)?, initial, source)?;
        }

        // A scan reads many keys, so they cannot be checked one by one.
        if self.model().is_some_and(scans::are_in) {
            scans::regroup(history.listed_mut(check, source)?, source);
        }

        // `--initial any` adds writes of the initial values. They are counted, because they are no evidence that the
        // system did anything.
        let recorded_count = history.operations().len();
        if any_initial::is_asked(check) {
            self.assume_any_initial(history.listed_mut(check, source)?, source)?;
        }
        let mut verdict = self.judge(history, source)?;

        // A valid verdict means little if the model ignored results or arguments, or if nothing was observed.
        if let Some(model) = self.model() {
            results::require_checked(model, history.operations(), is_of_test, source, &mut verdict);
        }
        for argument in dropped {
            argument.qualify(&mut verdict)?;
        }
        let invented_count = history.operations().len() - recorded_count;
        Ok(ordalia_judge::require_observation(history.operations(), invented_count, verdict))
    }

    /// Implements `--initial any`: gives each key an initial value that fits its operations.
    fn assume_any_initial(&self, history: &mut History, source: &mut Source) -> Result<(), Error> {
        match &self.linearizable {
            Some((model, checker)) if any_initial::supports(model, history) => {
                source.notice(
                    "each key's inferred initial value is treated as a write by a process named \
                         initial",
                );
                any_initial::assume(history, &mut source.numbering, checker.as_ref(), &self.check.budget())
            }
            _ => Err(Error::usage(any_initial::NEEDS)),
        }
    }

    /// Checks a history, and writes the requested files. Events are named as in the file.
    fn judge(&self, history: &mut CheckInput, source: &Source) -> Result<TestVerdict, Error> {
        let mut found = self.examine(history);

        // Events with equal times may have happened in another order than the file lists them. Removing that order can only
        // make a history valid, so only an invalid history is checked again without it.
        let is_in_doubt = found.verdict() == Verdict::Invalid && input::has_ties(&self.check.file);
        let untied_order = if is_in_doubt { history.untied() } else { None };
        let mut history_for_report = None;
        let numbering = match untied_order {
            Some(order) => {
                let reordered = history.reordered(&order);
                if self.check.html.is_some() {
                    // The report shows the events in the order of the file, so that history is restored at the end.
                    history_for_report = Some(std::mem::replace(history, reordered));
                } else {
                    *history = reordered;
                }
                found = self.examine_untied(history, &order, &found);
                &source.numbering.reordered(order.former)
            }
            None => &source.numbering,
        };
        self.require_working_programs()?;

        // Combine the results. Explaining may call the user's model again, so it is checked for a failure once more.
        let mut verdict = found.others;
        if let Some(mut examination) = found.linearizable {
            self.explain(history, numbering, &mut examination)?;
            self.require_working_programs()?;
            verdict.add(super::LINEARIZABLE, examination.judgement);
        }
        self.qualify(&mut verdict, source);

        // The checkers name events by their position in the history. Translate that to the numbering of the file.
        for judgement in verdict.checkers.values_mut() {
            judgement.renumber(numbering);
        }
        if let Some(original) = history_for_report {
            *history = original;
        }
        Ok(verdict)
    }

    /// Fails as wrong usage if a model or a checker of the user has failed.
    fn require_working_programs(&self) -> Result<(), Error> {
        let model_failure = self.linearizable.as_ref().and_then(|(_, checker)| checker.failure());
        let failure = model_failure.or_else(|| self.others.iter().find_map(|checker| checker.failure()));
        match failure {
            Some(why) => Err(Error::usage(why)),
            None => Ok(()),
        }
    }

    /// Runs all checkers. An interrupt ends the check.
    fn examine(&self, history: &CheckInput) -> CheckerResults {
        let budget = self.check.budget();
        let linearizable = self.linearizable.as_ref().map(|(_, checker)| {
            let _display = self.check.observer.enter(Phase::Linearizability(&self.progress));
            let started = Instant::now();
            let mut examination = checker.examine_operations(history.operations(), &budget, &self.progress);
            examination.judgement.set(&CheckDuration { seconds: started.elapsed().as_secs_f64() });
            examination
        });
        // A packed history is unpacked only if another checker needs that.
        let listed = if self.others.is_empty() {
            Cow::Owned(History { events: Vec::new(), operations: Vec::new() })
        } else {
            history.listed()
        };
        let mut others = properties::judge(&self.others, &budget, &listed, &self.progress);
        if let Some(info) = input::run_info(&self.check.file) {
            ordalia_judge::withdraw_unconverged(&info, &self.others, &mut others);
        }
        CheckerResults { linearizable, others }
    }

    /// Checks the history again, with no order among events that have equal times. `tied` holds the results for the order
    /// of the file.
    fn examine_untied(
        &self,
        untied: &CheckInput,
        order: &TieBreakOrder,
        tied: &CheckerResults,
    ) -> CheckerResults {
        let mut found = self.examine(untied);

        // If the order within a process had to be given up too, the reordered history may be valid although the real history
        // is not. So a judgement that has only now become valid is unknown.
        let Some(index) = order.loosened else { return found };
        let others = found.others.checkers.values_mut().zip(tied.others.checkers.values());
        let linearizable = found
            .linearizable
            .iter_mut()
            .zip(&tied.linearizable)
            .map(|(now, before)| (&mut now.judgement, &before.judgement));
        for (judgement, before) in others.chain(linearizable) {
            if judgement.valid != Verdict::Valid || before.valid == Verdict::Valid {
                continue;
            }
            ties::doubt(judgement, index);
        }
        found
    }

    /// Adds hints to the result for linearizability, and writes the requested files.
    fn explain(
        &self,
        history: &CheckInput,
        numbering: &EventNumbering,
        analysis: &mut LinearizabilityAnalysis,
    ) -> Result<(), Error> {
        let Some((model, checker)) = &self.linearizable else { return Ok(()) };
        let checker = checker.as_ref();
        let check = self.check;
        let initial = self.initial;
        let judgement = &mut analysis.judgement;

        // If the operations do not fit the model, suggest other models.
        if judgement.valid == Verdict::Unknown
            && analysis.keys.is_empty()
            && checker.fits(history.operations()).is_err()
        {
            let names = choice::other_models(model, history.operations());
            judgement.set(&CompatibleModels { other_models: names.into_iter().map(str::to_owned).collect() });
        }

        // An invalid history may only have been misread. Look for flags or weaker properties with which it is valid.
        let is_built_in = ordalia_external::programs::named(model).is_none();
        let hints = if judgement.valid == Verdict::Invalid && !any_initial::is_asked(check) && is_built_in {
            let alternative =
                self.guessed_from.and_then(|catalog| alternatives::hint(catalog, model, history, initial));
            hints::for_model(history, model, initial, judgement).into_iter().chain(alternative).collect()
        } else {
            Vec::new()
        };
        for hint in &hints {
            check.note(hint);
        }
        if !hints.is_empty() {
            judgement.set(&ImportHints { hints: hints.clone() });
        }

        // The history is packed only if no file is to be written.
        let CheckInput::Listed(history) = history else { return Ok(()) };
        let checked = CheckedHistory { model, initial, checker, history, found: analysis, check };
        checked.write()?;
        if let Some(path) = &check.html {
            // If the report takes `path`, the timeline goes to a file beside it and links back to the report.
            let timeline_path = report::timeline(path);
            let report_address = report::address(path);
            let place = if self.has_report {
                (timeline_path.as_path(), Some(report_address.as_str()))
            } else {
                (path.as_path(), None)
            };
            timeline::write(place, &check.file, checker, history, numbering, analysis, &hints)?;
        }
        Ok(())
    }

    /// Records in the judgements which information the file lacks: sessions, values, or the results of reads.
    fn qualify(&self, verdict: &mut TestVerdict, source: &Source) {
        for checker in &self.others {
            if checker.inputs().sessions
                && source.reading.lacks_processes
                && let Some(judgement) = verdict.checkers.get_mut(checker.name())
            {
                let why = "the operations have no sessions; if the session field has a different name, use \
                     --map process=NAME";
                judgement.unknown("no-sessions", why);
            }
        }
        let passes = verdict.checkers.values_mut().filter(|judgement| judgement.valid == Verdict::Valid);
        for judgement in passes.filter(|_| source.reading.lacks_values) {
            judgement.unknown("no-values", "the operations have no values, so any order of them is legal");
        }
        if let Some(reads) = source.reading.dropped.get(&RecordDropReason::NilRead) {
            for judgement in verdict.checkers.values_mut() {
                judgement.detail("unknown_reads", reads);
            }
        }

        // A judgement may have become unknown, so the overall verdict is computed again.
        *verdict = TestVerdict::compose(std::mem::take(&mut verdict.checkers));
    }
}
