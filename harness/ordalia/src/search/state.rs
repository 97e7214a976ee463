//! The tests of a search so far. They are all of its state, so an interrupted search goes on from them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use ordalia_campaign::shard::checksum;
use ordalia_checker::Verdict;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{ConfinedPath, DirectoryLock, Journal, RecordError, read_json_lines};
use serde::{Deserialize, Serialize};

use crate::Failure;
use crate::results::SEARCHES;
use crate::shard::fingerprint;

/// How many of the last tests of a profile decide how often it is chosen.
const RECENT: usize = 3;

/// One test of a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tested {
    /// The seed from which its settings were drawn.
    pub seed: u64,
    /// The name of its profile.
    pub profile: String,
    /// The verdict. A test that could not be completed is unknown.
    pub verdict: Verdict,
    /// The checker and the reason, unless it is valid.
    pub why: Option<String>,
    /// Its directory. Only runs that are not valid are kept.
    pub run: Option<PathBuf>,
    /// The time from the start of the search to the end of the test, in milliseconds.
    pub after_ms: u64,
    /// The checksums of the kinds of log lines and changes of the cluster that no earlier test had.
    pub new: BTreeSet<u32>,
    /// For each kind of fault in its schedule, how many had an effect.
    pub effective: BTreeMap<String, u64>,
    /// For each trigger in its schedule, whether it fired.
    pub triggers: BTreeMap<String, bool>,
    /// Whether the states of all replicas were compared; `None` if the target gives none.
    pub has_compared_states: Option<bool>,
}

/// The tests so far, with their journal `searches/CHECKSUM/tests.jsonl`, which exists only while the search is unfinished.
pub(super) struct SearchState {
    journal: Journal<Tested>,
    _lock: DirectoryLock,
    pub tests: Vec<Tested>,
}

impl SearchState {
    /// Opens the journal of the search with this plan. With `fresh` it is emptied.
    pub(super) fn open(results: &Path, plan: &TestPlan, fresh: bool) -> Result<Self, Failure> {
        let name = checksum(&serde_json::to_vec(&(plan, fingerprint(plan)?))?);
        let directory = ConfinedPath::new(results).join(SEARCHES).join(name);
        std::fs::create_dir_all(results).map_err(RecordError::at(&directory))?;
        directory.create_dir_all().map_err(RecordError::at(&directory))?;
        let lock = DirectoryLock::new(directory.path())?;

        let path = directory.join("tests.jsonl");
        if fresh && path.exists() {
            path.remove().map_err(RecordError::at(&path))?;
        }
        let journal = Journal::open(&path)?;
        let tests = read_json_lines(&path, "a test of a search; --fresh begins anew")?;
        Ok(Self { journal, _lock: lock, tests })
    }

    pub(super) fn add(&mut self, tested: Tested) -> Result<(), Failure> {
        self.journal.add(&tested)?;
        self.tests.push(tested);
        Ok(())
    }

    /// Ends the search. `removed.jsonl` still has the command of each test whose run was not kept.
    pub(super) fn finish(&self) -> Result<(), Failure> {
        Ok(self.journal.remove()?)
    }
}

/// The probability with which a test of a profile is run when its turn comes: 1 while its tests find something new, and a
/// third when they no longer do. None is given up, because a bug need not leave a trace before it strikes.
pub(super) fn weight(tests: &[Tested], profile: &str) -> f64 {
    let recent = tests.iter().rev().filter(|tested| tested.profile == profile).take(RECENT);
    1.0 - 2.0 / 3.0 * recent.filter(|tested| tested.new.is_empty()).count() as f64 / RECENT as f64
}
