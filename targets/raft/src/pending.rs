//! A node's pending client requests.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::{NodeId, RequestHandle, Time};

use crate::StateMachine;
use crate::message::{Op, SessionId};

/// Pending requests from this node's clients.
#[derive(Debug)]
pub(crate) struct Gateway<S: StateMachine> {
    pub session: SessionId,
    pub last_seq: u64,
    pub pending: BTreeMap<u64, PendingRequest<S>>,
    /// The sequence numbers of the pending commands.
    pub commands: BTreeSet<u64>,
    /// The sequence number of the last command acknowledged to a client, or 0 if there is none. Only the invariants
    /// use it.
    pub acknowledged: u64,
    pub is_timer_set: bool,
}

#[derive(Debug)]
pub(crate) struct PendingRequest<S: StateMachine> {
    pub handle: RequestHandle,
    pub op: Op<S>,
    pub since: Time,
    pub sent: Option<Attempt>,
}

/// The most recent attempt to send a request to a leader.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Attempt {
    pub at: Time,
    pub to: NodeId,
    pub term: u64,
}

impl<S: StateMachine> Gateway<S> {
    pub fn new(session: SessionId) -> Self {
        Self {
            session,
            last_seq: 0,
            pending: BTreeMap::new(),
            commands: BTreeSet::new(),
            acknowledged: 0,
            is_timer_set: false,
        }
    }

    pub fn session(&self) -> SessionId {
        self.session
    }

    pub fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    /// Returns the pending requests for the rules monitor, each with its number and the term in which it was
    /// last sent to a leader.
    pub fn pending_requests(&self) -> impl DoubleEndedIterator<Item = (u64, &Op<S>, Option<u64>)> {
        self.pending.iter().map(|(seq, pending)| (*seq, &pending.op, pending.sent.map(|sent| sent.term)))
    }

    pub fn forget(&mut self, seq: u64) -> Option<PendingRequest<S>> {
        self.commands.remove(&seq);
        self.pending.remove(&seq)
    }

    pub fn add(&mut self, handle: RequestHandle, op: Op<S>, now: Time) -> u64 {
        self.last_seq += 1;
        if matches!(op, Op::Command(_)) {
            self.commands.insert(self.last_seq);
        }
        self.pending.insert(self.last_seq, PendingRequest { handle, op, since: now, sent: None });
        self.last_seq
    }

    /// Returns the sequence number of the oldest pending command, or the next unused number if no command is
    /// pending.
    pub fn oldest(&self) -> u64 {
        self.commands.first().copied().unwrap_or(self.last_seq + 1)
    }
}
