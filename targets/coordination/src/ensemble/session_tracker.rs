//! Tracks session timeouts on the leader, like ZooKeeper's `SessionTracker`.
//!
//! Heartbeats are reads and are not written to the log. After confirming its leadership, the leader records
//! when it received each session's last heartbeat, and proposes expiring the session once its timeout
//! elapses. A new leader does not know these times, so it restarts every session's timeout. Once the leader
//! has proposed expiring a session, it stops confirming that session's heartbeats. The client measures its
//! timeout from when it sent the last confirmed heartbeat, so it stops relying on the session before the
//! session expires.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::Time;
use ordalia_vocabulary::coordination::{SessionNumber, Zxid};

use crate::Tree;
use crate::bugs::{Bug, Bugs};
use crate::tree::{EndedSession, MAX_OUTBOX};

/// The time after which the end of a session is proposed again if it was not committed.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// The maximum that the tracker's clock advances at once. Otherwise a leader that was paused, or whose clock was set
/// forward, would expire all sessions, although their clients had no chance to send heartbeats.
const MAX_STEP: Duration = Duration::from_millis(200);

/// The last heartbeats of all sessions.
#[derive(Debug)]
pub(super) struct SessionTracker {
    bugs: Bugs,
    /// The term in which this node leads, if it does, and the last zxid at its beginning.
    leadership: Option<(u64, Zxid)>,
    last_heartbeat: BTreeMap<SessionNumber, Time>,
    proposed: BTreeMap<SessionNumber, Time>,
    /// The tracker's own clock, and the last reading of the node's clock.
    now: Time,
    last_reading: Time,
}

impl SessionTracker {
    pub fn new(now: Time, tree: &Tree, bugs: Bugs) -> Self {
        let last_heartbeat = tree.sessions().map(|(session, _)| (session, Time::ZERO)).collect();
        Self {
            bugs,
            leadership: None,
            last_heartbeat,
            proposed: BTreeMap::new(),
            now: Time::ZERO,
            last_reading: now,
        }
    }

    /// Advances the tracker's clock.
    pub fn advance(&mut self, now: Time) {
        self.now = self.now + now.since(self.last_reading).min(MAX_STEP);
        self.last_reading = now;
    }

    /// Sets the term in which this node is the leader, if any. Returns true if it gained or lost leadership.
    pub fn set_term(&mut self, term: Option<u64>, tree: &Tree) -> bool {
        if self.leadership.map(|(term, _)| term) == term {
            return false;
        }
        self.leadership = term.map(|term| (term, tree.zxid()));
        self.proposed.clear();
        if term.is_some() && !self.bugs.has(Bug::EarlyExpiry) {
            self.last_heartbeat = tree.sessions().map(|(session, _)| (session, self.now)).collect();
        }
        true
    }

    pub fn is_leading(&self) -> bool {
        self.leadership.is_some()
    }

    /// Returns the last zxid at the time this node became leader.
    pub fn leader_since(&self) -> Zxid {
        self.leadership.map_or(0, |(_, zxid)| zxid)
    }

    /// Records that a session was opened.
    pub fn opened(&mut self, session: SessionNumber) {
        self.last_heartbeat.insert(session, self.now);
    }

    /// Records that a session has ended.
    pub fn ended(&mut self, ended: &EndedSession) {
        self.last_heartbeat.remove(&ended.session);
        self.proposed.remove(&ended.session);
    }

    /// Records a confirmed heartbeat. Heartbeats are not confirmed once the session's expiry has been
    /// proposed.
    pub fn on_heartbeat(&mut self, session: SessionNumber) {
        if !self.proposed.contains_key(&session)
            && let Some(last_heartbeat) = self.last_heartbeat.get_mut(&session)
        {
            *last_heartbeat = self.now;
        }
    }

    /// Checks that the tracker is consistent with the tree. Used by the invariants.
    pub(crate) fn audit(&self, tree: &Tree, is_leader: bool) -> Result<(), String> {
        let proposed = self.proposed.keys();
        let closing = tree.closing();
        if !proposed.clone().eq(closing) || !is_leader && !closing.is_empty() {
            return Err(format!(
                "is expiring sessions {proposed:?}, but rejects heartbeats from {closing:?}"
            ));
        }
        let tracked = self.is_leading().then_some(self.last_heartbeat.len());
        let alive = is_leader.then_some(tree.sessions().len());
        if tracked != alive {
            return Err(format!(
                "tracks timeouts for {} of {} sessions",
                tracked.unwrap_or(0),
                tree.sessions().len()
            ));
        }
        Ok(())
    }

    /// Returns the sessions that are due to expire.
    pub fn due(&mut self, tree: &Tree) -> Vec<SessionNumber> {
        if self.leadership.is_none() {
            return Vec::new();
        }
        let mut due = Vec::new();
        for (session, timeout_ms) in tree.sessions() {
            let last_heartbeat = *self.last_heartbeat.entry(session).or_insert(self.now);
            let is_silent = self.now.since(last_heartbeat) >= Duration::from_millis(timeout_ms);
            let has_full_outbox = tree.unacknowledged_count(session) > MAX_OUTBOX;
            let is_proposed = self.proposed.get(&session).is_some_and(|at| self.now.since(*at) < RETRY_AFTER);
            if (is_silent || has_full_outbox) && !is_proposed {
                self.proposed.insert(session, self.now);
                due.push(session);
            }
        }
        due
    }
}
