//! Stored results keep opening.
//!
//! Each archive in `tests/stored` holds one result of each kind, as one build stored it. They are archives so that a rename
//! throughout the repository cannot change them. `harness/tools/checks/store-fixture` creates one.

mod commands;
mod names;
mod tracer;
mod whole;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use ordalia_campaign::gate::BASELINE;
use ordalia_store::format::{Format, RUN};
use tempfile::TempDir;

const STORED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stored");

/// An unpacked archive: a `results` directory, and baselines with their campaign files.
struct Fixture(TempDir);

/// Unpacks all fixtures, oldest first.
fn fixtures() -> Vec<Fixture> {
    let mut archives = files_below(Path::new(STORED));
    archives.retain(|file| file.extension().is_some_and(|extension| extension == "gz"));
    assert!(!archives.is_empty());
    archives.iter().map(|archive| Fixture::unpack(archive)).collect()
}

/// Lists the regular files below a directory, in order.
fn files_below(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).unwrap().map(Result::unwrap) {
        let kind = entry.file_type().unwrap();
        if kind.is_dir() {
            files.extend(files_below(&entry.path()));
        } else if kind.is_file() {
            files.push(entry.path());
        }
    }
    files.sort();
    files
}

impl Fixture {
    fn unpack(archive: &Path) -> Self {
        let directory = tempfile::tempdir().unwrap();
        assert!(
            Command::new("tar").arg("-xzf").arg(archive).current_dir(&directory).status().unwrap().success()
        );
        Self(directory)
    }

    fn root(&self) -> &Path {
        self.0.path()
    }

    /// Returns the files that hold the version of a format.
    fn files_of(&self, format: &Format) -> Vec<PathBuf> {
        let mut files = files_below(self.root());
        if format.name == BASELINE.name {
            files.retain(|file| file.parent() == Some(self.root()) && *file == file.with_extension("json"));
        } else {
            files.retain(|file| file.ends_with(format.file));
        }
        assert!(!files.is_empty(), "the fixture has no {}", format.name);
        files
    }

    fn runs(&self) -> Vec<PathBuf> {
        self.files_of(&RUN).iter().map(|file| file.parent().unwrap().to_owned()).collect()
    }

    fn contents(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        files_below(self.root()).into_iter().map(|file| (file.clone(), fs::read(file).unwrap())).collect()
    }
}
