//! Puts operations, which are known in the order of their completions, into the order of their invocations.
//!
//! An open operation holds back all later ones. So those that stay open for long are kept from the first pass, and later passes
//! do not wait for them.

use std::collections::{BTreeMap, VecDeque};

use ordalia_history::{Operation, PairingUpdate};

/// The maximum number of operations waiting for an earlier one.
pub(super) const MAX_WAITING: usize = 4_096;

/// The operations that many later invocations overtake, and those without a completion, by their positions.
#[derive(Debug, Default)]
pub(super) struct Stragglers(BTreeMap<usize, Operation>);

impl Stragglers {
    /// `invoked` is the number of invocations before the completion of the operation.
    pub fn add_if_late(&mut self, at: usize, operation: Operation, invoked: usize) {
        if invoked - at > MAX_WAITING {
            self.0.insert(at, operation);
        }
    }

    pub fn add_open(&mut self, operations: Vec<(usize, Operation)>) {
        self.0.extend(operations);
    }
}

/// The operations from the earliest one that is not complete yet.
pub(super) struct InvocationOrder<'a> {
    stragglers: &'a Stragglers,
    /// The position of the first operation in `waiting`.
    first: usize,
    /// An operation is `None` until its completion is known.
    waiting: VecDeque<Option<Operation>>,
}

impl<'a> InvocationOrder<'a> {
    pub fn new(stragglers: &'a Stragglers) -> Self {
        Self { stragglers, first: 0, waiting: VecDeque::new() }
    }

    /// Takes the next event, and visits the operations whose turn has come.
    pub fn add(&mut self, paired: PairingUpdate<'_>, visit: &mut dyn FnMut(&Operation)) {
        match paired {
            PairingUpdate::Invoked(at, _) => self.waiting.push_back(self.stragglers.0.get(&at).cloned()),
            PairingUpdate::Completed(at, operation) => {
                if let Some(slot) = at.checked_sub(self.first).and_then(|at| self.waiting.get_mut(at)) {
                    *slot = Some(operation);
                }
            }
            PairingUpdate::Nemesis => {}
        }
        while let Some(Some(operation)) = self.waiting.front() {
            visit(operation);
            self.waiting.pop_front();
            self.first += 1;
        }
    }
}
