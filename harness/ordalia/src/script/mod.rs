//! Fault scripts as files. A script is a list of steps in TOML:
//!
//! ```toml
//! [[step]]
//! after = "5s"
//! fault = "partition:leader"
//! until = "new-leader"
//!
//! [[step]]
//! fault = "kill:cache"
//! for = "2s"
//! ```
//!
//! The `ordalia_nemesis` crate compiles the steps into a schedule.

mod read;
#[cfg(test)]
mod tests;
mod write;

use std::path::Path;

use ordalia_nemesis::{Schedule, ScriptStep};
use ordalia_node::NodeId;
use ordalia_store::plan::{Seeds, TestPlan};
use ordalia_store::record::{RecordError, RunDirectory, read_fault_records, read_json};
pub use read::ScriptError;

use crate::Error;
use crate::run::{info_of, plan_in};

/// The settings of faults that have the name of a key of a step, each with its key in a script.
const RENAMED_SETTINGS: [(&str, &str); 2] = [("after", "after-effects"), ("fault", "disk-fault")];

/// The script's file name in a run directory.
pub const FILE: &str = "faults.toml";

/// A parsed fault script.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Script {
    /// The cluster size that the script was written for, if specified.
    pub nodes: Option<u16>,
    /// The leader that the steps assume. See [`Schedule::leader`](ordalia_nemesis::Schedule::leader).
    pub leader: Option<NodeId>,
    /// The steps, in order.
    pub steps: Vec<ScriptStep>,
}

impl Script {
    /// Returns true if a `--schedule` file is a script rather than a JSON schedule.
    pub fn is_script(path: &Path) -> bool {
        path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml"))
    }
}

/// Writes the faults of a stored run to a script in its directory. Returns the script, and the plan of the test with it.
/// `None` if the run has no faults.
///
/// # Errors
/// Fails if the run cannot be read, or the script cannot be written.
pub fn store(run: &RunDirectory) -> Result<Option<(Script, TestPlan)>, Error> {
    let info = info_of(run)?;
    let schedule: Schedule = read_json(&run.schedule(), "a fault schedule")?;
    if schedule.faults.is_empty() {
        return Ok(None);
    }
    let script = Script::from_schedule(&schedule, &info.groups, &read_fault_records(&run.faults())?);
    let file = run.file(FILE);
    file.write(script.to_string()).map_err(RecordError::at(&file))?;

    // A script ends a real load by itself. Only a simulated or a deterministic test depends on its seed.
    let mut plan = TestPlan { schedule: Some(file.path().to_owned()), ..plan_in(run, &info) };
    if !info.simulated {
        plan = TestPlan {
            time_limit: None,
            seeds: if plan.is_deterministic() { plan.seeds.clone() } else { Seeds::default() },
            check_time: None,
            check_memory: None,
            ..plan
        };
    }
    Ok(Some((script, plan)))
}
