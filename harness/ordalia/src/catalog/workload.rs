//! A workload as an entry of the catalog.

use std::fmt;

use ordalia_checker::CheckerInfo;
use ordalia_generator::{Workload, WorkloadInfo, WorkloadSettings};
#[cfg(feature = "real")]
use {
    ordalia_external::programs::{OwnWorkload, judged_by},
    ordalia_store::record::Programs,
};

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

#[doc(hidden)]
impl WorkloadEntry {
    /// Creates the workload for a small cluster, to ask it for what does not depend on the settings, such as its claims.
    pub fn example(&self) -> Box<dyn Workload> {
        (self.make)(&WorkloadSettings { threads: 3, nodes: 3, ..WorkloadSettings::default() })
    }
}

#[cfg(feature = "real")]
#[doc(hidden)]
impl WorkloadEntry {
    /// The workload whose operations come from a program. Only [`with_programs`](Self::with_programs) knows which one.
    pub(super) fn own() -> Self {
        Self {
            name: Programs::WORKLOAD.to_owned(),
            about: "the operations of the program in [workload] of a target file".to_owned(),
            make: Box::new(|settings| Box::new(OwnWorkload::new(&Programs::default(), settings))),
            requires: vec![Programs::REQUEST.to_owned()],
            checkers: &[],
        }
    }

    /// Creates the workload for a target whose file names these programs. Its model and checkers judge every workload.
    pub fn with_programs(&self, programs: &Programs, settings: &WorkloadSettings) -> Box<dyn Workload> {
        let is_own = self.name == Programs::WORKLOAD;
        judged_by(
            if is_own { Box::new(OwnWorkload::new(programs, settings)) } else { (self.make)(settings) },
            programs,
        )
    }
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
