//! Finds the history in a directory of Jepsen's store.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use crate::Error;
use crate::check::Check;

/// The files with the operations of a test, the most complete one first. The log is the only one if the test has crashed.
const HISTORIES: [&str; 3] = ["history.edn", "history.txt", LOG];

/// The log of a test, which begins with its settings.
pub(super) const LOG: &str = "jepsen.log";

/// The files in which Jepsen stores a whole test. Only a JVM with the classes of that test can read them.
const BINARY: [&str; 2] = ["test.jepsen", "test.fressian"];

const COMPRESSED: [&str; 3] = ["", ".gz", ".zst"];

/// Whether a file has one of Jepsen's names for a history.
pub(super) fn is_history(file: &Path) -> bool {
    let name = file.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    HISTORIES.iter().filter_map(|history| name.strip_prefix(history)).any(|rest| COMPRESSED.contains(&rest))
}

/// The file of that name in a directory, plain or compressed, unless it is empty.
pub(super) fn find(directory: &Path, name: &str) -> Option<PathBuf> {
    let mut files = COMPRESSED.iter().map(|ending| directory.join(format!("{name}{ending}")));
    files.find(|file| file.metadata().is_ok_and(|meta| meta.is_file() && meta.len() > 0))
}

/// The history of a test's directory, or of the latest test in a store. Any other path is returned as it is.
///
/// # Errors
/// Fails if the path is a link to a test that is missing, or if a test has no history that can be read.
pub fn history_file(check: &Check) -> Result<PathBuf, Error> {
    let path = check.file.as_path();
    let latest = path.join("latest");
    let is_store = latest.is_symlink() && !HISTORIES.iter().any(|name| find(path, name).is_some());
    let directory = if is_store { &latest } else { path };
    if let Ok(target) = directory.read_link()
        && !directory.exists()
    {
        let link = directory.display();
        let target = target.display();
        return Err(Error::usage(format!("{link} is a link to {target}, which does not exist")));
    }
    if ["history.jsonl", "run.json"].iter().any(|ours| directory.join(ours).exists()) {
        return Ok(path.to_owned());
    }
    let file = HISTORIES.iter().find_map(|name| find(directory, name));
    let is_partial = file.as_deref().is_some_and(lacks_final_polls);
    let file = if is_partial { find(directory, "history.txt").or(file) } else { file };
    // A test without operations has an empty history.
    let empty = || HISTORIES.iter().map(|name| directory.join(name)).find(|file| file.is_file());
    if let Some(file) = file.or_else(empty) {
        check.note(&format!("reading {}", file.display()));
        return Ok(file);
    }
    refuse_binary(directory)?;
    Ok(path.to_owned())
}

/// Whether a history ends with polls that are ok and have no result. Maelstrom's `history.edn` does, and its
/// `history.txt` has the results. A file that cannot be read is left to the reader, which says why.
fn lacks_final_polls(file: &Path) -> bool {
    const END_BYTES: u64 = 1 << 16;
    let read_end = || -> std::io::Result<Vec<u8>> {
        let mut file = File::open(file)?;
        let mut bytes = Vec::new();
        let start = file.metadata()?.len().saturating_sub(END_BYTES);
        file.seek(SeekFrom::Start(start))?;
        file.read_to_end(&mut bytes)?;
        Ok(bytes)
    };
    let is_bare = |line: &str| line.contains(":type :ok") && line.contains(":value [[:poll]]");
    String::from_utf8_lossy(&read_end().unwrap_or_default()).lines().any(is_bare)
}

fn refuse_binary(path: &Path) -> Result<(), Error> {
    let Some(name) = BINARY.iter().find(|name| path.ends_with(name) || path.join(name).is_file()) else {
        return Ok(());
    };
    Err(Error::usage(format!(
        "{}: expected history.edn, history.txt or jepsen.log, found only {name}, which only Jepsen can \
         read; in the test's `lein repl`, load it with jepsen.store/test and pass it to \
         jepsen.store/write-history!",
        path.display()
    )))
}
