use std::collections::BTreeMap;

use ordalia::node::{
    BugInfo, Effects, Env, ErrorCode, Input, Key, Node, NodeConfig, NodeGroup, NodeInfo, RecoveredState,
    StartError, Status, Value,
};
use ordalia::vocabulary::kv::{KvRequest, KvResponse};

/// A key-value store on a single node. A write is durable before it is acknowledged.
#[derive(Debug)]
pub struct Store {
    values: BTreeMap<Key, Value>,
    forgets_writes: bool,
}

impl Store {
    fn serve(&mut self, request: &KvRequest, out: &mut Effects<Self>) -> Result<KvResponse, ErrorCode> {
        let read = |key| self.values.get(key).cloned().ok_or(ErrorCode::KeyDoesNotExist);
        let (key, value, response) = match request {
            KvRequest::Read { key } => return Ok(KvResponse::ReadOk { value: read(key)? }),
            KvRequest::Write { key, value } => (key, value, KvResponse::WriteOk),
            KvRequest::Cas { key, from, to, .. } if read(key)? == *from => (key, to, KvResponse::CasOk),
            KvRequest::Cas { .. } => return Err(ErrorCode::PreconditionFailed),
            _ => return Err(ErrorCode::NotSupported),
        };
        if !self.forgets_writes {
            out.persist((key.clone(), value.clone()));
        }
        self.values.insert(key.clone(), value.clone());
        Ok(response)
    }
}

impl Node for Store {
    type Message = ();
    type Record = (Key, Value);
    type Timer = ();
    type Request = KvRequest;
    type Reply = KvResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "store",
        about: "a key-value store on a single node",
        supports: &["read", "write", "cas"],
        options: &[],
        bugs: &[BugInfo { name: "forgets-writes", about: "writes are not stored", with: &[] }],
    };
    const NODES: u16 = 1;

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<(Key, Value)>,
        _: &mut Env,
        _: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let values = disk.records.into_iter().collect();
        Ok(Self { values, forgets_writes: config.has_bug("forgets-writes") })
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        if let Input::Request { handle, request } = input {
            match self.serve(&request, out) {
                Ok(response) => out.reply(handle, Ok(response)),
                Err(code) => out.refuse(handle, code, "refused"),
            }
        }
    }

    fn status(&self) -> Status {
        Status { role: "store".to_owned(), ..Status::default() }
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }

    fn sizes() -> &'static [u16] {
        &[1]
    }
}
