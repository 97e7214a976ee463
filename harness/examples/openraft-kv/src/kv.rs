//! Client requests and responses in Maelstrom's `lin-kv` format, and their effect on the map.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The error code for an indeterminate outcome.
pub const TIMEOUT: u32 = 0;
/// The error code for a request that definitely had no effect.
pub const UNAVAILABLE: u32 = 11;
const NO_SUCH_KEY: u32 = 20;
const OTHER_VALUE: u32 = 22;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Read { key: Value },
    Write { key: Value, value: Value },
    Cas { key: Value, from: Value, to: Value },
    Status,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    ReadOk { value: Value },
    WriteOk,
    CasOk,
    StatusOk { role: String, term: u64, leader: Option<u64> },
    Error { code: u32, text: String },
}

impl Reply {
    pub fn error(code: u32, text: impl ToString) -> Self {
        Self::Error { code, text: text.to_string() }
    }
}

/// The values, indexed by JSON-encoded key.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Map(pub HashMap<String, Value>);

impl Map {
    pub fn read(&self, key: &Value) -> Reply {
        match self.0.get(&key.to_string()) {
            Some(value) => Reply::ReadOk { value: value.clone() },
            None => Reply::error(NO_SUCH_KEY, "no such key"),
        }
    }

    /// Executes a request from the log.
    pub fn apply(&mut self, request: Request) -> Reply {
        match request {
            Request::Write { key, value } => {
                self.0.insert(key.to_string(), value);
                Reply::WriteOk
            }
            Request::Cas { key, from, to } => match self.0.get_mut(&key.to_string()) {
                Some(value) if *value == from => {
                    *value = to;
                    Reply::CasOk
                }
                Some(value) => Reply::error(OTHER_VALUE, format!("the value is {value}")),
                None => Reply::error(NO_SUCH_KEY, "no such key"),
            },
            Request::Read { .. } | Request::Status => Reply::error(UNAVAILABLE, "only writes are in the log"),
        }
    }
}
