//! The interface of a history that is read in passes, and need not fit in memory.

use crate::verdict::{History, View};
use crate::{FaultWindow, Operation, fault_windows};

/// The operations of a history, which can be visited any number of times.
///
/// A [`History`] is a source, and so is a file that is read again for each pass. Code that takes a source, and keeps little of
/// what it visits, serves short and long histories alike. A pass over a long history takes seconds.
pub trait OperationSource {
    /// Visits all operations in order of invocation, each with its completion if it has one.
    fn each(&self, visit: &mut dyn FnMut(&Operation));

    /// The number of operations.
    fn operation_count(&self) -> usize;

    /// The windows of all faults, in order of their start.
    fn faults(&self) -> Vec<FaultWindow>;

    /// Visits the operations of clients in order of invocation.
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

impl OperationSource for View<'_> {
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
