//! Stores a simulated run in a folder, like a real one.

use std::path::Path;

use ordalia_checker::{Budget, TestVerdict};
use ordalia_sim::Watch;
use ordalia_store::plan::Command;
use ordalia_store::record::{RunFolder, judge_folder};

use super::SimTest;
use crate::Catalog;
use crate::exit::Failure;

/// A simulated run that was stored.
pub struct Kept {
    /// Its folder.
    pub folder: RunFolder,
    /// Its verdict.
    pub verdict: TestVerdict,
    /// The number of operations that clients invoked.
    pub operations: u64,
}

/// Runs, stores and checks a test. `on_folder` is called with the folder as soon as it exists.
///
/// # Errors
/// The run cannot be stored.
pub fn keep(
    catalog: &Catalog,
    test: &SimTest,
    results: &Path,
    budget: &Budget,
    on_folder: &dyn Fn(&Path),
) -> Result<Kept, Failure> {
    let mut run = test.run(Watch { status: true, trace: true, ..Watch::default() });
    let name = format!("{}.{}.sim", test.settings.target.name, test.workload_name());
    let folder = RunFolder::create(results, &name, &ordalia_runner::time_stamp(), test.settings.seed)?;
    on_folder(folder.root());
    env!("CARGO_PKG_VERSION").clone_into(&mut run.info.version);
    run.info.binary = ordalia_runner::binary_checksum();
    run.info.command = test.command.clone().unwrap_or_else(|| repeat_command(catalog, folder.root()));
    run.info.started = ordalia_runner::time_text();
    run.info.faults = vec!["schedule".to_owned()];
    run.info.set_budget(budget);
    run.store(&test.settings.schedule, &folder)?;
    test.write(folder.simulation().path())?;
    let verdict =
        judge_folder(&folder, &test.workload().checkers_for(&test.settings.target.options), budget)?;
    Ok(Kept { folder, verdict, operations: run.effort.operations })
}

/// The command that repeats a stored simulated run exactly.
pub fn repeat_command(catalog: &Catalog, folder: &Path) -> String {
    let mut command = Command::new([catalog.program(), "sim"]);
    command.flag("--repeat", folder.display());
    command.to_string()
}
