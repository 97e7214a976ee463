//! Histories have processes. People know clients and nodes.

use ordalia_history::verdict::text;
use ordalia_history::{Operation, Process};

/// Names who performed an operation, in the same words as findings do.
#[derive(Clone, Copy, Default)]
pub(crate) struct Names {
    /// The number of clients, if the history comes from a run.
    pub concurrency: Option<u64>,
}

impl Names {
    /// The client of a process: `client 3`.
    pub fn client(self, process: Process) -> String {
        text::actor(process, None, self.concurrency)
    }

    /// Names the performer of an operation: `client 3 at n2`, or a node itself.
    pub fn actor(self, operation: &Operation) -> String {
        self.at(operation.process, operation.node.as_deref())
    }

    /// A process with the node that served it.
    pub fn at(self, process: Process, node: Option<&str>) -> String {
        match (self.concurrency, node) {
            (None, Some(node)) => format!("{} at {node}", self.client(process)),
            _ => text::actor(process, node, self.concurrency),
        }
    }
}
