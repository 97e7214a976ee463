//! The checker of linearizability: splits a history by key, and checks each key.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use ordalia_history::Operations;
use ordalia_history::verdict::details::CheckedModel;
use ordalia_history::verdict::{
    CheckProgress, EvidenceFile, KeyLinearizabilityAnalysis, LinearizabilityAnalysis, LinearizabilityChecker,
    LinearizabilityVisualization, OnlineChecker, ShrunkHistory, UnsupportedOperation, examine_with_evidence,
};

use super::algorithm::{Algorithm, LinearizationResult};
use super::model::Model;
use super::online::{OnlineLinearizability, WINDOW};
use super::partition::{KeyHistory, partition};
use super::portfolio::AutoAlgorithm;
use super::schedule::{Status, in_rounds};
use super::searched::{SearchedKey, TypedSearchedKey};
use super::tracker::BudgetTracker;
use super::verify::verify;
use super::{judgement, shrink, visualization};
use crate::certificate::{VerificationError, VerifiedVerdict};
use crate::{Budget, Certificate, Checker, CheckerInputs, History, HistoryView, Judgement, Verdict};

/// Checks that each key's history is linearizable.
pub struct Linearizable<M: Model> {
    model: M,
    algorithm: Box<dyn Algorithm<M>>,
}

impl<M: Model> Linearizable<M> {
    /// Creates a checker that uses [`AutoAlgorithm`], the best choice for most histories.
    pub fn new(model: M) -> Self {
        Self::with_algorithm(model, Box::new(AutoAlgorithm))
    }

    /// Creates a checker that uses the given algorithm.
    pub fn with_algorithm(model: M, algorithm: Box<dyn Algorithm<M>>) -> Self {
        Self { model, algorithm }
    }

    /// Returns an [online checker](Checker::online) that discards a key's older operations whenever it has
    /// buffered `window` of them. A larger window uses more memory but defers fewer keys to the end of the
    /// history. The window size does not affect the verdict.
    pub fn online_with_window(&self, budget: &Budget, window: usize) -> Box<dyn OnlineChecker + '_> {
        Box::new(OnlineLinearizability::new(self, (&self.model, self.algorithm.as_ref()), budget, window))
    }

    /// The result for each key, and the algorithm that decided it, in the order of `keys`.
    fn decide(
        &self,
        keys: &[KeyHistory<M>],
        tracker: &BudgetTracker,
    ) -> Vec<(LinearizationResult<M::State>, &'static str)> {
        let slots: Vec<_> = keys.iter().map(|_| Mutex::new(None)).collect();
        let sizes = keys.iter().map(|key| key.history.calls.len()).collect::<Vec<_>>();
        in_rounds(&sizes, &|at, rounds| {
            let decision = self.algorithm.attempt(&self.model, &keys[at].history, tracker, rounds);
            let status = Status::new(&decision.0);
            *slots[at].lock().unwrap_or_else(PoisonError::into_inner) = Some(decision);
            status
        });
        slots
            .into_iter()
            .map(|slot| slot.into_inner().unwrap_or_else(PoisonError::into_inner))
            .map(|decision| decision.expect("every key gets at least one attempt"))
            .collect()
    }
}

impl<M: Model> Checker for Linearizable<M> {
    fn name(&self) -> &str {
        "linearizable"
    }

    fn inputs(&self) -> CheckerInputs {
        CheckerInputs { budget: true, ..CheckerInputs::default() }
    }

    fn judge(&self, history: &HistoryView<'_>, budget: &Budget) -> Judgement {
        self.examine_operations(Operations::Listed(&history.operations), budget, &Arc::default()).judgement
    }

    fn online(&self, budget: &Budget) -> Option<Box<dyn OnlineChecker + '_>> {
        Some(self.online_with_window(budget, WINDOW))
    }

    fn judges_prefixes(&self) -> bool {
        true
    }

    fn check_with_evidence(&self, history: &History, budget: &Budget) -> (Judgement, Vec<EvidenceFile>) {
        examine_with_evidence(self, history, budget)
    }
}

impl<M: Model> LinearizabilityChecker for Linearizable<M> {
    fn examine_operations(
        &self,
        operations: Operations<'_>,
        budget: &Budget,
        progress: &Arc<CheckProgress>,
    ) -> LinearizabilityAnalysis {
        let model = &self.model;
        let mut judgement = Judgement::new(Verdict::Valid);
        judgement
            .set(&CheckedModel { model: model.name().to_owned(), object: Some(model.object().to_owned()) });
        judgement.detail("algorithm", self.algorithm.name());
        let keys = match partition(model, operations) {
            Ok(keys) => keys,
            Err(unsupported) => {
                judgement.add(unsupported.finding());
                return LinearizabilityAnalysis {
                    judgement: judgement.with_property(self.name()),
                    keys: Vec::new(),
                };
            }
        };
        progress.expect(keys.iter().map(|key| key.history.completed() as u64).sum());
        let tracker = BudgetTracker::with_progress(budget, Arc::clone(progress));
        let (results, deciders): (Vec<_>, Vec<_>) = self.decide(&keys, &tracker).into_iter().unzip();
        let mut searched: Vec<Box<dyn SearchedKey>> = Vec::new();
        for (key, result) in keys.iter().zip(&results) {
            searched.push(Box::new(TypedSearchedKey { model, key, result }));
        }
        let decided_by = tally(&results, &deciders);
        let failures = judgement::conclude(
            model.object(),
            model.min_observations(),
            operations,
            &searched,
            decided_by,
            &mut judgement,
        );
        drop(searched);
        let keys = keys.iter().zip(results).zip(deciders).zip(failures);
        let keys = keys.map(|(((key, result), algorithm), failure)| KeyLinearizabilityAnalysis {
            failure,
            ..key_analysis(key, result, algorithm)
        });
        LinearizabilityAnalysis { judgement: judgement.with_property(self.name()), keys: keys.collect() }
    }

    fn fits(&self, operations: Operations<'_>) -> Result<(), UnsupportedOperation> {
        partition(&self.model, operations).map(drop)
    }

    fn visualize(
        &self,
        history: &History,
        analysis: &LinearizabilityAnalysis,
    ) -> LinearizabilityVisualization {
        match partition(&self.model, &history.operations) {
            Ok(keys) => visualization::visualize(&self.model, &keys, analysis),
            Err(_) => LinearizabilityVisualization::without_words(analysis),
        }
    }

    fn shrink(
        &self,
        history: &History,
        analysis: &KeyLinearizabilityAnalysis,
        budget: &Budget,
    ) -> Option<ShrunkHistory> {
        shrink::shrink(&self.model, &history.operations, analysis, budget)
    }

    fn verify(
        &self,
        history: &History,
        certificate: &Certificate,
    ) -> Result<VerifiedVerdict, VerificationError> {
        verify(&self.model, history, certificate)
    }
}

/// How many keys each algorithm decided.
fn tally<S>(results: &[LinearizationResult<S>], deciders: &[&'static str]) -> BTreeMap<String, u64> {
    let mut tally = BTreeMap::new();
    let decided = results
        .iter()
        .zip(deciders)
        .filter(|(result, _)| !matches!(result, LinearizationResult::Exhausted { .. }));
    for (_, name) in decided {
        *tally.entry((*name).to_owned()).or_default() += 1;
    }
    tally
}

/// The result for one key, with calls replaced by positions of recorded operations.
fn key_analysis<M: Model>(
    key: &KeyHistory<M>,
    result: LinearizationResult<M::State>,
    algorithm: &'static str,
) -> KeyLinearizabilityAnalysis {
    let (verdict, order, stuck) = match result {
        LinearizationResult::Linearizable { order } => (Verdict::Valid, order, None),
        LinearizationResult::NotLinearizable(counterexample) => {
            (Verdict::Invalid, counterexample.prefix, Some(counterexample.stuck))
        }
        LinearizationResult::Exhausted { .. } => (Verdict::Unknown, Vec::new(), None),
    };
    let order = order.into_iter().map(|call| key.sources[call]).collect();
    let stuck = stuck.map(|call| key.sources[call]);
    KeyLinearizabilityAnalysis { key: key.key.clone(), verdict, algorithm, order, stuck, failure: None }
}
