//! The generations of the storage files.

use std::collections::BTreeSet;

/// The name of a log.
pub(super) fn log_name(generation: u64) -> String {
    format!("log-{generation}")
}

/// The name of a snapshot.
pub(super) fn snapshot_name(generation: u64) -> String {
    format!("snapshot-{generation}")
}

/// The name of a snapshot while it is written.
pub(super) fn temporary_name(generation: u64) -> String {
    format!("snapshot-{generation}.tmp")
}

/// The generations of the existing files.
#[derive(Debug, Default)]
pub(super) struct Generations {
    logs: BTreeSet<u64>,
    snapshots: BTreeSet<u64>,
}

impl Generations {
    /// Parses the names of the files in a directory. Other names are ignored.
    pub(super) fn new(names: &[String]) -> Self {
        let numbers = |prefix: &str, form: fn(u64) -> String| {
            let number =
                |name: &String| name.strip_prefix(prefix)?.parse().ok().filter(|n| form(*n) == *name);
            names.iter().filter_map(number).collect()
        };
        Self { logs: numbers("log-", log_name), snapshots: numbers("snapshot-", snapshot_name) }
    }

    /// Whether there is no stored state.
    pub(super) fn is_empty(&self) -> bool {
        self.logs.is_empty() && self.snapshots.is_empty()
    }

    /// The current generation: the last one with a complete snapshot, or else the first.
    pub(super) fn committed(&self) -> u64 {
        self.snapshots.last().copied().unwrap_or(0)
    }

    /// Checks that the current log exists. The error is its name, and why it must exist.
    pub(super) fn check(&self) -> Result<(), (String, String)> {
        let generation = self.committed();
        if self.logs.contains(&generation) {
            return Ok(());
        }
        let because = match self.snapshots.last() {
            Some(generation) => format!("{} exists", snapshot_name(*generation)),
            None => "later logs exist, so this log or their snapshot is missing".to_owned(),
        };
        Err((log_name(generation), because))
    }

    /// The files of other generations, and incomplete snapshots.
    pub(super) fn left_over(&self, names: &[String]) -> Vec<String> {
        let other = |generation: &&u64| **generation != self.committed();
        let logs = self.logs.iter().filter(other).map(|generation| log_name(*generation));
        let snapshots = self.snapshots.iter().filter(other).map(|generation| snapshot_name(*generation));
        let temporary = names.iter().filter(|name| name.starts_with("snapshot-") && name.ends_with(".tmp"));
        logs.chain(snapshots).chain(temporary.cloned()).collect()
    }
}
