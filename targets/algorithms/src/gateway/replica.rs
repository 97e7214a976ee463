//! A replica, which runs Raft and serves requests from the gateways.

use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};
use std::convert::identity;

use ordalia_node::{
    Effects, Env, ErrorCode, Input, Key, NodeConfig, NodeId, RecoveredState, RequestHandle, StartError,
};
use ordalia_raft::message::{Op, Outcome as Ordered};
use ordalia_raft::{Cx, Event, Raft, Record, StateMachine};
use ordalia_vocabulary::kv::KvRequest;

use crate::gateway::{Gateway, Message, Out, TICK, Timer};
use crate::state_machine::{Command, CommandId, Machine, Outcome};

/// The maximum number of reads waiting for their position.
const WAITING: usize = 256;

/// The key-value store as a Raft state machine.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Store(Machine);

impl StateMachine for Store {
    type Command = Command;
    type Query = Key;
    type Response = Option<Outcome>;
    type Snapshot = Machine;

    fn apply(&mut self, command: &Command) -> Option<Outcome> {
        self.0.apply(Some(command)).map(|(_, outcome)| outcome)
    }

    fn query(&self, key: &Key) -> Option<Outcome> {
        Some(self.0.read(key))
    }

    fn snapshot(&self) -> Cow<'_, Machine> {
        Cow::Borrowed(&self.0)
    }

    fn restore(machine: Machine) -> Self {
        Self(machine)
    }

    fn weight(command: &Command) -> usize {
        let values = match &command.request {
            KvRequest::Write { value, .. } => value.to_string().len(),
            KvRequest::Cas { from, to, .. } => from.to_string().len() + to.to_string().len(),
            _ => 0,
        };
        values + command.request.key().map_or(0, |key| key.0.len())
    }
}

#[derive(Debug)]
pub(crate) struct Replica {
    pub raft: Raft<Store>,
    gateways: Vec<NodeId>,
    /// The commands pending in Raft, keyed by handle.
    writes: BTreeMap<RequestHandle, CommandId>,
    handles: u64,
    reads: VecDeque<(CommandId, Key, u64)>,
}

impl Replica {
    pub fn start(
        config: &NodeConfig,
        gateways: &[NodeId],
        disk: RecoveredState<Record<Command>>,
        env: &mut Env,
        out: &mut Out,
    ) -> Result<Self, StartError> {
        let peers = config.peers().filter(|peer| !gateways.contains(peer)).collect();
        let mut effects = Effects::new();
        let raft = Raft::start(
            config.id,
            peers,
            ordalia_raft::options::parse(config)?,
            disk,
            &mut Cx::new(env, &mut effects),
        )?;
        let mut replica = Self {
            raft,
            gateways: gateways.to_vec(),
            writes: BTreeMap::new(),
            handles: 0,
            reads: VecDeque::new(),
        };
        replica.embed(&mut effects, out);
        Ok(replica)
    }

    pub fn step(&mut self, input: Input<Gateway>, env: &mut Env, out: &mut Out) {
        match input {
            Input::Message { from, message: Message::Raft(message) } => {
                self.run(Event::Message(from, message), env, out)
            }
            Input::Timer(Timer::Raft(timer)) => self.run(Event::Timer(timer), env, out),
            Input::Message { message: Message::WriteRequest(command), .. } if self.raft.is_leader() => {
                self.handles += 1;
                self.writes.insert(RequestHandle(self.handles), command.id);
                self.run(Event::Request(RequestHandle(self.handles), Op::Command(command)), env, out);
            }
            Input::Message { message: Message::ReadRequest(id, key, position), .. } => {
                self.reads.push_front((id, key, position));
                self.reads.truncate(WAITING);
            }
            Input::Timer(Timer::Tick) => {
                out.set_timer(Timer::Tick, TICK);
                out.send_all(
                    &self.gateways,
                    &Message::LeaderInfo(self.raft.term(), self.raft.leader(), self.raft.machine().0.applied),
                );
            }
            Input::Request { handle, .. } => {
                out.refuse(handle, ErrorCode::NotSupported, "this is a replica; ask a gateway")
            }
            Input::Message { .. } | Input::HttpReply { .. } => {}
        }
        self.serve_reads(out);
    }

    fn run(&mut self, event: Event<Store>, env: &mut Env, out: &mut Out) {
        let mut effects = Effects::new();
        self.raft.step(event, &mut Cx::new(env, &mut effects));
        self.embed(&mut effects, out);
    }

    /// A write that Raft abandons receives no response, so the gateway retries it.
    fn embed(&mut self, effects: &mut Effects<Raft<Store>>, out: &mut Out) {
        out.embed(effects, Message::Raft, identity, Timer::Raft, |out, handle, result| {
            let Store(machine) = self.raft.machine();
            // A deposed leader may hear the result from the new one before it has the position.
            let id = self.writes.remove(&handle).filter(|id| machine.is_done(*id));
            if let (Some(id), Ok(Ordered::Response(Some(outcome)))) = (id, result) {
                out.send(id.0, Message::Response(id, outcome, machine.applied));
            }
        });
    }

    fn serve_reads(&mut self, out: &mut Out) {
        let Store(machine) = self.raft.machine();
        self.reads.retain(|(id, key, position)| {
            let waits = *position > machine.applied;
            if !waits {
                out.send(id.0, Message::Response(*id, machine.read(key), machine.applied));
            }
            waits
        });
    }
}
