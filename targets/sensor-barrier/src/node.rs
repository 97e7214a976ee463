//! The Ordalia node, which acts as either an ensemble member or a sensor.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::identity;

use ordalia_coordination::{Ensemble, Message, Request, ServiceResponse, embed, ensemble};
use ordalia_node::{
    Claim, ClusterSizeError, Effects, Env, ErrorCode, ErrorReply, ExternalService, FaultModel, Input,
    Invariant, Node, NodeConfig, NodeGroup, NodeId, NodeInfo, RecoveredState, StartError, Status,
};

use crate::options;
use crate::sensor::{self, Sensor};
use crate::sink::Sink;

/// A node in the `sensor-barrier` target: either an ensemble member or a sensor.
#[derive(Debug)]
pub struct SensorBarrier {
    role: Role,
}

#[derive(Debug)]
enum Role {
    Member(Box<Ensemble>),
    Sensor(Box<Sensor>),
}

/// A timer belonging to either an ensemble member or a sensor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// An ensemble member's timer.
    Member(ensemble::Timer),
    /// A sensor's timer.
    Sensor(sensor::Timer),
}

impl SensorBarrier {
    fn member(&self) -> Option<&Ensemble> {
        match &self.role {
            Role::Member(member) => Some(member),
            Role::Sensor(_) => None,
        }
    }

    /// Returns the number of the last watch event that `session` received, if the session belongs to this node.
    fn received(&self, session: u64) -> Option<u64> {
        match &self.role {
            Role::Member(_) => None,
            Role::Sensor(sensor) => sensor.received(session),
        }
    }
}

/// Merges a sensor's effects into its node's. A sensor never writes records or replies to clients.
fn embed_sensor(effects: &mut sensor::Out, out: &mut Effects<SensorBarrier>) {
    out.embed(effects, identity, |record| match record {}, Timer::Sensor, |_, _, _| {});
}

impl Node for SensorBarrier {
    type Message = Message;
    type Record = ensemble::Record;
    type Timer = Timer;
    type Request = Request;
    type Reply = ServiceResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "sensor-barrier",
        about: "sensors that take measurements in rounds, using a coordination service for leader \
             election and a barrier",
        supports: ordalia_coordination::options::MEMBERS_SUPPORT,
        options: options::INFO,
        bugs: options::BUGS,
    };
    const CLAIMS: &[Claim] = &[
        Claim::new("barrier-safety", "no sensor passes the barrier before its round is released"),
        Claim::new("means", "each round's mean is recorded once"),
    ];
    const WORKLOADS: &[&str] = &["sensors"];
    const POINTS: &[&str] = ordalia_coordination::points::OF_MEMBERS;
    const NODES: u16 = 7;

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Self::Record>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        Self::INFO.check(config)?;
        let members = embed::members(config)?;
        if !members.contains(&config.id) {
            let mut effects = Effects::new();
            let sensor = Sensor::start(config.id, members, options::sensor(config)?, env, &mut effects);
            embed_sensor(&mut effects, out);
            return Ok(Self { role: Role::Sensor(Box::new(sensor)) });
        }
        let settings = ordalia_coordination::options::parse(config)?;
        let others = members.into_iter().filter(|node| *node != config.id).collect();
        let mut effects = Effects::new();
        let member = Ensemble::start(config.id, others, &settings, disk, env, &mut effects)?;
        out.embed(&mut effects, identity, identity, Timer::Member, Effects::reply);
        Ok(Self { role: Role::Member(Box::new(member)) })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        match &mut self.role {
            Role::Member(member) => {
                let mut effects = Effects::new();
                match input {
                    Input::Message { from, message } => member.on_message(from, message, env, &mut effects),
                    Input::Request { handle, request } => {
                        member.on_request(handle, request, env, &mut effects)
                    }
                    Input::Timer(Timer::Member(timer)) => member.on_timer(timer, env, &mut effects),
                    // Ensemble members neither make HTTP calls nor set sensor timers.
                    Input::Timer(Timer::Sensor(_)) | Input::HttpReply { .. } => {}
                }
                out.embed(&mut effects, identity, identity, Timer::Member, Effects::reply);
            }
            Role::Sensor(sensor) => {
                let mut effects = Effects::new();
                match input {
                    Input::Message { from, message } => sensor.on_message(from, message, env, &mut effects),
                    Input::Request { handle, .. } => {
                        let text = "sensors do not accept clients; connect to a member of the ensemble";
                        out.reply(handle, Err(ErrorReply::new(ErrorCode::NotSupported, text)));
                    }
                    Input::Timer(Timer::Sensor(timer)) => sensor.on_timer(timer, env, &mut effects),
                    Input::Timer(Timer::Member(_)) => {}
                    Input::HttpReply { call, outcome } => {
                        sensor.on_http_reply(call, &outcome, env, &mut effects)
                    }
                }
                embed_sensor(&mut effects, out);
            }
        }
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        ordalia_raft::fault_model(options, options::INFO)
    }

    fn status(&self) -> Status {
        match &self.role {
            Role::Member(member) => member.status(),
            Role::Sensor(sensor) => sensor.status(),
        }
    }

    fn brief_status(&self) -> Status {
        match &self.role {
            Role::Member(member) => member.brief_status(),
            Role::Sensor(sensor) => sensor.status(),
        }
    }

    fn invariants() -> Vec<Invariant<Self>> {
        ordalia_coordination::invariants(Self::member, Self::received)
    }

    fn groups(nodes: u16, options: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        embed::groups(nodes, options, "sensors", false)
    }

    fn neighbours(config: &NodeConfig) -> Vec<NodeId> {
        embed::neighbours(config)
    }

    fn external_service(
        options: &BTreeMap<String, String>,
        _bugs: &BTreeSet<String>,
        _seed: u64,
    ) -> Option<Box<dyn ExternalService>> {
        Some(Box::new(Sink::new(options::API.text(options))))
    }

    fn check_size(nodes: u16, options: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        embed::check_others(nodes, options, "sensor")
    }

    fn sizes() -> &'static [u16] {
        &[5, 5, 6, 6, 6, 7, 7, 8, 9]
    }
}
