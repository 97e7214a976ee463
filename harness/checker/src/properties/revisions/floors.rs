//! The revision that a store had certainly reached when an operation began.

use ordalia_history::Operation;

use crate::wording::describe;
use crate::{Message, message};

/// A revision, and a completed operation that shows it.
#[derive(Clone, Copy)]
pub(super) struct Shown<'a> {
    pub revision: u64,
    pub by: &'a Operation,
}

impl Shown<'_> {
    /// The end of a sentence about an operation that began later.
    pub fn before_it(self) -> Message {
        let revision = self.revision;
        message!("{} had observed revision {revision} before it began", describe(self.by))
    }
}

/// The operations that have shown a higher revision than all that completed before them, in order of completion.
pub(super) struct Floors<'a>(Vec<Shown<'a>>);

impl<'a> Floors<'a> {
    pub fn new(mut revisions: Vec<Shown<'a>>) -> Self {
        revisions.sort_by_key(|shown| shown.by.complete_index);
        let mut rising: Vec<Shown<'a>> = Vec::new();
        for shown in revisions {
            if rising.last().is_none_or(|last| last.revision < shown.revision) {
                rising.push(shown);
            }
        }
        Self(rising)
    }

    /// The highest revision that was shown before the invocation of an operation.
    pub fn before(&self, operation: &Operation) -> Option<Shown<'a>> {
        let count = self.0.partition_point(|shown| shown.by.complete_index < Some(operation.invoke_index));
        self.0[..count].last().copied()
    }
}
