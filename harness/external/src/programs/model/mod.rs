//! Runs the linearizability checker against a model implemented as an external program.
//!
//! The linearizability searches see only integer IDs: [`Table`] interns states and operations, and caches every
//! transition that the program computes. A round trip to the program costs as much as a hundred search steps, so
//! [`prefetch`] requests most transitions in advance, in batches.
//!
//! [`Model::step`] cannot return an error. Once the program fails, every step is therefore treated as illegal, the
//! search result is discarded, and [`Checker::failure`] reports the cause.

mod prefetch;
mod table;
#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex, OnceLock};

use ordalia_checker::linearizable::{
    KeyLinearizabilityAnalysis, LinearizabilityAnalysis, LinearizabilityChecker,
    LinearizabilityVisualization, Model, ParsedOp, ShrunkHistory, UnsupportedOperation, ValueInterner,
};
use ordalia_checker::{
    Budget, CheckProgress, Checker, CheckerInputs, History, HistoryView, Judgement, Linearizable, Verdict,
    message,
};
use ordalia_history::verdict::details::CheckedModel;
use ordalia_history::verdict::text::bytes;
use ordalia_history::verdict::{EvidenceFile, Finding, examine_with_evidence};
use ordalia_history::{Operation, Operations, Value};
use ordalia_runner::target::TargetError;
use ordalia_store::record::Program;
use table::{OpId, StateId, StopReason, Table};

use super::channel::Channel;
use super::not_judged;
use super::protocol::{ModelOperation, OperationOutcome};
use crate::lock;

/// A linearizability checker that uses a custom model. The model's program is started for each check, and
/// every response must arrive within the time budget.
pub struct CustomModelChecker {
    program: Program,
    search: Linearizable<CachedModel>,
    shared: Arc<SharedTable>,
}

#[derive(Default)]
struct SharedTable {
    table: Mutex<Option<Table>>,
    /// Why the table can no longer provide transitions. Once this is set, every step is illegal, so the searches finish
    /// quickly and their result is discarded.
    stop: OnceLock<StopReason>,
}

/// Adapts the transition table to the [`Model`] trait that the searches use.
struct CachedModel(Arc<SharedTable>);

/// Checks that a model's program starts.
pub(super) fn check_starts(program: &Program) -> Result<(), TargetError> {
    Channel::start("model", program).map(drop)
}

impl SharedTable {
    /// Runs `work` on the table. Returns `None` if the table has stopped, or if `work` stops it.
    fn with<T>(&self, work: impl FnOnce(&mut Table) -> Result<T, StopReason>) -> Option<T> {
        let mut table = lock(&self.table);
        if self.stop.get().is_some() {
            return None;
        }
        match work(table.as_mut()?) {
            Ok(result) => Some(result),
            Err(stop) => {
                // Keep the first reason.
                let _ = self.stop.set(stop);
                None
            }
        }
    }
}

impl CustomModelChecker {
    /// Creates a checker that uses `program` as its model.
    pub fn new(program: Program) -> Self {
        let shared = Arc::<SharedTable>::default();
        Self { program, search: Linearizable::new(CachedModel(Arc::clone(&shared))), shared }
    }

    /// Checks the operations. Returns `None` if the program fails or the table exceeds the memory budget.
    fn try_examine(
        &self,
        operations: Operations<'_>,
        budget: &Budget,
        progress: &Arc<CheckProgress>,
    ) -> Option<LinearizabilityAnalysis> {
        let table = Table::start(&self.program, budget)
            .map_err(|why| self.shared.stop.set(StopReason::Failed(why.to_string())));
        *lock(&self.shared.table) = Some(table.ok()?);
        self.shared.with(|table| table.load(operations))?;
        self.shared.with(prefetch::prefetch)?;
        let mut examination = self.search.examine_operations(operations, budget, progress);
        let judgement = &mut examination.judgement;
        if judgement.valid == Verdict::Valid && !self.shared.with(Table::has_observation)? {
            let why = "nothing was observed: every result is legal in the model's initial state, so none \
                 demonstrates that an operation took effect";
            judgement.unknown("nothing-observed", why);
        }
        let never = self.shared.with(|table| Ok(table.never_allowed_updates()))?.join(" or ");
        if let Some(finding) = judgement
            .findings
            .first_mut()
            .filter(|finding| finding.valid == Verdict::Invalid && !never.is_empty())
        {
            let hint = message!(
                "; the model never allowed an indeterminate (info) {}, although such an operation \
                 might explain this result; a step that has no effect must return the state unchanged",
                never
            );
            finding.message.extend(hint.parts);
            // An operation that the model wrongly disallowed may explain the violation, so downgrade the verdict to
            // unknown.
            for finding in &mut judgement.findings {
                finding.valid = Verdict::Unknown;
            }
            judgement.valid = Verdict::Unknown;
        }
        judgement.set(&CheckedModel { model: self.program.to_string(), object: None });
        judgement.detail("transitions", self.shared.with(Table::check_determinism)?);
        Some(LinearizabilityAnalysis {
            judgement: examination.judgement.with_property(self.name()),
            ..examination
        })
    }
}

impl Checker for CustomModelChecker {
    fn name(&self) -> &str {
        self.search.name()
    }

    fn inputs(&self) -> CheckerInputs {
        self.search.inputs()
    }

    fn judge(&self, history: &HistoryView<'_>, budget: &Budget) -> Judgement {
        self.examine_operations(Operations::Listed(&history.operations), budget, &Arc::default()).judgement
    }

    fn check_with_evidence(&self, history: &History, budget: &Budget) -> (Judgement, Vec<EvidenceFile>) {
        examine_with_evidence(self, history, budget)
    }

    fn failure(&self) -> Option<String> {
        match self.shared.stop.get()? {
            StopReason::Failed(why) => Some(why.clone()),
            StopReason::Full => None,
        }
    }
}

impl LinearizabilityChecker for CustomModelChecker {
    fn examine_operations(
        &self,
        operations: Operations<'_>,
        budget: &Budget,
        progress: &Arc<CheckProgress>,
    ) -> LinearizabilityAnalysis {
        self.try_examine(operations, budget, progress).unwrap_or_else(|| {
            let judgement = self.failure().map(|why| not_judged(&why)).unwrap_or_else(|| {
                let mut judgement = Judgement::new(Verdict::Unknown);
                let limit = bytes(budget.memory_bytes);
                let why = format!(
                    "undecided because the model's states require more than {limit}; try using more \
                     keys with fewer operations each"
                );
                judgement.unknown(Finding::EXHAUSTED, why);
                judgement
            });
            LinearizabilityAnalysis { judgement: judgement.with_property(self.name()), keys: Vec::new() }
        })
    }

    fn shrink(
        &self,
        history: &History,
        found: &KeyLinearizabilityAnalysis,
        budget: &Budget,
    ) -> Option<ShrunkHistory> {
        let shrunk = self.search.shrink(history, found, budget);
        // Discard the result if the table stopped during the search, because every later step was treated as illegal.
        if self.shared.stop.get().is_some() { None } else { shrunk }
    }

    fn visualize(
        &self,
        history: &History,
        analysis: &LinearizabilityAnalysis,
    ) -> LinearizabilityVisualization {
        self.search.visualize(history, analysis)
    }
}

impl CachedModel {
    fn describe(&self, op: OpId, words: fn(&ModelOperation) -> String) -> String {
        self.0.with(|table| Ok(words(table.operation(op)))).unwrap_or_default()
    }
}

/// Formats an operation with its arguments, as in `put 5`.
fn call(op: &ModelOperation) -> String {
    if op.value.is_null() { op.f.clone() } else { format!("{} {}", op.f, op.value) }
}

impl Model for CachedModel {
    type State = StateId;
    type Op = OpId;

    fn name(&self) -> &'static str {
        "own"
    }

    fn object(&self) -> &'static str {
        "object"
    }

    fn init(&self, _: &mut ValueInterner) -> StateId {
        StateId::INIT
    }

    fn parse(
        &self,
        operation: &Operation,
        _: &mut ValueInterner,
    ) -> Result<ParsedOp<OpId>, UnsupportedOperation> {
        Ok(match self.0.with(|table| Ok(table.op_id(operation))).flatten() {
            Some(op) if op.is_completed => ParsedOp::Required(op),
            Some(op) => ParsedOp::Optional(op),
            None => ParsedOp::Ignored,
        })
    }

    fn step(&self, state: &StateId, op: &OpId) -> Option<StateId> {
        self.0.with(|table| table.step(*state, *op)).flatten()
    }

    fn is_observation(&self, op: &OpId) -> bool {
        op.is_read
    }

    fn depends_on_state(&self, op: &OpId) -> bool {
        op.is_completed
    }

    /// Shows string states unquoted, so that a program can use its own language's notation.
    fn show_state(&self, state: &StateId, _: &ValueInterner) -> String {
        let show = |state: &Value| state.as_str().map_or_else(|| state.to_string(), str::to_owned);
        self.0.with(|table| Ok(show(table.state(*state)))).unwrap_or_default()
    }

    fn show(&self, op: &OpId, _: &ValueInterner) -> String {
        self.describe(*op, |op| match op.outcome {
            OperationOutcome::Ok if op.result != op.value && !op.result.is_null() || op.value.is_null() => {
                format!("{} → {}", call(op), op.result)
            }
            OperationOutcome::Fail => format!("{} rejected", call(op)),
            _ => call(op),
        })
    }

    fn claim(&self, op: &OpId, _: &ValueInterner) -> String {
        self.describe(*op, |op| {
            let with = if op.value.is_null() { String::new() } else { format!("with {} ", op.value) };
            match op.outcome {
                OperationOutcome::Fail => format!("{with}was rejected"),
                _ => format!("{with}returned {}", op.result),
            }
        })
    }

    fn legal(&self, state: &StateId, op: &OpId, values: &ValueInterner) -> String {
        format!(
            "{} with a result consistent with {}",
            self.describe(*op, call),
            self.show_state(state, values)
        )
    }
}
