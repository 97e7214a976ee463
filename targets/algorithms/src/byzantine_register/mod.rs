//! `byzantine-register`: registers replicated on n servers, f of which are Byzantine, without signatures or
//! consensus.
//!
//! Sources: Dahlia Malkhi and Michael Reiter, *Byzantine Quorum Systems*, Distributed Computing 11(4), 1998,
//! §4, and *Secure and Scalable Replication in Phalanx*, SRDS 1998; for write-back, Attiya, Bar-Noy and
//! Dolev, JACM 42(1), 1995.
//!
//! Every operation first queries a *quorum* for its timestamped values. A write then stores its value on a
//! quorum with a timestamp above the (f+1)-th highest, which Byzantine servers cannot inflate. A read returns
//! the newest value that f+1 servers *vouch* for, since at least one of them must be correct. If there is no
//! such value, the read is retried.
//!
//! | `--method` | quorum | correct servers shared by two quorums | a read returns |
//! |---|---|---|---|
//! | `vouching` | 2f+1 | 1, if n = 3f+1 | a value that was written, which may be stale if f Byzantine servers side with a lagging one |
//! | `masking` | ⌈(n+2f+1)/2⌉ | f+1 | the latest value or a concurrent one (*regular*) |
//! | `write-back` | ⌈(n+2f+1)/2⌉ | f+1 | the same, but never an older value than an earlier read (*atomic*) |
//!
//! With masking quorums, a read also rejects a value if f+1 servers have newer ones. These quorums remain
//! safe with fewer than 4f+1 servers, but must then include a Byzantine server, which can block progress by
//! not responding.
//!
//! # Interrupted writes
//!
//! Writes that are interrupted by a crash or a timeout can leave a different value on every server. A reader
//! cannot complete such a write, because a value without f+1 vouchers may be fabricated. Each client therefore
//! logs its newest write to a key before sending it, and a reader that cannot decide asks all clients to
//! *resend* theirs. The write with the highest timestamp then reaches every correct server. To a server, a
//! resent write is indistinguishable from a delayed message, so safety is unaffected.
//!
//! # Assumptions
//!
//! At most f servers are Byzantine. Clients follow the protocol, and eventually restart after a crash. Nodes
//! keep their disks. A continuous stream of writes may delay a read.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_node::byzantine::{Behaviour, Strategy};
use ordalia_node::{
    ByzantineTolerance, Claim, ClusterSizeError, Effects, Env, ErrorCode, FaultModel, Input, Key, Node,
    NodeConfig, NodeGroup, NodeId, NodeInfo, OptionInfo, RecoveredState, RequestHandle, StartError, Status,
    SystemAssumptions, Value,
};
use ordalia_vocabulary::kv::{ConsistencyGuarantee, KvRequest, KvResponse, ResponseWithGuarantee};
use rand::RngExt;
use rand::seq::IndexedRandom;
use serde::{Deserialize, Serialize};

/// The time after which a phase is sent again, to all servers.
const RETRY: Duration = Duration::from_millis(100);
const ATTEMPTS: u32 = 8;
/// The number of records between two snapshots.
const SNAPSHOT_EVERY: u64 = 1_000;

const METHOD: OptionInfo = OptionInfo::one_of(
    "method",
    &["vouching", "masking", "write-back"],
    "the quorum protocol: quorums of 2f+1, masking quorums, or masking quorums with write-back",
)
.sampled_from(&["masking", "write-back"]);
const TOLERATE: OptionInfo =
    OptionInfo::new("tolerate", "1", "f, the number of servers that may be Byzantine");
const PROMISE: OptionInfo = OptionInfo::one_of(
    "promise",
    &["own", "regular", "atomic"],
    "the guarantee that responses declare; declaring more than the method provides fails the test",
);

ordalia_node::bugs! {
    AnyValue = "any-value", "a read returns the newest of f+1 responses, whether or not they agree";
}

/// A value with its timestamp, which consists of a counter and a write ID that breaks ties.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimestampedValue((u64, u64), Value);

/// A message between a client and a server. A number is the random ID of the operation that sent the request.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// Requests a key's value.
    Query(u64, Key),
    /// The response to `Query`: the key's value and timestamp.
    Value(u64, Key, TimestampedValue),
    /// Stores a value, unless the server has a newer one.
    Store(u64, Key, TimestampedValue),
    /// The response to `Store`.
    Stored(u64),
    /// Asks a client to send its newest write of a key to all servers again.
    Resend(Key),
}

/// An entry in a node's durable log.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// The node's server stored this value.
    Stored(Key, TimestampedValue),
    /// The node's client started to write this value.
    Issued(Key, TimestampedValue),
}

#[derive(Debug)]
struct Operation {
    handle: RequestHandle,
    key: Key,
    /// The argument of a write.
    value: Option<Value>,
    responses: BTreeMap<NodeId, TimestampedValue>,
    /// The second phase: what is stored, and where it is.
    storing: Option<(TimestampedValue, BTreeSet<NodeId>)>,
    attempts: u32,
}

/// A node that runs both a server and the client library.
#[derive(Debug)]
pub struct ByzantineRegister {
    id: NodeId,
    nodes: Vec<NodeId>,
    f: usize,
    /// What its method guarantees, and what it says.
    method: ConsistencyGuarantee,
    promise: ConsistencyGuarantee,
    /// The value of each key, and the one before it, which a Byzantine node replays.
    registers: BTreeMap<Key, (TimestampedValue, TimestampedValue)>,
    /// The write with the highest timestamp that this node's client has issued for each key.
    issued: BTreeMap<Key, TimestampedValue>,
    /// The number of records logged, which determines when a snapshot is due.
    records: u64,
    operations: BTreeMap<u64, Operation>,
    bugs: Bugs,
}

type Out = Effects<ByzantineRegister>;

fn tolerated(options: &BTreeMap<String, String>) -> Result<u16, StartError> {
    TOLERATE.read_number(options, 1..=30).map(|f| f as u16)
}

impl Node for ByzantineRegister {
    type Message = Message;
    type Record = Record;
    /// A timer is named by the number of its operation.
    type Timer = u64;
    type Request = KvRequest;
    type Reply = ResponseWithGuarantee;

    const INFO: NodeInfo = NodeInfo {
        name: "byzantine-register",
        about: "quorum-replicated registers that tolerate Byzantine servers, with authentic, regular or \
             atomic reads",
        supports: &["read", "write"],
        options: &[METHOD, TOLERATE, PROMISE],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["read-write"];
    const NODES: u16 = 4;
    const CLAIMS: &[Claim] = &[
        Claim::new("authentic", "a read returns a value that was written")
            .with("--method vouching")
            .fails_under("byzantine", "f+1 Byzantine nodes"),
        Claim::new("regular", "no read is stale").with("--method masking").fails_with(
            "--method vouching --promise regular",
            "none",
            "quorums of 2f+1",
        ),
        Claim::new("regular", "a Byzantine node cannot cause a stale read")
            .with("--method masking")
            .fails_under("byzantine", "f+1 Byzantine nodes"),
        Claim::new("atomic", "reads and writes are linearizable").with("--method write-back").fails_with(
            "--method masking --promise atomic",
            "delay,loss",
            "no write-back",
        ),
    ];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Self::Record>,
        _: &mut Env,
        _: &mut Out,
    ) -> Result<Self, StartError> {
        let guarantee = |option: OptionInfo| match option.text(&config.options) {
            "masking" | "regular" => Some(ConsistencyGuarantee::Regular),
            "write-back" | "atomic" => Some(ConsistencyGuarantee::Atomic),
            _ => None,
        };
        let method = guarantee(METHOD).unwrap_or(ConsistencyGuarantee::Authentic);
        let records = disk.records.len() as u64;
        let mut registers = BTreeMap::new();
        let mut issued = BTreeMap::new();
        for record in disk.records {
            match record {
                Record::Stored(key, stamped) => {
                    _ = registers.insert(key, (stamped, TimestampedValue::default()))
                }
                Record::Issued(key, stamped) => _ = issued.insert(key, stamped),
            }
        }
        Ok(Self {
            id: config.id,
            nodes: config.nodes.clone(),
            f: tolerated(&config.options)?.into(),
            method,
            promise: guarantee(PROMISE).unwrap_or(method),
            registers,
            issued,
            records,
            operations: BTreeMap::new(),
            bugs: Bugs::among(&config.bugs),
        })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Out) {
        match input {
            Input::Request { handle, request: KvRequest::Read { key } } => {
                self.begin(handle, key, None, env, out)
            }
            Input::Request { handle, request: KvRequest::Write { key, value } } => {
                self.begin(handle, key, Some(value), env, out)
            }
            Input::Request { handle, .. } => {
                out.refuse(handle, ErrorCode::NotSupported, "a register has read and write")
            }
            Input::Message { from, message } => self.on_message(from, message, env, out),
            Input::Timer(number) => self.retry(number, env, out),
            Input::HttpReply { .. } => {}
        }
    }

    fn status(&self) -> Status {
        Status::new("node").with("keys", self.registers.len())
    }

    /// Only the server of a node shows Byzantine behaviour; the requests of its client are unchanged.
    fn falsify(&self, behaviour: Behaviour, message: &Message) -> Option<Vec<Message>> {
        let (number, key, TimestampedValue(stamp, value)) = match message {
            Message::Value(number, key, stamped) => (*number, key, stamped.clone()),
            Message::Stored(_) => return None,
            Message::Query(..) | Message::Store(..) | Message::Resend(_) => {
                return Some(vec![message.clone()]);
            }
        };
        let stamped = match behaviour.strategy {
            Strategy::Silent | Strategy::Delay | Strategy::Flip => return None,
            Strategy::Equivocate if !behaviour.deceives() => TimestampedValue(stamp, value),
            Strategy::Replay | Strategy::Equivocate => {
                self.registers.get(key).map(|(_, before)| before.clone()).unwrap_or_default()
            }
            Strategy::Random => TimestampedValue(
                (stamp.0, behaviour.random.into()),
                format!("bogus {}", behaviour.random).into(),
            ),
            Strategy::Collude => TimestampedValue((stamp.0.saturating_add(1), 0), "bogus".into()),
            Strategy::Forge => TimestampedValue((u64::MAX, 0), value),
        };
        Some(vec![Message::Value(number, key.clone(), stamped)])
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }

    fn check_size(nodes: u16, options: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(
            3 * tolerated(options)? + 1,
            nodes,
            "tolerating f Byzantine servers requires 3f+1 servers",
        )
    }

    fn sizes() -> &'static [u16] {
        &[4, 4, 5, 5, 5, 6, 7, 9]
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        SystemAssumptions {
            byzantine_nodes: ByzantineTolerance::AtMost(tolerated(options).unwrap_or(1)),
            ..SystemAssumptions::ASYNCHRONOUS
        }
        .into()
    }
}

impl ByzantineRegister {
    fn quorum(&self) -> usize {
        if self.method == ConsistencyGuarantee::Authentic {
            2 * self.f + 1
        } else {
            (self.nodes.len() + 2 * self.f + 1).div_ceil(2)
        }
    }

    fn begin(&mut self, handle: RequestHandle, key: Key, value: Option<Value>, env: &mut Env, out: &mut Out) {
        let number = env.rng().random();
        self.operations.insert(
            number,
            Operation { handle, key, value, responses: BTreeMap::new(), storing: None, attempts: 1 },
        );
        self.ask(number, self.nodes.len(), env, out);
    }

    fn retry(&mut self, number: u64, env: &mut Env, out: &mut Out) {
        let Some(operation) = self.operations.get_mut(&number) else { return };
        operation.attempts += 1;
        if operation.attempts <= ATTEMPTS {
            self.request_resends(number, env, out);
            return self.ask(number, self.nodes.len(), env, out);
        }
        out.refuse(operation.handle, ErrorCode::Timeout, "no quorum agreed");
        self.operations.remove(&number);
    }

    /// Asks all clients to resend their writes if a quorum has responded to a read without deciding it.
    fn request_resends(&mut self, number: u64, env: &mut Env, out: &mut Out) {
        let Some(Operation { key, responses, storing: None, .. }) = self.operations.get(&number) else {
            return;
        };
        if responses.len() >= self.quorum() {
            self.broadcast(&Message::Resend(key.clone()), env, out);
        }
    }

    /// Sends this client's newest write of a key to all servers.
    fn resend(&mut self, key: Key, env: &mut Env, out: &mut Out) {
        let Some(stamped) = self.issued.get(&key).cloned() else { return };
        // The write keeps its ID, so the acknowledgements count towards it if it is still in progress.
        let (_, number) = stamped.0;
        self.broadcast(&Message::Store(number, key, stamped), env, out);
    }

    /// Sends the current phase to so many random servers.
    fn ask(&mut self, number: u64, servers: usize, env: &mut Env, out: &mut Out) {
        let Some(Operation { key, storing, .. }) = self.operations.get(&number) else { return };
        let message = match storing {
            None => Message::Query(number, key.clone()),
            Some((stamped, _)) => Message::Store(number, key.clone(), stamped.clone()),
        };
        out.set_timer(number, RETRY);
        let servers: Vec<NodeId> = self.nodes.sample(env.rng(), servers).copied().collect();
        for server in servers {
            self.send(server, message.clone(), env, out);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, env: &mut Env, out: &mut Out) {
        match message {
            Message::Query(number, key) => {
                let stamped =
                    self.registers.get(&key).map(|(stamped, _)| stamped.clone()).unwrap_or_default();
                self.send(from, Message::Value(number, key, stamped), env, out);
            }
            Message::Store(number, key, stamped) => {
                self.store(key, stamped, out);
                self.send(from, Message::Stored(number), env, out);
            }
            Message::Value(number, _, stamped) => self.on_value(from, number, stamped, env, out),
            Message::Resend(key) => self.resend(key, env, out),
            Message::Stored(number) => {
                let quorum = self.quorum();
                let Some(Operation { storing: Some((_, servers)), .. }) = self.operations.get_mut(&number)
                else {
                    return;
                };
                if servers.insert(from) && servers.len() >= quorum {
                    self.finish(number, out);
                }
            }
        }
    }

    fn store(&mut self, key: Key, stamped: TimestampedValue, out: &mut Out) {
        let (current, before) = self.registers.entry(key.clone()).or_default();
        if stamped.0 > current.0 {
            *before = std::mem::replace(current, stamped.clone());
            self.persist(Record::Stored(key, stamped), out);
        }
    }

    /// Logs a write, unless this client has issued a newer one. The record is durable before any message is sent.
    fn log_write(&mut self, key: Key, stamped: TimestampedValue, out: &mut Out) {
        let newest = self.issued.entry(key.clone()).or_default();
        if stamped.0 > newest.0 {
            newest.clone_from(&stamped);
            self.persist(Record::Issued(key, stamped), out);
        }
    }

    fn persist(&mut self, record: Record, out: &mut Out) {
        out.persist(record);
        self.records += 1;
        if !self.records.is_multiple_of(SNAPSHOT_EVERY) {
            return;
        }
        let mut records = Vec::new();
        for (key, (stamped, _)) in &self.registers {
            records.push(Record::Stored(key.clone(), stamped.clone()));
        }
        for (key, stamped) in &self.issued {
            records.push(Record::Issued(key.clone(), stamped.clone()));
        }
        out.snapshot(Vec::new(), records);
    }

    fn on_value(
        &mut self,
        from: NodeId,
        number: u64,
        stamped: TimestampedValue,
        env: &mut Env,
        out: &mut Out,
    ) {
        let Some(mut operation) = self.operations.remove(&number) else { return };
        operation.responses.insert(from, stamped);
        let decided = if operation.storing.is_none() { self.decide(number, &operation) } else { None };
        let operation = self.operations.entry(number).or_insert(operation);
        let Some(stamped) = decided else { return };
        operation.storing = Some((stamped.clone(), BTreeSet::new()));
        let is_write = operation.value.is_some();
        if is_write {
            let key = operation.key.clone();
            self.log_write(key, stamped, out);
        }
        if is_write || self.method == ConsistencyGuarantee::Atomic {
            self.ask(number, self.quorum(), env, out);
        } else {
            self.finish(number, out);
        }
    }

    /// Returns the value to write or return, once there are enough responses.
    fn decide(&self, number: u64, operation: &Operation) -> Option<TimestampedValue> {
        let mut responses: Vec<&TimestampedValue> = operation.responses.values().collect();
        responses.sort_by_key(|stamped| std::cmp::Reverse(stamped.0));
        // A correct server has at least this stamp.
        let credible = responses.get(self.f)?.0;
        match &operation.value {
            None if self.bugs.has(Bug::AnyValue) => Some(responses[0].clone()),
            _ if responses.len() < self.quorum() => None,
            Some(value) => Some(TimestampedValue((credible.0.saturating_add(1), number), value.clone())),
            None => {
                let vouched = responses
                    .iter()
                    .find(|response| responses.iter().filter(|other| other == response).count() > self.f)?;
                (self.method == ConsistencyGuarantee::Authentic || vouched.0 >= credible)
                    .then(|| (*vouched).clone())
            }
        }
    }

    fn finish(&mut self, number: u64, out: &mut Out) {
        let Some(Operation { handle, value, storing: Some((stamped, _)), .. }) =
            self.operations.remove(&number)
        else {
            return;
        };
        out.cancel_timer(number);
        let response =
            if value.is_some() { KvResponse::WriteOk } else { KvResponse::ReadOk { value: stamped.1 } };
        out.reply(handle, Ok(response.with(self.promise)));
    }

    fn broadcast(&mut self, message: &Message, env: &mut Env, out: &mut Out) {
        for node in self.nodes.clone() {
            self.send(node, message.clone(), env, out);
        }
    }

    fn send(&mut self, to: NodeId, message: Message, env: &mut Env, out: &mut Out) {
        if to == self.id { self.on_message(to, message, env, out) } else { out.send(to, message) }
    }
}
