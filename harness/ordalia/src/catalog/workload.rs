//! A workload as an entry of the catalog.

use std::fmt;

use ordalia_checker::CheckerInfo;
use ordalia_generator::{Workload, WorkloadInfo, WorkloadSettings};

/// Creates a workload for the settings of one test.
pub type MakeWorkload = Box<dyn Fn(&WorkloadSettings) -> Box<dyn Workload> + Send + Sync>;

/// A workload of a catalog. Unlike a [`WorkloadInfo`], it can be made at run time, such as from a file.
pub struct WorkloadEntry {
    /// The name of the workload on the command line.
    pub name: String,
    /// What the workload tests, in one line.
    pub about: String,
    /// Creates the workload.
    pub make: MakeWorkload,
    /// The types of request that a target must support.
    pub requires: Vec<String>,
    /// The checkers that the workload adds to those that `ordalia check` finds by name.
    pub checkers: &'static [CheckerInfo],
}

impl From<WorkloadInfo> for WorkloadEntry {
    fn from(WorkloadInfo { name, about, make, requires, checkers }: WorkloadInfo) -> Self {
        let requires = requires.iter().map(ToString::to_string).collect();
        Self { name: name.into(), about: about.into(), make: Box::new(make), requires, checkers }
    }
}

impl fmt::Debug for WorkloadEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}
