//! Tests whether some of the operations fail alone.

use std::time::Duration;

use super::super::{
    Algorithm, AutoAlgorithm, BudgetLimit, BudgetTracker, DecisionProcedureResult, LinearizationResult,
    Model, ObjectHistory,
};
use super::{Piece, Pieces};

/// The time limit of one test. A test that takes longer counts as not failing.
const TIME_LIMIT: Duration = Duration::from_secs(2);

/// Tests parts of a history.
pub(super) struct Trial<'a, M: Model> {
    pub(super) model: &'a M,
    pub(super) pieces: &'a Pieces<M>,
    tracker: &'a BudgetTracker,
}

impl<'a, M: Model> Trial<'a, M> {
    pub(super) fn new(model: &'a M, pieces: &'a Pieces<M>, tracker: &'a BudgetTracker) -> Self {
        Self { model, pieces, tracker }
    }

    pub(super) fn piece(&self, at: usize) -> &Piece<M::Op> {
        &self.pieces.pieces[at]
    }

    /// The distance between the invocations of two operations, in events.
    pub(super) fn distance(&self, at: usize, from: usize) -> u64 {
        self.piece(at).call.invoke.abs_diff(self.piece(from).call.invoke)
    }

    /// Whether the given pieces, in order, certainly have no legal order.
    ///
    /// # Errors
    /// Fails if the time is up.
    pub(super) fn fails(&self, kept: &[usize]) -> Result<bool, BudgetLimit> {
        self.tracker.check_time()?;
        let history = self.pieces.history(kept);
        let slice = self.slice();
        for procedure in self.model.decision_procedures() {
            match procedure.decide(self.model, &history, &slice) {
                Ok(DecisionProcedureResult::Legal { .. }) => return Ok(false),
                Ok(DecisionProcedureResult::Illegal { .. }) => return Ok(true),
                Ok(DecisionProcedureResult::Abstain(_)) | Err(_) => {}
            }
        }
        Ok(matches!(self.search(&history), LinearizationResult::NotLinearizable(_)))
    }

    /// The result of a search.
    pub(super) fn search(&self, history: &ObjectHistory<M>) -> LinearizationResult<M::State> {
        AutoAlgorithm.search(self.model, history, &self.slice())
    }

    /// The calls that a polynomial algorithm names as the reason, as positions in `kept`.
    pub(super) fn suspects(&self, kept: &[usize]) -> Vec<usize> {
        let history = self.pieces.history(kept);
        let slice = self.slice();
        for procedure in self.model.decision_procedures() {
            if let Ok(DecisionProcedureResult::Illegal { core }) =
                procedure.decide(self.model, &history, &slice)
            {
                return core.into_iter().map(|call| kept[call]).collect();
            }
        }
        Vec::new()
    }

    fn slice(&self) -> BudgetTracker {
        self.tracker.slice(TIME_LIMIT, self.tracker.budget().memory_bytes)
    }
}
