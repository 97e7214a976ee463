//! The interface of the checkers of linearizability.

use std::sync::Arc;

use crate::Operations;
use crate::verdict::certificate::{Certificate, VerificationError, VerifiedVerdict};
use crate::verdict::{
    Budget, CheckProgress, Checker, History, KeyLinearizabilityAnalysis, LinearizabilityAnalysis,
    LinearizabilityVisualization, ShrunkHistory, UnsupportedOperation,
};

/// A checker that also produces detailed results, shrunk failing histories and certificates.
pub trait LinearizabilityChecker: Checker {
    /// Checks a history, and returns the detailed result.
    fn examine(
        &self,
        history: &History,
        budget: &Budget,
        progress: &Arc<CheckProgress>,
    ) -> LinearizabilityAnalysis {
        self.examine_operations((&history.operations).into(), budget, progress)
    }

    /// Checks the operations of a history, which may be packed, and returns the detailed result.
    fn examine_operations(
        &self,
        operations: Operations<'_>,
        budget: &Budget,
        progress: &Arc<CheckProgress>,
    ) -> LinearizabilityAnalysis;

    /// Shrinks one key's failure to the relevant operations. Returns `None` if the key did not fail or this
    /// checker does not support shrinking.
    fn shrink(
        &self,
        history: &History,
        analysis: &KeyLinearizabilityAnalysis,
        budget: &Budget,
    ) -> Option<ShrunkHistory> {
        let _ = (history, analysis, budget);
        None
    }

    /// Verifies a certificate using only the history and the model. The caller must ensure that the
    /// certificate is for this model.
    ///
    /// # Errors
    /// Fails with an explanation if the certificate is not a valid proof.
    fn verify(
        &self,
        history: &History,
        certificate: &Certificate,
    ) -> Result<VerifiedVerdict, VerificationError> {
        let _ = (history, certificate);
        Err(VerificationError::Uncertified(self.name().to_owned()))
    }

    /// Checks whether the model supports the history.
    ///
    /// # Errors
    /// Fails at the first operation that the model does not support.
    fn fits(&self, operations: Operations<'_>) -> Result<(), UnsupportedOperation> {
        let _ = operations;
        Ok(())
    }

    /// Returns the result with the model's labels, for rendering a diagram. Without a model, there are no
    /// labels.
    fn visualize(
        &self,
        history: &History,
        analysis: &LinearizabilityAnalysis,
    ) -> LinearizabilityVisualization {
        let _ = history;
        LinearizabilityVisualization::without_words(analysis)
    }
}
