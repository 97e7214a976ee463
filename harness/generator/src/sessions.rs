//! Gives a client thread a separate process number at each node.
//!
//! A thread has a separate connection to each node, and carries nothing from one to another, such as the last
//! transaction that it has seen. No system can guarantee an order across these connections, so each is its own session.
//! A thread that returns to a node resumes its session there, which exposes a replica that has gone back in time.

use std::collections::BTreeMap;

use ordalia_node::NodeId;

use crate::Thread;

/// The sessions of one thread.
#[derive(Clone, Debug)]
pub(crate) struct Sessions {
    /// The process number of the open session at each node.
    processes: BTreeMap<NodeId, u64>,
    /// The node of the latest operation.
    current: Option<NodeId>,
    next_process: u64,
    /// The number of threads. A process number modulo this is its thread.
    threads: u64,
}

impl Sessions {
    pub fn new(thread: Thread, threads: usize) -> Self {
        Self {
            processes: BTreeMap::new(),
            current: None,
            next_process: thread as u64,
            threads: threads as u64,
        }
    }

    /// Returns the process that invokes an operation at `node`.
    pub fn invoke(&mut self, node: NodeId) -> u64 {
        self.current = Some(node);
        *self.processes.entry(node).or_insert_with(|| {
            let process = self.next_process;
            self.next_process += self.threads;
            process
        })
    }

    /// Returns the process that invoked the latest operation. Its session ends if the outcome is indeterminate.
    pub fn complete(&mut self, is_indeterminate: bool) -> Option<u64> {
        let node = self.current.take()?;
        if is_indeterminate { self.processes.remove(&node) } else { self.processes.get(&node).copied() }
    }
}
