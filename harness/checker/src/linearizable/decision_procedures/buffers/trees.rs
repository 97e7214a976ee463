//! Segment trees over positions.

/// A segment tree for range maximum queries. 0 marks an empty position.
pub(super) struct MaxTree {
    leaves: usize,
    nodes: Vec<u64>,
}

impl MaxTree {
    pub(super) fn new(count: usize) -> Self {
        let leaves = count.next_power_of_two();
        Self { leaves, nodes: vec![0; 2 * leaves] }
    }

    pub(super) fn set(&mut self, at: usize, number: u64) {
        let mut node = self.leaves + at;
        self.nodes[node] = number;
        while node > 1 {
            node /= 2;
            self.nodes[node] = self.nodes[2 * node].max(self.nodes[2 * node + 1]);
        }
    }

    /// The position and value of the maximum in `start..end`; `None` if there are no numbers.
    pub(super) fn greatest(&self, start: usize, end: usize) -> Option<(usize, u64)> {
        let mut left = self.leaves + start;
        let mut right = self.leaves + end.min(self.leaves);
        let mut best = 0;
        let mut maximum = 0;
        while left < right {
            for (take, node) in [(left % 2 == 1, left), (right % 2 == 1, right - 1)] {
                if take && self.nodes[node] > maximum {
                    best = node;
                    maximum = self.nodes[node];
                }
            }
            left = left.div_ceil(2);
            right /= 2;
        }
        if maximum == 0 {
            return None;
        }
        while best < self.leaves {
            best = if self.nodes[2 * best] == maximum { 2 * best } else { 2 * best + 1 };
        }
        Some((best - self.leaves, maximum))
    }
}

/// The number of intervals that cover each position. Positions can be removed.
pub(super) struct Coverage {
    leaves: usize,
    /// The minimum of the subtree, without what is added to the nodes above.
    minima: Vec<i64>,
    added: Vec<i64>,
}

/// Larger than the number of intervals.
const STRUCK_OUT: i64 = 1 << 40;

impl Coverage {
    pub(super) fn new(count: usize) -> Self {
        let leaves = count.next_power_of_two();
        let mut coverage = Self { leaves, minima: vec![0; 2 * leaves], added: vec![0; 2 * leaves] };
        coverage.add(count, leaves, STRUCK_OUT);
        coverage
    }

    /// Adds to the positions `start..end`.
    pub(super) fn add(&mut self, start: usize, end: usize, change: i64) {
        if start >= end {
            return;
        }
        let mut left = self.leaves + start;
        let mut right = self.leaves + end;
        while left < right {
            if left % 2 == 1 {
                self.apply(left, change);
                left += 1;
            }
            if right % 2 == 1 {
                right -= 1;
                self.apply(right, change);
            }
            left /= 2;
            right /= 2;
        }
        self.gather(self.leaves + start);
        self.gather(self.leaves + end - 1);
    }

    pub(super) fn strike_out(&mut self, at: usize) {
        self.add(at, at + 1, STRUCK_OUT);
    }

    fn apply(&mut self, node: usize, change: i64) {
        self.minima[node] += change;
        self.added[node] += change;
    }

    /// Updates the nodes above.
    fn gather(&mut self, mut node: usize) {
        while node > 1 {
            node /= 2;
            self.minima[node] = self.minima[2 * node].min(self.minima[2 * node + 1]) + self.added[node];
        }
    }

    /// The first position in `start..end` that no interval covers.
    pub(super) fn first_bare(&self, start: usize, end: usize) -> Option<usize> {
        self.search(1, 0, self.leaves, (start, end), 0)
    }

    /// The first uncovered position of `within`, in the subtree of a node that covers `low..high`. The recursion is as deep
    /// as the tree.
    fn search(
        &self,
        node: usize,
        low: usize,
        high: usize,
        within: (usize, usize),
        above: i64,
    ) -> Option<usize> {
        if high <= within.0 || within.1 <= low || self.minima[node] + above > 0 {
            return None;
        }
        if node >= self.leaves {
            return Some(low);
        }
        let middle = low.midpoint(high);
        let above = above + self.added[node];
        self.search(2 * node, low, middle, within, above)
            .or_else(|| self.search(2 * node + 1, middle, high, within, above))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn coverage_agrees_with_counting(
            count in 1usize..20,
            spans in proptest::collection::vec((0usize..20, 0usize..20, -1i64..3), 0..20),
            struck in 0usize..20,
        ) {
            let mut coverage = Coverage::new(count);
            let mut counts = vec![0i64; count];
            for (start, end, change) in spans {
                let end = end.min(count);
                // Counts must not become negative.
                let lowest = counts.get(start..end).and_then(|counts| counts.iter().min().copied());
                let change = change.max(-lowest.unwrap_or(0));
                coverage.add(start, end, change);
                for count in counts.iter_mut().take(end).skip(start) {
                    *count += change;
                }
            }
            if struck < count {
                coverage.strike_out(struck);
                counts[struck] += 1 << 40;
            }
            for start in 0..count {
                for end in start..=count {
                    let expected = (start..end).find(|at| counts[*at] == 0);
                    prop_assert_eq!(coverage.first_bare(start, end), expected);
                }
            }
        }

        #[test]
        fn the_maximum_of_each_range_is_found(numbers in proptest::collection::vec(0u64..9, 1..20)) {
            let mut greatest = MaxTree::new(numbers.len());
            for (at, number) in numbers.iter().enumerate() { greatest.set(at, *number); }
            for start in 0..numbers.len() {
                for end in start..=numbers.len() {
                    let maximum = numbers[start..end].iter().copied().max().filter(|maximum| *maximum > 0);
                    let found = greatest.greatest(start, end);
                    prop_assert_eq!(found.map(|(_, number)| number), maximum);
                    if let Some((at, number)) = found {
                        prop_assert!(start <= at && at < end && numbers[at] == number);
                    }
                }
            }
        }
    }
}
