//! The interface of the checkers of linearizability.

use std::sync::Arc;

use crate::Operations;
use crate::verdict::certificate::{Certificate, Proved, Refusal};
use crate::verdict::{
    Budget, Checker, Examination, History, KeyExamination, Progress, Shrunk, Unsupported, Visualization,
};

/// A checker that also gives detailed results, smaller failing histories, and certificates.
pub trait LinearizabilityChecker: Checker {
    /// Checks a history, and returns the detailed result.
    fn examine(&self, history: &History, budget: &Budget, progress: &Arc<Progress>) -> Examination {
        self.examine_operations((&history.operations).into(), budget, progress)
    }

    /// Checks the operations of a history, which may be packed, and returns the detailed result.
    fn examine_operations(
        &self,
        operations: Operations<'_>,
        budget: &Budget,
        progress: &Arc<Progress>,
    ) -> Examination;

    /// Shrinks the failure of one key to the operations that matter. `None` if the key did not fail, or this
    /// checker cannot shrink failures.
    fn shrink(&self, history: &History, found: &KeyExamination, budget: &Budget) -> Option<Shrunk> {
        let _ = (history, found, budget);
        None
    }

    /// Verifies a certificate against the history and the model alone. The caller must make sure that the
    /// certificate names this model.
    ///
    /// # Errors
    /// Fails if the certificate is not a proof. The error gives the reason.
    fn verify(&self, history: &History, certificate: &Certificate) -> Result<Proved, Refusal> {
        let _ = (history, certificate);
        Err(Refusal::Uncertified(self.name().to_owned()))
    }

    /// Checks whether the model supports the history.
    ///
    /// # Errors
    /// Fails at the first operation that the model does not support.
    fn fits(&self, operations: Operations<'_>) -> Result<(), Unsupported> {
        let _ = operations;
        Ok(())
    }

    /// The result with the texts of the model, for a picture. Without a model there are no texts.
    fn visualize(&self, history: &History, examination: &Examination) -> Visualization {
        let _ = history;
        Visualization::without_words(examination)
    }
}
