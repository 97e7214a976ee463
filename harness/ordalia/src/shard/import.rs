//! Copies the stored runs of shards to a directory of results.

use std::path::Path;

use anyhow::{Context, bail};
use ordalia_campaign::shard::{Attempt, MergedResults, RunFiles, checksum};
use ordalia_campaign::{Record, Row};
use ordalia_store::plan::Command;
use ordalia_store::record::{
    ConfinedPath, DirectoryLock, RecordError, RunDirectory, create_directory, link_latest, read_bytes,
    write_json,
};

use crate::run::info_of;
use crate::{Catalog, Error};

/// Copies the stored runs that `is_wanted` accepts to `results`, and passes each copy to `adapt`. Any other row loses its
/// directory, but keeps its verdict. Returns a message for each run that could not be copied.
pub(crate) fn import_runs<X, T: Record>(
    merged: &mut MergedResults<X, T>,
    results: &Path,
    mut is_wanted: impl FnMut(&Row) -> bool,
    adapt: impl Fn(&RunDirectory) -> Result<(), Error>,
) -> Vec<String> {
    let mut failures = Vec::new();
    for (attempt, test) in &mut merged.tests {
        let row = test.row_mut();
        let Some(run) = row.directory.take().filter(|_| is_wanted(row)) else { continue };
        let copy = || {
            let directory = import(&merged.attempts[*attempt], &run, results)?;
            adapt(&RunDirectory::open(&results.join(&directory))?).map(|()| directory)
        };
        match copy() {
            Ok(directory) => row.directory = Some(directory),
            Err(failure) => failures
                .push(format!("cannot copy the run for seed {} ({}): {failure:#}", row.seed, row.verdict)),
        }
    }
    failures
}

/// Copies a run of an attempt, and returns its directory relative to `results`. That has another name than `run` if two shards
/// have used the same one. A run that an earlier merge has copied is not copied again.
fn import<X>(attempt: &Attempt<X>, run: &str, results: &Path) -> anyhow::Result<String> {
    let files = attempt.header.runs.get(run).with_context(|| format!("its shard did not upload {run}"))?;
    let is_name = |part: &str| !part.is_empty() && !part.starts_with('.') && !part.contains('/');
    let (test, name) = run
        .split_once('/')
        .filter(|(test, name)| is_name(test) && test.contains('.') && is_name(name))
        .with_context(|| format!("expected a run such as TARGET.WORKLOAD/STAMP-SEED, found {run:?}"))?;
    let parent = ConfinedPath::new(results).join(test);
    if is_copy(&parent.join(name), files) {
        return Ok(run.to_owned());
    }
    // All files are checked before the first is written, so that no part of a run is left.
    let contents = files.iter().map(|(file, expected)| download(attempt, run, file, expected));
    let contents = contents.collect::<anyhow::Result<Vec<_>>>()?;
    let name = create_directory(&parent, name)?;
    let root = parent.join(&name);
    let _lock = DirectoryLock::new(root.path())?;
    for (file, content) in files.keys().zip(contents) {
        let directory = root.join(file.rsplit_once('/').map_or("", |(above, _)| above));
        let path = root.join(file);
        directory.create_dir_all().and_then(|()| path.write(content)).map_err(RecordError::at(&path))?;
    }
    let copied = format!("{test}/{name}");
    link_latest(results, Path::new(&copied))?;
    Ok(copied)
}

fn download<X>(attempt: &Attempt<X>, run: &str, file: &str, expected: &str) -> anyhow::Result<Vec<u8>> {
    let key = attempt.header.run_key(run, file);
    let content = attempt.set.get(&key)?;
    match checksum(&content) {
        found if found == expected => Ok(content),
        found => bail!("{}: expected the checksum {expected}, found {found}", attempt.set.address_of(&key)),
    }
}

/// Whether a directory has these files. `run.json` may differ, because of [`replace_command`].
fn is_copy(root: &ConfinedPath, files: &RunFiles) -> bool {
    let is_equal = |(file, expected): (&String, &String)| {
        read_bytes(&root.join(file))
            .is_ok_and(|content| file == "run.json" || checksum(&content) == *expected)
    };
    files.contains_key("verdict.json") && files.iter().all(is_equal)
}

/// Lets a copied run be repeated from its new directory. This is for runs whose command names a file of their worker.
pub(crate) fn replace_command(catalog: &Catalog, run: &RunDirectory) -> Result<(), Error> {
    let run = run.locked()?;
    let mut info = info_of(&run)?;
    let mut command = Command::new([catalog.program(), if info.simulated { "sim" } else { "run" }]);
    command.flag("--replay", run.root().display());
    info.command = command.to_string();
    // The run was made elsewhere, so it gets no seal.
    Ok(write_json(&run.run_json(), &info)?)
}
