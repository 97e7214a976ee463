//! A doubly linked list of the invocations and completions of unplaced calls.

use crate::linearizable::Call;

/// The entry before the first and after the last.
pub(super) const ENDS: u32 = 0;

/// The events of completed calls, in order. Entry 0 connects the two ends of the list. A call is named by its
/// rank: its position among the completed calls in order of invocation.
///
/// Removed entries keep their links, so that the last removal can be undone.
#[derive(Debug)]
pub(super) struct Timeline {
    next: Vec<u32>,
    prev: Vec<u32>,
    /// The rank, and in the lowest bit whether the entry is the completion.
    entry: Vec<u32>,
    invoke_at: Vec<u32>,
    complete_at: Vec<u32>,
}

impl Timeline {
    /// Memory for each completed call in bytes; building the list needs twice as much.
    pub(super) const BYTES_PER_CALL: usize = 2 * (2 * 3 * size_of::<u32>() + 2 * size_of::<u32>()) + 2 * 24;

    /// Builds the timeline of the completed calls, which must be in order of invocation.
    ///
    /// `opens` holds the event indices at which the crashed calls were invoked. For each of them, the second result has the
    /// last entry before that invocation.
    pub(super) fn new<Op>(completed: &[&Call<Op>], opens: &[u64]) -> (Self, Vec<u32>) {
        // At equal indices invocations come first, because that allows more orders. Only hand-written calls
        // have equal indices.
        let mut marks: Vec<(u64, bool, u32)> = Vec::with_capacity(2 * completed.len());
        for (rank, call) in (0u32..).zip(completed) {
            marks.push((call.invoke, false, rank));
            marks.push((call.complete.unwrap_or(u64::MAX).max(call.invoke), true, rank));
        }
        marks.sort_unstable();

        // Entries are numbered from 1, so the number of marks before an invocation is also the last entry before it.
        let entry_before = |invoke: &u64| {
            marks.partition_point(|&(index, completes, _)| (index, completes) < (*invoke, true)) as u32
        };
        let opened = opens.iter().map(entry_before).collect();

        // Link the entries in a circular list that includes `ENDS`, and record where the two entries of each call are.
        let size = marks.len() as u32 + 1;
        let mut list = Self {
            next: (0..size).map(|at| (at + 1) % size).collect(),
            prev: (0..size).map(|at| (at + size - 1) % size).collect(),
            entry: vec![u32::MAX; size as usize],
            invoke_at: vec![0; completed.len()],
            complete_at: vec![0; completed.len()],
        };
        for (at, (_, completes, rank)) in (1u32..).zip(marks) {
            list.entry[at as usize] = rank << 1 | u32::from(completes);
            let position = if completes { &mut list.complete_at } else { &mut list.invoke_at };
            position[rank as usize] = at;
        }
        (list, opened)
    }

    /// The next entry; after [`ENDS`] the first one.
    pub(super) fn after(&self, at: u32) -> u32 {
        self.next[at as usize]
    }

    /// The previous entry.
    pub(super) fn before(&self, at: u32) -> u32 {
        self.prev[at as usize]
    }

    /// The rank of the call that the entry invokes; `None` for a completion and for [`ENDS`].
    pub(super) fn invoked(&self, at: u32) -> Option<usize> {
        let entry = self.entry[at as usize];
        (entry & 1 == 0).then_some((entry >> 1) as usize)
    }

    /// The rank of the call that the entry belongs to.
    pub(super) fn rank(&self, at: u32) -> usize {
        (self.entry[at as usize] >> 1) as usize
    }

    /// The entry of the completion.
    pub(super) fn completion(&self, rank: usize) -> u32 {
        self.complete_at[rank]
    }

    /// The entry of the invocation.
    pub(super) fn invocation(&self, rank: usize) -> u32 {
        self.invoke_at[rank]
    }

    /// Removes both entries of a call.
    pub(super) fn remove(&mut self, rank: usize) {
        self.unlink(self.invoke_at[rank]);
        self.unlink(self.complete_at[rank]);
    }

    /// Puts both entries back. This call must be the last that was removed.
    pub(super) fn restore(&mut self, rank: usize) {
        self.relink(self.complete_at[rank]);
        self.relink(self.invoke_at[rank]);
    }

    fn unlink(&mut self, at: u32) {
        let prev = self.prev[at as usize];
        let next = self.next[at as usize];
        self.next[prev as usize] = next;
        self.prev[next as usize] = prev;
    }

    fn relink(&mut self, at: u32) {
        let prev = self.prev[at as usize];
        let next = self.next[at as usize];
        self.next[prev as usize] = at;
        self.prev[next as usize] = at;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entries(list: &Timeline) -> Vec<u32> {
        let mut entries = Vec::new();
        let mut at = list.after(ENDS);
        while at != ENDS {
            entries.push(at);
            at = list.after(at);
        }
        entries
    }

    #[test]
    fn removals_are_undone_exactly() {
        let call = |invoke, complete| Call { op: (), invoke, complete: Some(complete) };
        let calls = [call(0, 3), call(1, 2), call(4, 5)];
        let (mut list, opened) = Timeline::new(&calls.iter().collect::<Vec<_>>(), &[0, 3, 9]);
        assert_eq!(opened, [1, 3, 6]);
        assert_eq!(entries(&list), [1, 2, 3, 4, 5, 6]);
        list.remove(1);
        assert_eq!(entries(&list), [1, 4, 5, 6]);
        list.remove(0);
        assert_eq!(entries(&list), [5, 6]);
        list.restore(0);
        list.restore(1);
        assert_eq!(entries(&list), [1, 2, 3, 4, 5, 6]);
        assert_eq!((list.invoked(2), list.invoked(3), list.rank(3)), (Some(1), None, 1));
    }
}
