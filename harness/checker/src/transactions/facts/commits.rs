//! The order of versions that commit timestamps give, as with Elle's `:transaction-order`.
//!
//! Timestamps order only the writers of one key. They say nothing about the order of other transactions, nor about what a
//! transaction has read. Writers with equal timestamps or without one stay unordered.

use ordalia_history::verdict::text::many;

use super::Facts;
use crate::transactions::Id;
use crate::transactions::groups::Groups;
use crate::transactions::history::Timestamp;

/// The maximum number of a key's writers that share a timestamp. Each has an edge to every writer with the
/// next timestamp.
const MAX_TIES: usize = 32;

impl Facts<'_> {
    /// The commit timestamp of the writer of a version, if it orders the version.
    pub fn timestamp(&self, version: Id) -> Option<Timestamp> {
        let timestamp = self.history.commit(self.installer(version)?)?;
        let key = self.history.key_of(version);
        (self.history.is_judged(key) && !self.is_disordered[key as usize]).then_some(timestamp)
    }

    /// Whether the timestamps put one version of a key before another.
    pub fn is_stamped_before(&self, earlier: Id, later: Id) -> bool {
        self.history.key_of(earlier) == self.history.key_of(later)
            && self
                .timestamp(earlier)
                .zip(self.timestamp(later))
                .is_some_and(|(earlier, later)| earlier < later)
    }

    pub(super) fn sort_by_timestamp(&mut self) {
        if self.history.commits.is_empty() {
            return;
        }
        let stamped = |(_, (key, version))| Some((key, self.timestamp(version)?, version));
        let mut commits: Vec<_> = self.writes.pairs().filter_map(stamped).collect();
        // Versions with one timestamp stay in the order of their writers.
        commits.sort_by_key(|(key, timestamp, _)| (*key, *timestamp));
        let mut ties = Groups::new();
        for tie in commits.chunk_by(|left, right| (left.0, left.1) == (right.0, right.1)) {
            for (.., version) in tie {
                ties.push(*version);
            }
            ties.close();
        }
        self.ties = ties;
    }

    /// The versions of a key with one timestamp, and those with the next one.
    pub fn successions(&self) -> impl Iterator<Item = [&[Id]; 2]> {
        let tie = |at| &self.ties.get(at)[..self.ties.get(at).len().min(MAX_TIES)];
        self.neighbours().map(move |at| [tie(at - 1), tie(at)])
    }

    /// The ties that follow another one of their key.
    fn neighbours(&self) -> impl Iterator<Item = Id> {
        let key = |at| self.history.key_of(self.ties.get(at)[0]);
        (1..self.ties.count()).filter(move |at| key(at - 1) == key(*at))
    }

    /// Why the timestamps are not used in full, if too many are equal.
    pub fn coarse_timestamps(&self) -> Option<String> {
        let mut ties = self.neighbours().flat_map(|at| [at - 1, at]).map(|at| self.ties.get(at));
        let tie = ties.find(|tie| tie.len() > MAX_TIES)?;
        Some(format!(
            "{} of key {} have the same commit timestamp, but at most {MAX_TIES} are supported; use \
             higher-resolution timestamps",
            many(tie.len(), "writer"),
            self.history.key_name(self.history.key_of(tie[0]))
        ))
    }
}
