//! `ordalia results rm`: removes runs, campaigns and comparisons.

use std::io::Write;
use std::path::{Path, PathBuf};

use ordalia::Error;
use ordalia::results::{StoredRun, references, remove, repair_links, resolve, results_directory};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::bytes;
use ordalia_store::record::DirectoryLock;

use crate::args::RmArgs;
use crate::exit::Outcome;
use crate::streams::stdout;

/// A directory to remove.
struct RemovalTarget {
    directory: String,
    verdict: Option<Verdict>,
    command: Option<String>,
}

/// Removes all given directories, or none if one of the names is wrong or one of the directories is still under way.
pub fn rm(results: &Path, args: &RmArgs) -> Outcome {
    let results = &results_directory(results)?;
    let mut removals = Vec::new();
    for name in &args.runs {
        let found = find(results, name)?;
        if removals.iter().all(|other: &RemovalTarget| other.directory != found.directory) {
            removals.push(found);
        }
    }
    for removal in &removals {
        DirectoryLock::new(&results.join(&removal.directory)).map(drop)?;
    }
    let references = references(results)?;
    let mut out = stdout();
    for removal in removals {
        let freed = remove(results, &removal.directory, removal.verdict, removal.command, "named")?;
        writeln!(out, "removed {} ({})", removal.directory, bytes(freed))?;
        if let Some(by) = references.get(&removal.directory).filter(|by| results.join(by).exists()) {
            writeln!(out, "  it was used by {by}")?;
        }
    }
    repair_links(results)?;
    Ok(None)
}

fn find(results: &Path, name: &Path) -> Result<RemovalTarget, Error> {
    let root = resolve(results, name)?;
    let refused = || {
        let expected = "expected a run, campaign or comparison directory";
        Error::usage(format!("{}: {expected} in {}", name.display(), results.display()))
    };
    let inside: PathBuf = root.strip_prefix(results).map_err(|_| refused())?.to_owned();
    let parts: Vec<&str> = inside.iter().filter_map(|part| part.to_str()).collect();
    match parts[..] {
        ["campaigns", _, _] if root.join("plan.json").is_file() => {}
        ["comparisons", _] => {}
        ["campaigns" | "comparisons" | "baselines", ..] => return Err(refused()),
        // A run that was killed immediately has no settings yet, but can be removed too.
        [test, directory] if test.contains('.') && directory.contains('-') => {
            let run = StoredRun::at(results, test, directory);
            let command = run.info().map(|info| info.command);
            return Ok(RemovalTarget { directory: run.name.clone(), verdict: run.verdict(), command });
        }
        _ => return Err(refused()),
    }
    Ok(RemovalTarget { directory: inside.display().to_string(), verdict: None, command: None })
}
