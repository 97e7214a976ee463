//! The values that an object may have had.

use crate::linearizable::{ReachableResults, ValueId};

/// A set of values. Their numbers have no gaps, so it is a vector.
#[derive(Clone, Debug, Default)]
pub(super) struct ValueSet(Vec<bool>);

impl ValueSet {
    pub(super) fn has(&self, value: ValueId) -> bool {
        self.0.get(value.number() as usize).copied().unwrap_or(false)
    }

    pub(super) fn add(&mut self, value: ValueId) {
        let at = value.number() as usize;
        if at >= self.0.len() {
            self.0.resize(at + 1, false);
        }
        self.0[at] = true;
    }
}

impl FromIterator<ValueId> for ValueSet {
    fn from_iter<I: IntoIterator<Item = ValueId>>(values: I) -> Self {
        let mut set = Self::default();
        for value in values {
            set.add(value);
        }
        set
    }
}

/// The reachable results of an object whose operations write and observe single values.
pub(super) struct ReachableValues<Op> {
    /// The values that the object may have had so far.
    pub(super) values: ValueSet,
    /// Whether an operation observed only such values.
    pub(super) found: fn(&Op, &ValueSet) -> bool,
    /// The value that an operation writes.
    pub(super) put: fn(&Op) -> Option<ValueId>,
}

impl<Op> ReachableResults<Op> for ReachableValues<Op> {
    fn allows(&self, op: &Op) -> bool {
        (self.found)(op, &self.values)
    }

    fn note(&mut self, op: &Op) {
        if let Some(value) = (self.put)(op) {
            self.values.add(value);
        }
    }
}
