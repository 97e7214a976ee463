//! `pbft`: a key-value store whose replicas agree even if f of n ≥ 3f+1 are Byzantine.
//!
//! Source: Miguel Castro and Barbara Liskov, *Practical Byzantine Fault Tolerance*, OSDI 1999.
//!
//! | file | paper | |
//! |---|---|---|
//! | `client.rs` | §4.1 | accepts a result once f+1 replicas agree on it |
//! | `normal_case.rs` | §4.2 | pre-prepare, prepare, commit |
//! | `checkpoints.rs` | §4.3 | stable checkpoints, watermarks, state transfer |
//! | `log.rs` | §4.2, §4.3 | a replica's slots and checkpoints |
//! | `view_change.rs` | §4.4, §4.5.2 | installs a new primary, with proofs of every request that may have been executed |
//! | `votes.rs` | §5.2 | authenticators: one MAC per replica |
//! | `retransmission.rs` | TOCS 2002, §6.3 | replicas report their progress and receive missing messages |
//! | `byzantine.rs` | | Byzantine replica behaviour |
//!
//! Any two *quorums* of 2f+1 replicas share a correct replica, which votes for only one request per sequence
//! number in each view.
//!
//! # Assumptions
//!
//! Fewer than a third of the nodes are ever Byzantine. Any number may crash: a replica persists its votes
//! before sending them, so a restart does not count as a fault. Messages may be lost or delayed. Progress
//! requires delays shorter than the maximum timeout.
//!
//! # Not implemented
//!
//! Batching, tentative execution and fast reads (§5.1), key exchange, and proactive recovery. Proofs use
//! authenticators instead of signatures, so a replica whose MACs are valid for only some replicas could block
//! a view change. The Byzantine replicas here do not attempt this.

mod byzantine;
mod checkpoints;
mod client;
mod log;
mod normal_case;
mod retransmission;
mod view_change;
mod votes;

use std::collections::BTreeMap;
use std::time::Duration;

use log::{Checkpoints, Slot};
use ordalia_node::byzantine::Behaviour;
use ordalia_node::{
    ByzantineTolerance, Claim, ClusterSizeError, Effects, Env, FaultModel, FaultTrigger, Input, Invariant,
    MessagePurpose, Node, NodeConfig, NodeId, NodeInfo, OptionInfo, RecoveredState, StartError, Status,
    SystemAssumptions, TheoreticalCost,
};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
pub use retransmission::Progress;
use serde::{Deserialize, Serialize};
use view_change::Views;
pub use view_change::{NewView, ViewChange};
pub use votes::{Certificate, Request, SignedVote};
use votes::{Keys, Phase};

use crate::state_machine::{AGREEMENT, Clients, CommandId, Machine, Outcome, REQUESTS, agreement};

/// The interval at which a replica reports its progress.
const TICK: Duration = Duration::from_millis(100);

const ELECTION_TIMEOUT: OptionInfo = OptionInfo::new(
    "election-timeout-ms",
    "300",
    "how long a replica waits for the first primary; the timeout doubles with each successive view \
     change",
);
const VIEW_TIMEOUT: OptionInfo =
    OptionInfo::new("view-timeout-ms", "300", "the paper's name for election-timeout-ms");

/// Returns the option that sets the timeout.
fn timeout_option(options: &BTreeMap<String, String>) -> &'static OptionInfo {
    if ELECTION_TIMEOUT.text(options) == ELECTION_TIMEOUT.default { &VIEW_TIMEOUT } else { &ELECTION_TIMEOUT }
}

ordalia_node::bugs! {
    FQuorum = "f-quorum", "f+1 votes are treated as a quorum";
    NoViewProof = "no-view-proof", "the proofs in a view change are not checked";
    DigestIgnored = "digest-ignored", "votes are counted regardless of which request they are for";
    TimeoutConstant = "timeout-constant", "the view timeout never increases, so views keep changing on a slow network", with "view-timeout-ms" = "5";
}

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// A client's request.
    Request(Request),
    /// The primary assigns a sequence number to a request. `None` is the null request.
    PrePrepare(SignedVote, Option<Request>),
    /// A prepare, a commit or a checkpoint.
    Vote(SignedVote),
    /// Returns one replica's result to the client.
    Reply(CommandId, Outcome),
    /// A replica has left its view.
    ViewChange(Box<ViewChange>),
    /// The next primary begins its view.
    NewView(Box<NewView>),
    /// The progress of the sender.
    Status(Progress),
    /// Requests with the proofs that they are committed.
    Committed(Vec<Certificate>),
    /// A stable checkpoint with its proof.
    State(Vec<SignedVote>, Machine),
}

/// A record on disk. The snapshot is the state of the stable checkpoint.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Record {
    /// The node has started in this incarnation.
    Started(u64),
    /// The proof of the stable checkpoint.
    Stable(Vec<SignedVote>),
    /// The replica has left all views before this one.
    Left(u64),
    /// The latest view that has started.
    Began(Box<NewView>),
    /// The replica has accepted a pre-prepare.
    PrePrepared(SignedVote, Option<Request>),
    /// A request is prepared.
    Prepared(Certificate),
}

/// The timers of a PBFT replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Retransmissions are due.
    Tick,
    /// The replica timed out waiting for the primary and leaves the view.
    View,
}

/// A node that runs both a PBFT replica and the client library.
#[derive(Debug)]
pub struct Pbft {
    id: NodeId,
    peers: Vec<NodeId>,
    keys: Keys,
    views: Views,
    /// The slots above the stable checkpoint, by sequence number.
    log: BTreeMap<u64, Slot>,
    /// The requests that the replica knows of and has not executed, each with the view in which it has proposed the request.
    pending: BTreeMap<CommandId, (Request, Option<u64>)>,
    machine: Machine,
    checkpoints: Checkpoints,
    /// The last status of each peer.
    progress: BTreeMap<NodeId, Progress>,
    clients: Clients,
    replies: BTreeMap<CommandId, BTreeMap<NodeId, Outcome>>,
    bugs: Bugs,
}

type Out = Effects<Pbft>;

impl Node for Pbft {
    type Message = Message;
    type Record = Record;
    type Timer = Timer;
    type Request = KvRequest;
    type Reply = KvResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "pbft",
        about: "a key-value store replicated by PBFT, assuming that fewer than a third of the nodes are \
             Byzantine",
        supports: REQUESTS,
        options: &[VIEW_TIMEOUT, ELECTION_TIMEOUT],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["register"];
    const NODES: u16 = 4;
    const CLAIMS: &[Claim] = &[
        AGREEMENT.claim().fails_under("byzantine", "f+1 Byzantine nodes"),
        Claim::new("linearizable", "reads and writes are linearizable")
            .fails_under("byzantine", "f+1 Byzantine nodes"),
    ];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Record>,
        _: &mut Env,
        out: &mut Out,
    ) -> Result<Self, StartError> {
        Self::check_size(config.nodes.len() as u16, &config.options)?;
        let machine = Machine::restore(disk.snapshot.as_deref())?;
        let mut node = Self {
            id: config.id,
            peers: config.peers().collect(),
            keys: Keys::new(config),
            views: Views::new(Duration::from_millis(
                timeout_option(&config.options).read_number(&config.options, 1..=2_000)?,
            )),
            log: BTreeMap::new(),
            pending: BTreeMap::new(),
            checkpoints: Checkpoints { stable: machine.clone(), ..Checkpoints::default() },
            machine,
            progress: BTreeMap::new(),
            clients: Clients::new(config.id, 0),
            replies: BTreeMap::new(),
            bugs: Bugs::among(&config.bugs),
        };
        for record in disk.records {
            node.recover(record);
        }
        out.persist(Record::Started(node.clients.incarnation()));
        node.resume(out);
        out.set_timer(Timer::Tick, TICK);
        Ok(node)
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Out) {
        match input {
            Input::Request { handle, request } => self.invoke(handle, request, env.now(), out),
            Input::Message { from, message } => self.on_message(from, message, out),
            Input::Timer(Timer::View) => self.leave_for(self.views.current + 1, out),
            Input::Timer(Timer::Tick) => {
                out.set_timer(Timer::Tick, TICK);
                self.report(out);
                self.invoke_again(env.now(), out);
            }
            Input::HttpReply { .. } => {}
        }
        self.propose(out);
        self.watch_primary(out);
    }

    fn status(&self) -> Status {
        let view = self.views.begun();
        let primary = self.primary(self.views.begun());
        let role = match self.views.is_active() {
            false => "candidate",
            true if primary == self.id => "leader",
            true => "follower",
        };
        let status = Status { term: Some(view), leader: Some(primary), ..Status::new(role) };
        status.with("applied_index", self.machine.applied).with("stable", self.low_mark())
    }

    fn falsify(&self, behaviour: Behaviour, message: &Message) -> Option<Vec<Message>> {
        self.false_messages(behaviour, message)
    }

    fn check_size(nodes: u16, _: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(4, nodes, "tolerating f Byzantine replicas requires 3f+1 replicas")
    }

    fn sizes() -> &'static [u16] {
        &[4, 4, 4, 4, 4, 4, 5, 7]
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        let assumes = SystemAssumptions {
            byzantine_nodes: ByzantineTolerance::FewerThanOneIn(3),
            ..SystemAssumptions::ASYNCHRONOUS
        };
        let election_timeout = timeout_option(options).text(options).parse().ok().map(Duration::from_millis);
        FaultModel {
            triggers: &[FaultTrigger::ELECTION],
            needs_all_disks: true,
            election_timeout,
            ..assumes.into()
        }
    }

    fn purpose(message: &Message) -> MessagePurpose {
        match message {
            Message::Status(_) | Message::Committed(_) | Message::State(..) => MessagePurpose::Maintenance,
            Message::ViewChange(_) | Message::NewView(_) => MessagePurpose::Election,
            _ => MessagePurpose::Operation,
        }
    }

    fn theory(n: f64, _: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        vec![TheoreticalCost {
            metric: "messages_per_op",
            formula: "2n² − n + 1",
            value: 2.0 * n * n - n + 1.0,
        }]
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![agreement(|node: &Self| Some((&node.machine, 0))), view_change::commits_survive()]
    }
}

impl Pbft {
    fn on_message(&mut self, from: NodeId, message: Message, out: &mut Out) {
        match message {
            Message::Request(request) if self.keys.is_authentic(&request) => {
                self.on_request(from, request, out)
            }
            Message::PrePrepare(signed, request) => self.on_pre_prepare(signed, request, out),
            Message::Vote(signed) if self.keys.verify(&signed) => match signed.vote.phase {
                Phase::Checkpoint => self.on_checkpoint(signed, out),
                _ => self.on_vote(signed, out),
            },
            Message::Reply(id, outcome) => self.on_reply(from, id, outcome, out),
            Message::ViewChange(change) => self.on_view_change(*change, out),
            Message::NewView(new) => self.on_new_view(*new, out),
            Message::Status(progress) => self.on_status(from, progress, out),
            Message::Committed(proofs) => self.on_committed(proofs, out),
            Message::State(proof, state) => self.on_state(proof, state, out),
            // Forged or damaged.
            Message::Request(_) | Message::Vote(_) => {}
        }
    }

    fn recover(&mut self, record: Record) {
        match record {
            Record::Started(last) => self.clients = Clients::new(self.id, last + 1),
            Record::Stable(proof) => self.checkpoints.proof = proof,
            Record::Left(view) => self.views.current = view,
            Record::Began(new) => self.views.note(*new),
            Record::PrePrepared(signed, request) => {
                let slot = self.log.entry(signed.vote.sequence).or_default();
                slot.pre_prepare = Some((signed, request));
            }
            Record::Prepared(proof) => {
                let slot = self.log.entry(proof.vote.sequence).or_default();
                slot.prepared = Some(proof);
            }
        }
    }

    fn primary(&self, view: u64) -> NodeId {
        NodeId::new((view % (self.peers.len() as u64 + 1)) as u16 + 1)
    }

    fn f(&self) -> usize {
        self.peers.len() / 3
    }

    /// More than (n+f)/2, which is 2f+1 if n = 3f+1.
    fn quorum(&self) -> usize {
        if self.bugs.has(Bug::FQuorum) { self.f() + 1 } else { (self.peers.len() + 1 + self.f()) / 2 + 1 }
    }
}
