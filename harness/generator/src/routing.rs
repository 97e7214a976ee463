//! Routes each client thread's requests to a node.
//!
//! Each thread has a preferred node. After a failure it moves on to the next node, and eventually returns to
//! its preferred one. Clients thus avoid faulty nodes, but every node still receives requests, even while
//! partitioned.

use std::time::Duration;

use ordalia_node::NodeId;

use crate::Thread;

/// How long a thread avoids its preferred node after a failure.
const AVOID: Duration = Duration::from_millis(500);

/// The assignment of client threads to nodes.
#[derive(Debug)]
pub struct ClientRouting {
    nodes: Vec<NodeId>,
    threads: Vec<Route>,
    /// The position of the node that all threads prefer, if there is one.
    common: Option<usize>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Route {
    /// The distance from the preferred node.
    offset: usize,
    /// When the thread left its preferred node, in nanoseconds since the start of the load.
    left_ns: u64,
    /// The node of the thread's last request; `None` before its first one.
    last: Option<NodeId>,
}

impl Route {
    fn offset_at(&self, now_ns: u64) -> usize {
        let has_returned = u128::from(now_ns.saturating_sub(self.left_ns)) >= AVOID.as_nanos();
        if has_returned { 0 } else { self.offset }
    }
}

impl ClientRouting {
    /// Distributes the threads evenly over the nodes.
    pub fn new(nodes: Vec<NodeId>, threads: usize) -> Self {
        Self { nodes, threads: vec![Route::default(); threads], common: None }
    }

    /// Makes all threads prefer `node`. Passing `None`, or a node that does not accept clients, restores each
    /// thread's own preference.
    pub fn prefer(&mut self, node: Option<NodeId>) {
        self.common = self.nodes.iter().position(|other| Some(*other) == node);
        for route in &mut self.threads {
            route.offset = 0;
        }
    }

    /// Returns the node for a thread's next request.
    pub fn node(&mut self, thread: Thread, now_ns: u64) -> NodeId {
        let node = self.next_node(thread, now_ns);
        let route = &mut self.threads[thread];
        route.offset = route.offset_at(now_ns);
        *route.last.insert(node)
    }

    /// Returns the node that a thread returns to after a failure.
    pub fn preferred(&self, thread: Thread) -> NodeId {
        self.nodes[self.common.unwrap_or(thread) % self.nodes.len()]
    }

    fn next_node(&self, thread: Thread, now_ns: u64) -> NodeId {
        let position = self.common.unwrap_or(thread) + self.threads[thread].offset_at(now_ns);
        self.nodes[position % self.nodes.len()]
    }

    /// Returns the threads whose next request would go to `node`. Without a node that accepts clients, returns all threads.
    pub fn threads_at(&self, node: Option<NodeId>, now_ns: u64) -> Vec<Thread> {
        let mut threads = Vec::from_iter(0..self.threads.len());
        if let Some(node) = node
            && self.nodes.contains(&node)
        {
            threads.retain(|thread| self.next_node(*thread, now_ns) == node);
        }
        threads
    }

    /// Returns the node for a thread's next request. If `keeps_node` is true, reuses the node from its
    /// previous request, if any.
    pub fn node_for(&mut self, thread: Thread, now_ns: u64, keeps_node: bool) -> NodeId {
        if keeps_node && let Some(node) = self.threads[thread].last {
            return node;
        }
        self.node(thread, now_ns)
    }

    /// Moves a thread that has left its preferred node past the nodes that are known to hang. Otherwise the failovers of all
    /// threads would end at such a node, and the others would get no requests.
    pub fn avoid(&mut self, thread: Thread, now_ns: u64, hangs: impl Fn(NodeId) -> bool) {
        for _ in 1..self.nodes.len() {
            let has_left = !self.threads[thread].offset_at(now_ns).is_multiple_of(self.nodes.len());
            if !has_left || !hangs(self.next_node(thread, now_ns)) {
                return;
            }
            self.threads[thread].offset += 1;
        }
    }

    /// Sends a thread's next request to one of `nodes` instead, if there is any. Threads are spread over them.
    pub fn divert(&mut self, thread: Thread, nodes: &[NodeId]) -> Option<NodeId> {
        let node = nodes[thread.checked_rem(nodes.len())?];
        Some(*self.threads[thread].last.insert(node))
    }

    /// Records that the thread's request failed.
    pub fn failed(&mut self, thread: Thread, now_ns: u64) {
        let route = &mut self.threads[thread];
        if route.offset == 0 {
            route.left_ns = now_ns;
        }
        route.offset += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_threads_can_prefer_one_node() {
        let nodes = NodeId::all(3);
        let mut routing = ClientRouting::new(nodes.clone(), 2);
        routing.failed(1, 0);
        routing.prefer(Some(nodes[2]));
        assert_eq!([routing.node(0, 0), routing.node(1, 0)], [nodes[2]; 2]);
        routing.prefer(None);
        assert_eq!([routing.node(0, 0), routing.node(1, 0)], nodes[..2]);
    }

    #[test]
    fn only_its_own_threads_wait_for_a_node_that_hangs() {
        let mut routing = ClientRouting::new(NodeId::all(3), 3);
        routing.failed(2, 0);
        let nodes = [0, 2].map(|thread| {
            routing.avoid(thread, 0, |node| node == NodeId::new(1));
            routing.node(thread, 0).number()
        });
        assert_eq!(nodes, [1, 2]);
    }

    #[test]
    fn a_diverted_thread_keeps_the_node_that_it_was_sent_to() {
        let nodes = NodeId::all(3);
        let mut routing = ClientRouting::new(nodes.clone(), 1);
        assert_eq!([routing.divert(0, &[]), routing.divert(0, &nodes[2..])], [None, Some(nodes[2])]);
        assert_eq!([routing.node_for(0, 0, true), routing.node_for(0, 0, false)], [nodes[2], nodes[0]]);
    }

    #[test]
    fn threads_avoid_a_failed_node_for_a_while() {
        let mut routing = ClientRouting::new(NodeId::all(3), 4);
        assert_eq!(routing.node(3, 0), NodeId::new(1));
        assert_eq!(routing.node(1, 0), NodeId::new(2));
        routing.failed(1, 1_000);
        assert_eq!(routing.node(1, 2_000), NodeId::new(3));
        routing.failed(1, 3_000);
        assert_eq!(routing.node(1, 4_000), NodeId::new(1));
        assert_eq!(routing.node(1, 1_000 + AVOID.as_nanos() as u64), NodeId::new(2));
    }
}
