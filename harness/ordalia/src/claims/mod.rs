//! Tests each target's claims, both within and beyond its assumptions, and stores the results in
//! `claims.json`.
//!
//! # A claim is tested on both sides of its assumptions
//! Each target declares its claims along with the faults that should break them. If a test with those faults
//! passes, the checker or the faults are too weak, and `ordalia-detection claims` reports unknown rather than valid.

mod markdown;
mod testing;

use std::path::Path;

use anyhow::Context;
pub use markdown::markdown;
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::{count, many};
use ordalia_node::Claim;
use ordalia_store::plan::{Engine, TestPlan};
use ordalia_store::record::{ConfinedPath, read_json, write_json};
use serde::{Deserialize, Serialize};
pub use testing::campaign;

use crate::Catalog;
use crate::Error;
use crate::catalog::TargetEntry;

/// A target's claim and its test results, if any.
#[derive(Clone, Debug)]
pub struct TargetClaim {
    /// The target that makes the claim.
    pub target: TargetEntry,
    /// The guarantee, with the options under which it holds.
    pub claim: Claim,
    /// The results of testing the claim, or `None` if it was not tested.
    pub tested: Option<ClaimTestResults>,
}

/// The results for one claim: an element of `claims.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimTestResults {
    /// The target with the options of the claim.
    pub target: String,
    /// The claim in words.
    pub claim: String,
    /// The result of the sweep within the target's assumptions.
    pub within: Outcome,
    /// The result of the sweep beyond the assumptions, which ends at the first violation. `None` if there was no such sweep.
    pub beyond: Option<Outcome>,
}

/// What a sweep showed about a claim.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// The number of seeds that were run, starting at 0.
    pub seeds: u64,
    /// The number of inconclusive seeds.
    pub unknown: u64,
    /// The first test that violated the claim, if any did.
    pub violation: Option<ClaimCounterexample>,
}

/// A test that violates a claim.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimCounterexample {
    /// The seed of the test.
    pub seed: u64,
    /// The command that reproduces the test.
    pub command: String,
    /// The checker's description of the violation.
    pub reason: String,
}

fn file(results: &Path) -> ConfinedPath {
    ConfinedPath::new(results).join("claims.json")
}

/// Loads all claims in the catalog, with their stored results.
///
/// # Errors
/// Fails if the results file is corrupt.
pub fn read(catalog: &Catalog, results: &Path) -> Result<Vec<TargetClaim>, Error> {
    let file = file(results);
    let stored: Vec<ClaimTestResults> =
        if file.exists() { read_json(&file, "a list of tested claims")? } else { Vec::new() };
    let row = |target: &TargetEntry, claim: &Claim| {
        let row = TargetClaim { target: *target, claim: *claim, tested: None };
        let tested =
            stored.iter().find(|tested| tested.target == row.name() && tested.claim == claim.about).cloned();
        TargetClaim { tested, ..row }
    };
    Ok(catalog
        .targets()
        .iter()
        .flat_map(|target| target.claims.iter().map(|claim| row(target, claim)))
        .collect())
}

/// Writes the results of the rows to `claims.json` in the directory `results`.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn write(rows: &[TargetClaim], results: &Path) -> Result<(), Error> {
    std::fs::create_dir_all(results).with_context(|| results.display().to_string())?;
    let tested: Vec<&ClaimTestResults> = rows.iter().filter_map(|row| row.tested.as_ref()).collect();
    Ok(write_json(&file(results), &tested)?)
}

impl TargetClaim {
    /// Returns the target name followed by the claim's options.
    pub fn name(&self) -> String {
        format!("{} {}", self.target.info.name, self.claim.options).trim_end().to_owned()
    }

    /// The simulated tests of the claim with these options.
    fn plan(&self, options: &str) -> Result<TestPlan, Error> {
        let plan = TestPlan {
            engine: Some(Engine::Sim),
            workload: self.claim.workload.map(str::to_owned),
            ..TestPlan::default()
        };
        plan.with_target(&format!("{} {options}", self.target.info.name)).map_err(Error::usage_from)
    }

    /// Describes the claim's assumptions.
    pub fn assumes(&self) -> String {
        let options = self.plan(self.claim.options).unwrap_or_default().options;
        (self.target.topology.fault_model)(&options).assumes.to_string()
    }

    /// Returns invalid if the claim was violated within its assumptions, and unknown if any seed was
    /// inconclusive or the claim never failed beyond them.
    pub fn verdict(&self) -> Verdict {
        let Some(ClaimTestResults { within, beyond, .. }) = &self.tested else { return Verdict::Unknown };
        let has_power = beyond.as_ref().is_none_or(|beyond| beyond.violation.is_some());
        match within {
            Outcome { violation: Some(_), .. } => Verdict::Invalid,
            Outcome { unknown: 0, .. } if has_power => Verdict::Valid,
            _ => Verdict::Unknown,
        }
    }

    /// Summarizes the result within the assumptions.
    pub fn within(&self) -> String {
        match self.tested.as_ref().map(|tested| &tested.within) {
            None => "not tested".to_owned(),
            Some(Outcome { violation: Some(example), .. }) => format!("VIOLATED by seed {}", example.seed),
            Some(Outcome { seeds, unknown: 0, .. }) => format!("holds for {}", many(*seeds, "seed")),
            Some(Outcome { seeds, unknown, .. }) => {
                format!(
                    "holds for {}, {} unknown",
                    many(seeds.saturating_sub(*unknown), "seed"),
                    count(*unknown)
                )
            }
        }
    }

    /// Summarizes the result beyond the assumptions.
    pub fn beyond(&self) -> String {
        let Some(about) = self.claim.beyond.map(|beyond| beyond.about) else {
            return "no fault is known to break it".to_owned();
        };
        match self.tested.as_ref().and_then(|tested| tested.beyond.as_ref()) {
            None => format!("not tested with {about}"),
            Some(Outcome { violation: Some(example), .. }) => {
                format!("fails with {about} (seed {})", example.seed)
            }
            Some(Outcome { seeds, .. }) => format!("NO FAILURE in {} with {about}", many(*seeds, "seed")),
        }
    }
}
