//! Describes what a power loss discarded, based on its fault records.

use std::path::Path;

use ordalia_history::verdict::text::{count, many, shorten};
use ordalia_nemesis::{FaultRecord, LostData};
use ordalia_node::NodeId;

/// The maximum number of files, and of directory entries, listed in a description.
const MAX_NAMED: usize = 2;
/// The maximum length of a path in a description, in characters.
const MAX_PATH: usize = 60;

/// The data that one node lost in a power loss.
#[derive(Clone, Debug)]
pub struct PowerLoss {
    /// The node that lost power.
    pub node: NodeId,
    pub(super) lost: LostData,
}

impl PowerLoss {
    /// Reads the losses of all nodes from the evidence in some records.
    pub fn all<'r>(records: impl IntoIterator<Item = &'r FaultRecord>) -> Vec<Self> {
        let losses = records.into_iter().flat_map(|record| record.evidence.data_losses());
        losses.map(|(node, lost)| Self { node, lost: lost.clone() }).collect()
    }

    /// Returns whether any directory changes were rolled back. Some file systems would have kept them.
    pub fn has_lost_entries(&self) -> bool {
        self.lost.names > 0
    }

    /// Describes the lost data and directory entries, and the missing sync for each. Empty if nothing was lost.
    pub fn describe(&self) -> Vec<String> {
        let LostData { names, largest, ranges, entries, torn, .. } = &self.lost;
        let mut files = Vec::from_iter(largest);
        files.sort_by_key(|(_, bytes)| std::cmp::Reverse(**bytes));

        let tears = if *torn > 0 { ", and the power loss tore writes" } else { "" };
        let mut clauses = Vec::new();
        for (path, bytes) in files.into_iter().take(MAX_NAMED) {
            let range = ranges
                .get(path)
                .map(|range| format!(" between offsets {} and {}", count(range.start), count(range.end)));
            let bytes = many(*bytes, "byte");
            let path = shorten(path, MAX_PATH);
            clauses.push(format!(
                "{bytes} of {path}{} (the file was not synced{tears})",
                range.unwrap_or_default()
            ));
        }
        for (path, change) in entries.iter().take(MAX_NAMED) {
            let directory = Path::new(path).parent().filter(|parent| !parent.as_os_str().is_empty());
            let directory = directory.map_or("the data directory".to_owned(), |parent| {
                format!("the directory {}", shorten(&parent.to_string_lossy(), MAX_PATH))
            });
            clauses.push(format!("the {change} of {} ({directory} was not synced)", shorten(path, MAX_PATH)));
        }
        if let more @ 1.. = names.saturating_sub(entries.len().min(MAX_NAMED) as u64) {
            clauses.push(format!("{} to directories", many(more, "more unsynced change")));
        }
        clauses
    }
}

/// Counts the writes torn by the power losses in these records.
pub(crate) fn torn_writes(records: &[FaultRecord]) -> u64 {
    PowerLoss::all(records).iter().map(|loss| loss.lost.torn).fold(0, u64::saturating_add)
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;
    use serde_json::{Value, json};

    use super::*;

    fn describe(lost: &Value) -> Vec<String> {
        PowerLoss { node: NodeId::new(1), lost: LostData::deserialize(lost).unwrap() }.describe()
    }

    #[test]
    fn lost_data_is_described_by_file_and_offsets() {
        let lost =
            json!({"bytes": 40, "largest": {"wal": 40}, "ranges": {"wal": {"start": 100, "end": 140}}});
        assert_eq!(
            describe(&lost),
            ["40 bytes of wal between offsets 100 and 140 (the file was not synced)"]
        );
    }

    #[test]
    fn torn_writes_are_mentioned() {
        let lost = json!({"bytes": 40, "largest": {"wal": 40}, "torn": 1});
        assert_eq!(
            describe(&lost),
            ["40 bytes of wal (the file was not synced, and the power loss tore writes)"]
        );
    }

    #[test]
    fn lost_file_is_described_with_its_unsynced_directory() {
        let lost = json!({"names": 1, "entries": {"kv/k1": "creation"}});
        assert_eq!(describe(&lost), ["the creation of kv/k1 (the directory kv was not synced)"]);
    }
}
