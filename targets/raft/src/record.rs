//! Durable storage: records, snapshots and recovery.

use std::sync::Arc;

use ordalia_node::{NodeId, RecoveredState, StartError};
use serde::{Deserialize, Serialize};

use crate::log::Log;
use crate::message::Entry;
use crate::session::Sessions;
use crate::{Configuration, StateMachine};

/// A record in durable storage.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Record<C> {
    /// The current term and vote (`currentTerm` and `votedFor` in Figure 2).
    #[serde(rename = "h")]
    HardState {
        /// The current term.
        #[serde(rename = "t")]
        term: u64,
        /// The candidate that the node voted for in this term, if any.
        #[serde(rename = "v")]
        vote: Option<NodeId>,
    },
    /// The log's base. This is the first record written after a snapshot.
    #[serde(rename = "b")]
    Base {
        /// The index of the last compacted entry.
        #[serde(rename = "i")]
        index: u64,
        /// The term of the entry at `index`.
        #[serde(rename = "t")]
        term: u64,
    },
    /// Entries starting at a given index, which replace any existing entries from that index onwards.
    #[serde(rename = "e")]
    Entries {
        /// The index of the first entry.
        #[serde(rename = "i")]
        first: u64,
        /// The entries, in index order.
        #[serde(rename = "e")]
        entries: Vec<Arc<Entry<C>>>,
    },
}

/// A snapshot's contents, stored and sent as JSON. The type is generic so that serialization can borrow the state
/// machine and sessions.
#[derive(Serialize, Deserialize)]
pub(crate) struct State<M, S> {
    /// The index of the last entry that the snapshot covers.
    pub index: u64,
    /// The term of the last entry that the snapshot covers.
    pub term: u64,
    /// The state machine.
    pub machine: M,
    /// The client sessions, without which a retried command would be applied again.
    #[serde(default)]
    pub sessions: S,
    /// The latest configuration that the snapshot covers, if there is one (Ongaro's dissertation §5.1).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub configuration: Option<Configuration>,
}

/// A parsed snapshot, which owns its contents.
pub(crate) type RestoredState<S> =
    State<<S as StateMachine>::Snapshot, Sessions<<S as StateMachine>::Response>>;

/// The last snapshot, kept as text so that it can be sent to followers.
#[derive(Clone, Debug)]
pub(crate) struct Snapshot {
    pub index: u64,
    pub term: u64,
    pub text: Arc<str>,
}

/// The state recovered from storage.
pub(crate) struct DurableState<S: StateMachine> {
    pub term: u64,
    pub voted_for: Option<NodeId>,
    pub log: Log<S::Command>,
    pub snapshot: Snapshot,
    pub machine: S,
    pub sessions: Sessions<S::Response>,
}

/// Parses a snapshot.
pub(crate) fn parse_state<S: StateMachine>(text: &str) -> Result<RestoredState<S>, String> {
    serde_json::from_str(text).map_err(|error| format!("snapshot: {error}"))
}

impl<S: StateMachine> DurableState<S> {
    /// Recovers the state from storage.
    ///
    /// # Errors
    /// Fails if the storage is corrupt: it has a gap, a decreasing term, or an invalid snapshot.
    pub fn recover(disk: RecoveredState<Record<S::Command>>) -> Result<Self, StartError> {
        let mut stored = Self::from_snapshot(disk.snapshot)?;
        let configuration = stored.log.configuration().cloned();
        for (position, record) in disk.records.into_iter().enumerate() {
            let result = match record {
                Record::HardState { term, vote } => stored.replay_hard_state(term, vote),
                Record::Base { index, term } => stored.replay_base(index, term),
                Record::Entries { first, entries } => stored.replay_entries(first, entries),
            };
            result.map_err(|reason| StartError::Corrupt(format!("record {}: {reason}", position + 1)))?;
        }
        if stored.log.last_index() < stored.snapshot.index {
            stored.log = Log::new(stored.snapshot.index, stored.snapshot.term);
        }
        stored.log.restore_configuration(stored.snapshot.index, configuration);
        // Raise the term to that of the last entry. A term is persisted before any of its entries, so this matters
        // only if the `forget-vote` bug is enabled.
        stored.term = stored.term.max(stored.log.last_term());
        Ok(stored)
    }

    fn from_snapshot(snapshot: Option<Vec<u8>>) -> Result<Self, StartError> {
        let empty = Snapshot { index: 0, term: 0, text: Arc::from("") };
        let mut stored = Self {
            term: 0,
            voted_for: None,
            log: Log::new(0, 0),
            snapshot: empty,
            machine: S::default(),
            sessions: Sessions::default(),
        };
        let Some(bytes) = snapshot else { return Ok(stored) };
        let text = String::from_utf8(bytes)
            .map_err(|error| StartError::Corrupt(format!("snapshot: expected UTF-8 text, {error}")))?;
        let state = parse_state::<S>(&text).map_err(StartError::Corrupt)?;
        stored.snapshot = Snapshot { index: state.index, term: state.term, text: Arc::from(text) };
        stored.log = Log::new(state.index, state.term);
        stored.log.restore_configuration(state.index, state.configuration);
        stored.machine = S::restore(state.machine);
        stored.sessions = state.sessions;
        Ok(stored)
    }

    fn replay_hard_state(&mut self, term: u64, vote: Option<NodeId>) -> Result<(), String> {
        if term < self.term {
            return Err(format!("expected a term of at least {}, found {term}", self.term));
        }
        if term == self.term && self.voted_for.is_some() && vote != self.voted_for {
            let [first, second] =
                [self.voted_for, vote].map(|vote| vote.map_or("nobody".to_owned(), |node| node.to_string()));
            return Err(format!("a second vote in term {term}: {second} after {first}"));
        }
        self.term = term;
        self.voted_for = vote;
        Ok(())
    }

    fn replay_base(&mut self, index: u64, term: u64) -> Result<(), String> {
        let covered = self.snapshot.index;
        if index > covered {
            return Err(format!("the log starts after {index}, but the snapshot ends at {covered}"));
        }
        self.log = Log::new(index, term);
        Ok(())
    }

    fn replay_entries(&mut self, first: u64, entries: Vec<Arc<Entry<S::Command>>>) -> Result<(), String> {
        let base = self.log.base_index();
        let last = self.log.last_index();
        if first <= base || first > last + 1 {
            return Err(format!("expected entries from {} to {}, found {first}", base + 1, last + 1));
        }
        self.log.truncate(first);
        for entry in entries {
            if entry.term < self.log.last_term() {
                let last = self.log.last_term();
                let next = self.log.last_index() + 1;
                return Err(format!(
                    "entry {next}: expected a term of at least {last}, found {}",
                    entry.term
                ));
            }
            self.log.push(entry);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::register::{Register, Swap};

    type R = Record<Swap>;

    fn entries(first: u64, terms: &[u64]) -> R {
        let entries = terms.iter().map(|term| Arc::new(Entry::noop(*term))).collect();
        Record::Entries { first, entries }
    }

    fn recover(snapshot: Option<&str>, records: Vec<R>) -> Result<DurableState<Register>, String> {
        let disk = RecoveredState { snapshot: snapshot.map(|text| text.as_bytes().to_vec()), records };
        DurableState::recover(disk).map_err(|error| error.to_string())
    }

    const SNAPSHOT: &str = r#"{"index":5,"term":2,"machine":1,"sessions":[]}"#;

    #[test]
    fn later_entries_replace_earlier_ones() {
        let hard = Record::HardState { term: 3, vote: Some(NodeId::new(2)) };
        let stored = recover(None, vec![entries(1, &[1, 1, 1]), hard, entries(2, &[3])]).unwrap();
        assert_eq!((stored.log.last_index(), stored.log.last_term()), (2, 3));
        assert_eq!((stored.term, stored.voted_for), (3, Some(NodeId::new(2))));
    }

    #[test]
    fn log_may_overlap_snapshot() {
        let records = vec![Record::Base { index: 3, term: 1 }, entries(4, &[2, 2, 2])];
        let stored = recover(Some(SNAPSHOT), records).unwrap();
        assert_eq!((stored.log.base_index(), stored.log.last_index(), stored.snapshot.index), (3, 6, 5));
        assert_eq!(recover(Some(SNAPSHOT), vec![]).unwrap().log.last_index(), 5);
    }

    #[test]
    fn log_configuration_overrides_snapshot_configuration() {
        let snapshot = SNAPSHOT.replace('}', r#","configuration":{"index":2,"number":1,"voters":["n1"]}}"#);
        let index = |records| recover(Some(&snapshot), records).unwrap().log.configuration_index();
        let base = Record::Base { index: 4, term: 2 };
        let configuration = Configuration { index: 6, number: 2, voters: [NodeId::new(2)].into() };
        let entry = Entry { configuration: Some(Box::new(configuration)), ..Entry::noop(2) };
        let later = Record::Entries { first: 6, entries: vec![Arc::new(entry)] };
        assert_eq!(index(vec![base.clone(), entries(5, &[2])]), 2);
        assert_eq!(index(vec![base.clone(), entries(5, &[2]), later.clone()]), 6);
        assert_eq!(index(vec![base, entries(5, &[2]), later, entries(6, &[3])]), 2);
    }

    #[test]
    fn invalid_storage_is_reported_as_corrupt() {
        let hard = |term, node| Record::HardState { term, vote: Some(NodeId::new(node)) };
        for (snapshot, records, expected) in [
            (None, vec![entries(2, &[1])], "record 1: expected entries from 1 to 1, found 2"),
            (None, vec![entries(1, &[2, 1])], "entry 2: expected a term of at least 2, found 1"),
            (None, vec![hard(2, 1), hard(1, 1)], "record 2: expected a term of at least 2"),
            (None, vec![hard(2, 1), hard(2, 3)], "a second vote in term 2"),
            (None, vec![Record::Base { index: 3, term: 1 }], "snapshot ends at 0"),
            (Some(SNAPSHOT), vec![entries(5, &[2])], "expected entries from 6"),
            (Some("{\"index\":5}"), vec![], "missing field"),
        ] {
            let error = recover(snapshot, records).err().unwrap();
            assert!(error.contains(expected), "{error}");
        }
    }
}
