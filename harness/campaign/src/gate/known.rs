//! The violations that a baseline accepts.

use std::collections::BTreeMap;

use ordalia_history::verdict::Verdict;
use ordalia_store::metrics::Proportion;
use ordalia_store::metrics::comparison::MetricUnit;
use serde::{Deserialize, Serialize};

use crate::gate::cell_runs::CellRuns;
use crate::gate::change::{Change, Reference, Sample, Scale, ValuesBySeed};
use crate::{CheckerVerdict, Finding, Row};

/// The scale for the fraction of runs that have a violation.
const FREQUENCY: Scale = Scale::fraction(0.1, 0.3);

/// An accepted violation. An unknown verdict cannot be accepted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct KnownFinding {
    /// The name of the checker that reports the finding.
    pub checker: String,
    /// Why the finding is accepted. On disk, it is in the file of accepted findings.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// The [size](CheckerVerdict::size) of the violation in each run, or 0 if the run did not have it.
    pub sizes: ValuesBySeed,
    /// Whether `sizes` only says which runs had the violation (1), because the baseline is too old to know more.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_sizes: bool,
    /// For each kind of the finding, such as `stale-read`, whether each run had it (1) or not (0).
    pub kinds: BTreeMap<String, ValuesBySeed>,
}

impl KnownFinding {
    /// Records how a violation occurred in a cell's runs.
    pub(super) fn new(cell_runs: &CellRuns<'_>, finding: &Finding, reason: String) -> Self {
        let checker = finding.checker.clone();
        let mut kinds = BTreeMap::new();
        for kind in cell_runs.kinds(finding) {
            let has_kind =
                |run: &Row| violation(run, &checker).is_some_and(|found| found.kinds.contains(&kind));
            kinds.insert(kind.clone(), cell_runs.values(|run| Some(has_kind(run).into())));
        }
        let sizes = cell_runs.values(|run| Some(violation_size(run, &checker)));
        Self { checker, reason, sizes, lacks_sizes: false, kinds }
    }

    /// Returns true if a violation has this checker, and only kinds that were accepted.
    pub fn covers(&self, violation: &CheckerVerdict) -> bool {
        violation.checker == self.checker && violation.kinds.iter().all(|kind| self.kinds.contains_key(kind))
    }

    /// Returns the proportion of runs that had the violation.
    pub(super) fn frequency(&self) -> Proportion {
        let sizes = self.sizes.values().flatten();
        Proportion::new(sizes.clone().filter(|size| **size > 0.0).count() as u64, sizes.count() as u64)
    }

    /// Returns true if some seed had the violation in every run.
    pub(super) fn has_reliable_seed(&self) -> bool {
        self.sizes.values().any(|sizes| sizes.iter().all(|size| *size > 0.0))
    }

    /// Returns a kind of this violation that new runs have and the baseline does not.
    pub(super) fn new_kind(&self, cell_runs: &CellRuns<'_>, finding: &Finding) -> Option<String> {
        cell_runs.kinds(finding).into_iter().find(|kind| !self.kinds.contains_key(kind))
    }

    /// Compares the violation's frequency and size in new runs with the baseline. Returns each change with its name.
    pub(super) fn changes(&self, cell_runs: &CellRuns<'_>, finding: &Finding) -> Vec<(String, Change)> {
        let now = Self::new(cell_runs, finding, String::new());
        let mut changes = Vec::new();
        let mut add = |what: &str, scale, before: &ValuesBySeed, now: &ValuesBySeed| {
            let mut samples = Vec::new();
            for (&seed, values) in now {
                samples.extend(values.iter().map(|&value| Sample { seed, value, base: None }));
            }
            let reference = Reference::new(scale, before, cell_runs.has_virtual_time());
            if let Some(change) = reference.and_then(|reference| reference.compare(&samples)) {
                changes.push((format!("{what} the accepted {} finding", self.checker), change));
            }
        };

        let occurred = |size: f64| Some(f64::from(size > 0.0));
        add("frequency of", FREQUENCY, &self.map_sizes(occurred), &now.map_sizes(occurred));
        let if_occurred = |size: f64| (size > 0.0).then_some(size);
        let size_scale = Scale::ratio(MetricUnit::Count, 0.0, 1.5, 2.0);
        if !self.lacks_sizes {
            add("size of", size_scale, &self.map_sizes(if_occurred), &now.map_sizes(if_occurred));
        }
        if self.kinds.len() > 1 {
            for (kind, before) in &self.kinds {
                if let Some(now) = now.kinds.get(kind) {
                    add(&format!("frequency of {kind} in"), FREQUENCY, before, now);
                }
            }
        }
        changes
    }

    fn map_sizes(&self, map: impl Fn(f64) -> Option<f64>) -> ValuesBySeed {
        let mut mapped = ValuesBySeed::new();
        for (seed, sizes) in &self.sizes {
            mapped.insert(*seed, sizes.iter().copied().filter_map(&map).collect());
        }
        mapped
    }
}

/// Returns the size of a checker's violation in a run, or 0 if the run has none.
pub(super) fn violation_size(run: &Row, checker: &str) -> f64 {
    violation(run, checker).map_or(0.0, |found| found.size.max(1) as f64)
}

fn violation<'r>(run: &'r Row, checker: &str) -> Option<&'r CheckerVerdict> {
    run.not_valid.iter().find(|checked| checked.checker == checker && checked.verdict == Verdict::Invalid)
}
