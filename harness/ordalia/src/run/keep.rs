//! Stores a simulated run in a directory, like a real one.

use std::path::Path;

use ordalia_checker::Budget;
use ordalia_judge::{RunVerdict, judge_directory};
use ordalia_store::plan::Command;
use ordalia_store::record::RunDirectory;

use super::SimTest;
use crate::Catalog;
use crate::Error;

/// A simulated run that was stored.
pub struct StoredSimRun {
    /// The directory with the files of the run.
    pub directory: RunDirectory,
    /// The judgements of all checkers.
    pub verdict: RunVerdict,
    /// The number of operations that clients invoked.
    pub operations: u64,
}

/// Runs, stores and checks a test. `on_directory` is called with the directory as soon as it exists.
///
/// # Errors
/// Fails if the run cannot be stored.
pub fn keep(
    catalog: &Catalog,
    test: &SimTest,
    results: &Path,
    budget: &Budget,
    on_directory: &dyn Fn(&Path),
) -> Result<StoredSimRun, Error> {
    let name = format!("{}.{}.sim", test.settings.plan.target, test.workload_name());
    let (mut run, directory) = test.run_into(|| {
        RunDirectory::create(results, &name, &ordalia_store::record::time_stamp(), test.settings.seed)
            .inspect(|directory| on_directory(directory.root()))
    })?;

    // Complete the record with the build, the command and the start time, and write the files of the run.
    env!("CARGO_PKG_VERSION").clone_into(&mut run.info.version);
    run.info.binary = ordalia_store::record::binary_checksum();
    run.info.command = test.command.clone().unwrap_or_else(|| repeat_command(catalog, directory.root()));
    run.info.started = ordalia_store::record::time_text();
    run.info.set_budget(budget);
    run.store_rest(&test.settings.schedule, &directory)?;
    if !run.output.is_empty() {
        std::fs::write(directory.file("output.log").path(), &run.output)?;
    }
    test.write(directory.simulation().path())?;
    run.trace = Vec::new();

    // Judge the stored files, as for a run with real processes.
    let criteria = test.workload().criteria(test.settings.plan.claim.as_deref(), &test.settings.plan.options);
    let verdict = judge_directory(&directory, &criteria, budget)?;
    if let Some(gap) = &run.trace_gap {
        test.trace_violation(&verdict, gap, run.load_start_ns, &directory)?;
    }
    Ok(StoredSimRun { directory, verdict, operations: run.effort.operations })
}

/// Returns the command that replays a stored simulated run exactly.
pub fn repeat_command(catalog: &Catalog, directory: &Path) -> String {
    let mut command = Command::new([catalog.program(), "sim"]);
    command.flag("--replay", directory.display());
    command.to_string()
}
