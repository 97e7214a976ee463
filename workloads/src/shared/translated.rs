//! Checks a history after translating it into a model's operations.
//!
//! A workload uses the service's operation names, and some operations do not involve any object in the model.
//! The relevant operations are translated, and the rest are dropped.

use ordalia_checker::{Budget, Checker, History, HistoryView, Judgement, clients};
use ordalia_history::verdict::{EvidenceFile, HistoryReloader, OnlineChecker, OnlineCheckerStatus};
use ordalia_history::{Operation, Outcome, Value};

/// Translates one operation to some on the same key, with the same invocation. One that is open must become those that it may
/// have done.
pub(crate) type OperationTranslation = fn(&Operation) -> Vec<Operation>;

/// How the operations of clients are translated.
#[derive(Clone, Copy)]
pub(crate) enum Translation {
    /// Each operation alone.
    Each(OperationTranslation),
    /// All operations together. Later ones can change the translation of earlier ones, so only a whole history is judged.
    Whole(fn(&[Operation]) -> Vec<Operation>),
}

/// A checker that translates the history and passes it to another checker.
pub(crate) struct TranslatingChecker {
    /// The name of the checker in `verdict.json`.
    pub(crate) name: &'static str,
    /// The translation of the clients' operations.
    pub(crate) translate: Translation,
    /// The checker that knows the words of the translation.
    pub(crate) checker: Box<dyn Checker>,
}

impl Checker for TranslatingChecker {
    fn name(&self) -> &str {
        self.name
    }

    fn judge(&self, history: &HistoryView<'_>, budget: &Budget) -> Judgement {
        let operations = match self.translate {
            Translation::Each(translate) => history.operations.iter().flat_map(translate).collect(),
            Translation::Whole(translate) => translate(&history.operations),
        };
        self.checker.judge(&HistoryView { events: history.events, operations: operations.into() }, budget)
    }

    fn online(&self, budget: &Budget) -> Option<Box<dyn OnlineChecker + '_>> {
        let Translation::Each(translate) = self.translate else { return None };
        Some(Box::new(OnlineTranslator {
            name: self.name,
            translate,
            inner: self.checker.online(budget)?,
            surplus: 0,
        }))
    }

    fn judges_prefixes(&self) -> bool {
        matches!(self.translate, Translation::Each(_)) && self.checker.judges_prefixes()
    }
}

/// Translates the operations for an online checker.
struct OnlineTranslator<'a> {
    name: &'static str,
    translate: OperationTranslation,
    inner: Box<dyn OnlineChecker + 'a>,
    /// How many more completions the inner checker has seen than this one.
    surplus: i64,
}

impl OnlineChecker for OnlineTranslator<'_> {
    fn invoked(&mut self, operation: &Operation) {
        for translated in &(self.translate)(operation) {
            self.inner.invoked(translated);
        }
    }

    fn completed(&mut self, operation: &Operation) {
        let outcome = Outcome::Info;
        let output = Value::Null;
        let open = Operation { outcome, output, error: None, ..operation.clone() };
        let mut ended = (self.translate)(operation);
        // What the operation may have done, and has not, must be ended too.
        let undone = (self.translate)(&open).into_iter().skip(ended.len());
        ended.extend(undone.map(|translated| Operation { outcome: Outcome::Fail, ..translated }));
        for translated in &ended {
            self.inner.completed(translated);
        }
        self.surplus += ended.len() as i64 - 1;
    }

    fn status(&mut self) -> OnlineCheckerStatus {
        let mut status = self.inner.status();
        status.checked = status.checked.saturating_add_signed(-self.surplus);
        if let Some(finding) = &mut status.violation {
            self.name.clone_into(&mut finding.property);
        }
        status
    }

    fn finish(self: Box<Self>, reread: &HistoryReloader<'_>) -> (Judgement, Vec<EvidenceFile>) {
        let Self { name, translate, inner, .. } = *self;
        let (judgement, _) = inner.finish(&|keys| {
            let History { events, operations } = reread(keys)?;
            let operations = clients(&operations).flat_map(|(_, operation)| translate(operation)).collect();
            Some(History { events, operations })
        });
        // The evidence would name operations that the history does not have.
        (judgement.with_property(name), Vec::new())
    }
}
