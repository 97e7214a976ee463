//! Lists the planted bugs of a catalog, with the tests that can find them.

use ordalia_node::BugInfo;
use ordalia_store::plan::TestPlan;

use super::{TargetEntry, check_bugs};
use crate::{Catalog, Error};

/// A target with one planted bug.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct PlantedBug {
    target: TargetEntry,
    bug: BugInfo,
    /// The workload that the bug requires. If `None`, seeds cycle through the target's workloads.
    workload: Option<&'static str>,
}

impl PlantedBug {
    /// Returns a target's named bugs, or all of its bugs if `names` is empty. Covers all targets if `target`
    /// is `None`. A bug that several workloads can expose is listed once per workload.
    ///
    /// # Errors
    /// Fails if the target or one of the bugs does not exist, or if there are no bugs at all.
    pub fn all(catalog: &Catalog, target: Option<&str>, names: &[String]) -> Result<Vec<Self>, Error> {
        let targets = match target {
            Some(name) => vec![catalog.find_target(name)?],
            None => catalog.targets().to_vec(),
        };
        let mut planted = Vec::new();
        for target in targets {
            check_bugs(&target.info.into(), names)?;
            for &bug in target.info.bugs {
                if !names.is_empty() && !names.iter().any(|name| name == bug.name) {
                    continue;
                }
                let Some((_, workloads)) = target.shown_by.iter().find(|(name, _)| *name == bug.name) else {
                    planted.push(Self { target, bug, workload: None });
                    continue;
                };
                for &workload in *workloads {
                    planted.push(Self { target, bug, workload: Some(workload) });
                }
            }
        }
        if planted.is_empty() {
            let program = catalog.program();
            let without = target.unwrap_or(program);
            return Err(Error::usage(format!("{without} has no planted bugs; see `{program} list bugs`")));
        }
        Ok(planted)
    }

    /// Returns the test plan for this bug. A workload in `common` overrides the one that the bug requires.
    pub fn plan(&self, common: &TestPlan) -> TestPlan {
        let options = self.bug.with.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        TestPlan {
            target: self.target.info.name.to_owned(),
            bugs: vec![self.bug.name.to_owned()],
            options: options.collect(),
            workload: common.workload.clone().or(self.workload.map(str::to_owned)),
            ..common.clone()
        }
    }
}
