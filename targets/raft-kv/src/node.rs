//! Combines Raft and the key-value store into an Ordalia node.

use std::collections::BTreeMap;
use std::convert::identity;

use ordalia_node::{
    Body, BodyError, Claim, Effects, Env, ErrorCode, ErrorReply, FaultModel, Input, Invariant,
    MessagePurpose, Node, NodeConfig, NodeInfo, RecoveredState, ReplicaDump, RequestHandle, StartError,
    Status, TheoreticalCost, joined,
};
use ordalia_raft::message::{Message, Op, Outcome};
use ordalia_raft::{Cx, Event, MAX_COMMAND_BYTES, Raft, Record, StateMachine, Timer, bugs, options};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use ordalia_vocabulary::leader::{LeaderRequest, LeaderResponse};
use ordalia_vocabulary::txn::{EXPECTED_RANGE, MicroOp};

use crate::kv::{Command, Kv, Query, Response};
use crate::scan::{self, RangeQuery};
use crate::txn::{self, Proposer};
use crate::{RaftKvResponse, ReconfigureOk, Request};

/// A node in the `raft-kv` cluster.
#[derive(Debug)]
pub struct RaftKv {
    raft: Raft<Kv>,
    proposer: Proposer,
    scan_bugs: scan::Bugs,
    /// A reusable buffer for the effects that `raft` emits. It is empty between steps.
    effects: Effects<Raft<Kv>>,
}

impl RaftKv {
    /// Returns the protocol state, for tests and invariant checks.
    pub fn raft(&self) -> &Raft<Kv> {
        &self.raft
    }
}

impl Node for RaftKv {
    type Message = Message<Kv>;
    type Record = Record<Command>;
    type Timer = Timer;
    type Request = Request;
    type Reply = RaftKvResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "raft-kv",
        about: "a key-value store replicated by Raft",
        supports: Request::TYPES,
        options: joined!(options::INFO, txn::OPTIONS),
        bugs: joined!(bugs::INFO, bugs::membership::INFO, txn::INFO, scan::INFO),
    };
    const WORKLOADS: &[&str] = &["register", "transfer"];
    const SHOWN_BY: &[(&str, &[&str])] = &[
        ("lost-update", &["mini-transactions"]),
        ("dirty-read", &["list-append"]),
        ("write-skew", &["write-skew"]),
        ("stale-snapshot", &["list-append"]),
        ("half-commit", &["list-append"]),
        ("phantom", &["txn-scan"]),
        ("torn-scan", &["scan"]),
    ];
    const ON_REQUEST: &[&str] = &["scan", "txn-scan"];
    const SHOWN_UNDER: &[(&str, &str)] = &[
        ("change-before-commit", "split-change"),
        ("overlapping-changes", "split-change"),
        ("forget-members", "split-change"),
    ];
    const CLAIMS: &[Claim] = &[
        Claim::new("election-safety", "a term has at most one leader"),
        // Test this claim with the `register` workload, because the transaction workloads use a different checker.
        Claim::new("linearizable", "reads and writes are linearizable").tested_by("register").fails_with(
            "--reads local",
            "partition",
            "local reads",
        ),
        Claim::new("linearizable", "reads under a lease are linearizable")
            .tested_by("transfer")
            .with("--reads lease")
            .fails_under("clock:broken,partition:leader", "slow clocks"),
    ];
    const POINTS: &[&str] = ordalia_raft::POINTS;

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Self::Record>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        Self::INFO.check(config)?;
        let mut effects = Effects::new();
        let peers = config.peers().collect();
        let mut cx = Cx::new(env, &mut effects);
        let raft = Raft::start(config.id, peers, options::parse(config)?, disk, &mut cx)?;
        out.embed(&mut effects, identity, identity, identity, reply);
        let scan_bugs = scan::Bugs::among(&config.bugs);
        Ok(Self { raft, proposer: Proposer::new(config), scan_bugs, effects })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        let event = match input {
            Input::Message { from, message } => Event::Message(from, message),
            Input::Timer(timer) => Event::Timer(timer),
            // This node makes no HTTP calls.
            Input::HttpReply { .. } => return,
            Input::Request { handle, request: Request::Leader(LeaderRequest::ClusterLeader) } => {
                let response = LeaderResponse::new(self.raft.leader(), self.raft.term());
                return out.reply(handle, response.map(RaftKvResponse::Leader));
            }
            Input::Request { handle, request: Request::Scan(request) } => {
                let query = RangeQuery::new(request, &self.raft.machine().values, self.scan_bugs);
                Event::Request(handle, Op::Query(Query::Scan(Box::new(query))))
            }
            Input::Request { handle, request: Request::Txn(request) } => {
                if request.txn.iter().any(MicroOp::is_malformed) {
                    return out
                        .reply(handle, Err(ErrorReply::new(ErrorCode::MalformedRequest, EXPECTED_RANGE)));
                }
                let outcome = self.proposer.begin(request.txn, &self.raft.machine().values);
                match outcome.map(|proposal| command_op(Command::Txn(Box::new(proposal)))) {
                    Ok(Ok(op)) => Event::Request(handle, op),
                    Ok(Err(error)) => return out.reply(handle, Err(error)),
                    Err(response) => return out.reply(handle, response.into_reply()),
                }
            }
            Input::Request { handle, request: Request::Reconfigure(request) } => {
                Event::Request(handle, Op::Reconfigure(request))
            }
            Input::Request { handle, request: Request::Kv(request) } => match to_op(request) {
                Ok(op) => Event::Request(handle, op),
                Err(error) => return out.reply(handle, Err(error)),
            },
        };
        self.raft.step(event, &mut Cx::new(env, &mut self.effects));
        out.embed(&mut self.effects, identity, identity, identity, reply);
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        ordalia_raft::fault_model(options, options::INFO)
    }

    fn purpose(message: &Self::Message) -> MessagePurpose {
        message.purpose()
    }

    fn theory(n: f64, _: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        vec![
            TheoreticalCost { metric: "messages_per_op", formula: "2(n−1)", value: 2.0 * (n - 1.0) },
            TheoreticalCost {
                metric: "messages_per_election",
                formula: "4(n−1), with pre-vote",
                value: 4.0 * (n - 1.0),
            },
        ]
    }

    fn parse_request(body: &Body) -> Result<Request, BodyError> {
        Request::try_from(body)
    }

    fn status(&self) -> Status {
        self.raft.status()
    }

    fn brief_status(&self) -> Status {
        self.raft.brief_status()
    }

    fn inspect(&self) -> Option<ReplicaDump> {
        let values = self.raft.machine().values.iter().map(|(key, value)| (key.to_string(), value.clone()));
        Some(ReplicaDump { state_machine: values.collect(), log_length: self.raft.log().last_index() })
    }

    fn invariants() -> Vec<Invariant<Self>> {
        ordalia_raft::invariants(|node: &Self| Some(&node.raft))
    }
}

/// Converts a client request into a Raft operation.
fn to_op(request: KvRequest) -> Result<Op<Kv>, ErrorReply> {
    let command = match request {
        KvRequest::Read { key } => return Ok(Op::Query(Query::Read(key))),
        KvRequest::Transfer { to } => return Ok(Op::Transfer(to)),
        KvRequest::Write { key, value } => Command::Write(key, value),
        KvRequest::Cas { key, from, to, create_if_not_exists } => {
            Command::Cas(key, from, to, create_if_not_exists)
        }
        KvRequest::Delete { key } => Command::Delete(key),
    };
    command_op(command)
}

fn command_op(command: Command) -> Result<Op<Kv>, ErrorReply> {
    let weight = Kv::weight(&command);
    if weight > MAX_COMMAND_BYTES {
        let text = format!("expected at most {MAX_COMMAND_BYTES} bytes, found about {weight}");
        return Err(ErrorReply::new(ErrorCode::MalformedRequest, text));
    }
    Ok(Op::Command(command))
}

/// Converts the protocol's outcome into the store's response.
fn reply(out: &mut Effects<RaftKv>, handle: RequestHandle, result: Result<Outcome<Response>, ErrorReply>) {
    let result = result.and_then(|outcome| match outcome {
        Outcome::Response(response) => response.into_reply(),
        Outcome::Transferring => Ok(RaftKvResponse::Kv(KvResponse::TransferOk)),
        Outcome::Reconfigured => Ok(RaftKvResponse::Reconfigure(ReconfigureOk {})),
        Outcome::Refused(error) => Err(error),
    });
    out.reply(handle, result);
}
