//! `sequential`: one order of all operations keeps the order of each process.
//!
//! Source: Lamport, *How to make a multiprocessor computer that correctly executes multiprocess programs*
//! (1979). The problem is NP-complete even for registers (Gibbons and Korach, *Testing shared memories*,
//! 1997).
//!
//! Assumes: operations that the model supports. All keys are checked together, because sequential consistency
//! is not local: each key alone may have an order, although all keys together have none. If an operation ends
//! in `info`, the process continues as a new one; the operation may have taken effect or not.
//!
//! A violation means that processes saw effects in an order that no interleaving explains. Real time does not
//! matter: reads may be stale, as long as all processes follow the same order.
//!
//! The depth-first search places the next operation of some process, and tries the one that completed first
//! before others. It places observations as soon as they are legal, and never undoes this, because in any
//! order they can be moved here. It never visits a configuration twice. For registers, the session guarantees
//! are checked first: sequential consistency implies them, and with unique values they are fast to check. Then
//! linearizability is tried, which implies sequential consistency, and is decided for each key alone.
//!
//! Cost: linear if the order of completion is almost correct; otherwise exponential in the number of
//! processes. If the budget runs out, the verdict is unknown.

mod search;

use ordalia_history::verdict::details::{CheckedModel, OperationCount};
use ordalia_history::{Operation, Outcome, Value};
use search::{Program, Search, SearchOutcome};

use super::{SessionGuarantee, SessionGuaranteeKind};
use crate::linearizable::{BudgetTracker, Model, ValueInterner};
use crate::models::Register;
use crate::wording::{describe, key_prefix, listed};
use crate::{Budget, Checker, CheckerInputs, HistoryView, Judgement, Message, Verdict, message};
use ordalia_history::verdict::Finding;

/// Checks sequential consistency against a model.
pub struct Sequential<M: Model> {
    model: M,
    /// The initial value, if the session guarantees are checked first.
    sessions_of: Option<Value>,
}

impl Sequential<Register> {
    /// Creates a checker for read/write/cas registers with the given initial value.
    pub fn registers(initial: Value) -> Self {
        Self { model: Register::with_cas(initial.clone()), sessions_of: Some(initial) }
    }
}

impl<M: Model> Sequential<M> {
    /// Creates a checker for an arbitrary model.
    pub fn new(model: M) -> Self {
        Self { model, sessions_of: None }
    }

    /// The first violation of a session guarantee, if any.
    fn broken_session(&self, history: &HistoryView<'_>, budget: &Budget) -> Option<Message> {
        let initial = self.sessions_of.as_ref()?;
        SessionGuaranteeKind::ALL.into_iter().find_map(|guarantee| {
            let checker = SessionGuarantee::new(guarantee).beginning_with(initial.clone());
            let judgement = checker.judge(history, budget);
            let reason =
                judgement.main_finding().filter(|found| found.valid == Verdict::Invalid)?.to_message();
            Some(message!(
                "{} (this violates {}, which sequential consistency implies)",
                reason,
                guarantee.name()
            ))
        })
    }

    /// Whether the history is of registers, and is shown to be linearizable within half of the time.
    fn is_linearizable(&self, history: &HistoryView<'_>, budget: &Budget) -> bool {
        let Some(initial) = &self.sessions_of else { return false };
        let half = Budget { time: budget.time / 2, ..*budget };
        Register::with_cas(initial.clone()).checker().judge(history, &half).valid == Verdict::Valid
    }

    fn explain(&self, program: &Program<'_, M>, search: &Search<'_, M>, values: &ValueInterner) -> Message {
        let placed = search.deepest_placed();
        let total = program.required;
        let next = search.deepest();
        let stuck = next.iter().map(|(step, state)| {
            let operation = step.operation;
            let prefix = key_prefix(operation.key.as_ref());
            let claim = self.model.claim(&step.op, values);
            let held = self.model.show_state(state, values);
            message!("{}{} {claim} when the {} was {held}", prefix, describe(operation), self.model.object())
        });
        message!(
            "no total order of the operations is consistent with each process's order; the longest \
             legal order covers {placed} of {total} operations and cannot be extended: {}",
            listed(stuck)
        )
    }
}

impl<M: Model> Checker for Sequential<M> {
    fn name(&self) -> &str {
        "sequential"
    }

    fn inputs(&self) -> CheckerInputs {
        CheckerInputs { initial: self.sessions_of.clone(), budget: true, sessions: true }
    }

    fn judge(&self, history: &HistoryView<'_>, budget: &Budget) -> Judgement {
        let mut judgement = Judgement::new(Verdict::Valid);
        judgement.set(&CheckedModel { model: self.model.name().to_owned(), object: None });
        let mut values = ValueInterner::default();
        let program = match Program::read(&self.model, &history.operations, &mut values) {
            Ok(program) => program,
            Err(unsupported) => {
                judgement.add(unsupported.finding());
                return judgement;
            }
        };
        judgement.detail("sessions", program.sessions.len());
        judgement.set(&OperationCount { operations: program.required as u64 });

        // If no operation shows a state, a legal order would prove nothing.
        if program.observed == 0 {
            let completed = history.operations.iter().filter(|operation| is_completed(operation)).count();
            let reason = format!(
                "nothing was observed: none of the {completed} completed operations reveals the state \
                 of an object"
            );
            judgement.observed_nothing(reason);
            return judgement;
        }

        // A broken session already decides the verdict, so the search is not needed then.
        if let Some(reason) = self.broken_session(history, budget) {
            judgement.broken("session-order", reason);
            return judgement;
        }
        let tracker = BudgetTracker::new(budget);

        // The search takes all keys together, so it gives up on long histories that are easy to linearize.
        if self.is_linearizable(history, budget) {
            judgement.detail("placed", program.required);
            return judgement;
        }
        let mut search = Search::new(&self.model, &program, &tracker);
        match search.run() {
            Ok(SearchOutcome::Order) => {}
            Ok(SearchOutcome::NoOrder) => {
                judgement.broken("no-order", self.explain(&program, &search, &values))
            }
            Err(limit) => {
                let placed = search.deepest_placed();
                let total = program.required;
                let reason = format!("undecided: {limit} after {placed} of {total} operations were ordered");
                judgement.unknown(Finding::EXHAUSTED, reason);
            }
        }
        judgement.detail("placed", search.deepest_placed());
        judgement
    }
}

fn is_completed(operation: &Operation) -> bool {
    operation.outcome == Outcome::Ok
}
