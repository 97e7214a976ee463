//! A test node that persists every request and pings its peers, and a workload for it.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_generator::{Completion, Generator, Op, Reply, Workload, generators};
use ordalia_history::verdict::Checker;
use ordalia_nemesis::ClusterUnderTest;
use ordalia_node::{
    Body, Effects, Env, FaultModel, FaultTrigger, Input, Node, NodeConfig, NodeId, NodeInfo, RecoveredState,
    StartError, Status,
};
use serde::{Deserialize, Serialize};
use serde_json::json;

const PING: Duration = Duration::from_millis(10);

/// The number of pings per election, and of records per snapshot.
const PINGS: u64 = 50;
const RECORDS: usize = 40;

const fn trigger(name: &'static str, events: &'static [&'static str]) -> FaultTrigger {
    FaultTrigger { name, events, in_status: None }
}

/// The triggers for faults.
pub const TRIGGERS: &[FaultTrigger] = &[
    trigger("election", &["become-candidate"]),
    trigger("append", &["append"]),
    trigger("snapshot", &["snapshot"]),
];

/// A cluster of three test nodes, for a schedule.
pub fn cluster() -> ClusterUnderTest {
    ClusterUnderTest {
        triggers: TRIGGERS.iter().map(|trigger| trigger.name.to_owned()).collect(),
        ..ClusterUnderTest::new(3)
    }
}

#[derive(Debug)]
pub struct Toy {
    peers: Vec<NodeId>,
    is_first: bool,
    pings: u64,
    records: Vec<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum Message {
    Ping,
    Written,
}

impl Node for Toy {
    type Message = Message;
    type Record = u64;
    type Timer = u8;
    type Request = Body;
    type Reply = Body;

    const INFO: NodeInfo =
        NodeInfo { name: "toy", about: "a counter for tests", supports: &["write"], options: &[], bugs: &[] };

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<u64>,
        _env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        out.set_timer(0, PING);
        let peers = config.peers().collect();
        Ok(Self { peers, is_first: config.id == config.nodes[0], pings: 0, records: disk.records })
    }

    fn step(&mut self, input: Input<Self>, _env: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Message { .. } | Input::HttpReply { .. } => {}
            Input::Timer(_) => self.ping(out),
            Input::Request { handle, request } => {
                let record = self.records.last().map_or(1, |last| last + 1);
                self.records.push(record);
                if self.records.len() >= RECORDS {
                    self.records = vec![record];
                    out.trace("snapshot", "");
                    out.snapshot(Vec::new(), self.records.clone());
                } else {
                    out.persist(record);
                }
                out.trace("append", record.to_string());
                for peer in &self.peers {
                    out.send(*peer, Message::Written);
                }
                out.reply(handle, Ok(request));
            }
        }
    }

    fn fault_model(_: &BTreeMap<String, String>) -> FaultModel {
        FaultModel { triggers: TRIGGERS, ..FaultModel::default() }
    }

    fn status(&self) -> Status {
        let role = if self.is_first { "leader" } else { "follower" };
        Status { role: role.to_owned(), ..Status::default() }
    }
}

impl Toy {
    fn ping(&mut self, out: &mut Effects<Self>) {
        self.pings += 1;
        out.set_timer(0, PING);
        if self.pings.is_multiple_of(PINGS) {
            out.trace("become-candidate", "");
        }
        for peer in &self.peers {
            out.send(*peer, Message::Ping);
        }
    }
}

/// A workload with one write every few milliseconds.
pub struct Writes;

impl Writes {
    fn every(gap_ns: u64) -> impl Generator {
        let op = |number: u64| Op { f: "write", key: None, value: number.into() };
        generators::delay(gap_ns, generators::ops((0..).map(op)))
    }
}

impl Workload for Writes {
    fn load(&self) -> Box<dyn Generator> {
        Box::new(Self::every(3_000_000))
    }

    fn final_phase(&self, _invoked: u64) -> Box<dyn Generator> {
        Box::new(generators::limit(50, Self::every(3_000_000)))
    }

    fn request(&self, _: &Op, _: u64) -> Body {
        Body::new(&json!({"type": "write"}))
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match reply {
            Reply::Response(_) => Completion::ok(op.value.clone()),
            reply => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Vec::new()
    }
}
