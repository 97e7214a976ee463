//! Many short lists in one allocation. With unique values there is a list for each operation, and most have one item or none.

use std::ops::Index;

/// Numbered lists of positions of calls.
#[derive(Debug, Default)]
pub(super) struct Lists {
    /// Where each list begins in `items`, and where the last one ends.
    starts: Vec<usize>,
    items: Vec<usize>,
}

impl Lists {
    /// So many lists. Each entry is the number of a list, and its next item.
    pub(super) fn new(
        count: usize,
        entries: impl DoubleEndedIterator<Item = (usize, usize)> + Clone,
    ) -> Self {
        let mut starts = vec![0; count + 1];
        for (list, _) in entries.clone() {
            starts[list] += 1;
        }
        for list in 1..=count {
            starts[list] += starts[list - 1];
        }
        let mut items = vec![0; starts[count]];
        for (list, item) in entries.rev() {
            starts[list] -= 1;
            items[starts[list]] = item;
        }
        Self { starts, items }
    }

    /// The number of lists.
    pub(super) fn len(&self) -> usize {
        self.starts.len().saturating_sub(1)
    }
}

impl Index<usize> for Lists {
    type Output = [usize];

    fn index(&self, list: usize) -> &[usize] {
        &self.items[self.starts[list]..self.starts[list + 1]]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_keep_their_order() {
        let lists = Lists::new(4, [(2, 7), (0, 9), (2, 5)].into_iter());
        assert_eq!([&lists[0], &lists[1], &lists[2], &lists[3]], [&[9][..], &[], &[7, 5], &[]]);
    }
}
