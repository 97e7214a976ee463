//! The crashed calls, sorted into classes of identical ones.

use std::collections::HashMap;
use std::hash::Hash;
use std::ops::Range;

use crate::linearizable::Call;

/// The crashed calls of a history. Identical calls can replace each other. So only the first unused call of each
/// class is tried, and a count says which calls of a class are used.
#[derive(Debug)]
pub(super) struct CrashedCalls {
    classes: Vec<Class>,
    /// Which calls are used, by crash number.
    words: Vec<u64>,
    used: usize,
    /// For how many entries of the timeline after its invocation a call can be placed; `None` for all.
    horizon: Option<u32>,
}

/// A class of identical crashed calls.
#[derive(Debug, Default)]
struct Class {
    members: Vec<Member>,
    used: usize,
}

/// One crashed call.
#[derive(Clone, Copy, Debug)]
struct Member {
    /// The position of the call in the history.
    call: usize,
    /// The number of the call among the crashed calls.
    number: usize,
    /// The last entry of the timeline before its invocation.
    opened: u32,
}

impl CrashedCalls {
    /// Memory for each crashed call, in bytes.
    pub(super) const BYTES_PER_CALL: usize = 2 * size_of::<Member>() + 2 * size_of::<Class>() + 2 * 24;

    /// Sorts the crashed calls into classes.
    ///
    /// Each call comes with its position in the history. `opened` has the last entry of the timeline before each invocation.
    /// With a horizon, identical calls cannot replace each other, so each call gets its own class.
    pub(super) fn new<Op: Eq + Hash>(
        calls: &[(usize, &Call<Op>)],
        opened: &[u32],
        horizon: Option<u32>,
    ) -> Self {
        let mut class_of: HashMap<&Op, usize> = HashMap::new();
        let mut classes: Vec<Class> = Vec::new();
        for (number, (&(position, call), &opened)) in calls.iter().zip(opened).enumerate() {
            let class = match horizon {
                None => *class_of.entry(&call.op).or_insert(classes.len()),
                Some(_) => classes.len(),
            };
            if class == classes.len() {
                classes.push(Class::default());
            }
            classes[class].members.push(Member { call: position, number, opened });
        }
        Self { classes, words: vec![0; calls.len().div_ceil(64)], used: 0, horizon }
    }

    /// Returns the classes that may have a call to place before the entry `frontier`.
    pub(super) fn classes(&self, frontier: u32) -> Range<usize> {
        let Some(horizon) = self.horizon else {
            return 0..self.classes.len();
        };

        // With a horizon, each class has one call, and the classes are in order of invocation.
        let opened_before =
            |entry: u32| self.classes.partition_point(|class| class.members[0].opened < entry);
        opened_before(frontier.saturating_sub(horizon))..opened_before(frontier)
    }

    /// Returns the next unused call of a class, if that call was invoked before the entry `frontier`.
    pub(super) fn next_unused(&self, class: usize, frontier: u32) -> Option<usize> {
        let class = &self.classes[class];
        let member = class.members.get(class.used)?;
        (member.opened < frontier).then_some(member.call)
    }

    /// Marks the next call of a class as used.
    pub(super) fn take(&mut self, class: usize) {
        let class = &mut self.classes[class];
        let member = class.members[class.used];
        self.words[member.number / 64] |= 1 << (member.number % 64);
        class.used += 1;
        self.used += 1;
    }

    /// Undoes the last [`CrashedCalls::take`] of a class.
    pub(super) fn undo_take(&mut self, class: usize) {
        let class = &mut self.classes[class];
        let member = class.members[class.used - 1];
        self.words[member.number / 64] &= !(1 << (member.number % 64));
        class.used -= 1;
        self.used -= 1;
    }

    /// Appends the bit set of used calls, without trailing zero words.
    ///
    /// Calls beyond the horizon are left out. They cannot be placed any more, so orders that differ only in them have the same
    /// continuations.
    pub(super) fn append_used(&self, frontier: u32, words: &mut Vec<u64>) {
        if self.used == 0 {
            return;
        }
        // With a horizon, each class has the same number as its only call.
        let first = self.classes(frontier).start;
        let end = self.words.iter().rposition(|word| *word != 0).map_or(0, |last| last + 1);
        let length_before = words.len();
        words.extend_from_slice(self.words.get(first / 64..end).unwrap_or_default());

        // Clear the bits of the forgotten calls in the first word, and drop that word if nothing else is left.
        if let Some(first_word) = words.get_mut(length_before) {
            *first_word &= u64::MAX << (first % 64);
        }
        if words[length_before..] == [0] {
            words.pop();
        }
    }
}
