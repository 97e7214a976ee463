//! A multiset of values.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use super::term;
use crate::linearizable::ValueId;

/// A multiset of values as a big-endian Patricia trie (Okasaki and Gill, *Fast Mergeable Integer Maps*,
/// 1998). Its shape depends only on its contents, and its depth is at most 33.
#[derive(Clone, Default)]
pub struct Multiset {
    root: Option<Arc<Node>>,
}

enum Node {
    Leaf { value: ValueId, count: u32 },
    Branch(Branch),
}

struct Branch {
    /// The highest bit in which the members differ.
    bit: u32,
    /// The common bits of all members above that bit.
    prefix: u32,
    /// The members without the bit, and those with it.
    sides: [Arc<Node>; 2],
    len: u64,
    hash: u64,
}

impl Branch {
    /// Whether the number has the common prefix.
    fn may_hold(&self, number: u32) -> bool {
        above(number, self.bit) == self.prefix
    }

    fn side(&self, number: u32) -> usize {
        usize::from(number & self.bit != 0)
    }
}

/// The bits above the given bit.
fn above(number: u32, bit: u32) -> u32 {
    number & !(bit | (bit - 1))
}

impl Node {
    fn len(&self) -> u64 {
        match self {
            Node::Leaf { count, .. } => u64::from(*count),
            Node::Branch(branch) => branch.len,
        }
    }

    /// The sum of the hashes of all members.
    fn hash(&self) -> u64 {
        match self {
            Node::Leaf { value, count } => term(*value).wrapping_mul(u64::from(*count)),
            Node::Branch(branch) => branch.hash,
        }
    }

    fn branch(bit: u32, prefix: u32, sides: [Arc<Node>; 2]) -> Node {
        let len = sides[0].len() + sides[1].len();
        let hash = sides[0].hash().wrapping_add(sides[1].hash());
        Node::Branch(Branch { bit, prefix, sides, len, hash })
    }

    /// Joins two nodes with different prefixes.
    fn join(left: (u32, Arc<Node>), right: (u32, Arc<Node>)) -> Node {
        let bit = 1 << (left.0 ^ right.0).checked_ilog2().expect("the prefixes differ");
        let prefix = above(left.0, bit);
        let sides = if left.0 & bit == 0 { [left.1, right.1] } else { [right.1, left.1] };
        Node::branch(bit, prefix, sides)
    }

    fn insert(this: &Arc<Node>, value: ValueId) -> Arc<Node> {
        let new = || Arc::new(Node::Leaf { value, count: 1 });
        let number = value.number();
        Arc::new(match &**this {
            Node::Leaf { value: held, count } if *held == value => {
                Node::Leaf { value, count: count.saturating_add(1) }
            }
            Node::Leaf { value: held, .. } => Node::join((held.number(), this.clone()), (number, new())),
            Node::Branch(branch) if branch.may_hold(number) => {
                let side = branch.side(number);
                let mut sides = branch.sides.clone();
                sides[side] = Node::insert(&branch.sides[side], value);
                Node::branch(branch.bit, branch.prefix, sides)
            }
            Node::Branch(branch) => Node::join((branch.prefix, this.clone()), (number, new())),
        })
    }

    /// Removes one member with that value, which must exist.
    fn remove(this: &Arc<Node>, value: ValueId) -> Option<Arc<Node>> {
        match &**this {
            Node::Leaf { count, .. } => {
                (*count > 1).then(|| Arc::new(Node::Leaf { value, count: count - 1 }))
            }
            Node::Branch(branch) => {
                let side = branch.side(value.number());
                let Some(left) = Node::remove(&branch.sides[side], value) else {
                    return Some(branch.sides[1 - side].clone());
                };
                let mut sides = branch.sides.clone();
                sides[side] = left;
                Some(Arc::new(Node::branch(branch.bit, branch.prefix, sides)))
            }
        }
    }

    fn equals(left: &Arc<Node>, right: &Arc<Node>) -> bool {
        if Arc::ptr_eq(left, right) {
            return true;
        }
        match (&**left, &**right) {
            (Node::Leaf { value: a, count: m }, Node::Leaf { value: b, count: n }) => a == b && m == n,
            (Node::Branch(a), Node::Branch(b)) => {
                (a.hash, a.len, a.bit, a.prefix) == (b.hash, b.len, b.bit, b.prefix)
                    && a.sides.iter().zip(&b.sides).all(|(a, b)| Node::equals(a, b))
            }
            _ => false,
        }
    }
}

impl Multiset {
    /// Returns the number of members, counting duplicates.
    pub fn len(&self) -> u64 {
        self.root.as_ref().map_or(0, |root| root.len())
    }

    /// Returns whether the multiset is empty.
    pub fn is_empty(&self) -> bool {
        self.root.is_none()
    }

    /// Returns the number of occurrences of a value.
    pub fn count(&self, value: ValueId) -> u32 {
        let mut node = self.root.as_ref();
        while let Some(Node::Branch(branch)) = node.map(|node| &**node) {
            node = Some(&branch.sides[branch.side(value.number())]);
        }
        match node.map(|node| &**node) {
            Some(Node::Leaf { value: held, count }) if *held == value => *count,
            _ => 0,
        }
    }

    /// Returns a copy of the multiset with one more occurrence of the value.
    #[must_use]
    pub fn with(&self, value: ValueId) -> Self {
        let root = match &self.root {
            Some(root) => Node::insert(root, value),
            None => Arc::new(Node::Leaf { value, count: 1 }),
        };
        Self { root: Some(root) }
    }

    /// Returns a copy with one occurrence of the value removed, or `None` if the value is not a member.
    #[must_use]
    pub fn without(&self, value: ValueId) -> Option<Self> {
        if self.count(value) == 0 {
            return None;
        }
        Some(Self { root: self.root.as_ref().and_then(|root| Node::remove(root, value)) })
    }

    /// Returns the number of bytes that a version does not share with its predecessor.
    pub fn bytes_of_a_version(&self) -> usize {
        // A path from the root to a leaf; an allocation has two counters and is rounded up.
        let nodes = self.len().checked_ilog2().map_or(0, |depth| depth as usize + 2);
        nodes * (size_of::<Node>() + 32)
    }

    /// The sum of the hashes of all members. Equal multisets have equal sums.
    pub(in crate::models) fn hash_sum(&self) -> u64 {
        self.root.as_ref().map_or(0, |root| root.hash())
    }

    /// The hash sum of a multiset of these values.
    pub(in crate::models) fn hash_of(values: &[ValueId]) -> u64 {
        values.iter().fold(0, |sum, value| sum.wrapping_add(term(*value)))
    }

    /// Iterates over the members, including duplicates, in ID order.
    pub fn iter(&self) -> impl Iterator<Item = ValueId> + '_ {
        let mut pending: Vec<&Node> = self.root.iter().map(|root| &**root).collect();
        let leaves = std::iter::from_fn(move || {
            loop {
                match pending.pop()? {
                    Node::Leaf { value, count } => return Some((*value, *count)),
                    Node::Branch(branch) => {
                        pending.push(&branch.sides[1]);
                        pending.push(&branch.sides[0]);
                    }
                }
            }
        });
        leaves.flat_map(|(value, count)| std::iter::repeat_n(value, count as usize))
    }
}

impl FromIterator<ValueId> for Multiset {
    fn from_iter<I: IntoIterator<Item = ValueId>>(values: I) -> Self {
        values.into_iter().fold(Self::default(), |multiset, value| multiset.with(value))
    }
}

impl PartialEq for Multiset {
    fn eq(&self, other: &Self) -> bool {
        match (&self.root, &other.root) {
            (Some(left), Some(right)) => Node::equals(left, right),
            (None, None) => true,
            _ => false,
        }
    }
}

impl Eq for Multiset {}

impl Hash for Multiset {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash_sum());
    }
}

impl fmt::Debug for Multiset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_multiset_agrees_with_a_map_of_counts(
            steps in proptest::collection::vec((any::<bool>(), prop_oneof![0u32..6, any::<u32>()]), 0..60),
        ) {
            let mut map: BTreeMap<u32, u32> = BTreeMap::new();
            let mut multiset = Multiset::default();
            for (adds, number) in steps {
                let value = ValueId::new(number);
                let held = map.get(&number).copied().unwrap_or(0);
                prop_assert_eq!(multiset.count(value), held);
                if adds {
                    map.insert(number, held + 1);
                    multiset = multiset.with(value);
                } else if held == 0 {
                    prop_assert!(multiset.without(value).is_none());
                } else {
                    map.insert(number, held - 1);
                    multiset = multiset.without(value).unwrap();
                }
                map.retain(|_, count| *count > 0);
                let all: Vec<ValueId> = map
                    .iter()
                    .flat_map(|(number, count)| vec![ValueId::new(*number); *count as usize])
                    .collect();
                prop_assert_eq!(multiset.len(), all.len() as u64);
                prop_assert_eq!(multiset.iter().collect::<Vec<_>>(), all.clone());
                // The same contents, built in another way, are equal.
                let again: Multiset = all.into_iter().rev().collect();
                prop_assert_eq!(again.hash_sum(), multiset.hash_sum());
                prop_assert_eq!(Multiset::hash_of(&again.iter().collect::<Vec<_>>()), multiset.hash_sum());
                prop_assert_eq!(again, multiset.clone());
            }
        }
    }

    #[test]
    fn different_contents_are_not_equal() {
        let [a, b] = [1, 2].map(ValueId::new);
        let one: Multiset = [a].into_iter().collect();
        assert_ne!(one, [a, a].into_iter().collect());
        assert_ne!(one, [b].into_iter().collect());
        assert_ne!(one, Multiset::default());
    }
}
