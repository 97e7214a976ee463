//! A three-node cluster that delivers messages immediately, unless the sender or recipient is isolated.

use std::time::Duration;

use ordalia_node::{Key, NodeId, RequestHandle, Value};
use ordalia_sim::testing::{ObservedEvent, TestCluster};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};

use crate::node::{Timer, WrapperNode};

pub struct Trio {
    cluster: TestCluster<WrapperNode>,
    handles: u64,
    /// The values returned to clients, in order.
    pub responses: Vec<Value>,
}

impl Trio {
    /// Creates a cluster with the given `--reads` mode, and elects the first node.
    pub fn new(reads: &str) -> Self {
        let cluster = TestCluster::new(3, &[("reads", reads)]);
        let mut trio = Self { cluster, handles: 0, responses: Vec::new() };
        trio.campaign(0);
        trio
    }

    pub fn node(&self, node: usize) -> &WrapperNode {
        self.cluster.node(id(node)).unwrap()
    }

    /// Waits for leader stickiness to expire, then elects `node`.
    pub fn campaign(&mut self, node: usize) {
        self.wait(1000);
        self.fire(node, Timer::Raft(ordalia_raft::Timer::Election));
        assert!(self.node(node).raft.is_leader());
    }

    pub fn isolate(&mut self, node: usize) {
        self.cluster.isolate(id(node));
    }

    pub fn heal(&mut self) {
        self.cluster.heal();
    }

    pub fn wait(&mut self, ms: u64) {
        self.cluster.wait(Duration::from_millis(ms));
    }

    pub fn fire(&mut self, node: usize, timer: Timer) {
        self.cluster.fire(id(node), timer);
        self.settle();
    }

    /// Sends a round of heartbeats, which also propagates the commit index.
    pub fn heartbeat(&mut self, node: usize) {
        self.wait(50);
        self.fire(node, Timer::Raft(ordalia_raft::Timer::Heartbeat));
    }

    pub fn read(&mut self, node: usize, key: &str) {
        self.request(node, KvRequest::Read { key: Key::new(key) });
    }

    pub fn count(&mut self, node: usize, key: &str) {
        self.request(node, KvRequest::Write { key: Key::new(key), value: Value::Null });
    }

    pub fn transfer(&mut self, node: usize, to: usize) {
        self.request(node, KvRequest::Transfer { to: Some(id(to)) });
    }

    /// Returns each node's count for `key`.
    pub fn counts(&self, key: &str) -> Vec<u64> {
        let count = |node| self.node(node).raft.machine().0.get(&Key::new(key)).copied();
        (0..3).map(|node| count(node).unwrap_or(0)).collect()
    }

    fn request(&mut self, node: usize, request: KvRequest) {
        self.handles += 1;
        self.cluster.ask(id(node), RequestHandle(self.handles), request);
        self.settle();
    }

    fn settle(&mut self) {
        self.cluster.deliver_all();
        for (_, observed) in self.cluster.take_observed() {
            if let ObservedEvent::Reply { result: Ok(KvResponse::ReadOk { value }), .. } = observed {
                self.responses.push(value);
            }
        }
    }
}

fn id(node: usize) -> NodeId {
    NodeId::all(3)[node]
}
