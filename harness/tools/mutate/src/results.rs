//! Stores results as one JSON line per mutant, so that an interrupted run can resume.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Serialize};

use crate::find::Mutant;

/// The failure that killed a mutant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// The arguments of the sweep.
    pub sweep: String,
    /// The failing seed, or `None` if the program crashed or hung.
    pub seed: Option<u64>,
    /// The checker or invariant; or `crash`, or `timeout`.
    pub by: String,
    /// The reason that the checker gave.
    pub why: String,
}

/// The result of a mutant.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "status", rename_all = "kebab-case")]
pub enum Outcome {
    /// A sweep found the mutant.
    Killed(Finding),
    /// No sweep found the mutant.
    Survived {
        /// The number of seeds per sweep.
        seeds: u64,
    },
    /// The mutant does not compile.
    Unviable,
}

#[derive(Serialize, Deserialize)]
struct Line {
    #[serde(flatten)]
    mutant: Mutant,
    #[serde(flatten)]
    outcome: Outcome,
    /// The duration of the mutant's sweeps, in seconds.
    seconds: f64,
}

/// Reads the results from a file, treating a missing file as empty. The last line for each mutant wins, and
/// truncated lines are skipped.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn read(path: &Path) -> io::Result<BTreeMap<Mutant, Outcome>> {
    let text = match fs::read_to_string(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(BTreeMap::new()),
        text => text?,
    };
    let lines = text.lines().filter_map(|line| serde_json::from_str::<Line>(line).ok());
    Ok(lines.map(|line| (line.mutant, line.outcome)).collect())
}

/// Adds results to a file.
#[derive(Debug)]
pub struct Writer(Mutex<File>);

impl Writer {
    /// Opens a file, or creates it.
    ///
    /// # Errors
    /// Fails if the file cannot be opened or written.
    pub fn open(path: &Path) -> io::Result<Self> {
        let mut file = File::options().create(true).append(true).open(path)?;
        // The last line may have been cut off.
        file.write_all(b"\n")?;
        Ok(Self(Mutex::new(file)))
    }

    /// Adds a result.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn add(&self, mutant: &Mutant, outcome: &Outcome, seconds: f64) -> io::Result<()> {
        let line = Line { mutant: mutant.clone(), outcome: outcome.clone(), seconds };
        let line = serde_json::to_string(&line)? + "\n";
        self.0.lock().unwrap_or_else(PoisonError::into_inner).write_all(line.as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_are_kept_and_a_line_that_was_cut_off_is_skipped() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("results.jsonl");
        assert!(read(&path).unwrap().is_empty());
        let mutant = |line| Mutant {
            file: "src/log.rs".to_owned(),
            line,
            column: 5,
            function: "append".to_owned(),
            expression: "a < b".to_owned(),
            replacement: "a <= b".to_owned(),
        };
        let finding =
            Finding { sweep: "store".to_owned(), seed: Some(7), by: "crash".to_owned(), why: String::new() };
        let writer = Writer::open(&path).unwrap();
        writer.add(&mutant(1), &Outcome::Survived { seeds: 10 }, 0.5).unwrap();
        writer.add(&mutant(1), &Outcome::Survived { seeds: 100 }, 5.0).unwrap();
        fs::write(&path, fs::read_to_string(&path).unwrap() + "{\"file\":\"src/l").unwrap();
        Writer::open(&path).unwrap().add(&mutant(2), &Outcome::Killed(finding.clone()), 0.1).unwrap();
        let expected = [(mutant(1), Outcome::Survived { seeds: 100 }), (mutant(2), Outcome::Killed(finding))];
        assert_eq!(read(&path).unwrap(), BTreeMap::from(expected));
    }
}
