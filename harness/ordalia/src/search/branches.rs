//! The tests of a search that branch from earlier ones. Only the deterministic engine can return to a moment.

use std::path::Path as FilePath;
use std::time::Duration;

use ordalia_deterministic::Inputs;
use ordalia_explore::{Explorer, Observation, Path, Shares};
use ordalia_store::plan::Command;
use ordalia_store::record::{RunDirectory, TraceEvent, read_json_lines};
use serde::{Deserialize, Serialize};

use crate::Failure;
use crate::run::{RealTest, info_of};

const NANOS_PER_MS: u64 = 1_000_000;

/// All that an interrupted search needs to go on with its branches.
#[derive(Serialize, Deserialize)]
pub(super) struct BranchState {
    pub explorer: Explorer,
    /// The machine, and the files of all tests so far. With other files, a branch would not return to its moment.
    pub inputs: Option<Inputs>,
}

impl BranchState {
    pub fn new(first_seed: u64) -> Self {
        Self { explorer: Explorer::new(first_seed, Shares::REAL), inputs: None }
    }

    /// Adds the inputs of another test. The first checksum of each file stays.
    pub fn add_inputs(&mut self, inputs: &Inputs) {
        let known = self.inputs.get_or_insert_with(|| inputs.clone());
        for (path, checksum) in &inputs.files {
            known.files.entry(path.clone()).or_insert(*checksum);
        }
    }

    /// The first thing that has changed since the tests, such as `/usr/bin/server has changed`.
    pub fn first_change(&self) -> Option<String> {
        self.inputs.as_ref()?.changes().into_iter().next()
    }
}

/// One test of a search.
pub(super) struct Job {
    pub test: RealTest,
    pub path: Path,
    /// The time of its last point, in milliseconds.
    pub from_ms: u64,
}

/// What a run has shown.
#[derive(Default)]
pub(super) struct Watched {
    pub observation: Observation,
    /// The number of events in its trace.
    pub events: u64,
    pub virtual_time: Duration,
    pub inputs: Option<Inputs>,
}

/// Reads the behaviours of a test after its last point. `None` if the run has no trace, because it has ended before its load.
///
/// A fault that waits for a recovery probes the cluster, so to remove it changes the run long before the fault would begin. No
/// branch could return to a moment of such a run. Therefore only its effort counts.
pub(super) fn watch(run: &FilePath, job: &Job) -> Option<Watched> {
    let run = RunDirectory::open(run).ok()?;
    let info = info_of(&run).ok()?;
    let load_start_ns = info.determinism.as_ref()?.load_start_ns?;
    let load_ms = info.phases.first()?.end_ns / NANOS_PER_MS;
    let trace: Vec<TraceEvent> = read_json_lines(&run.trace(), "an event").ok()?;

    let schedule = &job.test.settings().schedule;
    let has_waits = schedule.tail_ms.is_some() || schedule.faults.iter().any(|timed| timed.wait.is_some());
    let mut observation = Observation::default();
    if !has_waits {
        observation = Observation::new(&trace, load_start_ns, job.from_ms..load_ms);
    }
    let virtual_time = Duration::from_nanos(info.phases.last()?.end_ns);
    let inputs = crate::deterministic::read_inputs(&run).ok();
    Some(Watched { observation, events: trace.len() as u64, virtual_time, inputs })
}

/// Gives the stored run of a branch the command that repeats it. The command of its root has other faults.
pub(super) fn name_command(run: &FilePath, program: &str) -> Result<(), Failure> {
    let run = RunDirectory::open(run)?;
    let mut info = info_of(&run)?;
    let mut command = Command::new([program, "run"]);
    command.flag("--repeat", run.root().display());
    info.command = command.to_string();
    Ok(run.write_info(&info)?)
}
