//! Tells what has changed since an invalid run: in the program under test, and in the test itself.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_store::plan::TestPlan;
use ordalia_store::record::{Fingerprint, RunDirectory, StaleReason, TestRules, read_json, write_json};
use serde::{Deserialize, Serialize};

use crate::Error;
use crate::catalog::RunnableTarget;

/// The file of the [`ProgramRecord`]. Only invalid runs have one.
const FILE: &str = "program.json";

/// How the program under test has changed since a stored run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case", tag = "status", content = "reason")]
#[non_exhaustive]
pub enum ProgramChange {
    /// The nodes are part of this executable, which is the same.
    Unchanged,
    /// These inputs differ, as in `server.py has changed`.
    Changed(String),
    /// The program may have changed, for this reason.
    Unknown(String),
}

impl std::fmt::Display for ProgramChange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Unchanged => f.write_str("the program is unchanged"),
            Self::Changed(text) | Self::Unknown(text) => f.write_str(text),
        }
    }
}

/// What an invalid run records about its program and its test.
#[derive(Serialize, Deserialize)]
pub(super) struct ProgramRecord {
    #[serde(flatten)]
    program: Fingerprint,
    /// The rules of the test. Absent in older runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rules: Option<TestRules>,
    /// The settings that the target supplies if a plan lacks them.
    #[serde(default)]
    defaults: BTreeMap<String, String>,
}

impl ProgramRecord {
    /// Reads the record of an invalid run, if it has one.
    pub fn read(run: &RunDirectory) -> Result<Option<Self>, Error> {
        let file = run.file(FILE);
        Ok(file.exists().then(|| read_json(&file, "a record of the program")).transpose()?)
    }

    /// Compares the recorded program with the one that `plan` would start now.
    pub fn program_change(&self, target: &RunnableTarget, plan: &TestPlan) -> ProgramChange {
        let now = fingerprint(target, plan);
        if now.is_complete() {
            return match now.check(&self.program) {
                Ok(()) => ProgramChange::Unchanged,
                Err(_) => ProgramChange::Changed("the binary that contains the nodes has changed".to_owned()),
            };
        }
        match now.modified_since(&self.program) {
            names if names.is_empty() => ProgramChange::Unknown(
                "no change is known, but libraries, modules and variables are not compared".to_owned(),
            ),
            names => ProgramChange::Changed(StaleReason::Changed(names).to_string()),
        }
    }

    /// Names the changes that may make a test of `plan` weaker than the recorded one.
    pub fn weakened(&self, target: &RunnableTarget, plan: &TestPlan) -> BTreeSet<String> {
        let Some(before) = &self.rules else {
            let modified = fingerprint(target, plan).modified_since(&self.program);
            return modified.into_iter().filter(|name| *name == plan.target).collect();
        };
        let mut weakened = target.test_rules(plan).weakened_since(before);
        for (setting, value) in target.with_defaults(plan.clone()).given() {
            if setting.get(plan).is_none() && self.defaults.get(setting.spec.name) != Some(&value) {
                weakened.insert(format!("defaults.{}", setting.spec.name));
            }
        }
        weakened
    }
}

/// Stores the version of the program and the test of an invalid run.
pub(crate) fn record_program(
    run: &RunDirectory,
    target: &RunnableTarget,
    plan: &TestPlan,
) -> Result<(), Error> {
    let defaults = target.with_defaults(TestPlan::default());
    let record = ProgramRecord {
        program: fingerprint(target, plan),
        rules: Some(target.test_rules(plan)),
        defaults: defaults.given().map(|(setting, value)| (setting.spec.name.to_owned(), value)).collect(),
    };
    Ok(write_json(&run.file(FILE), &record)?)
}

/// The version of the program alone. Ordalia's own build counts only if the nodes are part of it.
fn fingerprint(target: &RunnableTarget, plan: &TestPlan) -> Fingerprint {
    let mut fingerprint = Fingerprint::default();
    match (target, &plan.executable) {
        // A stored run cannot name an executable, so its reruns use this one.
        (RunnableTarget::Own(_), Some(_)) => fingerprint.mark_unverifiable("the executable of the nodes"),
        (RunnableTarget::Own(_), None) => fingerprint = Fingerprint::current_build(),
        _ => {}
    }
    target.add_to_fingerprint(plan, &mut fingerprint);
    fingerprint
}
