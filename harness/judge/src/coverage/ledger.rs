//! The ledger of a batch: one row per requirement, with what was needed and what was seen.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use ordalia_history::verdict::Verdict;
use ordalia_history::verdict::text::{count, many};
use ordalia_nemesis::RequestedFault;
use serde::{Deserialize, Serialize};

use super::attempts::FailoverTallies;
use super::{Coverage, CoverageEntry, Requirement, RequirementScope, RunVerdict, wording};

/// A requirement, plus the workload's name if evidence is pooled per workload.
type RowKey = (Requirement, Option<String>);

/// The combined evidence from runs that share a configuration: a sweep, a search, a campaign cell or one side
/// of a comparison.
///
/// A batch's requirements are the union of its runs' requirements, and observations from every run count towards them.
/// Missed failovers are pooled too, so that successful failovers in some runs cannot hide misses in others.
///
/// The ledger decides the batch's verdict, and a search reads its [open](Self::is_open) rows to choose the next test.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    entries: BTreeMap<RowKey, CoverageEntry>,
    /// The worst verdict among the runs, ignoring *thin* runs: those that are unknown only for lack of evidence.
    worst: Option<Verdict>,
    runs: u64,
    failovers: FailoverTallies,
    thin: u64,
    /// The number of thin runs that left each requirement unmet.
    thin_by_requirement: BTreeMap<String, u64>,
    /// Whether any run has contributed its list of requirements.
    has_coverage: bool,
    faults: u64,
    longest_fault_ns: u64,
}

/// The verdict for a batch. It is valid only if all requirements are met and every run is either valid or
/// thin (unknown only for lack of evidence).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchVerdict {
    verdict: Verdict,
    /// The number of runs that were unknown only for lack of evidence.
    pub thin: u64,
    /// For each requirement, the number of [`thin`](Self::thin) runs that left it unmet.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub thin_by_requirement: BTreeMap<String, u64>,
    /// Short descriptions of what the runs tested collectively.
    pub tested: Vec<String>,
    /// What no run tested, including optional requirements.
    pub not_tested: Vec<String>,
    /// The unmet requirements, each with advice on how to meet it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unmet: Vec<String>,
}

impl Ledger {
    /// Adds a run that was just judged.
    pub fn add_run(&mut self, run: &RunVerdict) {
        self.add(run.valid, Some(run.coverage()));
    }

    /// Adds a run's stored result. `coverage` is `None` if the run could not be completed, or if the ledger did
    /// not [need](Self::needs) it.
    pub fn add(&mut self, verdict: Verdict, coverage: Option<&Coverage>) {
        self.runs += 1;
        match coverage {
            Some(coverage) if coverage.is_thin && verdict == Verdict::Unknown => {
                self.thin += 1;
                for entry in coverage.unmet() {
                    *self.thin_by_requirement.entry(entry.requirement.to_string()).or_default() += 1;
                }
            }
            _ => self.worst = self.worst.max(Some(verdict)),
        }

        let Some(coverage) = coverage else { return };
        self.has_coverage |= !coverage.requirements.is_empty();
        self.faults = self.faults.saturating_add(coverage.faults);
        self.longest_fault_ns = self.longest_fault_ns.max(coverage.longest_fault_ns);
        self.failovers.add_run(&coverage.failover_attempts);
        for entry in &coverage.requirements {
            // For a batch, `FailoverTallies` decides this requirement.
            if entry.requirement != Requirement::DueFailovers {
                self.merge(key(entry, coverage), entry);
            }
        }
    }

    fn merge(&mut self, key: RowKey, entry: &CoverageEntry) {
        let pooled =
            self.entries.entry(key).or_insert_with(|| CoverageEntry { observed: 0, ..entry.clone() });
        pooled.observed = pooled.observed.saturating_add(entry.observed);
        pooled.needed = pooled.needed.max(entry.needed);
        if entry.scope > pooled.scope || pooled.advice.is_empty() {
            pooled.advice.clone_from(&entry.advice);
        }
        pooled.scope = pooled.scope.max(entry.scope);
    }

    /// Returns whether a run's coverage could change the [conclusion](Self::conclude). Large batches store
    /// coverage only in that case.
    pub fn needs(&self, coverage: &Coverage) -> bool {
        let is_new = |entry: &CoverageEntry| match self.entries.get(&key(entry, coverage)) {
            Some(pooled) => entry.scope > pooled.scope || (!pooled.is_met() && entry.observed > 0),
            None => true,
        };
        coverage.is_thin
            || coverage.requirements.iter().any(is_new)
            || self.failovers.needs(&coverage.failover_attempts)
    }

    /// Returns whether a requirement that applies to all workloads keeps the batch from being valid.
    pub fn is_open(&self, requirement: &Requirement) -> bool {
        self.entries.get(&(requirement.clone(), None)).is_some_and(CoverageEntry::is_open)
    }

    /// Returns those requirements of a run that keep the batch from being valid.
    pub fn open_among<'a>(&self, coverage: &'a Coverage) -> impl Iterator<Item = &'a Requirement> {
        let is_open = |entry: &&CoverageEntry| {
            self.entries.get(&key(entry, coverage)).is_some_and(CoverageEntry::is_open)
        };
        coverage.requirements.iter().filter(is_open).map(|entry| &entry.requirement)
    }

    /// Adds a batch-level requirement. `advise` is called only if the requirement is unmet.
    pub fn require(&mut self, requirement: Requirement, is_met: bool, advise: impl FnOnce() -> String) {
        let mut entry = CoverageEntry::new(requirement.clone(), RequirementScope::Batch);
        entry.record(u64::from(is_met), advise);
        self.entries.insert((requirement, None), entry);
    }

    /// Requires that all `planned` seeds ran, and at least one. `done` is the number that did, and `change` tells the
    /// user how to run the rest.
    pub fn require_seeds(&mut self, planned: u64, done: u64, change: &str) {
        let advise = || format!("{} of {} ran; {change}", count(done), many(planned, "seed"));
        self.require(Requirement::Seeds, done >= planned.max(1), advise);
    }

    /// Requires that the batch was not interrupted and has no missing results. `gaps` describes any that are missing.
    pub fn require_completion(&mut self, is_interrupted: bool, gaps: &[impl Display]) {
        self.require(Requirement::Completion, !is_interrupted && gaps.is_empty(), || {
            if gaps.is_empty() {
                return "it was interrupted; to continue, rerun the command with --resume".to_owned();
            }
            format!(
                "{}; run those shards again",
                Vec::from_iter(gaps.iter().map(ToString::to_string)).join("; ")
            )
        });
    }

    /// Returns the faults that were scheduled in at least one run but never had any effect.
    pub fn missed_faults(&self) -> Vec<&RequestedFault> {
        let mut missed = Vec::new();
        for entry in self.entries.values() {
            if let Requirement::Fault(fault) = &entry.requirement
                && !entry.is_met()
            {
                missed.push(fault);
            }
        }
        missed
    }

    /// Makes the faults that match `is_required` required and all others optional, overriding the individual runs.
    pub fn require_faults(&mut self, is_required: impl Fn(&RequestedFault) -> bool) {
        for entry in self.entries.values_mut() {
            let Requirement::Fault(fault) = &entry.requirement else { continue };
            if !is_required(fault) {
                entry.scope = RequirementScope::Optional;
            } else if entry.scope == RequirementScope::Optional {
                entry.scope = RequirementScope::Batch;
                entry.advice = "it had no effect in any test; use a longer --budget, or list only the other \
                     faults in --faults"
                    .to_owned();
            }
        }
    }

    /// Returns the verdict for the batch. Its descriptions omit counts, so the result is the same whether or
    /// not redundant coverage was added to the ledger.
    pub fn conclude(&self) -> BatchVerdict {
        let mut planned = Vec::new();
        let workloads =
            BTreeSet::from_iter(self.entries.keys().filter_map(|(_, workload)| workload.as_ref()));
        let mut unmet = Vec::new();
        for ((_, workload), entry) in &self.entries {
            if !entry.is_open() {
                continue;
            }
            if let Requirement::Planned(phrase) = &entry.requirement
                && entry.advice.is_empty()
            {
                planned.push(phrase.as_str());
                continue;
            }
            match workload {
                Some(workload) if workloads.len() > 1 => {
                    unmet.push(format!("{} ({workload} workload)", explain(entry)))
                }
                _ => unmet.push(explain(entry)),
            }
        }
        unmet.extend(self.failovers.describe_repeated(self.runs));
        if !planned.is_empty() {
            unmet.push(format!("not tested: {}; use a longer --budget", planned.join(", ")));
        }
        if !self.has_coverage && unmet.is_empty() {
            unmet.push("nothing was tested, because no test completed".to_owned());
        }

        let evidence = if unmet.is_empty() { Verdict::Valid } else { Verdict::Unknown };
        let verdict = self.worst.map_or(evidence, |worst| worst.max(evidence));
        let entries = Vec::from_iter(self.entries.values().cloned());
        if verdict == Verdict::Valid {
            assert!(self.runs > 0, "a valid batch contains a run");
            assert!(!entries.iter().any(CoverageEntry::is_open), "a valid batch meets all its requirements");
        }
        BatchVerdict {
            verdict,
            thin: self.thin,
            thin_by_requirement: self.thin_by_requirement.clone(),
            tested: wording::tested(&entries, None, self.failovers.misses()),
            not_tested: wording::not_tested(&entries),
            unmet,
        }
    }

    /// Returns the verdict like [`Ledger::conclude`], but includes fault and failover counts. The ledger must
    /// contain every run's coverage.
    pub fn conclude_with_counts(&self) -> BatchVerdict {
        let entries = Vec::from_iter(self.entries.values().cloned());
        BatchVerdict {
            tested: wording::tested(
                &entries,
                Some((self.faults, self.longest_fault_ns)),
                self.failovers.misses(),
            ),
            ..self.conclude()
        }
    }
}

/// Explains a batch's unmet requirement. An individual run's advice quotes that run's counts, so it is reused only if
/// the whole batch observed nothing.
fn explain(pooled: &CoverageEntry) -> String {
    if pooled.observed == 0 {
        return pooled.explain();
    }
    format!(
        "not tested: {}; found {} across all runs, expected at least {}; use more seeds, or a longer \
         --time-limit",
        pooled.requirement,
        count(pooled.observed),
        count(pooled.needed),
    )
}

fn key(entry: &CoverageEntry, coverage: &Coverage) -> RowKey {
    let workload = entry.requirement.is_per_workload().then(|| coverage.workload.clone());
    (entry.requirement.clone(), workload)
}

impl BatchVerdict {
    /// Returns the verdict, which is never valid while a requirement is unmet, even if a stored summary has
    /// been edited.
    pub fn verdict(&self) -> Verdict {
        if self.unmet.is_empty() { self.verdict } else { self.verdict.max(Verdict::Unknown) }
    }

    /// Describes the runs that lacked evidence, as in `2 runs with insufficient evidence individually: a
    /// failover (2)`. Returns `None` if there are none.
    pub fn describe_thin(&self) -> Option<String> {
        if self.thin == 0 {
            return None;
        }
        let mut lacked = Vec::new();
        for (requirement, runs) in &self.thin_by_requirement {
            lacked.push(format!("{requirement} ({})", count(*runs)));
        }
        let runs = format!("{} with insufficient evidence individually", many(self.thin, "run"));
        Some(if lacked.is_empty() { runs } else { format!("{runs}: {}", lacked.join("; ")) })
    }
}

impl Default for BatchVerdict {
    /// Returns the verdict for an empty batch, which is unknown.
    fn default() -> Self {
        Ledger::default().conclude()
    }
}
