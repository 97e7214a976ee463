//! The service as an Ordalia node.

use std::collections::BTreeMap;
use std::convert::identity;

use ordalia_node::{
    Claim, Effects, Env, FaultModel, Input, Invariant, MessagePurpose, Node, NodeConfig, NodeGroup, NodeId,
    NodeInfo, RecoveredState, StartError, Status,
};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, SessionNumber};

use crate::agent::{self, Agent};
use crate::ensemble::{self, Ensemble};
use crate::{Message, Request, ServiceResponse, embed, options, points};

/// A coordination service node: either an ensemble member or an agent.
#[derive(Debug)]
pub struct Coordination {
    part: Part,
}

#[derive(Debug)]
enum Part {
    Member(Box<Ensemble>),
    Agent(Box<Agent>),
}

/// The timers of a node, which is a member of the ensemble or an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// An ensemble member's timer.
    Member(ensemble::Timer),
    /// An agent's timer.
    Agent(agent::Timer),
}

impl Coordination {
    /// Returns the ensemble member, if this node is one.
    pub fn member(&self) -> Option<&Ensemble> {
        match &self.part {
            Part::Member(member) => Some(member),
            Part::Agent(_) => None,
        }
    }

    fn received(&self, session: SessionNumber) -> Option<u64> {
        match &self.part {
            Part::Member(_) => None,
            Part::Agent(agent) => agent.received(session),
        }
    }
}

impl Node for Coordination {
    type Message = Message;
    type Record = ensemble::Record;
    type Timer = Timer;
    type Request = Request;
    type Reply = ServiceResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "coordination",
        about: "a ZooKeeper-like coordination service: a tree with sessions and watches, replicated by Raft",
        supports: options::SUPPORTS,
        options: options::INFO,
        bugs: options::BUGS,
    };
    const WORKLOADS: &[&str] = &[
        "versions",
        "tree",
        "register",
        "transfer",
        "nodes",
        "sequence",
        "events",
        "watch",
        "synced",
        "ephemeral",
        "membership",
        "lock",
        "election",
        "counter",
        "queue",
    ];
    const SHOWN_BY: &[(&str, &[&str])] = &[
        ("lost-watch", &["watch"]),
        ("ephemeral-leak", &["ephemeral"]),
        ("early-expiry", &["ephemeral"]),
        ("stale-sync", &["synced"]),
        ("double-create", &["queue"]),
        ("version-ignored", &["versions"]),
        ("half-multi", &["versions", "nodes"]),
        ("sequence-reused", &["sequence"]),
        ("old-owner", &["nodes"]),
        ("watch-removed", &["events"]),
        ("watch-replaced", &["events"]),
        ("lease-kept", &["transfer"]),
    ];
    const CLAIMS: &[Claim] = &[
        Claim::new("linearizable", "each tree node is linearizable").tested_by("versions").fails_with(
            "--reads local",
            "partition",
            "local reads",
        ),
        Claim::new("linearizable", "a lock has one holder, and its tokens increase").tested_by("mutex"),
        Claim::new("accuracy", "a session expires only after a fault").tested_by("detection"),
    ];
    const POINTS: &[&str] = points::ALL;

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Self::Record>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        Self::INFO.check(config)?;
        let settings = options::parse(config)?;
        let members = embed::members(config)?;
        if !members.contains(&config.id) {
            return Ok(Self { part: Part::Agent(Box::new(Agent::start(config, members, env))) });
        }
        let others = members.into_iter().filter(|node| *node != config.id).collect();
        let mut part = Effects::new();
        let member = Ensemble::start(config.id, others, &settings, disk, env, &mut part)?;
        out.embed(&mut part, identity, identity, Timer::Member, Effects::reply);
        Ok(Self { part: Part::Member(Box::new(member)) })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        match &mut self.part {
            Part::Member(member) => {
                let mut part = Effects::new();
                match input {
                    Input::Message { from, message } => member.on_message(from, message, env, &mut part),
                    Input::Request { handle, request } => member.on_request(handle, request, env, &mut part),
                    Input::Timer(Timer::Member(timer)) => member.on_timer(timer, env, &mut part),
                    // A member makes no HTTP calls and has no agent's timer.
                    Input::Timer(Timer::Agent(_)) | Input::HttpReply { .. } => {}
                }
                out.embed(&mut part, identity, identity, Timer::Member, Effects::reply);
            }
            Part::Agent(agent) => match input {
                Input::Message { from, message } => agent.on_message(from, message, env, out),
                Input::Request { handle, request } => agent.on_request(handle, request, env, out),
                Input::Timer(Timer::Agent(timer)) => agent.on_timer(timer, env, out),
                Input::Timer(Timer::Member(_)) | Input::HttpReply { .. } => {}
            },
        }
    }

    fn fault_model(given: &BTreeMap<String, String>) -> FaultModel {
        ordalia_raft::fault_model(given, options::INFO)
    }

    fn purpose(message: &Message) -> MessagePurpose {
        match message {
            Message::Raft(message) => message.purpose(),
            Message::Ask { request: CoordinationRequest::Heartbeat { .. }, .. }
            | Message::Response { result: Ok(CoordinationResponse::Alive { .. }), .. } => {
                MessagePurpose::Maintenance
            }
            _ => MessagePurpose::Operation,
        }
    }

    fn status(&self) -> Status {
        match &self.part {
            Part::Member(member) => member.status(),
            Part::Agent(agent) => agent.status(),
        }
    }

    fn brief_status(&self) -> Status {
        match &self.part {
            Part::Member(member) => member.brief_status(),
            Part::Agent(agent) => agent.status(),
        }
    }

    /// Large enough for agents in addition to the default ensemble.
    fn sizes() -> &'static [u16] {
        &[5, 5, 5, 6, 6, 7, 7, 9]
    }

    fn invariants() -> Vec<Invariant<Self>> {
        crate::invariants(Self::member, Self::received)
    }

    fn groups(nodes: u16, options: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        embed::groups(nodes, options, "agents", true)
    }

    fn neighbours(config: &NodeConfig) -> Vec<NodeId> {
        embed::neighbours(config)
    }
}
