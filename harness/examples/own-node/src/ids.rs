//! Unique identifiers without communication between nodes. An identifier consists of the node's name, its
//! start count, and a counter. The start count is persisted before the first identifier is sent.

use std::collections::BTreeMap;

use ordalia::node::{
    BugInfo, Effects, Env, Input, Node, NodeConfig, NodeGroup, NodeId, NodeInfo, RecoveredState, StartError,
    Status,
};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Generate,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    GenerateOk { id: String },
}

#[derive(Debug)]
pub struct Ids {
    node: NodeId,
    start: u64,
    made: u64,
}

const FORGETS_STARTS: &str = "forgets-starts";

impl Node for Ids {
    type Message = ();
    type Record = u64;
    type Timer = ();
    type Request = Request;
    type Reply = Response;

    const INFO: NodeInfo = NodeInfo {
        name: "ids",
        about: "identifiers that are unique without coordination",
        supports: &["generate"],
        options: &[],
        bugs: &[BugInfo { name: FORGETS_STARTS, about: "the number of starts is not stored", with: &[] }],
    };
    const WORKLOADS: &[&str] = &["unique-ids"];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<u64>,
        _: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let start = disk.records.last().map_or(0, |last| last + 1);
        if !config.has_bug(FORGETS_STARTS) {
            out.persist(start);
        }
        Ok(Self { node: config.id, start, made: 0 })
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        if let Input::Request { handle, request: Request::Generate } = input {
            self.made += 1;
            let id = format!("{}-{}-{}", self.node, self.start, self.made);
            out.reply(handle, Ok(Response::GenerateOk { id }));
        }
    }

    fn status(&self) -> Status {
        Status { role: "generator".to_owned(), ..Status::default() }
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }
}
