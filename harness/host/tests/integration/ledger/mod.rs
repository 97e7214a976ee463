//! A small node for tests: a key-value map that sends every write to its peers.
//!
//! A write is persisted, then answered and sent to all peers. A delete is written behind and answered at once. A
//! compaction takes a snapshot. Writing a number to the key `tick` sets a timer in milliseconds, and deleting this key
//! cancels it. Writing to `panic` panics.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{
    Effects, Env, ErrorCode, ErrorReply, Input, Key, Node, NodeConfig, NodeId, NodeInfo, RecoveredState,
    RequestHandle, StartError, Status, Value,
};
use serde::{Deserialize, Serialize};

type Map = BTreeMap<String, Value>;

#[derive(Debug)]
pub struct Ledger {
    peers: Vec<NodeId>,
    map: Map,
    /// The writes of peers, by peer and key.
    received: Map,
    ticks: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Update {
    Wrote { key: String, value: Value },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Entry {
    Set(String, Value),
    Unset(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tick;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Read { key: Key },
    Write { key: Key, value: Value },
    Delete { key: Key },
    Compact,
    Ignore,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    ReadOk { value: Value },
    WriteOk,
    DeleteOk,
    CompactOk,
}

impl Node for Ledger {
    type Message = Update;
    type Record = Entry;
    type Timer = Tick;
    type Request = Request;
    type Reply = Reply;

    const INFO: NodeInfo = NodeInfo {
        name: "ledger",
        about: "a map for tests",
        supports: &["read", "write", "delete", "compact", "ignore"],
        options: &[],
        bugs: &[],
    };

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Entry>,
        _: &mut Env,
        _: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let map = disk.snapshot.map_or(Ok(Map::new()), |state| serde_json::from_slice(&state));
        let map = map.map_err(|error| StartError::Corrupt(error.to_string()))?;
        let mut ledger = Ledger { peers: config.peers().collect(), map, received: Map::new(), ticks: 0 };
        for entry in disk.records {
            ledger.apply(entry);
        }
        Ok(ledger)
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Message { from, message: Update::Wrote { key, value } } => {
                self.received.insert(format!("{from}:{key}"), value);
            }
            Input::Request { handle, request } => self.handle(handle, request, out),
            Input::Timer(Tick) => self.ticks += 1,
            Input::HttpReply { .. } => {}
        }
    }

    fn status(&self) -> Status {
        let fields = [("ticks".to_owned(), self.ticks.into())].into_iter().chain(self.received.clone());
        Status { role: "ledger".into(), term: None, leader: None, fields: fields.collect() }
    }
}

impl Ledger {
    fn apply(&mut self, entry: Entry) {
        match entry {
            Entry::Set(key, value) => drop(self.map.insert(key, value)),
            Entry::Unset(key) => drop(self.map.remove(&key)),
        }
    }

    fn handle(&mut self, handle: RequestHandle, request: Request, out: &mut Effects<Self>) {
        match request {
            Request::Read { key: Key(key) } => {
                let absent = ErrorReply::new(ErrorCode::KeyDoesNotExist, &key);
                let value = self.map.get(&key).cloned();
                out.reply(handle, value.map(|value| Reply::ReadOk { value }).ok_or(absent));
            }
            Request::Write { key: Key(key), value } => self.write(handle, &key, &value, out),
            Request::Delete { key: Key(key) } => {
                if key == "tick" {
                    out.cancel_timer(Tick);
                }
                self.apply(Entry::Unset(key.clone()));
                out.write_behind(Entry::Unset(key));
                out.reply(handle, Ok(Reply::DeleteOk));
            }
            Request::Compact => {
                let state = serde_json::to_vec(&self.map).expect("a map with string keys can be serialized");
                out.snapshot(state, Vec::new());
                out.reply(handle, Ok(Reply::CompactOk));
            }
            Request::Ignore => {}
        }
    }

    fn write(&mut self, handle: RequestHandle, key: &str, value: &Value, out: &mut Effects<Self>) {
        assert!(key != "panic", "the request asks for a panic");
        if key == "tick" {
            out.set_timer(Tick, Duration::from_millis(value.as_u64().unwrap_or(0)));
        }
        let entry = Entry::Set(key.to_owned(), value.clone());
        self.apply(entry.clone());
        out.persist(entry);
        out.reply(handle, Ok(Reply::WriteOk));
        for peer in &self.peers {
            out.send(*peer, Update::Wrote { key: key.to_owned(), value: value.clone() });
        }
    }
}
