//! The record of one run. Journals and shards store rows, and every summary, table, plot and export is derived from them.

use ordalia_history::verdict::Verdict;
use ordalia_judge::{Coverage, RunVerdict};
use ordalia_store::metrics::Metrics;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::{CheckerVerdict, HARNESS, not_valid};

/// One run of a batch.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Row {
    /// The name of the run's settings: a cell of a campaign, or a side of a comparison. Empty if the seed chooses the settings.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cell: String,
    /// The seed of the run.
    pub seed: u64,
    /// The zero-based round of a gate, which repeats its native tests.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub round: u32,
    /// The verdict on the run.
    pub verdict: Verdict,
    /// The invalid and unknown checker verdicts, worst first. Empty if the run is valid.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_valid: Vec<CheckerVerdict>,
    /// The run directory, relative to the results directory. Absent if the run was not stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
    /// The command that reproduces the run.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reproduce: String,
    /// The duration of the test, in milliseconds of real time.
    pub wall_ms: u64,
    /// The virtual time of a sweep's test, in nanoseconds.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub virtual_ns: u64,
    /// The number of messages that the nodes of a sweep's test received.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub messages: u64,
    /// The metrics of the run. Absent if the test could not be completed, or if its batch only looks for violations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<Box<Metrics>>,
    /// The coverage points that the run did not reach. Present only if the campaign requires coverage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_reached: Option<Vec<String>>,
    /// The run's requirements and its evidence. Absent if the test could not be completed. A large batch also omits it once
    /// earlier runs have provided all of that evidence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub coverage: Option<Box<Coverage>>,
}

fn is_zero<T: Default + PartialEq>(number: &T) -> bool {
    *number == T::default()
}

impl Row {
    /// Creates the row of a run that has a verdict.
    pub fn judged(seed: u64, verdict: &RunVerdict) -> Self {
        let coverage = Some(Box::new(verdict.coverage().clone()));
        Self { seed, verdict: verdict.valid, not_valid: not_valid(verdict), coverage, ..Self::default() }
    }

    /// Creates the row of a test that the harness could not complete.
    pub fn failed(seed: u64, why: String) -> Self {
        let not_valid = vec![CheckerVerdict::new(HARNESS, Verdict::Unknown, why)];
        Self { seed, verdict: Verdict::Unknown, not_valid, ..Self::default() }
    }

    /// Adds the metrics, unless one is infinite. JSON cannot represent that, and the journal must remain readable.
    #[must_use]
    pub fn with_metrics(self, metrics: Metrics) -> Self {
        let is_storable =
            serde_json::to_string(&metrics).is_ok_and(|text| serde_json::from_str::<Metrics>(&text).is_ok());
        Self { metrics: is_storable.then(|| Box::new(metrics)), ..self }
    }

    /// Identifies the test. Rows with the same ID come from different attempts at a shard.
    pub fn id(&self) -> (&str, u64, u32) {
        (&self.cell, self.seed, self.round)
    }

    /// Returns true if the verdict is unknown only for lack of evidence that other runs can provide.
    pub fn is_thin(&self) -> bool {
        self.verdict == Verdict::Unknown && self.coverage.as_ref().is_some_and(|coverage| coverage.is_thin)
    }

    /// Returns true if this run prevents a valid verdict regardless of the other runs.
    pub fn is_problem(&self) -> bool {
        self.verdict != Verdict::Valid && !self.is_thin()
    }

    /// Returns the worst checker with its reason, unless the run is valid.
    pub fn why(&self) -> Option<String> {
        let worst = self.not_valid.first()?;
        Some(if worst.why.is_empty() {
            worst.checker.clone()
        } else {
            format!("{}: {}", worst.checker, worst.why)
        })
    }

    /// Adds the findings of another attempt whose verdict is no worse. Even if a gate accepts one attempt's violation, it must
    /// see the other's.
    pub(crate) fn absorb(&mut self, other: &Self) {
        for found in other.not_valid.iter().filter(|found| found.verdict == self.verdict) {
            match self.not_valid.iter_mut().find(|own| own.checker == found.checker) {
                Some(own) if own.verdict == found.verdict => {
                    own.kinds.extend(found.kinds.iter().cloned());
                    own.size = own.size.max(found.size);
                }
                Some(own) => own.clone_from(found),
                None => self.not_valid.push(found.clone()),
            }
        }
    }
}

/// A row, together with anything that its source needs to choose further tests.
pub trait Record: Serialize + DeserializeOwned {
    /// Returns the row.
    fn row(&self) -> &Row;

    /// Returns the row for modification.
    fn row_mut(&mut self) -> &mut Row;

    /// Returns true if the row's verdict contributes to the batch's.
    fn is_judged(&self) -> bool {
        !self.row().is_thin()
    }
}

impl Record for Row {
    fn row(&self) -> &Row {
        self
    }

    fn row_mut(&mut self) -> &mut Row {
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_attempts_with_different_violations_keep_both() {
        let row = |checkers: &[&str]| {
            let found = |checker: &&str| CheckerVerdict::new(checker, Verdict::Invalid, String::new());
            Row {
                verdict: Verdict::Invalid,
                not_valid: checkers.iter().map(found).collect(),
                ..Row::default()
            }
        };
        let mut kept = row(&["known"]);
        kept.absorb(&row(&["known", "new"]));
        assert_eq!(kept.not_valid, row(&["known", "new"]).not_valid);
    }
}
