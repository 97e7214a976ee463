//! A cluster that a test controls step by step.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_node::byzantine::{Behaviour, Strategy};
use ordalia_node::{
    Effect, Effects, Env, ErrorReply, Input, Node, NodeConfig, NodeEvent, NodeId, RequestHandle, Time,
};

use crate::disk::Disk;
use crate::rng::{Purpose, Rng};

/// The latency of a message while time [runs](TestCluster::run).
const LATENCY: Duration = Duration::from_millis(1);

/// The maximum number of message exchange rounds before the test fails.
const MAX_ROUNDS: usize = 1000;

/// An event that a test can observe from outside the cluster.
#[derive(Debug)]
pub enum ObservedEvent<N: Node> {
    /// A message arrived at a running node, or at an id outside the cluster.
    Message {
        /// The node that sent the message.
        from: NodeId,
        /// The node that the message was sent to.
        to: NodeId,
        /// The message as the receiver parsed it.
        message: N::Message,
    },
    /// A node replied to a client's request.
    Reply {
        /// The node that replied.
        node: NodeId,
        /// The handle of the request.
        handle: RequestHandle,
        /// The response or error.
        result: Result<N::Reply, ErrorReply>,
    },
    /// A node reported a trace event.
    Trace {
        /// The node that reported the event.
        node: NodeId,
        /// The name of the event.
        event: &'static str,
        /// Details, as text.
        detail: String,
    },
    /// A node added an event to the history.
    NodeEvent(NodeEvent),
}

/// A cluster whose disks, links and clocks are controlled by a test.
///
/// Time advances only in [`wait`](Self::wait) and [`run`](Self::run). A test can deliver messages and fire
/// timers manually, or let time run so that both happen automatically, with each message taking 1 ms. Writes
/// are durable immediately unless the disk is [held](Self::hold_disk). Messages are round-tripped through
/// JSON, as they are between real processes.
///
/// The test fails if a node panics or fails to start.
pub struct TestCluster<N: Node> {
    machines: BTreeMap<NodeId, Machine<N>>,
    due: BTreeMap<(Time, u64), ScheduledEvent<N>>,
    cut: BTreeSet<(NodeId, NodeId)>,
    now: Time,
    count: u64,
    observed: Vec<(Time, ObservedEvent<N>)>,
}

/// An event that fires when time advances.
enum ScheduledEvent<N: Node> {
    Message { from: NodeId, to: NodeId, message: N::Message },
    Timer { node: NodeId, timer: N::Timer, set: u64 },
}

struct Machine<N: Node> {
    config: NodeConfig,
    node: Option<N>,
    env: Env,
    starts: u64,
    disk: Disk<N::Record>,
    /// The deadline of each timer, and a number that identifies when it was set.
    timers: BTreeMap<N::Timer, (Time, u64)>,
    is_disk_held: bool,
    is_paused: bool,
    /// How the node falsifies its messages, if it is Byzantine.
    strategy: Option<Strategy>,
    /// Inputs that wait until the process continues or the disk has written.
    inbox: Vec<Input<N>>,
    /// Effects that wait until a record is durable.
    held: Vec<Effect<N>>,
}

impl<N: Node> TestCluster<N> {
    /// Creates a cluster with these options, and starts all nodes. An option named `bug` plants the bug of that name.
    pub fn new(nodes: u16, options: &[(&str, &str)]) -> Self {
        let (bugs, options): (Vec<_>, Vec<_>) = options
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .partition(|(name, _)| name == "bug");
        let mut cluster = Self {
            machines: BTreeMap::new(),
            due: BTreeMap::new(),
            cut: BTreeSet::new(),
            now: Time::ZERO,
            count: 0,
            observed: Vec::new(),
        };
        for id in NodeId::all(nodes) {
            let config = NodeConfig {
                id,
                nodes: NodeId::all(nodes),
                options: options.iter().cloned().collect(),
                bugs: bugs.iter().map(|(_, bug)| bug.clone()).collect(),
            };
            cluster.machines.insert(id, Machine::new(config));
            cluster.start(id);
        }
        cluster
    }

    /// Returns the time since the cluster was created, which all node clocks share.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Returns a node's state, or `None` if it is down.
    pub fn node(&self, id: NodeId) -> Option<&N> {
        self.machines[&id].node.as_ref()
    }

    /// Iterates over all nodes with their states. The state of a node that is down is `None`.
    pub fn nodes(&self) -> impl Iterator<Item = (NodeId, Option<&N>)> {
        self.machines.iter().map(|(id, machine)| (*id, machine.node.as_ref()))
    }

    /// Returns true if a node is paused.
    pub fn is_paused(&self, id: NodeId) -> bool {
        self.machines[&id].is_paused
    }

    /// Returns the observations since the last [`take_observed`](Self::take_observed).
    pub fn observed(&self) -> &[(Time, ObservedEvent<N>)] {
        &self.observed
    }

    /// Removes and returns the observations in order, each with its time.
    pub fn take_observed(&mut self) -> Vec<(Time, ObservedEvent<N>)> {
        std::mem::take(&mut self.observed)
    }

    /// Starts a node, which recovers from its disk.
    ///
    /// # Panics
    /// Panics if the node returns an error at its start.
    pub fn start(&mut self, id: NodeId) {
        let now = self.now;
        let machine = self.machine(id);
        machine.starts += 1;
        machine.env = Env::new(u64::from(id.number()) << 8 | machine.starts);
        machine.env.set_now(now);
        let recovered = machine.disk.recover().unwrap().clone();
        let mut out = Effects::new();
        let node = N::start(&machine.config, recovered, &mut machine.env, &mut out);
        machine.node = Some(node.unwrap_or_else(|error| panic!("{id} failed to start: {error}")));
        self.handle_effects(id, &mut out);
    }

    /// Kills a node, discarding its unsynced records and all messages in flight to or from it.
    pub fn crash(&mut self, id: NodeId) {
        let machine = self.machine(id);
        machine.node = None;
        machine.disk.crash(false, &mut Rng::new(0, Purpose::Disk));
        machine.timers.clear();
        machine.inbox.clear();
        machine.held.clear();
        machine.is_disk_held = false;
        machine.is_paused = false;
        self.due.retain(|_, event| !matches!(event, ScheduledEvent::Message { from, to, .. } if [*from, *to].contains(&id)));
    }

    /// Pauses a node, as SIGSTOP does. Its inputs are queued.
    pub fn pause(&mut self, id: NodeId) {
        self.machine(id).is_paused = true;
    }

    /// Resumes a paused node.
    pub fn resume(&mut self, id: NodeId) {
        self.machine(id).is_paused = false;
        self.catch_up(id);
    }

    /// Stalls a node's writes until its disk is [released](Self::release_disk). The node blocks while it
    /// waits for them.
    pub fn hold_disk(&mut self, id: NodeId) {
        self.machine(id).is_disk_held = true;
    }

    /// Completes the stalled writes, and makes subsequent writes durable immediately.
    pub fn release_disk(&mut self, id: NodeId) {
        self.machine(id).is_disk_held = false;
        self.sync(id);
        self.catch_up(id);
    }

    /// Makes a node Byzantine: from now on, [`Node::falsify`] replaces each message that it sends. A message for which the
    /// node has no such rule is sent unchanged.
    pub fn make_byzantine(&mut self, id: NodeId, strategy: Strategy) {
        self.machine(id).strategy = Some(strategy);
    }

    /// Drops all in-flight and future messages between two nodes.
    pub fn cut(&mut self, one: NodeId, other: NodeId) {
        for (from, to) in [(one, other), (other, one)] {
            self.lose(from, to);
            self.cut.insert((from, to));
        }
    }

    /// Cuts a node off from all other nodes. Senders outside the cluster can still reach it.
    pub fn isolate(&mut self, id: NodeId) {
        let others: Vec<NodeId> = self.machines.keys().copied().filter(|other| *other != id).collect();
        for other in others {
            self.cut(id, other);
        }
    }

    /// Heals all partitions.
    pub fn heal(&mut self) {
        self.cut.clear();
    }

    /// Delivers a client's request to a node.
    pub fn ask(&mut self, id: NodeId, handle: RequestHandle, request: N::Request) {
        self.input(id, Input::Request { handle, request });
    }

    /// Sends a message. The sender need not be a node.
    pub fn send(&mut self, from: NodeId, to: NodeId, message: N::Message) {
        if !self.cut.contains(&(from, to)) {
            self.schedule(LATENCY, ScheduledEvent::Message { from, to, message });
        }
    }

    /// Advances time. No message arrives and no timer fires.
    pub fn wait(&mut self, span: Duration) {
        self.now = self.now + span;
    }

    /// Fires a timer, even if it is not set.
    pub fn fire(&mut self, id: NodeId, timer: N::Timer) {
        self.machine(id).timers.remove(&timer);
        self.input(id, Input::Timer(timer));
    }

    /// Iterates over a node's pending timers.
    pub fn timers(&self, id: NodeId) -> impl Iterator<Item = N::Timer> {
        self.machines[&id].timers.keys().copied()
    }

    /// Waits until a timer is due and fires it. False if it is not set.
    pub fn fire_when_due(&mut self, id: NodeId, timer: N::Timer) -> bool {
        let Some((at, _)) = self.machine(id).timers.get(&timer).copied() else { return false };
        self.now = self.now.max(at);
        self.fire(id, timer);
        true
    }

    /// Delivers the messages that are in transit from one node to another, but not the replies to them.
    pub fn deliver(&mut self, from: NodeId, to: NodeId) {
        for key in self.in_transit(from, to) {
            self.arrive(key);
        }
    }

    /// Discards the messages that are in transit from one node to another.
    pub fn lose(&mut self, from: NodeId, to: NodeId) {
        for key in self.in_transit(from, to) {
            self.due.remove(&key);
        }
    }

    /// Delivers messages round-robin across links until none are in flight.
    ///
    /// # Panics
    /// Panics if the nodes never stop sending messages.
    pub fn deliver_all(&mut self) {
        for _ in 0..MAX_ROUNDS {
            let links: BTreeSet<(NodeId, NodeId)> =
                self.due.values().filter_map(ScheduledEvent::link).collect();
            if links.is_empty() {
                return;
            }
            for (from, to) in links {
                if let Some(key) = self.in_transit(from, to).first() {
                    self.arrive(*key);
                }
            }
        }
        panic!("the nodes never stop sending messages");
    }

    /// Advances time. Messages arrive and timers fire when they are due.
    pub fn run(&mut self, span: Duration) {
        let end = self.now + span;
        while let Some((at, number)) =
            self.due.first_key_value().map(|(key, _)| *key).filter(|(at, _)| *at <= end)
        {
            self.now = self.now.max(at);
            self.arrive((at, number));
        }
        self.now = end;
    }

    fn machine(&mut self, id: NodeId) -> &mut Machine<N> {
        self.machines.get_mut(&id).unwrap_or_else(|| panic!("the cluster has no node {id}"))
    }

    fn schedule(&mut self, after: Duration, event: ScheduledEvent<N>) {
        self.count += 1;
        self.due.insert((self.now + after, self.count), event);
    }

    fn in_transit(&self, from: NodeId, to: NodeId) -> Vec<(Time, u64)> {
        self.due.iter().filter(|(_, event)| event.link() == Some((from, to))).map(|(key, _)| *key).collect()
    }

    fn arrive(&mut self, key: (Time, u64)) {
        match self.due.remove(&key) {
            Some(ScheduledEvent::Message { from, to, message }) => self.receive(from, to, &message),
            Some(ScheduledEvent::Timer { node, timer, set })
                if self.machine(node).timers.get(&timer).is_some_and(|(_, last)| *last == set) =>
            {
                self.fire(node, timer);
            }
            // The timer was set again or cancelled.
            Some(ScheduledEvent::Timer { .. }) | None => {}
        }
    }

    fn receive(&mut self, from: NodeId, to: NodeId, message: &N::Message) {
        let text = serde_json::to_string(message).unwrap();
        let message: N::Message = serde_json::from_str(&text).unwrap();
        let machine = self.machines.get(&to);
        if machine.is_none_or(|machine| machine.node.is_some()) {
            self.observed.push((self.now, ObservedEvent::Message { from, to, message: message.clone() }));
        }
        if self.machines.contains_key(&to) {
            self.input(to, Input::Message { from, message });
        }
    }

    fn input(&mut self, id: NodeId, input: Input<N>) {
        let now = self.now;
        let machine = self.machine(id);
        let Some(node) = &mut machine.node else { return };
        if machine.is_paused || machine.disk.needs_sync() {
            return machine.inbox.push(input);
        }
        machine.env.set_now(now);
        let mut out = Effects::new();
        node.step(input, &mut machine.env, &mut out);
        self.handle_effects(id, &mut out);
    }

    /// Handles the inputs that waited.
    fn catch_up(&mut self, id: NodeId) {
        for input in std::mem::take(&mut self.machine(id).inbox) {
            self.input(id, input);
        }
    }

    /// Executes the effects of a node. Those after a record that must be durable wait until it is.
    fn handle_effects(&mut self, id: NodeId, out: &mut Effects<N>) {
        for effect in out.drain() {
            let machine = self.machine(id);
            match effect {
                Effect::Persist(record) => machine.disk.persist(record),
                Effect::WriteBehind(record) => machine.disk.write_behind(record),
                Effect::Snapshot { state, records } => machine.disk.replace(state, records),
                Effect::SetTimer { timer, after } => self.set_timer(id, timer, after),
                Effect::CancelTimer(timer) => {
                    machine.timers.remove(&timer);
                }
                effect if machine.disk.needs_sync() => machine.held.push(effect),
                effect => self.execute(id, effect),
            }
        }
        if !self.machine(id).is_disk_held {
            self.sync(id);
        }
    }

    fn set_timer(&mut self, node: NodeId, timer: N::Timer, after: Duration) {
        let at = self.now + after;
        let set = self.count;
        self.machine(node).timers.insert(timer, (at, set));
        self.schedule(after, ScheduledEvent::Timer { node, timer, set });
    }

    fn sync(&mut self, id: NodeId) {
        let machine = self.machine(id);
        if machine.disk.needs_sync() {
            machine.disk.commit();
            for effect in std::mem::take(&mut machine.held) {
                self.execute(id, effect);
            }
        }
    }

    fn execute(&mut self, node: NodeId, effect: Effect<N>) {
        let observed = match effect {
            Effect::Send { to, message } => return self.send_own(node, to, message),
            Effect::Reply { handle, result } => ObservedEvent::Reply { node, handle, result },
            Effect::Trace { event, detail } => ObservedEvent::Trace { node, event, detail },
            Effect::NodeEvent(event) => ObservedEvent::NodeEvent(*event),
            _ => return,
        };
        self.observed.push((self.now, observed));
    }

    /// Sends a message of a node, or what a Byzantine node sends in its place.
    fn send_own(&mut self, from: NodeId, to: NodeId, message: N::Message) {
        let Machine { node, strategy, .. } = &self.machines[&from];
        let behaviour = strategy.map(|strategy| Behaviour { strategy, to, random: 0 });
        let falsified =
            node.as_ref().zip(behaviour).and_then(|(node, behaviour)| node.falsify(behaviour, &message));
        for message in falsified.unwrap_or_else(|| vec![message]) {
            self.send(from, to, message);
        }
    }
}

impl<N: Node> ScheduledEvent<N> {
    fn link(&self) -> Option<(NodeId, NodeId)> {
        match self {
            ScheduledEvent::Message { from, to, .. } => Some((*from, *to)),
            ScheduledEvent::Timer { .. } => None,
        }
    }
}

impl<N: Node> Machine<N> {
    fn new(config: NodeConfig) -> Self {
        Self {
            config,
            node: None,
            env: Env::new(0),
            starts: 0,
            disk: Disk::default(),
            timers: BTreeMap::new(),
            is_disk_held: false,
            is_paused: false,
            strategy: None,
            inbox: Vec::new(),
            held: Vec::new(),
        }
    }
}
