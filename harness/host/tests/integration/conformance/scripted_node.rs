//! A node that carries out the actions in its inputs.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use ordalia_node::{
    Effects, Env, ErrorCode, ErrorReply, Input, Node, NodeConfig, NodeEvent, NodeEventKind, NodeId, NodeInfo,
    RecoveredState, RequestHandle, StartError, Status, Time,
};
use serde::{Deserialize, Serialize};

/// The option with the script, as JSON, that a node carries out when it starts.
pub(crate) const ON_START: &str = "on-start";

/// An action of a scripted node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Persists a record.
    Persist(u64),
    /// Writes a record behind.
    WriteBehind(u64),
    /// Takes a snapshot, with the remaining records.
    Snapshot(u64, Vec<u64>),
    /// Sends a message with this number to a node.
    Send(NodeId, u64),
    /// Answers the request that contains this script; without a request does nothing.
    Reply,
    /// Refuses the request that contains this script.
    Refuse,
    /// Answers any handle, valid or not.
    ReplyTo(u64),
    /// Sets a timer with a delay in microseconds, and the script to carry out when it fires.
    SetTimer(char, u64, Script),
    /// Cancels a timer.
    Cancel(char),
    /// Adds an event to the history: the slot, and whether it is an invocation or `ok`.
    NodeEvent(u16, bool),
    /// Sends an HTTP call with this number.
    HttpCall(u64),
    /// Panics.
    Panic,
}

/// The actions for one input, in order.
pub type Script = Vec<Action>;

/// A message between scripted nodes. Its `Debug` output is only the number.
#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "type", rename = "script")]
pub struct ScriptMessage {
    /// Identifies the message.
    pub number: u64,
    /// The script for the receiver.
    pub script: Script,
}

impl fmt::Debug for ScriptMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.number)
    }
}

/// A request to a scripted node.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Carry out a script.
    Play {
        /// Identifies the request.
        name: u64,
        /// The script.
        script: Script,
    },
}

/// The reply to a request.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// The script contains [`Action::Reply`].
    PlayOk,
}

/// A node that carries out scripts. The field [`SEEN`](ScriptedNode::SEEN) of its status lists all inputs of this
/// incarnation, in order.
#[derive(Debug)]
pub struct ScriptedNode {
    started: Time,
    seen: Vec<String>,
    /// The scripts of the timers.
    timer_scripts: BTreeMap<char, Script>,
}

impl ScriptedNode {
    /// The field of its status that lists its inputs.
    pub const SEEN: &str = "seen";

    /// The URL of its HTTP calls, on which nobody listens.
    pub const URL: &str = "http://nowhere/";

    fn carry_out(&mut self, script: Script, handle: Option<RequestHandle>, out: &mut Effects<Self>) {
        for action in script {
            match action {
                Action::Persist(record) => out.persist(record),
                Action::WriteBehind(record) => out.write_behind(record),
                Action::Snapshot(state, records) => out.snapshot(state.to_string().into_bytes(), records),
                Action::Send(to, number) => out.send(to, ScriptMessage { number, script: Script::new() }),
                Action::Reply => {
                    if let Some(handle) = handle {
                        out.reply(handle, Ok(Reply::PlayOk));
                    }
                }
                Action::Refuse => {
                    let refusal = || ErrorReply::new(ErrorCode::Abort, "as scripted");
                    if let Some(handle) = handle {
                        out.reply(handle, Err(refusal()));
                    }
                }
                Action::ReplyTo(handle) => out.reply(RequestHandle(handle), Ok(Reply::PlayOk)),
                Action::SetTimer(timer, after_us, then) => {
                    self.timer_scripts.insert(timer, then);
                    out.set_timer(timer, Duration::from_micros(after_us));
                }
                Action::Cancel(timer) => out.cancel_timer(timer),
                Action::NodeEvent(slot, begins) => {
                    let kind = if begins { NodeEventKind::Invoke } else { NodeEventKind::Ok };
                    out.node_event(NodeEvent::new(slot, kind, "action", 7));
                }
                Action::HttpCall(call) => out.post(call, Self::URL, 7.into(), Duration::from_secs(3_600)),
                Action::Panic => panic!("as scripted"),
            }
        }
    }
}

impl Node for ScriptedNode {
    type Message = ScriptMessage;
    type Record = u64;
    type Timer = char;
    type Request = Request;
    type Reply = Reply;

    const INFO: NodeInfo = NodeInfo {
        name: "scripted-node",
        about: "carries out scripts",
        supports: &["play"],
        options: &[],
        bugs: &[],
    };

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<u64>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let started = env.now();
        let seen = vec![format!("start with {}", crate::conformance::durable(&disk))];
        let mut node = Self { started, seen, timer_scripts: BTreeMap::new() };
        if let Some(script) = config.options.get(ON_START) {
            let script = serde_json::from_str(script);
            node.carry_out(script.map_err(|error| StartError::Config(error.to_string()))?, None, out);
        }
        Ok(node)
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Message { from, message: ScriptMessage { number, script } } => {
                self.seen.push(format!("{number} from {from}"));
                self.carry_out(script, None, out);
            }
            Input::Request { handle, request: Request::Play { name, script } } => {
                self.seen.push(format!("request {name}"));
                self.carry_out(script, Some(handle), out);
            }
            Input::Timer(timer) => {
                let at_us = env.now().since(self.started).as_micros();
                self.seen.push(format!("timer {timer} at {at_us}"));
                let script = self.timer_scripts.get(&timer).cloned().unwrap_or_default();
                self.carry_out(script, None, out);
            }
            Input::HttpReply { call, outcome } => self.seen.push(format!("call {call}: {outcome:?}")),
        }
    }

    fn status(&self) -> Status {
        let fields = [(Self::SEEN.to_owned(), self.seen.clone().into())];
        Status { role: "scripted-node".to_owned(), fields: fields.into_iter().collect(), ..Status::default() }
    }
}
