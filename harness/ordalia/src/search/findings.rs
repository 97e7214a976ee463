//! Lets a search continue past its findings: the accepted ones, and the groups of the others.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ordalia_campaign::gate::{BASELINE, Baseline, KnownFinding};
use ordalia_campaign::{CheckerVerdict, Diagnosis};
use serde::Serialize;

use super::SearchTestResult;
use crate::Error;

/// The cell in which a search stores the findings that the user accepts.
const CELL: &str = "search";

/// What a search does about violations.
#[derive(Clone, Debug, Default, Serialize)]
pub struct FindingPolicy {
    /// Whether the search continues after a violation that is not accepted.
    pub keeps_going: bool,
    /// The violations that do not count.
    accepted: Vec<KnownFinding>,
}

impl FindingPolicy {
    /// Accepts the known findings of all cells of a baseline.
    ///
    /// # Errors
    /// Fails as wrong usage if the file is no baseline.
    pub fn accept_from(&mut self, baseline: &Path) -> Result<(), Error> {
        let baseline = Baseline::read(baseline).map_err(Error::usage_from)?;
        self.accepted.extend(baseline.known().map(|(_, known)| known.clone()));
        Ok(())
    }

    /// Whether any violation of a guarantee ends the search. A test then need not continue after one.
    pub(super) fn stops_at_any(&self) -> bool {
        !self.keeps_going && self.accepted.is_empty()
    }

    /// Whether the violation of a checker is accepted.
    pub(super) fn accepts(&self, violation: &CheckerVerdict) -> bool {
        self.accepted.iter().any(|known| known.covers(violation))
    }

    /// If the main finding of a violation is accepted, names the violation after a kind that is not.
    pub(super) fn name_new_kind(&self, violation: &mut CheckerVerdict) {
        let is_accepted = |kind: &String| {
            self.accepts(&CheckerVerdict { kinds: [kind.clone()].into(), ..violation.clone() })
        };
        let Some(main) = violation.diagnosis.as_ref().filter(|main| is_accepted(&main.kind)) else { return };
        let Some(kind) = violation.kinds.iter().find(|kind| !is_accepted(kind)).cloned() else { return };
        violation.why =
            format!("the run has a {kind} finding besides this accepted {}: {}", main.kind, violation.why);
        violation.diagnosis = Some(Box::new(Diagnosis { kind, fault: None }));
    }
}

/// The tests of a search in which one checker reported one kind of violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct FindingGroup {
    /// The violation in the first of these tests, with the kinds of all of them.
    pub violation: CheckerVerdict,
    /// The seeds of the tests.
    pub seeds: Vec<u64>,
    /// The time from the start of the search to the end of the first of these tests, in milliseconds.
    pub after_ms: u64,
    /// The first run that was kept.
    pub run: Option<PathBuf>,
}

impl FindingGroup {
    /// Groups the violations that `of` selects from each test, in the order of their first occurrence.
    pub(super) fn all(
        tests: &[SearchTestResult],
        of: fn(&SearchTestResult) -> &[CheckerVerdict],
    ) -> Vec<Self> {
        let mut groups: Vec<Self> = Vec::new();
        for tested in tests {
            for violation in of(tested) {
                let position = groups.iter().position(|group| group.violation.title() == violation.title());
                let Some(group) = position.map(|position| &mut groups[position]) else {
                    groups.push(Self {
                        violation: violation.clone(),
                        seeds: vec![tested.seed],
                        after_ms: tested.after_ms,
                        run: tested.run.clone(),
                    });
                    continue;
                };
                group.violation.kinds.extend(violation.kinds.iter().cloned());
                group.seeds.push(tested.seed);
            }
        }
        groups
    }
}

/// A baseline to which a search adds its findings.
pub struct AcceptedFindings {
    path: PathBuf,
    baseline: Baseline,
    reason: String,
}

impl AcceptedFindings {
    /// Reads a baseline, or starts a new one if the file does not exist.
    ///
    /// # Errors
    /// Fails as wrong usage if the reason is empty, or if the file is not the baseline of a search.
    pub fn open(path: &Path, reason: &str) -> Result<Self, Error> {
        if reason.trim().is_empty() {
            return Err(Error::usage("--accept: expected a reason, such as the number of a ticket"));
        }
        let mut baseline = Baseline { version: BASELINE.current, ..Baseline::default() };
        if path.exists() {
            baseline = Baseline::read(path).map_err(Error::usage_from)?;
        }
        if !baseline.campaign.is_empty() {
            let path = path.display();
            return Err(Error::usage(format!(
                "{path} is the baseline of a gate; change it with `gate --update --accept`"
            )));
        }
        Ok(Self { path: path.to_owned(), baseline, reason: reason.to_owned() })
    }

    /// Adds the findings of a search, and writes the file.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn store(mut self, groups: &[FindingGroup]) -> Result<(), Error> {
        let known = &mut self.baseline.cells.entry(CELL.to_owned()).or_default().known;
        for FindingGroup { violation, .. } in groups {
            // The tests of a search all differ, so it has no frequencies or sizes that a later one could be compared with.
            known.push(KnownFinding {
                checker: violation.checker.clone(),
                reason: self.reason.clone(),
                kinds: violation.kinds.iter().map(|kind| (kind.clone(), BTreeMap::new())).collect(),
                ..KnownFinding::default()
            });
        }
        self.baseline.write(&self.path).map_err(Error::harness)
    }
}
