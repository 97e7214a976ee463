//! The interface through which the scenarios control a driver.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_node::{HttpCallError, NodeConfig, NodeId, RecoveredState, RequestHandle, Status};

use crate::conformance::scripted_node::ON_START;
use crate::conformance::{Script, ScriptedNode};

/// How long a write takes until it is durable. The core waits for it.
pub const SYNC: Duration = Duration::from_micros(100);

/// How long a process takes to start.
pub const BOOT: Duration = Duration::from_millis(1);

/// The cluster of a test.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The number of nodes.
    pub nodes: u16,
    /// The script that each node carries out when it starts.
    pub on_start: Script,
}

impl Default for Setup {
    /// Three nodes that do nothing by themselves.
    fn default() -> Self {
        Self { nodes: 3, on_start: Script::new() }
    }
}

impl Setup {
    /// The options of all nodes.
    ///
    /// # Panics
    /// Never: every script can be serialized.
    pub fn options(&self) -> BTreeMap<String, String> {
        let script = serde_json::to_string(&self.on_start).expect("a script can be serialized");
        BTreeMap::from([(ON_START.to_owned(), script)])
    }
}

/// The configuration of a node.
pub fn config_of(setup: &Setup, id: NodeId) -> NodeConfig {
    NodeConfig { id, nodes: NodeId::all(setup.nodes), options: setup.options(), bugs: BTreeSet::new() }
}

/// A driver with scripted nodes, in virtual time that moves only by [`advance`](TestDriver::advance).
///
/// Messages between the nodes are recorded, but not delivered. The test delivers messages with
/// [`deliver`](TestDriver::deliver).
pub trait TestDriver {
    /// The name of the driver.
    const NAME: &'static str;

    /// Creates nodes with empty disks. They are not started.
    fn new(setup: &Setup) -> Self;

    /// Starts a node, which takes [`BOOT`]. Returns whether it runs then.
    fn start(&mut self, node: NodeId) -> bool;

    /// Whether a node runs or is paused.
    fn is_up(&self, node: NodeId) -> bool;

    /// Whether a node waits for its disk.
    fn is_writing(&mut self, node: NodeId) -> bool;

    /// Sends a request to a node. Requests are numbered from 0. `None` if the node does not run.
    fn request(&mut self, node: NodeId, script: Script) -> Option<RequestHandle>;

    /// Delivers a peer's message to a node.
    fn deliver(&mut self, from: NodeId, to: NodeId, number: u64, script: Script);

    /// Delivers the outcome of an HTTP call to a node.
    fn http_reply(&mut self, node: NodeId, call: u64, outcome: Result<u16, HttpCallError>);

    /// Pauses a node. Its inputs wait.
    fn pause(&mut self, node: NodeId);

    /// Resumes a paused node.
    fn resume(&mut self, node: NodeId);

    /// Advances the time for all nodes.
    fn advance(&mut self, span: Duration);

    /// Moves only the clock of this node forward.
    fn jump_clock(&mut self, node: NodeId, span: Duration);

    /// Kills a node.
    fn kill(&mut self, node: NodeId);

    /// Interrupts the next write of a node and kills the node. The number chooses the point, which for some numbers is
    /// after the write.
    fn fail_next_write(&mut self, node: NodeId, number: u32);

    /// Flips a bit in the stored data of a node; false if there is none.
    fn damage(&mut self, node: NodeId) -> bool;

    /// The status of a node. Call this only while the node does not write.
    fn status(&mut self, node: NodeId) -> Option<Status>;

    /// Removes and returns the effects of a node so far, in order, as lines of [`sent`], [`replied`], [`durable`] and
    /// so on.
    fn journal(&mut self, node: NodeId) -> Vec<String>;

    /// Creates and starts all nodes.
    fn running(setup: &Setup) -> Self
    where
        Self: Sized,
    {
        let mut driver = Self::new(setup);
        for node in NodeId::all(setup.nodes) {
            assert!(driver.start(node), "{node} starts");
        }
        driver
    }

    /// Advances the time until the node has finished its writes.
    fn finish_writes(&mut self, node: NodeId) {
        while self.is_writing(node) {
            self.advance(SYNC / 4);
        }
    }

    /// The inputs of a node in this incarnation, in order; `None` if it does not run.
    fn seen(&mut self, node: NodeId) -> Option<Vec<String>> {
        // Handle everything that is due now.
        self.advance(Duration::ZERO);
        self.finish_writes(node);
        let status = self.status(node)?;
        let seen = status.fields.get(ScriptedNode::SEEN).cloned().unwrap_or_default();
        serde_json::from_value(seen).ok()
    }
}

/// A message was sent.
pub fn sent(to: NodeId, number: impl std::fmt::Display) -> String {
    format!("send {number} to {to}")
}

/// The reply to a request was sent; `text` is the `Debug` output of the `Result`.
pub fn replied(request: u64, text: &str) -> String {
    format!("{} {request}", if text.starts_with("Ok") { "answer" } else { "refuse" })
}

/// An event was added to the history: its slot, and its type with the operation.
pub fn node_event(slot: u16, text: &str) -> String {
    format!("event {slot} {text}")
}

/// An HTTP call was sent.
pub fn http_call(call: u64, url: &str) -> String {
    format!("call {call} to {url}")
}

/// A write became durable. This is the state after a crash.
pub fn durable(disk: &RecoveredState<u64>) -> String {
    match &disk.snapshot {
        None => format!("disk {:?}", disk.records),
        Some(state) => format!("disk {} {:?}", String::from_utf8_lossy(state), disk.records),
    }
}
