//! The interface of a history that is read in passes, and need not fit in memory.

use crate::verdict::{History, HistoryView};
use crate::{FaultWindow, Operation, fault_windows};

/// A source of history operations that can be traversed any number of times.
///
/// Sources include a [`History`] and a file that is reread on each pass. Code that accepts a source and
/// retains little state works for both short and long histories. A pass over a long history takes seconds.
pub trait OperationSource {
    /// Visits all operations in order of invocation, each with its completion if it has one.
    fn each(&self, visit: &mut dyn FnMut(&Operation));

    /// Returns the number of operations.
    fn operation_count(&self) -> usize;

    /// Returns all fault windows, ordered by start time.
    fn faults(&self) -> Vec<FaultWindow>;

    /// Visits the client operations in invocation order.
    fn each_of_clients(&self, visit: &mut dyn FnMut(&Operation)) {
        self.each(&mut |operation| {
            if operation.is_client() {
                visit(operation);
            }
        });
    }
}

impl OperationSource for History {
    fn each(&self, visit: &mut dyn FnMut(&Operation)) {
        self.operations.iter().for_each(visit);
    }

    fn operation_count(&self) -> usize {
        self.operations.len()
    }

    fn faults(&self) -> Vec<FaultWindow> {
        fault_windows(&self.events)
    }
}

impl OperationSource for HistoryView<'_> {
    fn each(&self, visit: &mut dyn FnMut(&Operation)) {
        self.operations.iter().for_each(visit);
    }

    fn operation_count(&self) -> usize {
        self.operations.len()
    }

    fn faults(&self) -> Vec<FaultWindow> {
        fault_windows(self.events)
    }
}
