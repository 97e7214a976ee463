//! The revision that a store had certainly reached when an operation began.

use ordalia_history::Operation;

use crate::wording::describe;
use crate::{Message, message};

/// A revision, and a completed operation that observed it.
#[derive(Clone, Copy)]
pub(super) struct ObservedRevision<'a> {
    pub revision: u64,
    pub by: &'a Operation,
}

impl ObservedRevision<'_> {
    /// The end of a sentence about an operation that began later.
    pub fn before_it(self) -> Message {
        let revision = self.revision;
        message!("{} had observed revision {revision} before it began", describe(self.by))
    }
}

/// The operations that have shown a higher revision than all that completed before them, in order of completion.
pub(super) struct Floors<'a>(Vec<ObservedRevision<'a>>);

impl<'a> Floors<'a> {
    pub fn new(mut revisions: Vec<ObservedRevision<'a>>) -> Self {
        revisions.sort_by_key(|observed| observed.by.complete_index);
        let mut rising: Vec<ObservedRevision<'a>> = Vec::new();
        for observed in revisions {
            if rising.last().is_none_or(|last| last.revision < observed.revision) {
                rising.push(observed);
            }
        }
        Self(rising)
    }

    /// The highest revision that was shown before the invocation of an operation.
    pub fn before(&self, operation: &Operation) -> Option<ObservedRevision<'a>> {
        let count =
            self.0.partition_point(|observed| observed.by.complete_index < Some(operation.invoke_index));
        self.0[..count].last().copied()
    }
}
