//! Tells whether the program under test has changed since a run.

use ordalia_store::plan::TestPlan;
use ordalia_store::record::{Fingerprint, RunDirectory, StaleReason, read_json, write_json};
use serde::Serialize;

use crate::Error;
use crate::catalog::RunnableTarget;

/// The file of the fingerprint. Only invalid runs have one, because it takes time to read a large program.
const FILE: &str = "program.json";

/// How the program under test has changed since a stored run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case", tag = "status", content = "reason")]
#[non_exhaustive]
pub enum ProgramChange {
    /// The target file, and the programs and files that it names, are the same.
    Unchanged,
    /// These inputs differ, as in `server.py has changed`.
    Changed(String),
    /// The programs cannot be compared, for this reason.
    Unknown(String),
}

impl ProgramChange {
    /// Compares the program of an invalid run with the one that `plan` would start now.
    pub(crate) fn since(run: &RunDirectory, target: &RunnableTarget, plan: &TestPlan) -> Self {
        let Ok(stored) = read_json::<Fingerprint>(&run.file(FILE), "a fingerprint") else {
            return Self::Unknown("the run does not record its program".to_owned());
        };
        match fingerprint(target, plan).check(&stored) {
            Ok(()) => Self::Unchanged,
            Err(StaleReason::OtherBuild) => {
                Self::Changed("the binary that contains the nodes has changed".to_owned())
            }
            Err(changed @ StaleReason::Changed(_)) => Self::Changed(changed.to_string()),
            Err(other) => Self::Unknown(other.to_string()),
        }
    }
}

impl std::fmt::Display for ProgramChange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Unchanged => f.write_str("the program is unchanged"),
            Self::Changed(text) | Self::Unknown(text) => f.write_str(text),
        }
    }
}

/// Stores the version of the program of an invalid run.
pub(crate) fn record_program(
    run: &RunDirectory,
    target: &RunnableTarget,
    plan: &TestPlan,
) -> Result<(), Error> {
    Ok(write_json(&run.file(FILE), &fingerprint(target, plan))?)
}

/// The version of the program alone. Ordalia's own build counts only if the nodes are part of it.
fn fingerprint(target: &RunnableTarget, plan: &TestPlan) -> Fingerprint {
    let mut fingerprint = Fingerprint::default();
    match (target, &plan.executable) {
        (RunnableTarget::System(system), _) => system.add_to_fingerprint(plan, &mut fingerprint),
        (RunnableTarget::Mixed(_, mixed), _) => fingerprint.mark_unverifiable(mixed.system),
        // A stored run cannot name an executable, so its reruns use this one.
        (RunnableTarget::Own(_), Some(_)) => fingerprint.mark_unverifiable("the executable of the nodes"),
        (RunnableTarget::Own(_), None) => fingerprint = Fingerprint::current_build(),
    }
    fingerprint
}
