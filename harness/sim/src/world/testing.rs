//! A simulated cluster without load, faults and phases, which a test controls directly. The conformance suite uses
//! it.

use std::time::Duration;

use ordalia_generator::{Completion, Generator, Op, Reply, Workload, generators};
use ordalia_history::nanos;
use ordalia_history::verdict::Checker;
use ordalia_node::process::{Input, Payload, program};
use ordalia_node::{Body, HttpCallError, Node, NodeId, RecoveredState, RequestHandle, Status};

use super::World;
use super::clients::handle;
use super::node::State;
use crate::rng::{Purpose, Rng};
use crate::trace::TraceEventKind;
use crate::{RecordingOptions, SimSettings};

/// The number of the fault that pauses nodes.
const PAUSE: u64 = 0;

/// What a node did. Messages and replies are given as their `Debug` text.
#[derive(Clone, Debug)]
pub enum Event<R> {
    /// The node sent a message.
    Sent {
        /// The peer that the message was sent to.
        to: NodeId,
        /// The `Debug` text of the message.
        text: String,
    },
    /// The node replied to a request.
    Replied {
        /// The number that the test gave to the request.
        request: u64,
        /// The `Debug` text of the reply or the refusal.
        text: String,
    },
    /// The node added an event to the history.
    NodeEvent {
        /// The slot of the operation.
        slot: u16,
        /// The kind of event, and the name of the operation.
        text: String,
    },
    /// The node made an HTTP call.
    HttpCall {
        /// The number that the node gave to the call.
        call: u64,
        /// The URL that the node called.
        url: String,
    },
    /// A write became durable. This is what the node would recover after a crash.
    Durable(RecoveredState<R>),
}

/// A cluster of simulated nodes that a test controls directly.
pub struct SimulatedCluster<'a, N: Node> {
    world: World<'a>,
    /// The number of trace events that were read.
    read: usize,
    events: Vec<Vec<Event<N::Record>>>,
    /// The node that is killed at its next write, and whether the write becomes durable first.
    failing_write: Option<(NodeId, bool)>,
}

impl<'a, N: Node> SimulatedCluster<'a, N> {
    /// Creates a cluster with these settings, ignoring their faults. No processes are started.
    pub fn new(settings: &'a SimSettings) -> Self {
        let recording = RecordingOptions { trace: true, ..RecordingOptions::default() };
        let events = (0..settings.nodes()).map(|_| Vec::new()).collect();
        Self {
            world: World::new(program::<N>(), settings, &IdleWorkload, recording),
            read: 0,
            events,
            failing_write: None,
        }
    }

    /// Starts a process and waits until it has booted. Returns whether it runs.
    pub fn start(&mut self, node: NodeId) -> bool {
        self.world.start(node);
        self.read_trace();
        while matches!(self.world.node(node).state, State::Booting) && self.world.advance(u64::MAX) {
            self.read_trace();
        }
        self.is_up(node)
    }

    /// Returns true if the process is running or paused.
    pub fn is_up(&self, node: NodeId) -> bool {
        self.world.nodes[node.index()].is_up()
    }

    /// Returns true if a write is in progress.
    pub fn is_writing(&mut self, node: NodeId) -> bool {
        self.world.node(node).running().is_some_and(|running| running.writing)
    }

    /// Delivers a request. `number` identifies it in [`Event::Replied`].
    pub fn request(&mut self, node: NodeId, number: u64, request: &Body) -> Option<RequestHandle> {
        let handle = handle(0, number);
        let is_up = self.is_up(node);
        self.world.deliver_request(node, handle, self.world.program.read_request(request));
        self.read_trace();
        is_up.then_some(handle)
    }

    /// Delivers a peer message.
    pub fn deliver(&mut self, from: NodeId, to: NodeId, message: N::Message) {
        self.world.deliver_input(to, Input::Message { from, message: Payload::new(message) });
        self.read_trace();
    }

    /// Delivers the result of an HTTP call.
    pub fn http_reply(&mut self, node: NodeId, call: u64, outcome: Result<u16, HttpCallError>) {
        self.world.deliver_input(node, Input::HttpReply { call, outcome });
        self.read_trace();
    }

    /// Pauses a process, as SIGSTOP does.
    pub fn pause(&mut self, node: NodeId) {
        self.world.pause(node, PAUSE);
    }

    /// Resumes a paused process.
    pub fn resume(&mut self, node: NodeId) {
        self.world.resume(node, PAUSE);
        self.read_trace();
    }

    /// Advances virtual time.
    pub fn advance(&mut self, span: Duration) {
        let until_ns = self.world.now_ns.saturating_add(nanos(span));
        while self.world.advance(until_ns) {
            self.read_trace();
        }
        self.world.now_ns = until_ns;
    }

    /// Makes the clock of a node jump ahead.
    pub fn jump_clock(&mut self, node: NodeId, span: Duration) {
        let now_ns = self.world.now_ns;
        self.world.node(node).clock.jump(now_ns, nanos(span));
        self.world.reset_wake(node);
        self.read_trace();
    }

    /// Kills a process.
    pub fn kill(&mut self, node: NodeId) {
        self.world.kill(node, "killed");
        self.read_trace();
    }

    /// Kills the node at its next write. `number` is the seed that decides how much of the write becomes durable. For
    /// a multiple of 5 all of it does.
    pub fn fail_next_write(&mut self, node: NodeId, number: u32) {
        const DURABLE: u32 = 5;
        self.world.disks = Rng::new(u64::from(number), Purpose::Disk);
        self.failing_write = Some((node, number.is_multiple_of(DURABLE)));
    }

    /// Flips a bit in the storage of a node. False if the storage is empty.
    pub fn damage(&mut self, node: NodeId) -> bool {
        self.world.node(node).disk.damage()
    }

    /// Returns a node's status, unless it is down or paused.
    pub fn status(&self, node: NodeId) -> Option<Status> {
        self.world.nodes[node.index()].status()
    }

    /// Removes and returns the events of a node.
    pub fn events(&mut self, node: NodeId) -> Vec<Event<N::Record>> {
        std::mem::take(&mut self.events[node.index()])
    }

    /// Reads the new trace events, and kills the node whose write is to fail.
    fn read_trace(&mut self) {
        let happened = self.world.tracer.events().get(self.read..).unwrap_or_default().to_vec();
        self.read += happened.len();
        let mut wrote = None;
        for event in happened {
            let (node, event) = match event.what {
                TraceEventKind::Sent { node, to, text, .. } => (node, Event::Sent { to, text }),
                TraceEventKind::Replied { node, call, text } => {
                    (node, Event::Replied { request: call, text })
                }
                TraceEventKind::NodeEvent { node, slot, text } => (node, Event::NodeEvent { slot, text }),
                TraceEventKind::HttpCall { node, call, url } => (node, Event::HttpCall { call, url }),
                TraceEventKind::Synced { node } => {
                    wrote = Some(node);
                    let Some(recovered) = self.world.node(node).disk.recover() else { continue };
                    (node, Event::Durable(recovered.typed()))
                }
                _ => continue,
            };
            self.events[node.index()].push(event);
        }
        let Some((node, is_durable)) = self.failing_write else { return };
        if if is_durable { wrote == Some(node) } else { self.is_writing(node) } {
            self.failing_write = None;
            self.kill(node);
        }
    }
}

/// A workload without operations.
struct IdleWorkload;

impl Workload for IdleWorkload {
    fn load(&self) -> Box<dyn Generator> {
        Box::new(generators::ops([]))
    }

    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::ops([]))
    }

    fn request(&self, _: &Op, _: u64) -> Body {
        unreachable!("no operation is ever invoked")
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        Completion::without_response(op, reply)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Vec::new()
    }
}
