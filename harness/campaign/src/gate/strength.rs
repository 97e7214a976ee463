//! Detects a test that has become weaker than its baseline, for example because its target file declares less.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_judge::Requirement;
use ordalia_store::metrics::Proportion;
use serde::{Deserialize, Serialize};

use crate::gate::cell_runs::CellRuns;

/// The p-value below which something has become rarer. It is small, because a cell has dozens of requirements.
const SIGNIFICANCE: f64 = 0.001;

/// How much a cell's runs exercised the system.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TestStrength {
    /// The number of completed runs.
    runs: u64,
    /// The total number of client operations in their load phases.
    operations: u64,
    /// The total number of faults that took effect with data at risk.
    faults: u64,
    /// Each requirement that was met, whether or not it was requested, with the number of runs that met it.
    requirements: Vec<(Requirement, u64)>,
}

impl TestStrength {
    pub(super) fn new(cell_runs: &CellRuns<'_>) -> Self {
        let mut strength = Self::default();
        let mut met = BTreeMap::new();
        for run in cell_runs.runs.values().flatten() {
            let (Some(coverage), Some(metrics)) = (&run.coverage, &run.metrics) else { continue };
            strength.runs += 1;
            strength.operations += metrics.ok + metrics.fail + metrics.info;
            strength.faults += coverage.faults;
            let entries = coverage.requirements.iter().filter(|entry| entry.is_met());
            for requirement in BTreeSet::from_iter(entries.map(|entry| &entry.requirement)) {
                // A step's name depends on the working directory. Its fault kind is a requirement too.
                if !matches!(requirement, Requirement::Step { .. }) {
                    *met.entry(requirement.clone()).or_default() += 1;
                }
            }
        }
        Self { requirements: Vec::from_iter(met), ..strength }
    }

    /// Describes each way in which these runs tested less than the baseline's did.
    pub(super) fn shortfalls(&self, baseline: &Self) -> Vec<String> {
        let mut shortfalls = Vec::new();
        if self.runs == 0 || baseline.runs == 0 {
            return shortfalls;
        }
        for (requirement, runs) in &baseline.requirements {
            let before = Proportion::new(*runs, baseline.runs);
            let met = self.requirements.iter().find(|(own, _)| own == requirement);
            let now = Proportion::new(met.map_or(0, |(_, runs)| *runs), self.runs);
            if has_become_rare(before, now) {
                shortfalls.push(format!("{requirement} ({before} runs before, {now} now)"));
            }
        }

        // A slow machine completes fewer operations, but injects the same faults.
        let totals = [
            ("operations", baseline.operations, self.operations, 3.0),
            ("faults", baseline.faults, self.faults, 2.0),
        ];
        for (name, before, now, max_factor) in totals {
            let before = before as f64 / baseline.runs as f64;
            let now = now as f64 / self.runs as f64;
            if before > max_factor * now {
                shortfalls.push(format!("{name} ({before:.1} per run before, {now:.1} now)"));
            }
        }
        shortfalls
    }
}

/// Returns true if something went from every run to none, or became less than half as common by more than chance.
pub(super) fn has_become_rare(before: Proportion, now: Proportion) -> bool {
    if before.complement().count() == 0 && now.count() == 0 {
        return true;
    }
    now.rate() < before.rate() / 2.0 && now.complement().p_value_above(before.complement()) < SIGNIFICANCE
}
