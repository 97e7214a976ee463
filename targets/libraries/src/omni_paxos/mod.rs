//! An adapter for the `omnipaxos` crate (Ng, Haridi and Carbone, *Omni-Paxos*, EuroSys 2023).
//!
//! The library assumes TCP-like *sessions*: messages arrive once and in order, and it is notified when a
//! session breaks. The adapter therefore numbers messages, drops late ones, and reports each gap as a new
//! session. A restart ends all of a node's sessions, so the adapter also drops messages addressed to an
//! earlier incarnation.
//!
//! In version 0.2.4, a node that has promised a higher ballot than a stable leader's never follows or
//! replaces that leader. As a workaround, the adapter starts an election once a node has been stranded in
//! this way for a while.

mod storage;

use std::collections::BTreeMap;

use omnipaxos::messages::ballot_leader_election::{BLEMessage, HeartbeatMsg};
use omnipaxos::messages::sequence_paxos::{PaxosMessage, PaxosMsg};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, ServerConfig, messages};
use ordalia_algorithms::state_machine::Command;
use ordalia_node::{Effects, Env, NodeConfig, NodeId, OptionInfo, StartError};
use serde::{Deserialize, Serialize};
use storage::{Change, Entry, Journal, Storage};

use crate::{Library, OmniPaxos, Record, node};

const REJOIN: OptionInfo = OptionInfo::one_of(
    "rejoin",
    &["on", "off"],
    "whether a node starts an election when the library leaves it unable to follow the leader",
);
/// The number of ticks after which a node that the library leaves outside begins an election.
const PATIENCE: u32 = 80;

/// A follower that has ignored so many `Prepare`s of its leader in a row has been forgotten by it.
const MAX_IGNORED: u32 = 8;

/// A library message within a session.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename = "omnipaxos")]
pub struct Message {
    /// The incarnation of the sender, and the number of the message on its link.
    number: (u64, u64),
    /// It comes early, because a search tells the kinds of messages apart by their first words.
    message: messages::Message<Entry>,
    /// The latest incarnation of the receiver that the sender has heard of.
    receiver_incarnation: u64,
}

/// The adapter for the omnipaxos library.
pub struct Core {
    paxos: omnipaxos::OmniPaxos<Entry, Storage>,
    journal: Journal,
    decided: usize,
    rejoins: bool,
    /// The number of ticks since the node last led or followed.
    outside: u32,
    /// The `Prepare`s of its own ballot that it has ignored since the leader last sent entries.
    ignored: u32,
    incarnation: u64,
    sent: BTreeMap<NodeId, u64>,
    received: BTreeMap<NodeId, (u64, u64)>,
    /// The latest incarnation of each peer, also from messages that were dropped.
    peer_incarnations: BTreeMap<NodeId, u64>,
}

impl Core {
    /// Whether the message shows that its sender has a leader whose ballot is below the promise of this node.
    fn shows_lower_leader(&self, message: &messages::Message<Entry>) -> bool {
        // A `Prepare` would show this too, but a leader sends none to a node that has refused its entries.
        let messages::Message::BLE(BLEMessage { msg: HeartbeatMsg::Reply(reply), .. }) = message else {
            return false;
        };
        reply.happy && reply.leader < self.paxos.get_promise()
    }

    /// Counts a message. Returns whether the leader is still waiting for a promise that this follower will
    /// not resend.
    fn is_forgotten(&mut self, message: &messages::Message<Entry>) -> bool {
        let messages::Message::SequencePaxos(PaxosMessage { msg, .. }) = message else { return false };
        match msg {
            PaxosMsg::Prepare(prepare)
                if prepare.n == self.paxos.get_promise() && self.leader().1.is_some() =>
            {
                self.ignored += 1
            }
            PaxosMsg::AcceptSync(_) | PaxosMsg::AcceptDecide(_) | PaxosMsg::Decide(_) => self.ignored = 0,
            _ => {}
        }
        let is_forgotten = self.ignored == MAX_IGNORED;
        self.ignored %= MAX_IGNORED;
        is_forgotten
    }
}

impl Library for Core {
    type Message = Message;
    type Change = Vec<Change>;
    const NAME: &str = "omnipaxos";
    const ABOUT: &str = "a key-value store built on the omnipaxos 0.2 crate";
    const OPTIONS: &[OptionInfo] = &[REJOIN];

    fn start(config: &NodeConfig, incarnation: u64, changes: Vec<Vec<Change>>) -> Result<Self, StartError> {
        let (storage, journal) = Storage::recover(changes.into_iter().flatten());
        let nodes = config.nodes.iter().map(|node| node.number().into()).collect();
        let server = ServerConfig {
            pid: config.id.number().into(),
            election_tick_timeout: 6,
            resend_message_tick_timeout: 8,
            buffer_size: 64,
            ..ServerConfig::default()
        };
        let paxos = ClusterConfig { configuration_id: 1, nodes, flexible_quorum: None }
            .build_for_server(server, storage);
        let paxos = paxos.map_err(|error| StartError::Config(error.to_string()))?;
        Ok(Self {
            paxos,
            journal,
            decided: 0,
            rejoins: REJOIN.text(&config.options) == "on",
            outside: 0,
            ignored: 0,
            incarnation,
            sent: BTreeMap::new(),
            received: BTreeMap::new(),
            peer_incarnations: BTreeMap::new(),
        })
    }

    fn tick(&mut self, _: &mut Env) {
        self.paxos.tick();
        self.outside = if self.leader().1.is_some() { 0 } else { self.outside.saturating_add(1) };
    }

    fn receive(&mut self, from: NodeId, Message { number, message, receiver_incarnation }: Message) {
        let peer_incarnation = self.peer_incarnations.entry(from).or_default();
        *peer_incarnation = number.0.max(*peer_incarnation);
        let last = self.received.entry(from).or_default();
        if number <= *last || receiver_incarnation != self.incarnation {
            return;
        }
        if number != (last.0, last.1 + 1) {
            self.paxos.reconnected(from.number().into());
        }
        *last = number;
        let has_lower_leader = self.shows_lower_leader(&message);
        if self.rejoins && self.is_forgotten(&message) {
            self.paxos.reconnected(from.number().into());
        }
        self.paxos.handle_incoming(message);
        if self.rejoins && has_lower_leader && self.outside > PATIENCE {
            self.outside = 0;
            self.paxos.try_become_leader();
        }
    }

    fn propose(&mut self, command: Command) {
        // It refuses only after a change of the membership.
        let _ = self.paxos.append(Entry(command.into()));
    }

    fn drain(&mut self, out: &mut Effects<OmniPaxos>) -> Vec<Option<Command>> {
        match self.journal.take() {
            changes if changes.is_empty() => {}
            changes => out.persist(Record::Changed(changes)),
        }
        let mut messages = Vec::new();
        self.paxos.take_outgoing_messages(&mut messages);
        for message in messages {
            let Some(to) = node(message.get_receiver()) else { continue };
            let sent = self.sent.entry(to).and_modify(|sent| *sent += 1).or_insert(1);
            let receiver_incarnation = self.peer_incarnations.get(&to).copied().unwrap_or_default();
            out.send(to, Message { number: (self.incarnation, *sent), message, receiver_incarnation });
        }
        let entries = self.paxos.read_decided_suffix(self.decided).unwrap_or_default();
        self.decided += entries.len();
        let command = |entry| {
            if let LogEntry::Decided(Entry(command)) = entry { Some(Command::clone(&command)) } else { None }
        };
        entries.into_iter().map(command).collect()
    }

    fn leader(&self) -> (u64, Option<NodeId>) {
        let leader = self.paxos.get_current_leader().filter(|(_, is_accepting)| *is_accepting);
        (self.paxos.get_promise().n.into(), leader.and_then(|(leader, _)| node(leader)))
    }
}
