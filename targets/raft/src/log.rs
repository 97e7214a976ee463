//! The in-memory log, which holds the entries after the compaction point (the base).

use std::collections::VecDeque;
use std::sync::Arc;

use crate::Configuration;
use crate::message::Entry;

/// The entries that follow the *base*, which is the index and term of the last compacted entry. Indices start at 1,
/// so the base of an uncompacted log has index 0 and term 0. Terms never decrease along the log.
#[derive(Clone, Debug)]
pub struct Log<C> {
    base_index: u64,
    base_term: u64,
    entries: VecDeque<Arc<Entry<C>>>,
    /// The last compacted configuration, if any, followed by the configurations in `entries`.
    configurations: Vec<Configuration>,
}

impl<C> Log<C> {
    /// Creates an empty log.
    pub fn new(base_index: u64, base_term: u64) -> Self {
        Self { base_index, base_term, entries: VecDeque::new(), configurations: Vec::new() }
    }

    /// Returns the index just before the first entry still in the log.
    pub fn base_index(&self) -> u64 {
        self.base_index
    }

    /// Returns the term at the base index.
    pub fn base_term(&self) -> u64 {
        self.base_term
    }

    /// Returns the last entry's index, or the base index if the log is empty.
    pub fn last_index(&self) -> u64 {
        self.base_index + self.entries.len() as u64
    }

    /// Returns the last entry's term, or the base term if the log is empty.
    pub fn last_term(&self) -> u64 {
        self.entries.back().map_or(self.base_term, |entry| entry.term)
    }

    /// Returns the term at `index`, or `None` if it is before the base or past the end.
    pub fn term(&self, index: u64) -> Option<u64> {
        if index == self.base_index {
            return Some(self.base_term);
        }
        self.get(index).map(|entry| entry.term)
    }

    /// Returns the entry at `index`, if the log contains it.
    pub fn get(&self, index: u64) -> Option<&Arc<Entry<C>>> {
        let position = index.checked_sub(self.base_index)?.checked_sub(1)?;
        self.entries.get(usize::try_from(position).ok()?)
    }

    /// Returns the latest configuration, committed or not. `None` means that all nodes are members.
    pub fn configuration(&self) -> Option<&Configuration> {
        self.configurations.last()
    }

    /// Returns the latest configuration's index, or 0 if there is none.
    pub(crate) fn configuration_index(&self) -> u64 {
        self.configuration().map_or(0, |configuration| configuration.index)
    }

    /// Returns the configuration in effect at `index`, which must not precede the snapshot's last index.
    pub(crate) fn configuration_at(&self, index: u64) -> Option<&Configuration> {
        self.configurations.iter().rfind(|configuration| configuration.index <= index)
    }

    /// Replaces all configurations up to index `covered` with the one from the snapshot.
    pub(crate) fn restore_configuration(&mut self, covered: u64, configuration: Option<Configuration>) {
        self.configurations.retain(|later| later.index > covered);
        self.configurations.splice(..0, configuration);
    }

    /// Reverts to the initial configuration, in which all nodes are members. Only the `forget-members` bug uses
    /// this.
    pub(crate) fn forget_configurations(&mut self) {
        self.configurations.clear();
    }

    /// Appends an entry.
    pub fn push(&mut self, entry: Arc<Entry<C>>) {
        if let Some(configuration) = &entry.configuration {
            self.configurations.push(Configuration::clone(configuration));
        }
        self.entries.push_back(entry);
    }

    /// Removes the entry at `index` and all that follow it. Compacted entries are unaffected.
    pub fn truncate(&mut self, index: u64) {
        let keep = index.saturating_sub(self.base_index).saturating_sub(1);
        self.entries.truncate(usize::try_from(keep).unwrap_or(usize::MAX));
        let last = self.last_index();
        self.configurations.retain(|configuration| configuration.index <= last);
    }

    /// Returns up to `max_entries` entries starting at `from`, with a total size of at most `bytes`. The first
    /// entry is returned even if it exceeds `bytes`.
    pub fn slice(
        &self,
        from: u64,
        max_entries: usize,
        bytes: usize,
        weight: impl Fn(&Entry<C>) -> usize,
    ) -> Vec<Arc<Entry<C>>> {
        let mut room = bytes;
        let mut taken = Vec::new();
        for entry in self.after(from.saturating_sub(1)).take(max_entries) {
            let weight = weight(entry);
            if weight > room && !taken.is_empty() {
                break;
            }
            room = room.saturating_sub(weight);
            taken.push(Arc::clone(entry));
        }
        taken
    }

    /// Iterates over the entries after `index`.
    pub fn after(&self, index: u64) -> impl Iterator<Item = &Arc<Entry<C>>> {
        let skip = usize::try_from(index.saturating_sub(self.base_index)).unwrap_or(usize::MAX);
        self.entries.range(skip.min(self.entries.len())..)
    }

    /// Discards the entries up to and including `index`, which becomes the new base. Does nothing if `index` is not
    /// in the log.
    pub fn compact(&mut self, index: u64) {
        let Some(term) = self.term(index) else { return };
        let count = usize::try_from(index - self.base_index).unwrap_or(usize::MAX);
        self.entries.drain(..count.min(self.entries.len()));
        self.base_index = index;
        self.base_term = term;
        self.restore_configuration(index, self.configuration_at(index).cloned());
    }

    /// Returns the first index whose entry has the same term as the entry at `index`.
    pub fn first_of_term_at(&self, index: u64) -> u64 {
        let Some(term) = self.term(index) else { return index };
        let before = self.entries.partition_point(|entry| entry.term < term) as u64;
        (self.base_index + before + 1).min(index)
    }

    /// Returns the index of the last entry from `term`, if the log contains one.
    pub fn last_of_term(&self, term: u64) -> Option<u64> {
        let upto = self.entries.partition_point(|entry| entry.term <= term) as u64;
        let index = self.base_index + upto;
        (self.term(index) == Some(term)).then_some(index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(base: u64, base_term: u64, terms: &[u64]) -> Log<()> {
        let mut log = Log::new(base, base_term);
        for term in terms {
            log.push(Arc::new(Entry::noop(*term)));
        }
        log
    }

    #[test]
    fn indices_start_after_the_base() {
        let log = log(10, 2, &[2, 3, 3]);
        assert_eq!((log.last_index(), log.last_term()), (13, 3));
        let terms: Vec<_> = [0, 9, 10, 11, 12, 13, 14, u64::MAX].map(|index| log.term(index)).into();
        assert_eq!(terms, [None, None, Some(2), Some(2), Some(3), Some(3), None, None]);
    }

    #[test]
    fn first_and_last_index_of_a_term() {
        let log = log(10, 2, &[2, 3, 3, 5]);
        assert_eq!([12, 13].map(|index| log.first_of_term_at(index)), [12, 12]);
        assert_eq!(log.first_of_term_at(11), 11);
        assert_eq!(
            [1, 2, 3, 4, 5, 6].map(|t| log.last_of_term(t)),
            [None, Some(11), Some(13), None, Some(14), None]
        );
    }

    #[test]
    fn truncate_and_compact_keep_other_entries() {
        let mut log = log(0, 0, &[1, 1, 2, 3]);
        log.truncate(4);
        assert_eq!((log.last_index(), log.last_term()), (3, 2));
        log.compact(2);
        assert_eq!((log.base_index(), log.base_term(), log.last_index()), (2, 1, 3));
        log.compact(9);
        assert_eq!(log.base_index(), 2, "an index outside of the log changes nothing");
        log.truncate(1);
        assert_eq!(log.last_index(), 2);
    }

    #[test]
    fn configuration_reverts_on_truncation_and_survives_compaction() {
        let mut log = log(0, 0, &[1]);
        for index in 2..=4 {
            let configuration =
                Configuration { index, number: 1, voters: [ordalia_node::NodeId::new(1)].into() };
            log.push(Arc::new(Entry { configuration: Some(Box::new(configuration)), ..Entry::noop(1) }));
        }
        assert_eq!((log.configuration_index(), log.configuration_at(1)), (4, None));
        log.compact(3);
        assert_eq!((log.configuration_index(), log.configurations.len()), (4, 2));
        log.truncate(4);
        assert_eq!(log.configuration_index(), 3);
    }

    #[test]
    fn slices_are_limited_by_count_and_size() {
        let log = log(0, 0, &[1; 10]);
        assert_eq!(log.slice(3, 4, 100, |_| 1).len(), 4);
        assert_eq!(log.slice(3, 4, 25, |_| 10).len(), 2);
        assert_eq!(log.slice(3, 4, 5, |_| 10).len(), 1, "always at least one");
        assert_eq!(log.slice(11, 4, 5, |_| 10).len(), 0);
    }
}
