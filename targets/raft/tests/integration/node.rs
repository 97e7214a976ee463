//! A node that embeds a Raft server and adds a custom timer, message and command.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::convert::identity;

use ordalia_node::{
    Effects, Env, ErrorReply, Input, Key, Node, NodeConfig, NodeInfo, RecoveredState, RequestHandle,
    StartError, Status,
};
use ordalia_raft::message::{self, Op, Outcome};
use ordalia_raft::{Cx, Event, Raft, Record, StateMachine, bugs, options};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use serde::{Deserialize, Serialize};

/// A state machine that counts the commands applied to each key.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Counts(pub BTreeMap<Key, u64>);

impl StateMachine for Counts {
    type Command = Key;
    type Query = Key;
    type Response = u64;
    type Snapshot = BTreeMap<Key, u64>;

    const REPORTS_READS: bool = true;

    fn apply(&mut self, key: &Key) -> u64 {
        let count = self.0.entry(key.clone()).or_default();
        *count += 1;
        *count
    }

    fn query(&self, key: &Key) -> u64 {
        self.0.get(key).copied().unwrap_or(0)
    }

    fn needs_leader(key: &Key) -> bool {
        key.0 == "leader"
    }

    fn snapshot(&self) -> Cow<'_, BTreeMap<Key, u64>> {
        Cow::Borrowed(&self.0)
    }

    fn restore(counts: BTreeMap<Key, u64>) -> Self {
        Self(counts)
    }

    fn weight(key: &Key) -> usize {
        key.0.len()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    Raft(ordalia_raft::Timer),
    /// Increments the `own` key if this node is the leader.
    Own,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Message {
    Raft(message::Message<Counts>),
    Own(Greeting),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Greeting {
    Hello { name: String },
}

#[derive(Debug)]
pub struct WrapperNode {
    pub raft: Raft<Counts>,
    /// The reads reported as served.
    pub served: Vec<Key>,
    pub greetings: BTreeSet<String>,
}

impl WrapperNode {
    fn feed(&mut self, event: Event<Counts>, env: &mut Env, out: &mut Effects<Self>) {
        let mut core = Effects::new();
        self.raft.step(event, &mut Cx::new(env, &mut core));
        self.served.extend(self.raft.take_served());
        out.embed(&mut core, Message::Raft, identity, Timer::Raft, reply);
    }
}

impl Node for WrapperNode {
    type Message = Message;
    type Record = Record<Key>;
    type Timer = Timer;
    type Request = KvRequest;
    type Reply = KvResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "wrapping",
        about: "a node around the core",
        supports: KvRequest::TYPES,
        options: options::INFO,
        bugs: bugs::INFO,
    };

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Record<Key>>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        Self::INFO.check(config)?;
        let mut core = Effects::new();
        let peers = config.peers().collect();
        let mut cx = Cx::new(env, &mut core);
        let raft = Raft::start(config.id, peers, options::parse(config)?, disk, &mut cx)?;
        out.embed(&mut core, Message::Raft, identity, Timer::Raft, reply);
        Ok(Self { raft, served: Vec::new(), greetings: BTreeSet::new() })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        let event = match input {
            Input::Message { from, message: Message::Raft(message) } => Event::Message(from, message),
            Input::Message { message: Message::Own(Greeting::Hello { name }), .. } => {
                self.greetings.insert(name);
                return;
            }
            Input::Timer(Timer::Raft(timer)) => Event::Timer(timer),
            Input::Timer(Timer::Own) => Event::Own(Key::new("own")),
            Input::Request { handle, request: KvRequest::Read { key } } => {
                Event::Request(handle, Op::Query(key))
            }
            Input::Request { handle, request: KvRequest::Write { key, .. } } => {
                Event::Request(handle, Op::Command(key))
            }
            Input::Request { handle, request: KvRequest::Transfer { to } } => {
                Event::Request(handle, Op::Transfer(to))
            }
            Input::Request { .. } | Input::HttpReply { .. } => return,
        };
        self.feed(event, env, out);
    }

    fn status(&self) -> Status {
        self.raft.status()
    }
}

fn reply(out: &mut Effects<WrapperNode>, handle: RequestHandle, result: Result<Outcome<u64>, ErrorReply>) {
    let result = result.and_then(|outcome| match outcome {
        Outcome::Response(count) => Ok(KvResponse::ReadOk { value: count.into() }),
        Outcome::Reconfigured => unreachable!("this node requests no membership change"),
        Outcome::Transferring => Ok(KvResponse::TransferOk),
        Outcome::Refused(error) => Err(error),
    });
    out.reply(handle, result);
}
