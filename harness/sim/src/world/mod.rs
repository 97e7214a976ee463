//! The simulated world of one test: nodes, links, disks, clients and faults, driven by one event queue.

mod checks;
mod clients;
mod engine;
mod external;
mod invariants;
mod nemesis;
mod node;
pub(crate) mod options;
mod phases;
mod process;
mod stepping;
pub(crate) mod testing;

use clients::Clients;
use external::ExternalState;
use invariants::Invariants;
use nemesis::Injectors;
use node::{Arrival, SimNode};
use ordalia_generator::{Reply, Thread, Workload};
use ordalia_history::Event;
use ordalia_history::verdict::NetworkMessageCounts;
use ordalia_nemesis::ClusterView;
use ordalia_node::process::{Effect, Input, Payload, Process, Program, Request};
use ordalia_node::{
    Assertions, ErrorReply, FaultTrigger, HttpCallError, NodeConfig, NodeGroup, NodeId, RequestHandle,
    Status, Topology,
};
use ordalia_store::record::{FaultRecord, NodeDeath, StatusSample};

use crate::network::Network;
use crate::queue::Queue;
use crate::rng::{Purpose, Rng};
use crate::run::SimStats;
use crate::trace::{TraceEventKind, TraceLimits, Tracer};
use crate::{RecordingOptions, SimSettings};

/// A future event on the queue.
///
/// With a tag of one byte, events are copied in unaligned pieces, which stalls the processor when it reads their fields.
#[derive(Debug)]
#[repr(u64)]
enum WorldEvent {
    /// A message arrives at a node. It is lost if the node has restarted since.
    Message { to: NodeId, from: NodeId, incarnation: u32, number: u64, message: Payload },
    /// Messages that are queued on a link of limited bandwidth may be due.
    LinkQueue { link: ordalia_nemesis::Link },
    /// A node checks its timers.
    Wake { node: NodeId, incarnation: u32 },
    /// A node's write is durable.
    Synced { node: NodeId, incarnation: u32 },
    /// A process has finished booting.
    Boot { node: NodeId },
    /// A client's request arrives at a node.
    Request { node: NodeId, incarnation: u32, thread: Thread, call: u64 },
    /// A client receives the result of its request.
    Reply { thread: Thread, call: u64, reply: Box<Reply> },
    /// An HTTP call of a node arrives at the external service.
    HttpCall { number: u64 },
    /// A node receives the result of its HTTP call.
    HttpReply { number: u64, outcome: Box<Result<u16, HttpCallError>> },
    /// A client request times out.
    ClientTimeout { thread: Thread, call: u64 },
    /// The clients check whether an operation is due.
    PollClients,
    /// A wait of a fault is over.
    Fault { fault: ordalia_nemesis::FaultHandle, alarm: ordalia_nemesis::WakeReason },
    /// The administrator asks the next node for the change of the members with this number, if it is still open.
    Reconfigure { number: u64 },
}

/// The maximum number of events within one millisecond of virtual time. More events are a livelock.
const MAX_EVENTS_PER_MS: u64 = 2_000_000;

/// The time between two status samples.
const SAMPLE_INTERVAL_NS: u64 = 200_000_000;

/// The maximum number of events in a test, a hundred times as many as a typical test has. A test that needs more ends
/// early, and its verdict is unknown.
const MAX_EVENTS: u64 = 20_000_000;

/// The events of a usual history fit into this capacity, so they are never moved. Memory that stays unused costs nothing.
const HISTORY_CAPACITY: usize = 1 << 15;

/// Gets the history and the status samples after each sample. What it removes from them is not in the [`SimRun`](crate::SimRun).
pub(crate) type Outlet<'a> = dyn FnMut(&mut Vec<Event>, &mut Vec<StatusSample>) + 'a;

/// A simulated cluster with its clients and faults.
pub(crate) struct World<'a> {
    program: &'a dyn Program,
    topology: Topology,
    settings: &'a SimSettings,
    workload: &'a dyn Workload,
    recording: RecordingOptions,
    queue: Queue<WorldEvent>,
    now_ns: u64,
    load_start_ns: u64,
    nodes: Vec<SimNode>,
    /// A buffer for the effects of a batch, reused by the next batch.
    pending: Vec<Effect>,
    network: Network<Payload>,
    disks: Rng,
    processes: Rng,
    clients: Clients<'a>,
    injectors: Injectors,
    /// The triggers of the target.
    triggers: &'static [FaultTrigger],
    external: ExternalState,
    invariants: Invariants,
    /// What the nodes have asserted.
    assertions: Assertions,
    /// The nodes that elect a leader.
    electing: Vec<NodeId>,
    /// The events that `outlet` has not taken.
    history: Vec<Event>,
    /// The number of events in the whole history.
    recorded: u64,
    outlet: Option<&'a mut Outlet<'a>>,
    faults: Vec<FaultRecord>,
    status: Vec<StatusSample>,
    /// The time of the next status sample. It is `u64::MAX` until the load begins.
    next_sample_ns: u64,
    deaths: Vec<NodeDeath>,
    tracer: Tracer,
    digest: Digest,
    messages: u64,
    /// The messages that were sent since the load began.
    sent: NetworkMessageCounts,
    /// The number of messages when all faults were healed.
    healed_at_messages: u64,
    events: u64,
    /// The millisecond of virtual time in which the last event happened.
    current_ms: u64,
    /// The number of events in `current_ms`, to detect a livelock.
    events_in_current_ms: u64,
    /// Why the run stopped early.
    stop_reason: Option<String>,
}

impl<'a> World<'a> {
    pub(crate) fn new(
        program: &'a dyn Program,
        settings: &'a SimSettings,
        workload: &'a dyn Workload,
        recording: RecordingOptions,
    ) -> Self {
        let seed = settings.seed;
        let environment = &settings.environment;

        // Each purpose has its own random stream, so consuming more of one does not affect the others.
        let rng = |purpose| Rng::new(seed, purpose);
        let mut processes = rng(Purpose::Process);
        let node_ids = NodeId::all(settings.nodes());
        let topology = program.topology();
        let groups = (topology.groups)(settings.nodes(), &settings.plan.options);

        // If the target calls an external service, each node gets its URL as an option.
        let external = ExternalState::new(&topology, settings);
        let api_url = external.has_service().then_some(external::API_URL);
        let mut nodes = Vec::with_capacity(node_ids.len());
        for &id in &node_ids {
            let config = config(id, &node_ids, settings, api_url);
            nodes.push(SimNode::new(config, &topology, settings, &mut processes));
        }

        Self {
            program,
            topology,
            settings,
            workload,
            recording,
            queue: Queue::default(),
            now_ns: 0,
            load_start_ns: 0,
            nodes,
            pending: Vec::new(),
            network: Network::new(settings.nodes(), environment.link, rng(Purpose::Network)),
            disks: rng(Purpose::Disk),
            processes,
            clients: Clients::new(settings, NodeGroup::for_clients(&groups), rng(Purpose::Clients)),
            injectors: Injectors::new(&settings.schedule),
            triggers: (topology.fault_model)(&settings.plan.options).triggers,
            external,
            invariants: Invariants::new(program, settings),
            assertions: Assertions::declared(program.points()),
            electing: NodeGroup::electing(&groups),
            history: Vec::with_capacity(HISTORY_CAPACITY),
            recorded: 0,
            outlet: None,
            faults: Vec::new(),
            status: Vec::new(),
            next_sample_ns: u64::MAX,
            deaths: Vec::new(),
            tracer: Tracer::new(recording.trace && !settings.is_large()),
            digest: Digest::default(),
            messages: 0,
            sent: NetworkMessageCounts::default(),
            healed_at_messages: 0,
            events: 0,
            current_ms: 0,
            events_in_current_ms: 0,
            stop_reason: None,
        }
    }

    /// Limits the memory that the records of the run take.
    pub(crate) fn bounded(mut self, outlet: &'a mut Outlet<'a>, trace: TraceLimits) -> Self {
        self.outlet = Some(outlet);
        self.tracer.limits = trace;
        self
    }

    /// Handles the next event. Returns false if there is none up to `until_ns`, or if the run has stopped early.
    fn advance(&mut self, until_ns: u64) -> bool {
        if self.stop_reason.is_some() {
            return false;
        }
        let Some((at_ns, event)) = self.queue.take(until_ns) else { return false };
        // Virtual time jumps to the event.
        if self.next_sample_ns < at_ns {
            self.sample_status_before(at_ns);
        }
        self.now_ns = at_ns;

        // If a limit is exceeded, this event is still handled, and the next call stops the run.
        self.events += 1;
        self.check_livelock();
        if self.is_out_of_events() {
            let why = "use a shorter load phase, fewer clients or a lower rate";
            self.stop_reason = Some(format!("it needs more than {MAX_EVENTS} simulated events; {why}"));
        }
        self.handle(event);
        true
    }

    fn is_out_of_events(&self) -> bool {
        self.events > MAX_EVENTS
    }

    fn handle(&mut self, event: WorldEvent) {
        match event {
            WorldEvent::Message { to, incarnation, from, number, message } => {
                self.digest.add([1, self.now_ns, u64::from(to.number()), number]);
                self.receive_message(to, incarnation, from, number, message);
            }
            WorldEvent::LinkQueue { link } => self.send_queued(link),
            WorldEvent::Wake { node, incarnation } => self.wake(node, incarnation),
            WorldEvent::Synced { node, incarnation } => self.synced(node, incarnation),
            WorldEvent::Boot { node } => self.boot(node),
            WorldEvent::Request { node, incarnation, thread, call } => {
                self.receive_request(node, incarnation, thread, call)
            }
            WorldEvent::Reply { thread, call, reply } => self.complete_call(thread, call, *reply),
            WorldEvent::HttpCall { number } => self.receive_http_call(number),
            WorldEvent::HttpReply { number, outcome } => self.receive_http_reply(number, *outcome),
            WorldEvent::ClientTimeout { thread, call } => self.time_out(thread, call),
            WorldEvent::PollClients => self.poll_clients(),
            WorldEvent::Fault { fault, alarm } => {
                self.advance_fault(fault, ordalia_nemesis::Input::Alarm(alarm))
            }
            WorldEvent::Reconfigure { number } => self.request_change(number),
        }
    }

    /// Stops the run if events keep coming while virtual time hardly advances.
    fn check_livelock(&mut self) {
        let millisecond = self.now_ns / 1_000_000;
        if self.current_ms != millisecond {
            self.current_ms = millisecond;
            self.events_in_current_ms = 0;
        }
        self.events_in_current_ms += 1;
        if self.events_in_current_ms > MAX_EVENTS_PER_MS {
            self.stop_reason = Some(format!(
                "livelock: more than {MAX_EVENTS_PER_MS} events in millisecond {millisecond} of virtual time"
            ));
        }
    }

    /// Nanoseconds since the start of the load.
    fn load_ns(&self) -> u64 {
        self.now_ns.saturating_sub(self.load_start_ns)
    }

    fn node(&mut self, id: NodeId) -> &mut SimNode {
        &mut self.nodes[id.index()]
    }

    /// The status of the nodes that elect the main leader.
    fn cluster_view(&self) -> ClusterView {
        self.view_of(&self.electing)
    }

    /// The status of the nodes that elect the leader of a group, or the main leader.
    fn group_view(&self, group: Option<&str>) -> ClusterView {
        if group.is_none() {
            return self.cluster_view();
        }
        let groups = (self.topology.groups)(self.settings.nodes(), &self.settings.plan.options);
        self.view_of(&NodeGroup::electing_for(&groups, group))
    }

    fn view_of(&self, nodes: &[NodeId]) -> ClusterView {
        let mut view = ClusterView::default();
        for (node, status) in self.statuses_of(nodes) {
            view.update(node, status);
        }
        view
    }

    /// The status of these nodes. A paused node has none. A node with a damaged disk is left out.
    fn statuses_of(&self, nodes: &[NodeId]) -> impl Iterator<Item = (NodeId, Option<Status>)> {
        let electing = nodes.iter().filter_map(|id| self.nodes.get(id.index()));
        let usable = electing.filter(|node| !node.disk.is_damaged());
        // Only triggers depend on the fields of a status, and the simulator sees those in the trace.
        usable.map(|node| (node.id, node.responsive_process().map(Process::brief_status)))
    }

    /// Takes the status samples that are due before a time. Nodes change only at events, so the samples need no events of their
    /// own. Unless the full status is watched, only the roles of the electing nodes are recorded, for the failovers.
    fn sample_status_before(&mut self, end_ns: u64) {
        while self.next_sample_ns < end_ns {
            let time = self.next_sample_ns.saturating_sub(self.load_start_ns);
            for node in &self.nodes {
                if self.recording.status {
                    self.status.push(StatusSample { time, node: node.id, status: node.status(), pid: None });
                } else if self.electing.binary_search(&node.id).is_ok() {
                    let status = node.responsive_process().map(Process::brief_status);
                    self.status.push(StatusSample { time, node: node.id, status, pid: None });
                }
            }
            self.next_sample_ns += SAMPLE_INTERVAL_NS;
            if let Some(outlet) = &mut self.outlet {
                outlet(&mut self.history, &mut self.status);
            }
        }
    }

    /// Appends an event to the history, and sets its index and its time.
    fn record(&mut self, mut event: Event) {
        event.index = self.recorded;
        self.recorded += 1;
        event.time = self.load_ns();
        self.history.push(event);
    }

    /// Delivers an input to a node, if it runs.
    fn deliver_input(&mut self, node: NodeId, input: Input) {
        if let Some(running) = self.node(node).running() {
            running.inbox.push_back(Arrival::Input(input));
            self.run_batch(node);
        }
    }

    /// Delivers a client's request to a node, if it runs. A request that the node cannot read is refused.
    fn deliver_request(&mut self, node: NodeId, handle: RequestHandle, request: Result<Request, ErrorReply>) {
        if let Some(running) = self.node(node).running() {
            running.unanswered.insert(handle);
            let arrival = match request {
                Ok(request) => Arrival::Input(Input::Request { handle, request }),
                Err(refusal) => Arrival::Unreadable(handle, refusal),
            };
            running.inbox.push_back(arrival);
            self.run_batch(node);
        }
    }

    /// Delivers a message, unless the process to which it was sent has ended since.
    fn receive_message(&mut self, to: NodeId, incarnation: u32, from: NodeId, number: u64, message: Payload) {
        if self.node(to).runs_incarnation(incarnation) {
            self.messages += 1;
            self.tracer.note(self.now_ns, || TraceEventKind::Received { node: to, from, message: number });
            self.deliver_input(to, Input::Message { from, message });
        } else {
            self.tracer.note(self.now_ns, || TraceEventKind::Lost { node: from, to, message: number });
        }
    }

    fn effort(&self) -> SimStats {
        SimStats {
            virtual_ns: self.now_ns,
            events: self.events,
            messages: self.messages,
            operations: self.clients.invoked,
        }
    }
}

/// The configuration with which a node is started.
fn config(id: NodeId, node_ids: &[NodeId], settings: &SimSettings, api_url: Option<&str>) -> NodeConfig {
    let mut options = settings.plan.options.clone();
    if let Some(url) = api_url {
        options.entry(NodeConfig::API_URL.to_owned()).or_insert_with(|| url.to_owned());
    }
    NodeConfig { id, nodes: node_ids.to_vec(), options, bugs: settings.plan.bugs.iter().cloned().collect() }
}

/// A running checksum, similar to FNV-1a over 64-bit words. It detects that two runs differ; it is not cryptographic.
#[derive(Debug)]
struct Digest(u64);

impl Default for Digest {
    fn default() -> Self {
        Self(0xcbf2_9ce4_8422_2325)
    }
}

impl Digest {
    fn add<const N: usize>(&mut self, words: [u64; N]) {
        for word in words {
            self.0 = (self.0 ^ word).wrapping_mul(0x0000_0100_0000_01b3).rotate_left(23);
        }
    }
}
