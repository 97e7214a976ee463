//! The replicated key-value store.

use std::collections::BTreeMap;
use std::fmt;

use ordalia_node::{
    ErrorCode, ErrorReply, GlobalClusterState, Invariant, InvariantInfo, Key, NodeId, StartError, Value,
};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use serde::{Deserialize, Serialize};

/// The result of a command.
pub type Outcome = Result<KvResponse, ErrorReply>;

/// A command's identifier: its originating node and a number that the node never reuses.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CommandId(pub NodeId, pub u64);

impl fmt::Debug for CommandId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.0, self.1)
    }
}

/// A client's request, which may appear in the log more than once.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    /// The command's unique identifier.
    pub id: CommandId,
    /// The originating node is no longer waiting for commands numbered below this value.
    pub oldest: u64,
    /// The client's request that the command executes.
    pub request: KvRequest,
}

impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.id.fmt(f)
    }
}

/// The results that a node may still ask for, from its oldest command on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Session {
    oldest: u64,
    results: Vec<(u64, Outcome)>,
}

/// The key-value state machine, with a prefix of the log applied.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    /// The number of log entries that were applied.
    pub applied: u64,
    /// A checksum over the names of their commands. Once two replicas differ, it shows that for ever.
    lineage: u64,
    values: BTreeMap<Key, Value>,
    sessions: BTreeMap<NodeId, Session>,
}

impl fmt::Debug for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "state after {}", self.applied)
    }
}

impl Machine {
    /// Executes the next log entry; `None` is a no-op. A duplicate command has no effect and returns the
    /// original result. Returns `None` if no client is waiting for the result.
    pub fn apply(&mut self, command: Option<&Command>) -> Option<(CommandId, Outcome)> {
        self.applied += 1;
        let name = command.map_or(1, |Command { id, .. }| id.1.rotate_left(16) ^ u64::from(id.0.number()));
        self.lineage = (self.lineage ^ name).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29);
        let Command { id, oldest, request } = command?;
        if !self.is_done(*id) {
            let result = self.execute(request);
            let session = self.sessions.entry(id.0).or_default();
            session.oldest = session.oldest.max(*oldest);
            session.results.retain(|(number, _)| number >= oldest);
            session.results.push((id.1, result));
        }
        Some((*id, self.result(*id)?.clone()))
    }

    /// Returns whether a command has been executed or never will be.
    pub fn is_done(&self, id: CommandId) -> bool {
        self.sessions.get(&id.0).is_some_and(|session| id.1 < session.oldest) || self.result(id).is_some()
    }

    /// Returns an executed command's result, if its node may still be waiting for it.
    pub fn result(&self, id: CommandId) -> Option<&Outcome> {
        self.sessions
            .get(&id.0)?
            .results
            .iter()
            .rfind(|(number, _)| *number == id.1)
            .map(|(_, result)| result)
    }

    /// Reads a key from this state, which may be stale.
    ///
    /// # Errors
    /// Fails if the key does not exist.
    pub fn read(&self, key: &Key) -> Outcome {
        self.values.get(key).map(|value| KvResponse::ReadOk { value: value.clone() }).ok_or_else(absent)
    }

    fn execute(&mut self, request: &KvRequest) -> Outcome {
        let (key, value, response) = match request {
            KvRequest::Read { key } => return self.read(key),
            KvRequest::Write { key, value } => (key, value, KvResponse::WriteOk),
            KvRequest::Cas { key, from, to, create_if_not_exists } => match self.values.get(key) {
                Some(value) if value != from => {
                    return Err(ErrorReply::new(
                        ErrorCode::PreconditionFailed,
                        format!("the value is {value}"),
                    ));
                }
                None if !create_if_not_exists => return Err(absent()),
                _ => (key, to, KvResponse::CasOk),
            },
            KvRequest::Delete { key } => {
                return self.values.remove(key).map(|_| KvResponse::DeleteOk).ok_or_else(absent);
            }
            KvRequest::Transfer { .. } => {
                return Err(ErrorReply::new(ErrorCode::NotSupported, "not a command"));
            }
        };
        self.values.insert(key.clone(), value.clone());
        Ok(response)
    }

    /// Serializes the state for a snapshot. Equal states produce identical bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Restores the state from a snapshot, or returns the initial state if there is none.
    ///
    /// # Errors
    /// Fails if the snapshot is damaged.
    pub fn restore(snapshot: Option<&[u8]>) -> Result<Self, StartError> {
        snapshot
            .map_or_else(|| Ok(Self::default()), serde_json::from_slice)
            .map_err(|error| StartError::Corrupt(error.to_string()))
    }
}

fn absent() -> ErrorReply {
    ErrorReply::new(ErrorCode::KeyDoesNotExist, "no such key")
}

/// The invariant of every replicated state machine.
pub const AGREEMENT: InvariantInfo = InvariantInfo {
    name: "agreement",
    source: "Schneider 1990, §3",
    about: "all replicas execute the same commands in the same order",
    otherwise: "clients of different replicas see different data",
};

/// Checks [`AGREEMENT`]. `of` returns a node's state machine and a group number; only machines in the same
/// group must agree.
pub fn agreement<N: 'static>(of: fn(&N) -> Option<(&Machine, u64)>) -> Invariant<N> {
    let mut first = BTreeMap::new();
    Invariant::new(AGREEMENT, move |cluster: &dyn GlobalClusterState<N>, changed| {
        let Some((Machine { applied, lineage, .. }, group)) = cluster.node(changed).and_then(of) else {
            return Ok(());
        };
        match *first.entry((group, *applied)).or_insert((*lineage, changed)) {
            (same, _) if same == *lineage => Ok(()),
            (_, other) => {
                Err(format!("{changed} and {other} executed different commands up to log index {applied}"))
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_executed_once_however_late_it_comes_again() {
        let key = Key::new("k");
        let write = |number: u64, oldest| {
            let request = KvRequest::Write { key: key.clone(), value: number.into() };
            Command { id: CommandId(NodeId::new(1), number), oldest, request }
        };
        let mut machine = Machine::default();
        for (command, has_result, value) in [
            (write(1, 1), true, 1),
            (write(2, 1), true, 2),
            (write(1, 1), true, 2),
            (write(3, 3), true, 3),
            (write(2, 1), false, 3),
        ] {
            assert_eq!(machine.apply(Some(&command)).is_some(), has_result);
            machine = Machine::restore(Some(&machine.to_bytes())).unwrap();
            assert_eq!(machine.read(&key), Ok(KvResponse::ReadOk { value: value.into() }));
        }
    }
}
