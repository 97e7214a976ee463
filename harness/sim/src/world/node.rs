//! A simulated machine, and the state of its process.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ordalia_history::Name;
use ordalia_node::byzantine::MessageCorruptor;
use ordalia_node::process::{Effect, Effects, Input, Payload, Process};
use ordalia_node::{Env, ErrorReply, NodeConfig, NodeId, RequestHandle, Status, Topology};

use crate::SimSettings;
use crate::clock::Clock;
use crate::disk::Disk;
use crate::rng::Rng;

/// One machine: the process, and everything that survives it.
pub(super) struct SimNode {
    pub(super) id: NodeId,
    /// The name of the node in the history.
    pub(super) name: Name,
    pub(super) config: NodeConfig,
    /// Whether it has a link to each node, by index.
    neighbours: Vec<bool>,
    pub(super) disk: Disk<Payload>,
    pub(super) clock: Clock,
    /// The clock's own drift in parts per million, and the drift that each fault adds.
    pub(super) own_drift_ppm: i64,
    pub(super) drifts_ppm: BTreeMap<u64, i64>,
    /// The delay that each fault adds to every write.
    pub(super) slow_ns: BTreeMap<u64, u64>,
    /// The number of writes that were delayed.
    pub(super) slowed_writes: u64,
    /// The faults under which the node's disk is full.
    pub(super) full_by: Vec<u64>,
    /// The number of starts. A message to an earlier incarnation is lost.
    pub(super) incarnation: u32,
    /// The faults that keep the node paused.
    pub(super) paused_by: Vec<u64>,
    /// The faults that keep the node down.
    pub(super) killed_by: Vec<u64>,
    /// Present while a fault makes the node Byzantine.
    pub(super) byzantine: Option<MessageCorruptor>,
    pub(super) state: State,
    /// After a crash: the node as it would start from its disk, for the invariants.
    pub(super) after_crash: Option<Box<dyn Process>>,
}

/// The state of a process.
pub(super) enum State {
    Down,
    Booting,
    Up(Box<RunningProcess>),
}

/// The state of a node's current incarnation.
pub(super) struct RunningProcess {
    pub(super) process: Box<dyn Process>,
    pub(super) env: Env,
    pub(super) effects: Effects,

    /// Requests that this incarnation has received but not yet responded to.
    pub(super) unanswered: BTreeSet<RequestHandle>,
    pub(super) inbox: VecDeque<Arrival>,
    /// Effects that wait until the current write is durable.
    pub(super) held: Vec<Effect>,
    /// Effects that were about to be executed when the process was paused.
    pub(super) unsent: Vec<Effect>,
    pub(super) writing: bool,
    /// When the node checks its timers next, by the world's clock.
    pub(super) wake_ns: u64,
}

/// An input that waits until the node handles it.
pub(super) enum Arrival {
    Input(Input),
    /// A request that the node does not support or cannot parse. It is refused in its turn.
    Unreadable(RequestHandle, ErrorReply),
}

impl SimNode {
    pub(super) fn new(
        config: NodeConfig,
        topology: &Topology,
        settings: &SimSettings,
        rng: &mut Rng,
    ) -> Self {
        let id = config.id;
        let neighbours: BTreeSet<NodeId> =
            (topology.neighbours)(&config).into_iter().filter(|peer| *peer != id).collect();
        let max_ppm = u64::from(settings.environment.drift_ppm);
        let drift_ppm = rng.up_to(2 * max_ppm) as i64 - max_ppm as i64;
        let clock = Clock::new(0, rng.up_to(1_000_000_000_000), drift_ppm);
        Self {
            id,
            name: id.to_string().as_str().into(),
            neighbours: config.nodes.iter().map(|peer| neighbours.contains(peer)).collect(),
            config,
            disk: Disk::default(),
            clock,
            own_drift_ppm: drift_ppm,
            drifts_ppm: BTreeMap::new(),
            slow_ns: BTreeMap::new(),
            slowed_writes: 0,
            full_by: Vec::new(),
            incarnation: 0,
            paused_by: Vec::new(),
            killed_by: Vec::new(),
            byzantine: None,
            state: State::Down,
            after_crash: None,
        }
    }

    /// Whether it has a link to this peer.
    pub(super) fn reaches(&self, peer: NodeId) -> bool {
        self.neighbours.get(peer.index()).is_some_and(|linked| *linked)
    }

    /// The process, if it runs or is paused.
    pub(super) fn running(&mut self) -> Option<&mut RunningProcess> {
        self.state.running()
    }

    /// Whether the process runs in this incarnation.
    pub(super) fn runs_incarnation(&self, incarnation: u32) -> bool {
        self.incarnation == incarnation && self.is_up()
    }

    pub(super) fn is_up(&self) -> bool {
        matches!(self.state, State::Up(_))
    }

    pub(super) fn is_paused(&self) -> bool {
        !self.paused_by.is_empty()
    }

    /// The status that it reports, unless it is down or paused.
    pub(super) fn status(&self) -> Option<Status> {
        self.responsive_process().map(Process::status)
    }

    /// The process of this node, unless the node is down or paused.
    pub(super) fn responsive_process(&self) -> Option<&dyn Process> {
        match &self.state {
            State::Up(running) if !self.is_paused() => Some(&*running.process),
            _ => None,
        }
    }
}

impl State {
    pub(super) fn running(&mut self) -> Option<&mut RunningProcess> {
        match self {
            State::Up(running) => Some(running),
            _ => None,
        }
    }
}
