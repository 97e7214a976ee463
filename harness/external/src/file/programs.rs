//! The `[workload]`, `[model]` and `[checkers.NAME]` tables.

use std::collections::BTreeSet;
use std::path::Path;

use ordalia_store::record::{Program, Programs};
use serde::Deserialize;

use super::{TargetFile, Words};
use crate::template::Values;

#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct WorkloadSpec {
    pub command: Words,
    /// The names of operations that are not required to succeed in every run.
    #[serde(default)]
    pub rare: BTreeSet<String>,
}

/// A model or a checker.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct JudgeSpec {
    pub command: Words,
}

impl TargetFile {
    /// Returns the programs with option values substituted. They run in the target file's directory.
    pub fn programs(&self, values: &Values, directory: &Path) -> Programs {
        let program =
            |command: &Words| Program { words: command.render(values), directory: directory.to_owned() };
        Programs {
            workload: self.workload.as_ref().map(|workload| program(&workload.command)),
            rare: self.workload.as_ref().map(|workload| workload.rare.clone()).unwrap_or_default(),
            model: self.model.as_ref().map(|model| program(&model.command)),
            checkers: self
                .checkers
                .iter()
                .map(|(name, checker)| (name.clone(), program(&checker.command)))
                .collect(),
        }
    }
}
