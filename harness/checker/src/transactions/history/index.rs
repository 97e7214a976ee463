//! Finds the number of a key, or of a version of a key.
//!
//! Most tests count keys and values from 0. An array finds these with fewer cache misses than a hash table, and in a fraction of
//! its memory. All other atoms are in a hash table.

use foldhash::HashMap;

use super::Atom;
use crate::transactions::{Id, NONE};

/// The slots that all arrays together may have: a base, and more for each entry.
const SLOTS: (usize, usize) = (1 << 20, 8);
const SHORTEST: usize = 8;

/// A map from atoms to numbers, for each of several scopes.
#[derive(Default)]
pub(super) struct Index {
    scopes: Vec<Scope>,
    others: HashMap<(Id, Atom), Id>,
    slots: usize,
    entries: usize,
}

#[derive(Clone, Default)]
struct Scope {
    /// The number of each small integer, or `NONE`.
    small: Vec<Id>,
    /// Whether the hash table has atoms of this scope. They may have been too large for the array only at that time.
    has_others: bool,
}

impl Index {
    #[inline]
    pub fn get(&self, scope: Id, atom: Atom) -> Option<Id> {
        let Scope { small, has_others } = self.scopes.get(scope as usize)?;
        match atom.position().and_then(|at| small.get(at)) {
            Some(&id) if id != NONE => Some(id),
            _ if *has_others => self.others.get(&(scope, atom)).copied(),
            _ => None,
        }
    }

    /// What the array of a scope has for an integer. Unlike [`Self::get`] it does not branch on that.
    #[inline]
    pub fn slot(&self, scope: Id, integer: i64) -> Id {
        let small = self.scopes.get(scope as usize).map_or(&[][..], |scope| &scope.small);
        usize::try_from(integer).ok().and_then(|at| small.get(at)).copied().unwrap_or(NONE)
    }

    /// Adds an atom that the scope does not have yet.
    pub fn insert(&mut self, scope: Id, atom: Atom, id: Id) {
        if self.scopes.len() <= scope as usize {
            self.scopes.resize(scope as usize + 1, Scope::default());
        }
        self.entries += 1;
        let Scope { small, has_others } = &mut self.scopes[scope as usize];
        let at = atom.position().unwrap_or(usize::MAX);
        let longest = SLOTS.0 + SLOTS.1 * self.entries - self.slots + small.len();
        if (small.len()..longest / 2).contains(&at) {
            let length = (at + 1).next_power_of_two().max(SHORTEST);
            self.slots += length - small.len();
            small.resize(length, NONE);
        }
        match small.get_mut(at) {
            Some(slot) => *slot = id,
            None => {
                *has_others = true;
                self.others.insert((scope, atom), id);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn atoms_are_found_wherever_they_are_kept_and_the_arrays_stay_small() {
        // The first is too large for an array at first, and is covered by one after the last.
        let integers = || [600_000, -1, i64::MAX].into_iter().chain(0..30_000).chain([600_001]);
        let entries =
            || (0..).zip(integers().map(|integer| (0, integer)).chain((1..50).map(|scope| (scope, 70_000))));
        let mut index = Index::default();
        for (id, (scope, integer)) in entries() {
            assert_eq!(index.get(scope, Atom::from_short(integer)), None);
            index.insert(scope, Atom::from_short(integer), id);
        }
        assert!(
            entries().all(|(id, (scope, integer))| index.get(scope, Atom::from_short(integer)) == Some(id))
        );
        assert!(index.scopes[0].small.len() > 600_000 && index.slots <= SLOTS.0 + SLOTS.1 * index.entries);
    }
}
