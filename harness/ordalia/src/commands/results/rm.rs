//! `ordalia results rm`: removes runs, campaigns and comparisons.

use std::io::Write;
use std::path::{Path, PathBuf};

use ordalia_checker::Verdict;
use ordalia_history::verdict::text::bytes;
use ordalia_store::record::FolderLock;

use crate::args::RmArgs;
use crate::exit::{Failure, Outcome};
use crate::store::{StoredRun, references, remove, repair_links, resolve, results_folder};
use crate::streams::stdout;

/// A folder to remove.
struct Named {
    folder: String,
    verdict: Option<Verdict>,
    command: Option<String>,
}

/// Removes all given folders, or none if one of the names is wrong or one of the folders is still under way.
pub fn rm(results: &Path, args: &RmArgs) -> Outcome {
    let results = &results_folder(results)?;
    let mut all = Vec::new();
    for name in &args.runs {
        let found = find(results, name)?;
        if all.iter().all(|other: &Named| other.folder != found.folder) {
            all.push(found);
        }
    }
    all.iter().try_for_each(|one| FolderLock::new(&results.join(&one.folder)).map(drop))?;
    let references = references(results)?;
    let mut out = stdout();
    for one in all {
        let freed = remove(results, &one.folder, one.verdict, one.command, "named")?;
        writeln!(out, "removed {} ({})", one.folder, bytes(freed))?;
        if let Some(by) = references.get(&one.folder).filter(|by| results.join(by).exists()) {
            writeln!(out, "  it was used by {by}")?;
        }
    }
    repair_links(results)?;
    Ok(None)
}

fn find(results: &Path, name: &Path) -> Result<Named, Failure> {
    let root = resolve(results, name)?;
    let refused = || {
        let expected = "expected the folder of a run, a campaign or a comparison";
        Failure::usage(format!("{}: {expected} in {}", name.display(), results.display()))
    };
    let inside: PathBuf = root.strip_prefix(results).map_err(|_| refused())?.to_owned();
    let parts: Vec<&str> = inside.iter().filter_map(|part| part.to_str()).collect();
    match parts[..] {
        ["campaigns", _, _] if root.join("plan.json").is_file() => {}
        ["comparisons", _] => {}
        ["campaigns" | "comparisons" | "baselines", ..] => return Err(refused()),
        // A run that was killed immediately has no settings yet, but can be removed too.
        [test, folder] if test.contains('.') && folder.contains('-') => {
            let run = StoredRun::at(results, test, folder);
            let command = run.info().map(|info| info.command);
            return Ok(Named { folder: run.name.clone(), verdict: run.verdict(), command });
        }
        _ => return Err(refused()),
    }
    Ok(Named { folder: inside.display().to_string(), verdict: None, command: None })
}
