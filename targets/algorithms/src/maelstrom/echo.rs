//! `echo`: the smallest possible target, a node that echoes every request.

use std::collections::BTreeMap;

use ordalia_node::{
    Effects, Env, Input, Node, NodeConfig, NodeGroup, NodeId, NodeInfo, RecoveredState, StartError, Value,
};
use serde::{Deserialize, Serialize};

/// A client's request.
#[derive(Clone, Debug, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Asks the node to return a value unchanged.
    Echo {
        /// The value to return, which may be any JSON value.
        echo: Value,
    },
}

/// The node's response.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// The response to `Echo`.
    EchoOk {
        /// The value of the request.
        echo: Value,
    },
}

/// The node. It has no state and sends no messages, so it makes no assumptions about links.
#[derive(Debug)]
pub struct Echo;

impl Node for Echo {
    type Message = ();
    type Record = ();
    type Timer = ();
    type Request = Request;
    type Reply = Reply;

    const INFO: NodeInfo = NodeInfo {
        name: "echo",
        about: "Maelstrom's echo: echoes each request back to the client",
        supports: &["echo"],
        options: &[],
        bugs: &[],
    };
    const WORKLOADS: &[&str] = &["echo"];

    fn start(
        _: &NodeConfig,
        _: RecoveredState<()>,
        _: &mut Env,
        _: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        Ok(Self)
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        if let Input::Request { handle, request: Request::Echo { echo } } = input {
            out.reply(handle, Ok(Reply::EchoOk { echo }));
        }
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }

    fn neighbours(_: &NodeConfig) -> Vec<NodeId> {
        Vec::new()
    }
}
