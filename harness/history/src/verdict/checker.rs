//! The interface of all checkers, and the combined verdict of a test.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::Value;
use crate::verdict::details::Details;
use crate::verdict::{
    CheckedClaim, CheckerScope, History, HistoryView, Judgement, Metric, MetricInputs, OnlineChecker,
    OperationSource, Verdict,
};

/// A file in the run directory, intended for the user or for a report section.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EvidenceFile {
    /// The file's name in the run directory.
    pub name: &'static str,
    /// The file's contents, or `None` if there is nothing to show, in which case any file left by an earlier
    /// verdict is removed.
    pub content: Option<Vec<u8>>,
}

/// Resource limits for a check. If a limit is reached, the verdict is unknown and includes the reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// Wall-clock time for the whole check.
    pub time: Duration,
    /// Working memory for the whole check in bytes, excluding the history.
    pub memory_bytes: u64,
}

impl Default for Budget {
    /// A budget of one minute and 1 GiB.
    fn default() -> Self {
        Self { time: Duration::from_secs(60), memory_bytes: 1 << 30 }
    }
}

/// The inputs that a checker uses in addition to a history's operations. `ordalia check` rejects flags for
/// any other inputs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckerInputs {
    /// The value that the checker assumes for objects before their first update; `None` if it needs none.
    pub initial: Option<Value>,
    /// Whether a [`Budget`] limits the checker.
    pub budget: bool,
    /// Whether the checker relies on per-process order, which requires processes to be real sessions.
    pub sessions: bool,
}

/// A checker for a single property.
pub trait Checker: Send + Sync {
    /// Returns the checker's name in `verdict.json`.
    fn name(&self) -> &str;

    /// Returns which operations the checker sees. By default, it sees client operations but not node events.
    fn scope(&self) -> CheckerScope {
        CheckerScope::Clients
    }

    /// Returns the inputs that the checker uses in addition to the operations.
    fn inputs(&self) -> CheckerInputs {
        CheckerInputs::default()
    }

    /// Judges the operations in the checker's scope, within the budget.
    fn judge(&self, history: &HistoryView<'_>, budget: &Budget) -> Judgement;

    /// Checks a history within the budget.
    fn check(&self, history: &History, budget: &Budget) -> Judgement {
        self.judge(&history.view(self.scope()), budget).with_property(self.name())
    }

    /// Returns an incremental checker for the same property, or `None` if this checker requires the whole
    /// history.
    fn online(&self, budget: &Budget) -> Option<Box<dyn OnlineChecker + '_>> {
        let _ = budget;
        None
    }

    /// Computes the same result as [`judge`](Self::judge) in a few streaming passes, without retaining
    /// operations. The source yields all operations, regardless of scope. Returns `None` if this checker
    /// requires the whole history.
    fn judge_in_passes(&self, source: &dyn OperationSource) -> Option<Judgement> {
        let _ = source;
        None
    }

    /// Returns whether a violation in a prefix of a history, with pending operations treated as crashed,
    /// implies a violation in the whole history. Only checkers with this property can stop a test early. It
    /// does not hold for checkers that wait for an event or rely on the final reads.
    fn judges_prefixes(&self) -> bool {
        false
    }

    /// Returns whether a finding means only that the nodes missed a deadline. These findings are withdrawn if
    /// the harness itself caused the delay.
    fn is_about_time(&self, _finding: &crate::verdict::Finding) -> bool {
        false
    }

    /// Returns whether the property only has to hold eventually. If so, a test repeats its final reads until
    /// the checker has no findings that [rely on recovery](Self::relies_on_recovery), or until their number has
    /// not decreased for the liveness limit. Any other violation ends the wait immediately.
    fn is_eventual(&self) -> bool {
        false
    }

    /// Returns whether a finding means only that something was still missing at the end of the run. These
    /// findings are withdrawn if data was still arriving when the final reads were stopped, or if the cluster
    /// failed to recover through no fault of its own. By default, this is true for all findings of an
    /// [eventual](Self::is_eventual) checker, and for no others.
    fn relies_on_recovery(&self, _finding: &crate::verdict::Finding) -> bool {
        self.is_eventual()
    }

    /// Returns whether operations with this name must succeed again at the end of a run, if they were invoked
    /// during the load phase.
    fn requires(&self, f: &str) -> bool {
        let _ = f;
        false
    }

    /// Returns the error if the checker is a user-supplied program that failed. Call this after a check. A
    /// failed checker's judgement is unknown and implies nothing about the system.
    fn failure(&self) -> Option<String> {
        None
    }

    /// Returns the metrics that the checker measures for a run. Metrics do not affect the verdict.
    ///
    /// A long run has no metrics if all its checkers are [online](Self::online) or work [in
    /// passes](Self::judge_in_passes), because its history is never loaded into memory.
    fn metrics(&self, run: &MetricInputs<'_>) -> Vec<Metric> {
        let _ = run;
        Vec::new()
    }

    /// Checks a history and returns the judgement with its supporting evidence files. The files are stored in
    /// the run directory, where report sections can read them.
    fn check_with_evidence(&self, history: &History, budget: &Budget) -> (Judgement, Vec<EvidenceFile>) {
        (self.check(history, budget), Vec::new())
    }
}

/// A registry entry that lets a checker be listed and selected on the command line.
#[derive(Clone, Copy, Debug)]
pub struct CheckerInfo {
    /// The name of the checker, as it appears in verdicts.
    pub name: &'static str,
    /// A one-line description of the property being checked.
    pub about: &'static str,
    /// Creates the checker with its default settings. The argument is the initial value of each object, if the checker
    /// needs one; null selects the usual initial value.
    pub make: fn(&Value) -> Box<dyn Checker>,
}

/// The combined result of a test's checkers, stored in `verdict.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TestVerdict {
    /// The worst verdict from any checker.
    pub valid: Verdict,
    /// Each checker's judgement, keyed by checker name.
    pub checkers: BTreeMap<String, Judgement>,
    /// The metrics measured by the checkers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub metrics: Vec<Metric>,
    /// The claim that a stored run was checked against. Absent if its workload offers no choice of claims.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim: Option<CheckedClaim>,
}

impl TestVerdict {
    /// Runs the checkers sequentially and combines their judgements. If there are no checkers, the verdict is
    /// unknown.
    pub fn reach(checkers: &[Box<dyn Checker>], history: &History, budget: &Budget) -> Self {
        let judge = |checker: &dyn Checker| (checker.name().to_owned(), checker.check(history, budget));
        Self::compose(checkers.iter().map(|checker| judge(checker.as_ref())).collect())
    }

    /// Combines judgements, keyed by checker name, into a test verdict.
    pub fn compose(checkers: BTreeMap<String, Judgement>) -> Self {
        let valid = checkers.values().map(|judgement| judgement.valid).max().unwrap_or(Verdict::Unknown);
        let named = |(name, judgement): (String, Judgement)| (name.clone(), judgement.with_property(&name));
        Self { valid, checkers: checkers.into_iter().map(named).collect(), metrics: Vec::new(), claim: None }
    }

    /// Returns the details of type `T` from `checker`'s judgement, or `None` if the judgement or the details
    /// are missing.
    pub fn get<T: Details>(&self, checker: &str) -> Option<T> {
        self.checkers.get(checker)?.get()
    }

    /// Adds a judgement to the verdict.
    pub fn add(&mut self, name: &str, judgement: Judgement) {
        self.valid = self.valid.max(judgement.valid);
        self.checkers.insert(name.to_owned(), judgement.with_property(name));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_published_schema_is_that_of_the_types() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/verdict.schema.json");
        let generator = schemars::generate::SchemaSettings::default().for_serialize().into_generator();
        let schema = format!("{:#}\n", Value::from(generator.into_root_schema_for::<TestVerdict>()));
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(path, &schema).unwrap();
        }
        assert!(std::fs::read_to_string(path).unwrap() == schema, "UPDATE_GOLDEN=1 writes it again");
    }
}
