//! What is to be checked, and how.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use ordalia_checker::Budget;
use ordalia_checker::transactions::Level;
use ordalia_history::{ImportOptions, Value};

use super::observer::{NoopCheckObserver, ProgressObserver};
use crate::Error;

/// The memory that a history may take, in bytes. A larger [`Check::check_memory`] raises it.
pub(super) const DEFAULT_HISTORY_BYTES: u64 = 4 << 30;

/// The settings for checking a history file. Each field corresponds to the `ordalia check` flag of the same
/// name.
#[derive(Clone, Debug)]
pub struct Check {
    /// A plain or compressed history, a run directory, or a Jepsen or Maelstrom test directory.
    pub file: PathBuf,
    /// Checker names or program paths. If empty, the checker is inferred from the operations.
    pub checkers: Vec<String>,
    /// A model name or program path. If `None`, the model is inferred from the operations.
    pub model: Option<String>,
    /// The initial value of each object: JSON, `nil`, `empty`, `any`, or `x=0 y=0`.
    pub initial: Option<String>,
    /// The expected total of a bank's balances.
    pub total: Option<i64>,
    /// True if bank balances may be negative.
    pub negative_balances: bool,
    /// The keys to check. If empty, all keys are checked.
    pub keys: Vec<String>,
    /// The algorithm for linearizability. The default is `auto`.
    pub algorithm: Option<String>,
    /// The name of an isolation level. The default is `strict-serializable`.
    pub level_name: Option<String>,
    /// The time limit per checker.
    pub check_time: Option<Duration>,
    /// The memory limit per checker, in bytes.
    pub check_memory: Option<u64>,
    /// Where to write a page that shows the violation.
    pub html: Option<PathBuf>,
    /// Where to write a certificate of the verdict.
    pub certificate: Option<PathBuf>,
    /// Where to write a minimal history that still fails.
    pub minimal: Option<PathBuf>,
    /// How the file is read.
    pub import: ImportOptions,
    /// Receives notes and progress. The default ignores them.
    pub observer: Arc<dyn ProgressObserver>,
    /// The level to check, as soon as it is known from its name or from the directory of the test.
    pub(super) level: Option<Level>,
}

impl Check {
    /// Creates a check for a file, with the command line's defaults.
    pub fn new(file: impl Into<PathBuf>) -> Self {
        Self {
            file: file.into(),
            checkers: Vec::new(),
            model: None,
            initial: None,
            total: None,
            negative_balances: false,
            keys: Vec::new(),
            algorithm: None,
            level_name: None,
            check_time: None,
            check_memory: None,
            html: None,
            certificate: None,
            minimal: None,
            import: ImportOptions { fold_case: true, ..ImportOptions::default() },
            observer: Arc::new(NoopCheckObserver),
            level: None,
        }
    }

    /// Returns the name of the linearizability algorithm.
    pub fn algorithm(&self) -> &str {
        self.algorithm.as_deref().unwrap_or("auto")
    }

    pub(super) fn note(&self, text: &str) {
        self.observer.note(text);
    }

    /// The limits of each checker.
    pub(super) fn budget(&self) -> Budget {
        let default = Budget::default();
        Budget {
            time: self.check_time.unwrap_or(default.time),
            memory_bytes: self.check_memory.unwrap_or(default.memory_bytes),
        }
    }

    /// The memory that the history may take, in bytes.
    pub(super) fn max_history_bytes(&self) -> u64 {
        let default = self.budget().memory_bytes.max(DEFAULT_HISTORY_BYTES);
        self.import.max_bytes.unwrap_or(default)
    }

    /// The settings of the reader, with the limit of memory.
    pub(super) fn reader(&self) -> ImportOptions {
        ImportOptions { max_bytes: Some(self.max_history_bytes()), ..self.import.clone() }
    }

    /// The given initial value, as the operations have it after `--nil`.
    pub(super) fn initial_value(&self) -> Result<Option<Value>, Error> {
        let Some(text) = &self.initial else {
            return Ok(None);
        };
        let mut value = ordalia_checker::initial_value(text)
            .map_err(|error| Error::usage(format!("--initial: {error}")))?;
        if let Some(word) = &self.import.nil {
            ordalia_history::replace_by_nil("write", &mut value, word);
        }
        Ok(Some(value))
    }
}
