//! An adapter for TiKV's `raft` crate, with pre-vote and check-quorum enabled.
//!
//! The library samples its election timeouts from the thread-local RNG. The adapter overwrites them before
//! each tick, so that a seed reproduces a test.

use std::sync::Arc;

use ordalia_algorithms::state_machine::Command;
use ordalia_node::{Effects, Env, NodeConfig, NodeId, StartError};
use raft::eraftpb::{self, HardState};
use raft::storage::MemStorage;
use raft::{Config, RawNode};
use rand::RngExt;
use serde::{Deserialize, Serialize};

use crate::{Library, RaftRs, Record, node};

const ELECTION_TICKS: usize = 12;

/// A log entry: its index, term and command.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Entry(u64, u64, Option<Arc<Command>>);

impl Entry {
    fn new(entry: &eraftpb::Entry) -> Self {
        Self(entry.index, entry.term, command(entry).map(Arc::new))
    }

    fn native(&self) -> eraftpb::Entry {
        let data = self.2.as_deref().map(bytes).unwrap_or_default().into();
        eraftpb::Entry { index: self.0, term: self.1, data, ..Default::default() }
    }
}

fn command(entry: &eraftpb::Entry) -> Option<Command> {
    serde_json::from_slice(&entry.data).ok()
}

fn bytes(command: &Command) -> Vec<u8> {
    serde_json::to_vec(command).unwrap_or_default()
}

/// A library message. Its JSON form omits the fields that are used only for snapshots and leadership
/// transfers.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(from = "Fields", into = "Fields")]
pub struct Message(Box<eraftpb::Message>);

#[derive(Serialize, Deserialize)]
struct Fields {
    #[serde(rename = "type")]
    kind: String,
    /// Sender, receiver, term, term and index in the log, commit index and its term, hint of a rejection.
    numbers: [u64; 8],
    reject: bool,
    entries: Vec<Entry>,
}

impl From<Message> for Fields {
    fn from(Message(it): Message) -> Self {
        let numbers =
            [it.from, it.to, it.term, it.log_term, it.index, it.commit, it.commit_term, it.reject_hint];
        Self {
            kind: format!("{:?}", it.msg_type),
            numbers,
            reject: it.reject,
            entries: it.entries.iter().map(Entry::new).collect(),
        }
    }
}

impl From<Fields> for Message {
    fn from(Fields { kind, numbers, reject, entries }: Fields) -> Self {
        use eraftpb::MessageType as Type;
        let known = [
            Type::MsgAppend,
            Type::MsgAppendResponse,
            Type::MsgPropose,
            Type::MsgHeartbeat,
            Type::MsgHeartbeatResponse,
            Type::MsgRequestPreVote,
            Type::MsgRequestPreVoteResponse,
            Type::MsgRequestVote,
            Type::MsgRequestVoteResponse,
        ];
        // The default is a local type, which the library refuses from a peer.
        let msg_type = known.into_iter().find(|known| format!("{known:?}") == kind).unwrap_or_default();
        let [from, to, term, log_term, index, commit, commit_term, reject_hint] = numbers;
        let entries = entries.iter().map(Entry::native).collect();
        Self(Box::new(eraftpb::Message {
            msg_type,
            from,
            to,
            term,
            log_term,
            index,
            commit,
            commit_term,
            reject_hint,
            reject,
            entries,
            ..Default::default()
        }))
    }
}

/// New entries, with the resulting term, vote and commit index.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Change(Vec<Entry>, [u64; 3]);

/// The adapter for the raft-rs library.
pub struct Core {
    raw: RawNode<MemStorage>,
    election_ticks: usize,
}

impl Library for Core {
    type Message = Message;
    type Change = Change;
    const NAME: &str = "raft-rs";
    const ABOUT: &str = "a key-value store built on TiKV's raft 0.7 crate";

    fn start(config: &NodeConfig, _: u64, changes: Vec<Change>) -> Result<Self, StartError> {
        let corrupt = |error: raft::Error| StartError::Corrupt(error.to_string());
        let storage =
            MemStorage::new_with_conf_state((config.nodes.iter().map(|node| u64::from(node.number())), []));
        for Change(entries, [term, vote, commit]) in changes {
            storage.wl().append(&entries.iter().map(Entry::native).collect::<Vec<_>>()).map_err(corrupt)?;
            storage.wl().set_hardstate(HardState { term, vote, commit, ..HardState::default() });
        }
        let settings = Config {
            election_tick: ELECTION_TICKS,
            heartbeat_tick: 2,
            max_size_per_msg: 64 * 1024,
            pre_vote: true,
            check_quorum: true,
            ..Config::new(config.id.number().into())
        };
        let raw = RawNode::new(&settings, storage, &slog::Logger::root(slog::Discard, slog::o!()))
            .map_err(corrupt)?;
        Ok(Self { raw, election_ticks: ELECTION_TICKS })
    }

    fn tick(&mut self, env: &mut Env) {
        if self.raw.raft.election_elapsed == 0 {
            self.election_ticks = env.rng().random_range(ELECTION_TICKS..2 * ELECTION_TICKS);
        }
        self.raw.raft.set_randomized_election_timeout(self.election_ticks);
        self.raw.tick();
    }

    fn receive(&mut self, _: NodeId, message: Message) {
        // A message that it refuses is like a lost one.
        let _ = self.raw.step(*message.0);
    }

    fn propose(&mut self, command: Command) {
        // It refuses without a leader. The command is then proposed again.
        let _ = self.raw.propose(Vec::new(), bytes(&command));
    }

    fn drain(&mut self, out: &mut Effects<RaftRs>) -> Vec<Option<Command>> {
        let mut committed = Vec::new();
        while self.raw.has_ready() {
            let mut ready = self.raw.ready();
            send(ready.take_messages(), out);
            if ready.must_sync() {
                let HardState { term, vote, commit, .. } = self.raw.raft.hard_state();
                out.persist(Record::Changed(Change(
                    ready.entries().iter().map(Entry::new).collect(),
                    [term, vote, commit],
                )));
                // The storage in memory does not fail.
                let _ = self.raw.store().wl().append(ready.entries());
            }
            send(ready.take_persisted_messages(), out);
            committed.extend(ready.take_committed_entries());
            let mut rest = self.raw.advance(ready);
            send(rest.take_messages(), out);
            committed.extend(rest.take_committed_entries());
            self.raw.advance_apply();
        }
        committed.iter().map(command).collect()
    }

    fn leader(&self) -> (u64, Option<NodeId>) {
        (self.raw.raft.term, node(self.raw.raft.leader_id))
    }
}

fn send(messages: Vec<eraftpb::Message>, out: &mut Effects<RaftRs>) {
    for message in messages {
        if let Some(to) = node(message.to) {
            out.send(to, Message(Box::new(message)));
        }
    }
}
