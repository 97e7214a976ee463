//! The directory of a run: paths of its files, and functions to read and write them.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use ordalia_history::verdict::{LINEARIZATION, MINIMAL};
use ordalia_history::{Event, jsonl};
use ordalia_node::NodeId;
use serde::Serialize;

use super::error::RecordError;
use crate::format::RUN;
use crate::record::compress::plain_or_compressed;
use crate::record::latest::{followed, link_latest};
use crate::record::{ConfinedPath, DirectoryLock, read_bytes};

/// The directory of one run.
#[derive(Clone, Debug)]
pub struct RunDirectory {
    pub(crate) root: PathBuf,
    pub(crate) lock: Option<Arc<DirectoryLock>>,
    /// The version of the [format](RUN) in which the run was stored.
    pub(crate) version: u32,
}

impl RunDirectory {
    /// Creates `results/TARGET.WORKLOAD/STAMP-SEED/` and points the `results/latest` link at it. If the name
    /// is already taken (two runs started in the same second with the same seed), a number is appended. The
    /// directory stays locked until this value and its clones are dropped.
    ///
    /// # Errors
    /// Fails if the directory cannot be created.
    pub fn create(results: &Path, test: &str, stamp: &str, seed: u64) -> Result<Self, RecordError> {
        let name = create_directory(&ConfinedPath::new(results).join(test), &format!("{stamp}-{seed}"))?;
        let inside = Path::new(test).join(name);
        let root = results.join(&inside);
        let lock = Some(Arc::new(DirectoryLock::new(&root)?));
        link_latest(results, &inside)?;
        Ok(Self { root, lock, version: RUN.current })
    }

    /// Refers to a directory that another process has [created](Self::create) for this one, and keeps locked.
    pub fn adopt(root: &Path) -> Self {
        Self {
            root: root.to_owned(),
            lock: Some(Arc::new(DirectoryLock::HELD_BY_PARENT)),
            version: RUN.current,
        }
    }

    /// Writes `run.json` for a run started by the current user. With the `seal` feature, also seals the file.
    ///
    /// # Errors
    /// Fails if `run.json` cannot be written.
    pub fn write_info(&self, info: &super::RunInfo) -> Result<(), RecordError> {
        write_json(&self.run_json(), info)?;
        #[cfg(feature = "seal")]
        self.seal_as_own();
        Ok(())
    }

    /// Opens the directory of a stored run for reading. Writers must hold its lock: see [`RunDirectory::locked`].
    ///
    /// # Errors
    /// Fails if the directory holds no run, if its settings or its history are not regular files, or if a newer version
    /// of Ordalia stored it.
    pub fn open(root: &Path) -> Result<Self, RecordError> {
        let mut directory = Self { root: followed(root), lock: None, version: RUN.current };
        // A newer run may have other files, so its version is checked first. Damaged settings are left to their reader.
        let settings = directory.run_json();
        if let Ok(text) = read_bytes(&settings) {
            directory.version = RUN.version(settings.path(), &text)?;
        }
        for file in [settings, directory.history()] {
            if !file.exists() {
                return Err(RecordError::NoRun { path: root.to_owned() });
            }
            file.open().map_err(RecordError::at(&file))?;
        }
        Ok(directory)
    }

    /// Returns the directory's path, for use in messages and commands.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Returns the root of the run's files. The JSON readers migrate any file below it to the current format.
    pub fn files(&self) -> ConfinedPath {
        ConfinedPath::run(&self.root, self.version)
    }

    /// Resolves a path relative to the run directory.
    pub fn file(&self, name: impl AsRef<Path>) -> ConfinedPath {
        self.files().join(name)
    }

    /// Returns the path to `run.json`.
    pub fn run_json(&self) -> ConfinedPath {
        self.file("run.json")
    }

    /// Returns the path to `schedule.json`.
    pub fn schedule(&self) -> ConfinedPath {
        self.file("schedule.json")
    }

    /// Returns the path to `history.jsonl`, or to `history.jsonl.zst` if the run was compressed.
    pub fn history(&self) -> ConfinedPath {
        plain_or_compressed(self.file("history.jsonl"))
    }

    /// Returns the path to `faults.jsonl`.
    pub fn faults(&self) -> ConfinedPath {
        self.file("faults.jsonl")
    }

    /// Returns the path to `status.jsonl`.
    pub fn status(&self) -> ConfinedPath {
        self.file("status.jsonl")
    }

    /// Returns the path to `links.json`.
    pub fn links(&self) -> ConfinedPath {
        self.file("links.json")
    }

    /// Returns the path to `disks.json`, which exists only for systems that count their fsync calls.
    pub fn disks(&self) -> ConfinedPath {
        self.file("disks.json")
    }

    /// Returns the path to `node-events.json`, which records when the load started and whether node events
    /// were merged into the history.
    pub fn node_events_json(&self) -> ConfinedPath {
        self.file("node-events.json")
    }

    /// Returns the path to `nodes/nI/events.jsonl`, which holds a node's events in a real run, one
    /// [`NodeEventLine`](ordalia_node::wire::NodeEventLine) per line.
    pub fn node_events(&self, node: NodeId) -> ConfinedPath {
        self.node(node).join("events.jsonl")
    }

    /// Returns the path to `verdict.json`.
    pub fn verdict(&self) -> ConfinedPath {
        self.file("verdict.json")
    }

    /// Returns the path to `linearization.json`, which holds visualization data and exists only if the
    /// history is not linearizable.
    pub fn linearization(&self) -> ConfinedPath {
        self.file(LINEARIZATION)
    }

    /// Returns the path to `sim.json`, which holds everything needed to replay a simulated run exactly. Real
    /// runs have no such file.
    pub fn simulation(&self) -> ConfinedPath {
        self.file("sim.json")
    }

    /// Returns the path to `trace.jsonl` or `trace.jsonl.zst`, which holds a simulated run's events.
    pub fn trace(&self) -> ConfinedPath {
        plain_or_compressed(self.file("trace.jsonl"))
    }

    /// Returns the path to `minimal.jsonl`, a minimal failing history. The file is absent if the history is
    /// linearizable.
    pub fn minimal(&self) -> ConfinedPath {
        self.file(MINIMAL)
    }

    /// Returns the path to `nodes/nI`.
    pub fn node(&self, node: NodeId) -> ConfinedPath {
        self.file("nodes").join(node.to_string())
    }

    /// Returns the path to `report/`.
    pub fn report(&self) -> ConfinedPath {
        self.file("report")
    }
}

/// Creates a directory in `parent`, and `parent` too if it is missing. If the name is taken, a number is added. Returns the
/// name that was used.
///
/// # Errors
/// Fails if the directory cannot be created.
#[expect(
    clippy::disallowed_methods,
    reason = "the parent was just checked, and an existing entry is an error"
)]
pub fn create_directory(parent: &ConfinedPath, name: &str) -> Result<String, RecordError> {
    parent.create_dir_all().map_err(RecordError::at(parent))?;
    let mut free = name.to_owned();
    let mut number = 2;
    loop {
        match fs::create_dir(parent.join(&free)) {
            Ok(()) => return Ok(free),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => free = format!("{name}.{number}"),
            Err(source) => return Err(RecordError::at(&parent.join(free))(source)),
        }
        number += 1;
    }
}

/// Returns the sorted names of `parent`'s subdirectories, excluding links. The list is empty if `parent` is
/// missing.
///
/// # Errors
/// Fails if the directory cannot be read.
pub fn directories(parent: &ConfinedPath) -> Result<Vec<String>, RecordError> {
    let entries = parent.entries().map_err(RecordError::at(parent))?;
    Ok(entries.into_iter().filter_map(|(name, is_directory)| is_directory.then_some(name)).collect())
}

/// Resolves a stored directory name relative to the results directory. The directory need not exist.
///
/// # Errors
/// Fails if the path escapes the results directory, either directly or through a link. Stored names are
/// untrusted because files may be corrupt.
pub fn inside(results: &Path, name: &str) -> Result<PathBuf, RecordError> {
    let path = results.join(name);
    let is_named_inside = Path::new(name).components().all(|part| matches!(part, Component::Normal(_)));
    // The nearest directory that exists shows where links lead.
    let existing = path.ancestors().find_map(|path| fs::canonicalize(path).ok());
    let is_inside =
        existing.zip(fs::canonicalize(results).ok()).is_none_or(|(inner, outer)| inner.starts_with(outer));
    match is_named_inside && is_inside {
        true => Ok(path),
        false => Err(RecordError::Outside { results: results.to_owned(), name: name.to_owned() }),
    }
}

/// Writes a value as indented JSON, atomically.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn write_json(path: &ConfinedPath, value: &impl Serialize) -> Result<(), RecordError> {
    write_whole(path, |writer| {
        // One write for any length. In the deterministic engine, a longer schedule would otherwise change all later times.
        let mut text = serde_json::to_vec_pretty(value)?;
        text.push(b'\n');
        writer.write_all(&text)
    })
}

/// Atomically writes a history, one event per line.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn write_history(path: &ConfinedPath, events: &[Event]) -> Result<(), RecordError> {
    write_whole(path, |writer| events.iter().try_for_each(|event| jsonl::write_event(writer, event)))
}

/// Writes a file under a temporary name, syncs it, and renames it.
///
/// # Errors
/// Fails if the file cannot be written, or if `write` fails.
pub fn write_whole(
    path: &ConfinedPath,
    write: impl FnOnce(&mut BufWriter<&File>) -> io::Result<()>,
) -> Result<(), RecordError> {
    let written = path.replace(|file| {
        let mut writer = BufWriter::new(file);
        write(&mut writer)?;
        writer.flush()?;
        file.sync_all()
    });
    written.map_err(RecordError::at(path))
}

/// Atomically writes one JSON value per line.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn write_json_lines<T: Serialize>(
    path: &ConfinedPath,
    values: impl IntoIterator<Item = T>,
) -> Result<(), RecordError> {
    let written = path.replace(|file| {
        let mut writer = BufWriter::new(file);
        for value in values {
            serde_json::to_writer(&mut writer, &value)?;
            writer.write_all(b"\n")?;
        }
        writer.flush()
    });
    written.map_err(RecordError::at(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_with_the_same_time_and_seed_get_different_directories() {
        let results = tempfile::tempdir().unwrap();
        let first = RunDirectory::create(results.path(), "t.w", "20260102T030405", 7).unwrap();
        let second = RunDirectory::create(results.path(), "t.w", "20260102T030405", 7).unwrap();
        assert_ne!(first.root(), second.root());
        let latest = fs::canonicalize(results.path().join("latest")).unwrap();
        assert_eq!(latest, fs::canonicalize(second.root()).unwrap());
        assert!(matches!(RunDirectory::open(first.root()), Err(RecordError::NoRun { .. })));
    }

    #[test]
    fn what_a_file_names_is_inside_of_the_results() {
        let directory = tempfile::tempdir().unwrap();
        let results = directory.path().join("results");
        fs::create_dir_all(results.join("t.w/20260102T030405Z-7")).unwrap();
        fs::create_dir(directory.path().join("victim")).unwrap();
        std::os::unix::fs::symlink("../victim", results.join("link")).unwrap();
        let run = "t.w/20260102T030405Z-7";
        assert_eq!(inside(&results, run).unwrap(), results.join(run));
        assert!(inside(&results, "t.w/removed").is_ok());
        for outside in ["../victim", "t.w/../../victim", "/etc", "link", "link/x", "."] {
            assert!(matches!(inside(&results, outside), Err(RecordError::Outside { .. })), "{outside}");
        }
    }
}
