//! The replicated key-value store.

use std::collections::BTreeMap;
use std::fmt;

use ordalia_node::{Cluster, ErrorCode, Invariant, InvariantInfo, Key, NodeId, Refusal, StartError, Value};
use ordalia_vocabulary::kv::{KvAnswer, KvRequest};
use serde::{Deserialize, Serialize};

/// The result of a command.
pub type Outcome = Result<KvAnswer, Refusal>;

/// The name of a command: the node that made it, and a number that this node never uses again.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CommandId(pub NodeId, pub u64);

impl fmt::Debug for CommandId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.0, self.1)
    }
}

/// A request of a client, which may be ordered more than once.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    /// The identity of the command: its node and its number there.
    pub id: CommandId,
    /// The node of the command no longer waits for commands with numbers below this one.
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

/// The state after some entries of the log.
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
    /// Executes the next entry of the log; `None` is a no-op. A repeated command changes nothing, and has the same result.
    /// There is no result if nobody waits for it.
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

    /// Whether a command was executed, or never will be.
    pub fn is_done(&self, id: CommandId) -> bool {
        self.sessions.get(&id.0).is_some_and(|session| id.1 < session.oldest) || self.result(id).is_some()
    }

    /// The result of a command that was executed, if its node may still wait for it.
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
        self.values.get(key).map(|value| KvAnswer::ReadOk { value: value.clone() }).ok_or_else(absent)
    }

    fn execute(&mut self, request: &KvRequest) -> Outcome {
        let (key, value, answer) = match request {
            KvRequest::Read { key } => return self.read(key),
            KvRequest::Write { key, value } => (key, value, KvAnswer::WriteOk),
            KvRequest::Cas { key, from, to, create_if_not_exists } => match self.values.get(key) {
                Some(value) if value != from => {
                    return Err(Refusal::new(ErrorCode::PreconditionFailed, format!("the value is {value}")));
                }
                None if !create_if_not_exists => return Err(absent()),
                _ => (key, to, KvAnswer::CasOk),
            },
            KvRequest::Delete { key } => {
                return self.values.remove(key).map(|_| KvAnswer::DeleteOk).ok_or_else(absent);
            }
            KvRequest::Transfer { .. } => return Err(Refusal::new(ErrorCode::NotSupported, "not a command")),
        };
        self.values.insert(key.clone(), value.clone());
        Ok(answer)
    }

    /// The state as it is stored in a snapshot. Equal states give equal bytes.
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

fn absent() -> Refusal {
    Refusal::new(ErrorCode::KeyDoesNotExist, "no such key")
}

/// The invariant of every replicated state machine.
pub const AGREEMENT: InvariantInfo = InvariantInfo {
    name: "agreement",
    source: "Schneider 1990, §3",
    about: "all replicas execute the same commands in the same order",
    otherwise: "clients of different replicas see different data",
};

/// Checks [`AGREEMENT`]. `of` gives the machine of a node, and a number: only machines with the same one must agree.
pub fn agreement<N: 'static>(of: fn(&N) -> Option<(&Machine, u64)>) -> Invariant<N> {
    let mut first = BTreeMap::new();
    Invariant::new(AGREEMENT, move |cluster: &dyn Cluster<N>, changed| {
        let Some((Machine { applied, lineage, .. }, group)) = cluster.node(changed).and_then(of) else {
            return Ok(());
        };
        match *first.entry((group, *applied)).or_insert((*lineage, changed)) {
            (same, _) if same == *lineage => Ok(()),
            (_, other) => Err(format!(
                "up to index {applied} of the log, {changed} has executed other commands than {other} had"
            )),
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
            assert_eq!(machine.read(&key), Ok(KvAnswer::ReadOk { value: value.into() }));
        }
    }
}
