//! The committed entries, as observed on the nodes.

use ordalia_node::NodeId;

/// The term of each committed entry, and the node on which it was first observed as committed.
#[derive(Debug, Default)]
pub(super) struct CommittedEntries {
    /// Each committed entry's term, starting with index 1. A term is 0 if the entry was compacted before any check
    /// observed it as committed.
    terms: Vec<u64>,
    /// The observations, in index order. Each covers the entries up to the start of the next one.
    observations: Vec<CommitObservation>,
    /// Whether some committed entry was never observed in any log. This happens when a sole voter appends, commits
    /// and compacts an entry in one step.
    pub has_unobserved: bool,
}

/// Records which node was first observed to have committed the entries starting at index `from`.
#[derive(Clone, Copy, Debug)]
pub(super) struct CommitObservation {
    from: u64,
    pub by: NodeId,
    /// The node's term at the time. The entries were committed in this term or an earlier one.
    pub in_term: u64,
}

impl CommittedEntries {
    /// Returns the last index known to be committed.
    pub fn last(&self) -> u64 {
        self.terms.len() as u64
    }

    /// Returns a committed entry's term, if known.
    pub fn term(&self, index: u64) -> Option<u64> {
        let position = usize::try_from(index.checked_sub(1)?).ok()?;
        self.terms.get(position).copied().filter(|term| *term > 0)
    }

    /// Returns the node on which this index was first observed as committed.
    pub fn observation(&self, index: u64) -> Option<CommitObservation> {
        let after = self.observations.partition_point(|observation| observation.from <= index);
        self.observations.get(after.checked_sub(1)?).copied()
    }

    /// Records a newly committed entry. Any indices that were skipped are marked as unknown.
    pub fn add(&mut self, index: u64, term: u64, by: NodeId, in_term: u64) {
        if self.observations.last().is_none_or(|last| (last.by, last.in_term) != (by, in_term)) {
            self.observations.push(CommitObservation { from: self.last() + 1, by, in_term });
        }
        self.terms.resize(index.saturating_sub(1) as usize, 0);
        self.terms.push(term);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unobserved_entries_have_no_term() {
        let n1 = NodeId::new(1);
        let n2 = NodeId::new(2);
        let mut committed = CommittedEntries::default();
        for (index, term, by) in [(1, 1, n1), (2, 1, n1), (5, 3, n2)] {
            committed.add(index, term, by, 3);
        }
        let terms: Vec<_> = (0..7).map(|index| committed.term(index)).collect();
        assert_eq!(terms, [None, Some(1), Some(1), None, None, Some(3), None]);
        let by: Vec<_> =
            (0..6).map(|index| committed.observation(index).map(|observation| observation.by)).collect();
        assert_eq!(by, [None, Some(n1), Some(n1), Some(n2), Some(n2), Some(n2)]);
        assert_eq!(committed.last(), 5);
    }
}
