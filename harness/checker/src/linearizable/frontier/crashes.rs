//! The crashed calls: how many of each class a configuration has used.

use super::budgeted_vec::BudgetedVec;
use super::index::{Index, NONE};
use super::mask::{Mask, mix};
use super::objects::Objects;
use crate::linearizable::{BudgetLimit, BudgetTracker};

/// A class of identical crashed calls.
#[derive(Debug)]
struct Class<'a> {
    /// The positions of the calls of this class in the history, in order of invocation.
    members: BudgetedVec<'a, u32>,
    /// The number of members that are invoked.
    invoked: u32,
    /// The position of their count in a pack: the word and the shift in bits.
    word: u32,
    shift: u32,
    /// The bit mask of the count.
    field: u64,
}

/// The crashed calls that may change the state, and which of them configurations have used: a count for each
/// class. The counts are packed into words with a spare bit above each, and each distinct pack has a number.
#[derive(Debug)]
pub(super) struct Crashes<'a, K> {
    classes: Vec<Class<'a>>,
    /// For each class, the slots of identical pending operations that complete.
    identical: Vec<K>,
    /// The classes with an invoked call.
    open: Vec<u32>,
    /// The number of words in a pack.
    words: usize,
    /// The spare bits.
    spare: Vec<u64>,
    packs: BudgetedVec<'a, u64>,
    index: Index<'a>,
    scratch: Vec<u64>,
}

impl<'a, K: Mask> Crashes<'a, K> {
    /// Sorts the crashed calls of a history into classes. They must be the first classes in `objects`.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn new(objects: &mut Objects<'_>, tracker: &'a BudgetTracker) -> Result<Self, BudgetLimit> {
        let mut classes: Vec<Class<'a>> = Vec::new();
        let mut packs = BudgetedVec::new(tracker);
        for at in 0.. {
            let Some(call) = objects.call(at) else { break };
            if call.complete.is_some() || call.observes {
                continue;
            }
            let class = objects.class_of(at)? as usize;
            if class == classes.len() {
                packs.reservation().charge(2 * (size_of::<Class<'a>>() + size_of::<K>() + 16))?;
                let members = BudgetedVec::new(tracker);
                classes.push(Class { members, invoked: 0, word: 0, shift: 0, field: 0 });
            }
            classes[class].members.push(at as u32)?;
        }
        let spare = lay_out(&mut classes);
        let words = spare.len();
        let identical = vec![K::EMPTY; classes.len()];
        let open = Vec::new();
        let index = Index::new(tracker);
        let mut new = Self { classes, identical, open, words, spare, packs, index, scratch: vec![0; words] };
        new.number_scratch()?;
        Ok(new)
    }

    /// The number of classes. Their numbers are the same as in [`Objects`].
    pub(super) fn classes(&self) -> usize {
        self.classes.len()
    }

    /// Counts the invocation of a crashed call.
    pub(super) fn begin(&mut self, class: u32) {
        let known = &mut self.classes[class as usize];
        known.invoked += 1;
        if known.invoked == 1 {
            self.open.push(class);
        }
    }

    /// Undoes the last invocation of a class.
    pub(super) fn unbegin(&mut self, class: u32) {
        let known = &mut self.classes[class as usize];
        known.invoked -= 1;
        if known.invoked == 0 {
            let last = self.open.pop();
            assert_eq!(last, Some(class), "invocations are undone in reverse order");
        }
    }

    /// The class at that position in the list of classes with an invoked call.
    pub(super) fn open(&self, at: usize) -> Option<u32> {
        self.open.get(at).copied()
    }

    /// The slots of identical pending operations that complete.
    pub(super) fn identical(&self, class: u32) -> K {
        self.identical[class as usize]
    }

    /// Adds the slot of a completed operation to its class.
    pub(super) fn begin_identical(&mut self, class: u32, slot: usize) {
        if let Some(identical) = self.identical.get_mut(class as usize) {
            *identical = identical.or(K::only(slot));
        }
    }

    /// Removes the slot of a completed operation from its class.
    pub(super) fn end_identical(&mut self, class: u32, slot: usize) {
        if let Some(identical) = self.identical.get_mut(class as usize) {
            *identical = identical.without(K::only(slot));
        }
    }

    fn pack(&self, number: u32) -> &[u64] {
        &self.packs[number as usize * self.words..][..self.words]
    }

    /// Takes the first unused call of a class. Returns the call and the new pack. `None` if all invoked calls
    /// are used.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn take(&mut self, used: u32, class: u32) -> Result<Option<(u32, u32)>, BudgetLimit> {
        let Class { invoked, word, shift, field, .. } = self.classes[class as usize];
        let count = self.pack(used)[word as usize] >> shift & field;
        if count >= u64::from(invoked) {
            return Ok(None);
        }
        let call = self.classes[class as usize].members[count as usize];
        self.scratch.copy_from_slice(&self.packs[used as usize * self.words..][..self.words]);
        self.scratch[word as usize] += 1 << shift;
        Ok(Some((call, self.number_scratch()?)))
    }

    fn number_scratch(&mut self) -> Result<u32, BudgetLimit> {
        let words = self.words;
        let packs = &self.packs;
        let scratch = &self.scratch;
        let hash = scratch.iter().fold(0, |hash: u64, word| mix(hash.rotate_left(7) ^ word));
        let is = |known: u32| packs[known as usize * words..][..words] == **scratch;
        if let Some(known) = self.index.find(hash, is) {
            return Ok(known);
        }
        for word in 0..words {
            self.packs.push(self.scratch[word])?;
        }
        self.index.add(hash)
    }

    /// Whether the first pack uses no more calls of any class than the second.
    #[inline]
    pub(super) fn no_more(&self, first: u32, second: u32) -> bool {
        if first == second || first == 0 {
            return true;
        }
        let pairs = self.pack(first).iter().zip(self.pack(second)).zip(&self.spare);
        // If a count of the first is larger, the subtraction clears the spare bit above it.
        pairs.into_iter().all(|((first, second), spare)| ((second | spare) - first) & spare == *spare)
    }

    /// The number of packs.
    pub(super) fn packs(&self) -> usize {
        self.packs.len().checked_div(self.words).unwrap_or(1)
    }

    /// Keeps the empty pack and the marked packs (those with a mark other than [`NONE`]), and sets each mark
    /// to the new number.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn keep(&mut self, marks: &mut [u32]) -> Result<(), BudgetLimit> {
        let mut kept = 0;
        for (at, mark) in marks.iter_mut().enumerate() {
            if *mark == NONE && at > 0 {
                continue;
            }
            self.packs.copy_within(at * self.words..(at + 1) * self.words, kept * self.words);
            *mark = kept as u32;
            kept += 1;
        }
        self.packs.truncate(kept * self.words);
        self.index.clear();
        for at in 0..kept {
            let pack = &self.packs[at * self.words..][..self.words];
            self.index.add(pack.iter().fold(0, |hash: u64, word| mix(hash.rotate_left(7) ^ word)))?;
        }
        Ok(())
    }
}

/// Assigns each class its position in a pack. Returns words with only the spare bits set.
fn lay_out(classes: &mut [Class<'_>]) -> Vec<u64> {
    let mut spare = Vec::new();
    let mut shift = u64::BITS;
    for class in classes {
        let bits = u64::BITS - (class.members.len() as u64).leading_zeros();
        if shift + bits + 1 > u64::BITS {
            spare.push(0);
            shift = 0;
        }
        class.word = spare.len() as u32 - 1;
        class.shift = shift;
        class.field = (1 << bits) - 1;
        shift += bits + 1;
        spare[class.word as usize] |= 1 << (shift - 1);
    }
    spare
}
