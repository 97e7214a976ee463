//! Detects whether a durable system ever compacts or rotates its files. If not, the run did not test that code.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use ordalia_nemesis::FaultKind;
use ordalia_node::NodeId;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::World;

/// The minimum interval between directory listings.
const PERIOD: Duration = Duration::from_millis(200);

/// After listing the directories, pause for at least this multiple of the time taken, to limit the overhead for large
/// directories.
const PAUSE_FACTOR: u32 = 50;

/// Smaller files are assumed to be lock files or metadata.
const MIN_DATA_BYTES: u64 = 256;

/// Each file's inode and length, keyed by path.
type Listing = BTreeMap<PathBuf, (u64, u64)>;

impl World<'_> {
    /// Returns whether a running node has removed, replaced or truncated a data file, or `None` if files are not
    /// watched.
    pub(crate) fn has_compacted(&self) -> Option<bool> {
        let is_durable = self.info.support.declared.contains(&FaultKind::PowerLoss);
        // Do not watch files in the deterministic engine, where the run must not depend on real inode numbers.
        (is_durable && self.info.site.is_here() && !self.is_guest)
            .then(|| self.has_seen_compaction.load(Relaxed))
    }

    /// Watches the data directories until the future is dropped.
    pub(crate) async fn watch_for_compaction(&self) -> Infallible {
        let mut earlier = BTreeMap::<NodeId, (i32, Listing)>::new();
        while self.has_compacted() == Some(false) {
            let begun = Instant::now();
            for (&node, launch) in &self.launches {
                let Some(pid) = self.placement.pid(node) else { continue };
                // Wait until a new process is ready, because files rewritten during recovery are not a compaction.
                let is_new = earlier.get(&node).is_none_or(|(earlier_pid, _)| *earlier_pid != pid);
                if is_new && self.is_ready(node).await.is_err() {
                    continue;
                }
                let directory = launch.data_directory.clone();
                let Ok(listing) = spawn_blocking(move || list(&directory)).await else { continue };
                // Both listings must come from the same running process. Faults modify a node's files while it is down,
                // and a snapshot taken during shutdown is not a compaction either.
                if let Some((earlier_pid, before)) = earlier.get(&node)
                    && *earlier_pid == pid
                    && self.placement.pid(node) == Some(pid)
                    && !self.holds.is_down(node)
                    && has_discarded_data(before, &listing)
                {
                    self.has_seen_compaction.store(true, Relaxed);
                }
                earlier.insert(node, (pid, listing));
            }
            sleep(crate::compressed::chore_interval(PERIOD).max(begun.elapsed() * PAUSE_FACTOR)).await;
        }
        std::future::pending().await
    }
}

/// Recursively lists the regular files in a directory, skipping any that are deleted concurrently.
fn list(root: &Path) -> Listing {
    let mut listing = Listing::new();
    let mut directories = vec![root.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            let Ok(metadata) = entry.metadata() else { continue };
            if metadata.is_dir() {
                directories.push(entry.path());
            } else if metadata.is_file() {
                listing.insert(entry.path(), (metadata.ino(), metadata.len()));
            }
        }
    }
    listing
}

/// Returns whether a data file was removed, replaced or at least halved between two listings. A smaller truncation may
/// just be the rollback of a failed write.
fn has_discarded_data(before: &Listing, after: &Listing) -> bool {
    before.iter().any(|(path, &(inode, length))| {
        let is_kept = after
            .get(path)
            .is_some_and(|&(new_inode, new_length)| new_inode == inode && new_length > length / 2);
        length >= MIN_DATA_BYTES && !is_kept
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(inode: u64, length: u64) -> Listing {
        [("log".into(), (inode, length))].into()
    }

    #[test]
    fn growing_file_is_not_a_compaction() {
        assert!(!has_discarded_data(&log(1, 1_000), &log(1, 2_000)));
    }

    #[test]
    fn detects_removed_replaced_and_truncated_files() {
        for after in [Listing::new(), log(2, 2_000), log(1, 0)] {
            assert!(has_discarded_data(&log(1, 1_000), &after), "{after:?}");
        }
    }

    #[test]
    fn small_truncation_is_not_a_compaction() {
        assert!(!has_discarded_data(&log(1, 1_000), &log(1, 900)));
    }

    #[test]
    fn removing_a_lock_file_is_not_a_compaction() {
        assert!(!has_discarded_data(&log(1, 5), &Listing::new()));
    }
}
