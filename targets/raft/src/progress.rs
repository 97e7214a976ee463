//! The leader's view of one follower.
//!
//! As in etcd's raft, there are three modes. *Probe* sends one message at a time until the leader knows where the
//! logs match. *Replicate* pipelines entries without waiting for responses. *Snapshot* is used when the follower
//! needs entries that have been compacted.

use std::collections::VecDeque;

use ordalia_node::Time;

use crate::record::Snapshot;

/// How the leader sends entries to the follower.
#[derive(Clone, Debug)]
pub(crate) enum Mode {
    /// Sends one message at a time.
    Probe,
    /// Pipelines messages without waiting for responses.
    Replicate,
    /// Sends a snapshot one chunk at a time, continuing from `offset`.
    Snapshot { snapshot: Snapshot, offset: usize },
}

/// A peer's membership status, as tracked by the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PeerStatus {
    /// A member of the latest configuration.
    Voter,
    /// A non-voting peer that receives the log. Its current catch-up round began at `since` and ends once it has
    /// the entry at index `goal` (Ongaro's dissertation §4.2.1).
    Learner { goal: u64, since: Time },
    /// A peer that receives neither entries nor heartbeats.
    NonMember,
}

/// An unacknowledged AppendEntries or InstallSnapshot.
#[derive(Clone, Copy, Debug)]
struct InFlight {
    last_index: u64,
    /// The last heartbeat round that the leader sent before this message. Links normally preserve order, so if the
    /// follower acknowledges a later round first, the message is assumed lost and is resent. If it was only
    /// reordered, the duplicate is harmless.
    round: u64,
}

/// A follower's replication progress.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    pub status: PeerStatus,
    /// The highest index known to be durably replicated on the follower.
    pub match_index: u64,
    /// The index of the next entry to send.
    pub next_index: u64,
    pub mode: Mode,
    in_flight: VecDeque<InFlight>,
    /// The maximum number of unacknowledged AppendEntries messages.
    max_in_flight: usize,
    /// The last heartbeat round that the follower acknowledged.
    pub acked_round: u64,
    /// When the follower last responded in this term.
    pub last_contact: Time,
}

impl Progress {
    pub fn new(next_index: u64, max_in_flight: usize, now: Time) -> Self {
        Self {
            status: PeerStatus::Voter,
            match_index: 0,
            next_index,
            mode: Mode::Probe,
            in_flight: VecDeque::new(),
            max_in_flight,
            acked_round: 0,
            last_contact: now,
        }
    }

    pub fn is_voter(&self) -> bool {
        self.status == PeerStatus::Voter
    }

    pub fn is_non_member(&self) -> bool {
        self.status == PeerStatus::NonMember
    }

    /// Returns whether the peer is a learner that has responded during its current catch-up round and reached the
    /// goal.
    pub fn has_finished_round(&self) -> bool {
        matches!(self.status, PeerStatus::Learner { goal, since } if self.match_index >= goal && self.last_contact >= since)
    }

    /// Returns whether another message may be sent before a response arrives.
    pub fn has_room(&self) -> bool {
        match self.mode {
            _ if self.is_non_member() => false,
            Mode::Probe | Mode::Snapshot { .. } => self.in_flight.is_empty(),
            Mode::Replicate => self.in_flight.len() < self.max_in_flight,
        }
    }

    /// Records an in-flight message containing entries up to `last_index`.
    pub fn sent(&mut self, last_index: u64, round: u64) {
        self.in_flight.push_back(InFlight { last_index, round });
        if matches!(self.mode, Mode::Replicate) {
            self.next_index = last_index + 1;
        }
    }

    /// Records that the follower acknowledged the log up to `match_index`.
    pub fn acked(&mut self, match_index: u64) {
        // Responses can arrive late, so the indices only move forward.
        self.match_index = self.match_index.max(match_index);
        self.next_index = self.next_index.max(self.match_index + 1);
        while self.in_flight.front().is_some_and(|sent| sent.last_index <= match_index) {
            self.in_flight.pop_front();
        }

        // An acknowledgement shows where the logs match, so it ends probing. It ends snapshot mode only if it
        // covers the whole snapshot.
        let done = match &self.mode {
            Mode::Snapshot { snapshot, .. } => self.match_index >= snapshot.index,
            Mode::Probe | Mode::Replicate => true,
        };
        if done && !matches!(self.mode, Mode::Replicate) {
            self.in_flight.clear();
            self.mode = Mode::Replicate;
        }
    }

    /// Records that the follower has received `bytes` bytes of the snapshot.
    pub fn received(&mut self, bytes: usize) {
        if let Mode::Snapshot { offset, .. } = &mut self.mode {
            *offset = bytes;
            self.in_flight.clear();
        }
    }

    /// Returns whether a conflict at `prev_index` is still relevant, as opposed to a late response.
    pub fn is_current_conflict(&self, prev_index: u64) -> bool {
        match self.mode {
            // Only the response to the latest probe counts.
            Mode::Probe => prev_index == self.next_index - 1,
            // The conflict must be for an entry that has been sent but not yet acknowledged.
            Mode::Replicate => prev_index > self.match_index && prev_index < self.next_index,
            Mode::Snapshot { .. } => false,
        }
    }

    /// Switches to probing, from `next_index`.
    pub fn probe(&mut self, next_index: u64) {
        self.mode = Mode::Probe;
        self.next_index = next_index.max(1);
        self.in_flight.clear();
    }

    /// Switches to sending the snapshot.
    pub fn install(&mut self, snapshot: Snapshot) {
        self.mode = Mode::Snapshot { snapshot, offset: 0 };
        self.in_flight.clear();
    }

    /// Records an acknowledged heartbeat round. Earlier messages that are still unacknowledged are considered
    /// lost and will be retransmitted.
    pub fn ack_round(&mut self, round: u64) {
        self.acked_round = self.acked_round.max(round);
        if self.in_flight.front().is_some_and(|sent| sent.round < round) {
            match self.mode {
                Mode::Replicate => self.probe(self.match_index + 1),
                Mode::Probe | Mode::Snapshot { .. } => self.in_flight.clear(),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn probe_mode_waits_and_replicate_mode_pipelines() {
        let mut progress = Progress::new(5, 2, Time::ZERO);
        progress.sent(6, 0);
        assert!(!progress.has_room());
        assert_eq!(progress.next_index, 5, "probing does not advance the next index");
        progress.acked(6);
        for last in 7..9 {
            assert!(progress.has_room());
            progress.sent(last, 0);
        }
        assert!(!progress.has_room());
        progress.acked(8);
        assert!(progress.has_room(), "a response acknowledges all earlier messages");
    }

    #[test]
    fn later_heartbeat_ack_triggers_retransmission() {
        let mut progress = Progress::new(1, 2, Time::ZERO);
        progress.acked(4);
        progress.sent(6, 3);
        progress.ack_round(3);
        assert_eq!(progress.next_index, 7, "the heartbeat was sent before the entries");
        progress.ack_round(4);
        assert_eq!((progress.next_index, progress.has_room()), (5, true));
    }

    #[test]
    fn late_conflicts_are_ignored() {
        let mut progress = Progress::new(5, 2, Time::ZERO);
        assert!(progress.is_current_conflict(4));
        assert!(!progress.is_current_conflict(3));
        progress.acked(6);
        assert!(!progress.is_current_conflict(6));
        assert!(!progress.is_current_conflict(u64::MAX));
    }
}
