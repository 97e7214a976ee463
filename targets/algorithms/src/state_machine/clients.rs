//! The requests of the clients of one node.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{Effects, Emits, ErrorCode, NodeId, Ticket, Time};
use ordalia_vocabulary::kv::KvRequest;

use crate::state_machine::{Command, CommandId};

/// The time after which a command is sent again.
const RETRY: Duration = Duration::from_millis(200);
/// The time after which the outcome of a command is unknown.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Each incarnation has this many numbers for its commands.
const NUMBERS: u64 = 1_000_000_000_000;

#[derive(Debug)]
struct Open {
    ticket: Ticket,
    command: Command,
    since: Time,
    sent: Time,
}

/// The commands of a node that have no result yet.
#[derive(Debug)]
pub struct Clients {
    last: CommandId,
    open: BTreeMap<CommandId, Open>,
}

impl Clients {
    /// `incarnation` counts the starts of the node. It must be durable before a command is sent.
    pub fn new(node: NodeId, incarnation: u64) -> Self {
        Self { last: CommandId(node, incarnation.saturating_mul(NUMBERS)), open: BTreeMap::new() }
    }

    /// The incarnation of the node, as it was given at the start.
    pub fn incarnation(&self) -> u64 {
        self.last.1 / NUMBERS
    }

    /// Turns a client's request into a command, and remembers its ticket.
    pub fn open(&mut self, ticket: Ticket, request: KvRequest, now: Time) -> Command {
        self.last.1 += 1;
        let oldest = self.open.keys().next().unwrap_or(&self.last).1;
        let command = Command { id: self.last, oldest, request };
        self.open.insert(self.last, Open { ticket, command: command.clone(), since: now, sent: now });
        command
    }

    /// A command that has no result yet.
    pub fn command(&self, id: CommandId) -> Option<&Command> {
        self.open.get(&id).map(|open| &open.command)
    }

    /// Ends a command. There is a ticket only the first time, and only for a command of this node.
    pub fn close(&mut self, id: CommandId) -> Option<Ticket> {
        self.open.remove(&id).map(|open| open.ticket)
    }

    /// Gives up the oldest commands, and returns those that must be sent again.
    pub fn overdue<E: Emits>(&mut self, now: Time, out: &mut Effects<E>) -> Vec<Command> {
        while let Some(oldest) = self.open.first_entry().filter(|open| now.since(open.get().since) >= TIMEOUT)
        {
            out.refuse(oldest.remove().ticket, ErrorCode::Timeout, "the replicas did not answer");
        }
        let again = |open: &mut Open| {
            open.sent = now;
            open.command.clone()
        };
        self.open.values_mut().filter(|open| now.since(open.sent) >= RETRY).map(again).collect()
    }
}
