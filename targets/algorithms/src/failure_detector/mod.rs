//! `failure-detector`: each node reports which peers it suspects of having crashed.
//!
//! The terminology follows Tushar Chandra and Sam Toueg, *Unreliable Failure Detectors for Reliable
//! Distributed Systems*, JACM 43(2), 1996, §2.
//!
//! | `--detector` | suspects a node if | `--threshold` | messages per node per period |
//! |---|---|---|---|
//! | `hasty`, `patient` | it misses more heartbeats than the threshold | 2, 10 | n−1 |
//! | `phi` | a silence this long has a probability below 10^−threshold; see `phi.rs` | 8 | n−1 |
//! | `swim` | it does not refute a suspicion within the threshold number of periods; see `swim.rs` | 2 log₂ n | 2 |
//!
//! # Assumptions and guarantees
//!
//! Provided that clocks run at the correct rate, every detector is *eventually perfect*: it suspects every
//! crashed node and stops making mistakes once faults heal. A crash is indistinguishable from a slow node or
//! link, so a detector is *perfect* (it never makes mistakes) only if no message is lost or delayed. `--class
//! perfect` makes that assumption and claim.
//!
//! A paused node receives no messages, which says nothing about its peers. Detectors therefore count only the
//! time during which their own node was running.

mod phi;
mod swim;

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{
    Claim, ClusterSizeError, Effects, Env, ErrorCode, FaultModel, Input, Invariant, MessagePurpose, Node,
    NodeConfig, NodeGroup, NodeId, NodeInfo, OptionInfo, RecoveredState, StartError, Status,
    SystemAssumptions, TheoreticalCost, Time, TimingModel,
};
use ordalia_vocabulary::detection::{FailureDetectorRequest, FailureDetectorResponse, NODES};
use phi::Arrivals;
use serde::{Deserialize, Serialize};
pub use swim::Packet;
use swim::Swim;

/// The interval of heartbeats and of probes.
const PERIOD: Duration = Duration::from_millis(100);
/// The interval of the timer: half a period.
const TICK: Duration = Duration::from_millis(50);
/// A node judges nobody for this time after its start. A real process needs it to connect to its peers.
const GRACE: Duration = Duration::from_millis(300);

const DETECTOR: OptionInfo =
    OptionInfo::one_of("detector", &["phi", "hasty", "patient", "swim"], "the failure detection algorithm")
        .sampled_from(&["hasty", "patient", "swim", "swim", "swim"]);
const THRESHOLD: OptionInfo = OptionInfo::new(
    "threshold",
    "0",
    "the suspicion threshold, as missed heartbeats, a phi value or SWIM periods; 0 uses the detector's \
     default",
);
const CLASS: OptionInfo = OptionInfo::one_of(
    "class",
    &["eventually-perfect", "perfect"],
    "the detector class to claim; perfect assumes that no message is lost or delayed",
);

ordalia_node::bugs! {
    PhiSign = "phi-sign", "phi has the wrong sign, so it never reaches the threshold", with "detector" = "phi";
    NoRefutation = "no-refutation", "a node does not refute a suspicion", with "detector" = "swim";
    IncarnationReset = "incarnation-reset", "a node resets its incarnation number when it restarts", with "detector" = "swim";
    OwnPauseCounts = "own-pause-counts", "a paused node mistakes its own pause for silence from its peers";
}

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// The sender is alive.
    Heartbeat,
    /// A SWIM message.
    Swim(Packet),
}

/// The periodic timer of a failure detector.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tick;

#[derive(Debug)]
enum Detector {
    /// Each peer's last heartbeat, and the timeout.
    Heartbeat(BTreeMap<NodeId, Duration>, Duration),
    /// The heartbeats of each peer, and the threshold.
    Phi(BTreeMap<NodeId, Arrivals>, f64),
    Swim(Box<Swim>),
}

/// A node that detects the failures of its peers.
#[derive(Debug)]
pub struct FailureDetector {
    id: NodeId,
    peers: Vec<NodeId>,
    detector: Detector,
    /// How long the node has run, without pauses. All detectors use this clock.
    now: Duration,
    last_step: Time,
    is_mid_period: bool,
    is_perfect: bool,
    bugs: Bugs,
}

impl Node for FailureDetector {
    type Message = Message;
    /// A record on disk is the number of an incarnation.
    type Record = u64;
    type Timer = Tick;
    type Request = FailureDetectorRequest;
    type Reply = FailureDetectorResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "failure-detector",
        about: "failure detectors: heartbeats with a timeout, phi-accrual, or SWIM",
        supports: FailureDetectorRequest::TYPES,
        options: &[DETECTOR, THRESHOLD, CLASS],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["detection"];
    const CLAIMS: &[Claim] = &[
        Claim::new("completeness", "a crashed node is suspected in time")
            .fails_under("clock:broken,kill:minority", "slow clocks"),
        Claim::new("accuracy", "false suspicions clear soon after faults heal")
            .fails_under("clock:broken", "slow clocks"),
        Claim::new("accuracy", "only crashed nodes are suspected")
            .with("--class perfect")
            .fails_under("delay,loss", "late or lost messages"),
    ];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<u64>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let bugs = Bugs::among(&config.bugs);

        // Every start of the node gets a higher incarnation number than the previous start.
        let stored = if bugs.has(Bug::IncarnationReset) { None } else { disk.records.last() };
        let incarnation = stored.map_or(0, |last| last.saturating_add(1));
        out.persist(incarnation);
        out.set_timer(Tick, TICK);

        // A threshold of 0 selects the default of the chosen detector.
        let given = THRESHOLD.read_number(&config.options, 0..=100)? as u32;
        let threshold = |default_threshold| if given == 0 { default_threshold } else { given };
        let heartbeat = |default_threshold| {
            Detector::Heartbeat(
                config.peers().map(|peer| (peer, GRACE)).collect(),
                PERIOD * (threshold(default_threshold) + 1),
            )
        };
        let detector = match DETECTOR.text(&config.options) {
            "hasty" => heartbeat(2),
            "patient" => heartbeat(10),
            "swim" => {
                let periods = threshold(2 * swim::log2(config.nodes.len()));
                Detector::Swim(Box::new(Swim::new(config, incarnation, PERIOD * periods)))
            }
            _ => Detector::Phi(
                config.peers().map(|peer| (peer, Arrivals::new(GRACE))).collect(),
                threshold(8).into(),
            ),
        };

        let id = config.id;
        let peers = config.peers().collect();
        let is_perfect = CLASS.text(&config.options) == "perfect";
        Ok(Self {
            id,
            peers,
            detector,
            now: Duration::ZERO,
            last_step: env.now(),
            is_mid_period: true,
            is_perfect,
            bugs,
        })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        // A running node has a step at every tick.
        let passed = env.now().since(std::mem::replace(&mut self.last_step, env.now()));
        self.now += if self.bugs.has(Bug::OwnPauseCounts) { passed } else { passed.min(TICK) };
        match input {
            Input::Request { handle, request: FailureDetectorRequest::Members { key } } if key.0 != NODES => {
                out.refuse(handle, ErrorCode::KeyDoesNotExist, format!("the only group is {NODES:?}"));
            }
            Input::Request { handle, .. } => {
                let within_ms = (self.detection_time() + GRACE + PERIOD).as_millis() as u64;
                out.reply(
                    handle,
                    Ok(FailureDetectorResponse {
                        nodes: self.trusted(),
                        within_ms,
                        is_perfect: self.is_perfect,
                    }),
                );
            }
            Input::Message { from, message } => self.on_message(from, message, env, out),
            Input::Timer(Tick) => self.on_tick(env, out),
            Input::HttpReply { .. } => {}
        }
    }

    fn status(&self) -> Status {
        Status::new("node").with("suspects", self.peers.len() + 1 - self.trusted().len())
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }

    fn check_size(nodes: u16, _: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(2, nodes, "each node needs a peer to monitor")
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        match CLASS.text(options) {
            "perfect" => SystemAssumptions::SYNCHRONOUS.into(),
            _ => SystemAssumptions { clocks: TimingModel::Bounded, ..SystemAssumptions::ASYNCHRONOUS }.into(),
        }
    }

    fn purpose(_: &Message) -> MessagePurpose {
        MessagePurpose::Maintenance
    }

    fn theory(n: f64, options: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        let (formula, messages) = if DETECTOR.text(options) == "swim" {
            ("2 per period without faults", 2.0)
        } else {
            ("n−1 a period", n - 1.0)
        };
        vec![TheoreticalCost { metric: "messages_per_node", formula, value: messages / PERIOD.as_secs_f64() }]
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![swim::incarnations_rise(), Invariant::asserted(&[phi::PHI_ACCRUES])]
    }
}

impl FailureDetector {
    fn on_tick(&mut self, env: &mut Env, out: &mut Effects<Self>) {
        out.set_timer(Tick, TICK);
        self.is_mid_period = !self.is_mid_period;
        match (&mut self.detector, self.is_mid_period) {
            (Detector::Swim(_), _) if self.now < GRACE => {}
            (Detector::Swim(swim), false) => swim.next_period(self.now, env, out),
            (Detector::Swim(swim), true) => swim.probe_indirectly(env, out),
            (_, false) => out.send_all(&self.peers, &Message::Heartbeat),
            (_, true) => {}
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, env: &mut Env, out: &mut Effects<Self>) {
        match (&mut self.detector, message) {
            (Detector::Heartbeat(last, _), Message::Heartbeat) => drop(last.insert(from, self.now)),
            (Detector::Phi(peers, threshold), Message::Heartbeat) => {
                let Some(arrivals) = peers.get_mut(&from) else { return };
                let phi = arrivals.phi(self.now, self.bugs);
                env.check(phi::PHI_ACCRUES, phi >= 0.0, || {
                    format!("{} computed a phi of {phi:.2} for {from}", self.id)
                });
                arrivals.add(self.now, phi < *threshold);
            }
            (Detector::Swim(swim), Message::Swim(packet)) => swim.receive(from, packet, self.now, out),
            // The sender has another detector.
            _ => {}
        }
    }

    fn trusted(&self) -> Vec<NodeId> {
        let trusts = |peer: &NodeId| match &self.detector {
            Detector::Heartbeat(last, timeout) => self.now <= last[peer] + *timeout,
            Detector::Phi(peers, threshold) => peers[peer].phi(self.now, self.bugs) < *threshold,
            Detector::Swim(swim) => swim.trusts(*peer),
        };
        let mut nodes: Vec<NodeId> = self.peers.iter().copied().filter(trusts).chain([self.id]).collect();
        nodes.sort_unstable();
        nodes
    }

    /// The longest silence of a peer that is still trusted.
    fn detection_time(&self) -> Duration {
        match &self.detector {
            Detector::Heartbeat(_, timeout) => *timeout,
            Detector::Phi(peers, threshold) => {
                peers.values().map(|peer| peer.longest_silence(*threshold)).max().unwrap_or_default()
            }
            Detector::Swim(swim) => swim.detection_time(),
        }
    }
}
