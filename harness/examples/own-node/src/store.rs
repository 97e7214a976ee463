use std::collections::BTreeMap;

use ordalia::node::{
    BugInfo, Effects, Env, ErrorCode, Group, Input, Key, Node, NodeConfig, NodeInfo, Recovered, StartError,
    Status, Value,
};
use ordalia::vocabulary::kv::{KvAnswer, KvRequest};

/// A key-value store on a single node. A write is durable before it is acknowledged.
#[derive(Debug)]
pub struct Store {
    values: BTreeMap<Key, Value>,
    forgets_writes: bool,
}

impl Store {
    fn serve(&mut self, request: &KvRequest, out: &mut Effects<Self>) -> Result<KvAnswer, ErrorCode> {
        let read = |key| self.values.get(key).cloned().ok_or(ErrorCode::KeyDoesNotExist);
        let (key, value, answer) = match request {
            KvRequest::Read { key } => return Ok(KvAnswer::ReadOk { value: read(key)? }),
            KvRequest::Write { key, value } => (key, value, KvAnswer::WriteOk),
            KvRequest::Cas { key, from, to, .. } if read(key)? == *from => (key, to, KvAnswer::CasOk),
            KvRequest::Cas { .. } => return Err(ErrorCode::PreconditionFailed),
            _ => return Err(ErrorCode::NotSupported),
        };
        if !self.forgets_writes {
            out.persist((key.clone(), value.clone()));
        }
        self.values.insert(key.clone(), value.clone());
        Ok(answer)
    }
}

impl Node for Store {
    type Message = ();
    type Record = (Key, Value);
    type Timer = ();
    type Request = KvRequest;
    type Reply = KvAnswer;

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
        disk: Recovered<(Key, Value)>,
        _: &mut Env,
        _: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let values = disk.records.into_iter().collect();
        Ok(Self { values, forgets_writes: config.has_bug("forgets-writes") })
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        if let Input::Request { ticket, request } = input {
            match self.serve(&request, out) {
                Ok(answer) => out.reply(ticket, Ok(answer)),
                Err(code) => out.refuse(ticket, code, "refused"),
            }
        }
    }

    fn status(&self) -> Status {
        Status { role: "store".to_owned(), ..Status::default() }
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<Group> {
        Group::all_leaderless(nodes)
    }

    fn sizes() -> &'static [u16] {
        &[1]
    }
}
