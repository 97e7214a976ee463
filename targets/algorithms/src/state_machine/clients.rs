//! Tracks the requests from one node's clients.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{EffectTypes, Effects, ErrorCode, NodeId, RequestHandle, Time};
use ordalia_vocabulary::kv::KvRequest;

use crate::state_machine::{Command, CommandId};

/// The time after which a command is sent again.
const RETRY: Duration = Duration::from_millis(200);
/// The time after which the outcome of a command is unknown.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Each incarnation has this many numbers for its commands.
const NUMBERS: u64 = 1_000_000_000_000;

#[derive(Debug)]
struct PendingCommand {
    handle: RequestHandle,
    command: Command,
    since: Time,
    sent: Time,
}

/// A node's pending client commands.
#[derive(Debug)]
pub struct Clients {
    last: CommandId,
    open: BTreeMap<CommandId, PendingCommand>,
}

impl Clients {
    /// Creates an empty table. `incarnation` counts the node's starts and must be durable before any command
    /// is sent.
    pub fn new(node: NodeId, incarnation: u64) -> Self {
        Self { last: CommandId(node, incarnation.saturating_mul(NUMBERS)), open: BTreeMap::new() }
    }

    /// Returns the incarnation that was passed at startup.
    pub fn incarnation(&self) -> u64 {
        self.last.1 / NUMBERS
    }

    /// Turns a client's request into a command, and remembers its handle.
    pub fn open(&mut self, handle: RequestHandle, request: KvRequest, now: Time) -> Command {
        self.last.1 += 1;
        let oldest = self.open.keys().next().unwrap_or(&self.last).1;
        let command = Command { id: self.last, oldest, request };
        self.open
            .insert(self.last, PendingCommand { handle, command: command.clone(), since: now, sent: now });
        command
    }

    /// Returns the given command if it is still pending.
    pub fn command(&self, id: CommandId) -> Option<&Command> {
        self.open.get(&id).map(|open| &open.command)
    }

    /// Completes a command. Returns its handle only on the first call, and only if the command originated on
    /// this node.
    pub fn close(&mut self, id: CommandId) -> Option<RequestHandle> {
        self.open.remove(&id).map(|open| open.handle)
    }

    /// Times out the oldest commands and returns the ones that must be retried.
    pub fn overdue<E: EffectTypes>(&mut self, now: Time, out: &mut Effects<E>) -> Vec<Command> {
        while let Some(oldest) = self.open.first_entry().filter(|open| now.since(open.get().since) >= TIMEOUT)
        {
            out.refuse(oldest.remove().handle, ErrorCode::Timeout, "the replicas did not answer");
        }
        let again = |open: &mut PendingCommand| {
            open.sent = now;
            open.command.clone()
        };
        self.open.values_mut().filter(|open| now.since(open.sent) >= RETRY).map(again).collect()
    }
}
