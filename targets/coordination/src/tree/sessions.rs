//! The sessions: their ephemeral nodes, watches and unacknowledged events.

use std::collections::{BTreeSet, VecDeque};

use ordalia_vocabulary::coordination::{Event, SessionNumber};
use serde::{Deserialize, Serialize};

use super::command::Reply;

/// The maximum of sessions; more are refused.
pub(crate) const MAX_SESSIONS: usize = 10_000;
/// The maximum of watched paths per session; more are refused.
pub(crate) const MAX_WATCHES: usize = 10_000;
/// The maximum of unacknowledged events per session; the leader expires a session with more.
pub(crate) const MAX_OUTBOX: usize = 10_000;
/// The allowed range of session timeouts, in ms.
pub const TIMEOUTS_MS: std::ops::RangeInclusive<u64> = 200..=600_000;

/// One session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Session {
    pub timeout_ms: u64,
    /// The paths of the session's ephemeral nodes.
    pub owned: BTreeSet<String>,
    /// The paths that the session watches.
    pub watched: BTreeSet<String>,
    /// The events that the session has not acknowledged.
    pub outbox: VecDeque<Event>,
    /// The number of the session's last event.
    pub last_event: u64,
    pub last_write: Option<LastWrite>,
}

/// A session's last numbered write. Only one write is outstanding at a time, so it is enough to remember one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LastWrite {
    #[serde(rename = "q")]
    pub seq: u64,
    #[serde(rename = "r")]
    pub reply: Reply,
}

impl Session {
    pub fn new(timeout_ms: u64) -> Self {
        Self {
            timeout_ms,
            owned: BTreeSet::new(),
            watched: BTreeSet::new(),
            outbox: VecDeque::new(),
            last_event: 0,
            last_write: None,
        }
    }

    /// Returns the events after the given event number.
    pub fn events_after(&self, number: u64) -> Vec<Event> {
        let known = self.outbox.partition_point(|event| event.number <= number);
        self.outbox.iter().skip(known).cloned().collect()
    }

    /// Discards the events up to a number.
    pub fn acknowledge(&mut self, number: u64) {
        while self.outbox.front().is_some_and(|event| event.number <= number) {
            self.outbox.pop_front();
        }
    }
}

/// Changes to sessions and nodes that this member has not processed yet. These are not replicated.
#[derive(Clone, Debug, Default)]
pub struct Changes {
    /// The sessions that have new events.
    pub notified: BTreeSet<SessionNumber>,
    /// The sessions that were opened.
    pub opened: Vec<SessionNumber>,
    /// The sessions that ended.
    pub ended: Vec<EndedSession>,
    /// The nodes that changed, each with its zxid.
    pub touched: Vec<(u64, super::NodeChange)>,
    /// The whole state was replaced by a snapshot, so anything may have changed.
    pub replaced: bool,
    /// The coverage points that were reached, which the tree cannot report itself.
    pub(crate) points: Vec<&'static str>,
}

impl Changes {
    /// Returns whether there are no changes.
    pub fn is_empty(&self) -> bool {
        let Self { notified, opened, ended, touched, replaced, points: _ } = self;
        notified.is_empty() && opened.is_empty() && ended.is_empty() && touched.is_empty() && !replaced
    }

    /// See [`Env::reachable`](ordalia_node::Env::reachable).
    pub(crate) fn reachable(&mut self, point: &'static str) {
        if !self.points.contains(&point) {
            self.points.push(point);
        }
    }
}

/// The end of a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EndedSession {
    /// The session that ended.
    pub session: SessionNumber,
    /// The zxid of the session's end.
    pub zxid: u64,
    /// The number of the session's last event.
    pub last_event: u64,
    /// Whether the leader expired the session. Otherwise its client closed it.
    pub is_expired: bool,
}
