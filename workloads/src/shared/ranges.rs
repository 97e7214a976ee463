//! Groups of adjacent keys, and ranges within them.
//!
//! Ranges never span groups, so each group can be checked independently. The keys in group 3 are `k3a`, `k3b`
//! and so on. They differ only in a final lower-case letter, so byte order and SQL collations agree, and no
//! key from another group sorts between them.

use ordalia_node::Key;
use ordalia_vocabulary::scan::Scan;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

/// The number of keys in a group. It is a prime, which `txn-scan` relies on.
pub(crate) const GROUP_KEYS: u64 = 7;

/// A group of keys, by its number.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Group(pub u64);

impl Group {
    /// Returns the key at a position below [`GROUP_KEYS`], or the group's end key if the position equals that
    /// constant.
    pub fn key(self, position: u64) -> Key {
        let letter = char::from(b'a' + position.min(GROUP_KEYS) as u8);
        Key(format!("k{}{letter}", self.0))
    }

    /// Returns the range that covers the whole group.
    pub fn whole(self) -> Scan {
        Scan { start_key: self.key(0), end_key: self.key(GROUP_KEYS) }
    }

    /// Generates a non-empty range. Half of the ranges cover the whole group, which observes the most; the
    /// rest test the bounds.
    pub fn random_range(self, rng: &mut ChaCha8Rng) -> Scan {
        if rng.random_bool(0.5) {
            return self.whole();
        }
        let start = rng.random_range(0..GROUP_KEYS);
        let end = rng.random_range(start + 1..=GROUP_KEYS);
        Scan { start_key: self.key(start), end_key: self.key(end) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_range_of_a_group_has_exactly_its_own_keys() {
        for own in 0..120 {
            let Scan { start_key, end_key } = Group(own).whole();
            for other in 0..120 {
                for key in (0..GROUP_KEYS).map(|position| Group(other).key(position)) {
                    assert_eq!(start_key <= key && key < end_key, own == other, "{key} in group {own}");
                }
            }
        }
    }
}
