//! A correct system for the workloads that no built-in target supports: n1 has the data, and the others forward to it.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{
    Effects, Env, ErrorCode, Input, Node, NodeConfig, NodeGroup, NodeId, NodeInfo, RecoveredState,
    RequestHandle, StartError, Status,
};
use serde_json::{Value, json};

use crate::impostors::changes::Changes;

#[derive(Debug, Default)]
pub struct Central {
    has_data: bool,
    requests: u64,
    logs: BTreeMap<String, Vec<Value>>,
    committed: BTreeMap<String, u64>,
    changes: Changes,
    /// The time to live of each lease that exists.
    leases: BTreeMap<u64, Duration>,
}

fn offsets(request: &Value) -> BTreeMap<String, u64> {
    serde_json::from_value(request["offsets"].clone()).unwrap()
}

fn reply(handle: RequestHandle, answer: Value, out: &mut Effects<Central>) {
    if answer["type"] == "error" {
        out.refuse(handle, ErrorCode::KeyDoesNotExist, "the lease has ended");
    } else {
        out.reply(handle, Ok(answer));
    }
}

impl Central {
    fn apply(&mut self, request: &Value) -> Value {
        self.requests += 1;
        let kind = request["type"].as_str().unwrap();
        let lease = request["lease"].as_u64().unwrap_or_default();
        let mut answer = match kind {
            "grant_lease" => {
                self.leases.insert(lease, Duration::from_millis(request["ttl_ms"].as_u64().unwrap()));
                json!({})
            }
            "keep_alive" if !self.leases.contains_key(&lease) => return json!({"type": "error", "code": 20}),
            "keep_alive" => json!({}),
            "read_lease" => json!({"exists": self.leases.contains_key(&lease)}),
            "expire" => json!({"existed": self.leases.remove(&lease).is_some()}),
            "generate" => json!({"id": self.requests}),
            "change" => self.changes.change(request),
            "watch_changes" => self.changes.watch(request),
            "compact" => json!({}),
            "submit" => {
                self.logs.entry(request["key"].to_string()).or_default().push(request["value"].clone());
                json!({})
            }
            "effects" => json!({"values": self.logs.entry(request["key"].to_string()).or_default()}),
            "send" => {
                let log = self.logs.entry(request["key"].as_str().unwrap().to_owned()).or_default();
                log.push(json!([log.len(), request["msg"]]));
                json!({"offset": log.len() - 1})
            }
            "poll" => {
                let rest = |(key, from): (String, u64)| {
                    Some((key.clone(), json!(self.logs.get(&key)?.get(from as usize..)?)))
                };
                json!({"msgs": offsets(request).into_iter().filter_map(rest).collect::<Value>()})
            }
            "commit_offsets" => {
                for (key, offset) in offsets(request) {
                    self.committed.entry(key).and_modify(|old| *old = offset.max(*old)).or_insert(offset);
                }
                json!({})
            }
            _ => {
                let keys = request["keys"].as_array().unwrap().iter().filter_map(Value::as_str);
                json!({"offsets": keys.filter_map(|key| Some((key, *self.committed.get(key)?))).collect::<Value>()})
            }
        };
        answer["type"] = format!("{kind}_ok").into();
        answer
    }

    fn serve(&mut self, request: Value, out: &mut Effects<Self>) -> Value {
        let answer = self.apply(&request);
        let renewed = request["lease"].as_u64().filter(|_| request["type"] != "read_lease");
        if let Some((lease, ttl)) = renewed.and_then(|lease| self.leases.get_key_value(&lease)) {
            out.set_timer(*lease, *ttl);
        }
        out.persist(request);
        answer
    }
}

impl Node for Central {
    /// A ticket, with a request to n1 or an answer from it.
    type Message = (u64, Value);
    type Record = Value;
    /// The lease that ends.
    type Timer = u64;
    type Request = Value;
    type Reply = Value;

    const INFO: NodeInfo = NodeInfo {
        name: "central",
        about: "logs, jobs, identifiers, revisions and leases on one node",
        supports: &[
            "generate",
            "send",
            "poll",
            "commit_offsets",
            "list_committed_offsets",
            "change",
            "watch_changes",
            "compact",
            "submit",
            "effects",
            "grant_lease",
            "keep_alive",
            "read_lease",
        ],
        options: &[],
        bugs: &[],
    };

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Value>,
        _: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let mut node = Self { has_data: config.id == NodeId::new(1), ..Self::default() };
        for request in &disk.records {
            drop(node.apply(request));
        }
        for (lease, ttl) in &node.leases {
            out.set_timer(*lease, *ttl);
        }
        Ok(node)
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Request { handle, request } if self.has_data => {
                let answer = self.serve(request, out);
                reply(handle, answer, out);
            }
            Input::Request { handle, request } => out.send(NodeId::new(1), (handle.0, request)),
            Input::Message { from, message: (handle, request) } if self.has_data => {
                let answer = self.serve(request, out);
                out.send(from, (handle, answer));
            }
            Input::Message { message: (handle, answer), .. } => reply(RequestHandle(handle), answer, out),
            Input::Timer(lease) => drop(self.serve(json!({"type": "expire", "lease": lease}), out)),
            Input::HttpReply { .. } => {}
        }
    }

    fn status(&self) -> Status {
        Status::new("up")
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }
}
