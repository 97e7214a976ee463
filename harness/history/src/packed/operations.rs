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
    /// The number of operations.
    pub fn len(self) -> usize {
        match self {
            Self::Listed(operations) => operations.len(),
            Self::Packed(history) => history.len(),
        }
    }

    /// Whether there is no operation.
    pub fn is_empty(self) -> bool {
        self.len() == 0
    }

    /// The operation at a position. A packed one stays unpacked from then on, so use [`Self::find`] to look at many.
    ///
    /// # Panics
    /// Panics if there is no such position.
    pub fn at(self, at: usize) -> &'a Operation {
        match self {
            Self::Listed(operations) => &operations[at],
            Self::Packed(history) => history.at(at),
        }
    }

    /// The first operation for which a test holds. The test sees the operations in order, each with its position.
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

    /// The first operation that is ok, has one of these names and another result than its argument, and for which a test holds.
    /// A packed history knows at once if all such operations return their argument.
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

    /// The process, the name and the outcome of each operation, in order. They are much faster to get than the operations.
    pub fn briefs(self) -> impl Iterator<Item = (Process, &'a Name, Outcome)> {
        (0..self.len()).map(move |at| match self {
            Self::Listed(operations) => (operations[at].process, &operations[at].f, operations[at].outcome),
            Self::Packed(history) => history.brief(at),
        })
    }

    /// The distinct names of the clients' operations.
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

    /// The operations as a list. Packed ones are all unpacked for it.
    pub fn listed(self) -> Cow<'a, [Operation]> {
        match self {
            Self::Listed(operations) => Cow::Borrowed(operations),
            Self::Packed(history) => Cow::Owned(history.unpack_range(0..history.len())),
        }
    }
}
