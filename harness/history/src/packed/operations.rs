//! The operations of a history, whether it is packed or not.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::PackedHistory;
use crate::{Name, Operation, Outcome, Process};

/// The operations of a history, in order of invocation.
#[derive(Clone, Copy, Debug)]
pub enum Operations<'a> {
    /// The operations as a list.
    Listed(&'a [Operation]),
    /// The operations of a packed history.
    Packed(&'a PackedHistory),
}

impl<'a> From<&'a [Operation]> for Operations<'a> {
    fn from(operations: &'a [Operation]) -> Self {
        Self::Listed(operations)
    }
}

impl<'a> From<&'a Vec<Operation>> for Operations<'a> {
    fn from(operations: &'a Vec<Operation>) -> Self {
        Self::Listed(operations)
    }
}

impl<'a> Operations<'a> {
    /// Returns the number of operations.
    pub fn len(self) -> usize {
        match self {
            Self::Listed(operations) => operations.len(),
            Self::Packed(history) => history.len(),
        }
    }

    /// Returns whether there are no operations.
    pub fn is_empty(self) -> bool {
        self.len() == 0
    }

    /// Returns the operation at the given position. A packed operation stays unpacked afterwards, so use
    /// [`Self::find`] to scan many operations.
    ///
    /// # Panics
    /// Panics if the position is out of bounds.
    pub fn at(self, at: usize) -> &'a Operation {
        match self {
            Self::Listed(operations) => &operations[at],
            Self::Packed(history) => history.at(at),
        }
    }

    /// Returns the first operation that satisfies the predicate, which receives each operation and its
    /// position in order.
    pub fn find(self, test: &mut dyn FnMut(usize, &Operation) -> bool) -> Option<&'a Operation> {
        let found = match self {
            Self::Listed(operations) => (0..operations.len()).find(|at| test(*at, &operations[*at])),
            Self::Packed(history) => {
                let mut operation = PackedHistory::blank(Name::default());
                (0..history.len()).find(|at| {
                    history.read(*at, &mut operation);
                    test(*at, &operation)
                })
            }
        };
        found.map(|at| self.at(at))
    }

    /// Returns the first successful operation that has one of the given names, returns something other than
    /// its argument, and satisfies the predicate. For a packed history, this returns immediately if all
    /// candidates just repeat their argument.
    pub fn find_result(self, names: &[&str], test: &dyn Fn(&Operation) -> bool) -> Option<&'a Operation> {
        if matches!(self, Self::Packed(history) if names.iter().all(|name| history.echoes(name))) {
            return None;
        }
        self.find(&mut |_, operation| {
            operation.outcome == Outcome::Ok
                && names.contains(&operation.f.as_str())
                && operation.output != operation.input
                && test(operation)
        })
    }

    /// Returns the first operation that has one of the given names and an argument, and satisfies the predicate.
    /// For a packed history, this returns immediately if no candidate has an argument.
    pub fn find_argument(self, names: &[&str], test: &dyn Fn(&Operation) -> bool) -> Option<&'a Operation> {
        if matches!(self, Self::Packed(history) if !names.iter().any(|name| history.has_arguments(name))) {
            return None;
        }
        self.find(&mut |_, operation| {
            !operation.input.is_null() && names.contains(&operation.f.as_str()) && test(operation)
        })
    }

    /// Iterates over each operation's process, name and outcome, in order. This is much faster than unpacking
    /// the operations.
    pub fn briefs(self) -> impl Iterator<Item = (Process, &'a Name, Outcome)> {
        (0..self.len()).map(move |at| match self {
            Self::Listed(operations) => (operations[at].process, &operations[at].f, operations[at].outcome),
            Self::Packed(history) => history.brief(at),
        })
    }

    /// Returns the distinct names of the client operations.
    pub fn names(self) -> BTreeSet<&'a str> {
        match self {
            Self::Listed(operations) => operations
                .iter()
                .filter(|operation| operation.is_client())
                .map(|operation| operation.f.as_str())
                .collect(),
            Self::Packed(history) => history.events().names_of_clients().collect(),
        }
    }

    /// Returns the operations as a list, unpacking them if necessary.
    pub fn listed(self) -> Cow<'a, [Operation]> {
        match self {
            Self::Listed(operations) => Cow::Borrowed(operations),
            Self::Packed(history) => Cow::Owned(history.unpack_range(0..history.len())),
        }
    }
}
