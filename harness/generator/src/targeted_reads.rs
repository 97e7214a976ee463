//! Immediately reads back an acknowledged write from the nodes that may have missed it.
//!
//! A deposed leader serves stale reads only until it learns of its successor, and only for keys that the
//! successor has written. Its own clients rarely read in that window, because they are blocked on their
//! writes. Two signals identify such a node:
//!
//! - The leader has changed. The new leader's first writes are read from every node, starting with the old
//!   leader.
//! - A write has overtaken an earlier request to that node. Clients can detect this without waiting for a
//!   status poll.
//!
//! An *audit* reads back all recent writes from one node. It exposes a replica that has diverged, before a snapshot repairs it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ordalia_node::NodeId;

use crate::{Op, Thread};

/// How many writes are read back after each change of the leader.
const WRITES: u32 = 3;

/// An audit reads back at most this many of the latest writes.
const AUDITED_WRITES: usize = 200;

/// Schedules reads on nodes that may be stale, based only on client requests and replies and on which node
/// claims to be the leader.
#[derive(Clone, Debug)]
pub struct StaleReadProbes {
    nodes: Vec<NodeId>,
    leader: Option<NodeId>,
    old_leader: Option<NodeId>,
    /// How many more writes are read back under this leader.
    writes_left: u32,
    due: VecDeque<(Op, NodeId)>,
    open: BTreeMap<Thread, Request>,
    /// The number of requests so far.
    requests: u64,
    /// `None` unless [`StaleReadProbes::with_audits`] was called.
    audits: Option<Audits>,
}

/// What the audits must read.
#[derive(Clone, Debug, Default)]
struct Audits {
    /// The reads for the latest acknowledged writes, each with the number of its write.
    reads: VecDeque<(u64, Op)>,
    /// The number of acknowledged writes so far.
    writes: u64,
    /// That number at the time of each node's last audit.
    audited: BTreeMap<NodeId, u64>,
}

/// A request without a reply.
#[derive(Clone, Copy, Debug)]
struct Request {
    node: NodeId,
    /// Its place among all requests.
    number: u64,
    is_aimed: bool,
}

impl StaleReadProbes {
    /// Creates targeted reads for the given nodes and initial leader.
    pub fn new(nodes: Vec<NodeId>, leader: Option<NodeId>) -> Self {
        let (due, open) = Default::default();
        Self { nodes, leader, old_leader: None, writes_left: 0, due, open, requests: 0, audits: None }
    }

    /// Remembers the acknowledged writes for [`StaleReadProbes::audit`].
    #[must_use]
    pub fn with_audits(self) -> Self {
        Self { audits: Some(Audits::default()), ..self }
    }

    /// Reads back the writes that were acknowledged since a node's last audit. The node is the `leader` if that serves clients,
    /// and otherwise the one that was audited least recently.
    pub fn audit(&mut self, leader: Option<NodeId>) {
        let Some(audits) = &mut self.audits else { return };
        let rank = |node: &&NodeId| (Some(**node) != leader, audits.audited.get(*node).copied());
        let Some(&node) = self.nodes.iter().min_by_key(rank) else { return };
        let since = audits.audited.insert(node, audits.writes);
        for (number, read) in &audits.reads {
            if Some(*number) > since {
                self.due.push_back((read.clone(), node));
            }
        }
    }

    /// Records the node to which a thread sends its operation.
    pub fn note_request(&mut self, thread: Thread, node: NodeId) {
        self.requests += 1;
        self.open.entry(thread).or_insert(Request { node, number: self.requests, is_aimed: false });
    }

    /// Records that a thread's write was acknowledged. Call this before the interpreter completes the write.
    /// `read` is an operation that would observe it, and `leader` is the current leader.
    pub fn note_write(&mut self, thread: Thread, read: &Op, leader: Option<NodeId>) {
        if let Some(Audits { reads, writes, .. }) = &mut self.audits {
            *writes += 1;
            reads.retain(|(_, earlier)| earlier != read);
            reads.push_back((*writes, read.clone()));
            if reads.len() > AUDITED_WRITES {
                reads.pop_front();
            }
        }
        if leader.is_some() && leader != self.leader {
            self.old_leader = self.leader;
            self.leader = leader;
            self.writes_left = WRITES;
            // They would delay the reads that matter now.
            self.due.clear();
        }
        let mut nodes = match self.writes_left {
            0 => self.overtaken_by(thread),
            _ => self.nodes.clone(),
        };
        self.writes_left = self.writes_left.saturating_sub(1);
        nodes.sort_by_key(|node| Some(*node) != self.old_leader);
        self.due.extend(nodes.into_iter().map(|node| (read.clone(), node)));
    }

    /// Returns the other nodes that have not responded to a request older than this thread's. Nodes that
    /// already have a targeted read are omitted, so that an unresponsive node cannot block every thread.
    fn overtaken_by(&self, thread: Thread) -> Vec<NodeId> {
        let Some(write) = self.open.get(&thread) else { return Vec::new() };
        let earlier = self.open.values().filter(|other| other.number < write.number);
        let mut nodes = BTreeSet::from_iter(earlier.map(|other| other.node));
        let aimed = self.open.values().filter(|other| other.is_aimed).map(|other| other.node);
        for asked in aimed.chain(self.due.iter().map(|(_, node)| *node)).chain([write.node]) {
            nodes.remove(&asked);
        }
        Vec::from_iter(nodes)
    }

    /// Gives the next read that is due to a thread, and returns it with its node.
    pub(crate) fn take(&mut self, thread: Thread) -> Option<(Op, NodeId)> {
        let (read, node) = self.due.pop_front()?;
        self.open.insert(thread, Request { node, number: self.requests, is_aimed: true });
        Some((read, node))
    }

    /// Notes that the operation of a thread has ended, in whatever way.
    pub(crate) fn note_end(&mut self, thread: Thread) {
        self.open.remove(&thread);
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::Value;

    use super::*;

    const WRITER: Thread = 0;
    const READER: Thread = 9;

    /// The numbers of the nodes that are asked after a write at n1 under this leader. The last of them does not answer.
    fn asked(probes: &mut StaleReadProbes, leader: Option<u16>) -> Vec<usize> {
        probes.note_request(WRITER, NodeId::new(1));
        probes.note_write(WRITER, &Op { f: "read", key: None, value: Value::Null }, leader.map(NodeId::new));
        probes.note_end(WRITER);
        std::iter::from_fn(|| probes.take(READER)).map(|(_, node)| node.index() + 1).collect()
    }

    #[test]
    fn the_first_writes_under_a_new_leader_are_read_from_the_old_one_first() {
        let mut probes = StaleReadProbes::new(NodeId::all(3), Some(NodeId::new(3)));
        assert!(asked(&mut probes, Some(3)).is_empty() && asked(&mut probes, None).is_empty());
        for _ in 0..WRITES {
            assert_eq!(asked(&mut probes, Some(2)), [3, 1, 2]);
        }
        assert!(asked(&mut probes, Some(2)).is_empty());
        assert_eq!(asked(&mut probes, Some(1)), [2, 1, 3]);
    }

    #[test]
    fn a_node_whose_request_was_overtaken_gets_one_read_at_a_time() {
        let mut probes = StaleReadProbes::new(NodeId::all(3), None);
        probes.note_request(1, NodeId::new(1));
        probes.note_request(2, NodeId::new(3));
        assert_eq!(asked(&mut probes, None), [3]);
        assert!(asked(&mut probes, None).is_empty());
        probes.note_end(READER);
        assert_eq!(asked(&mut probes, None), [3]);
        probes.note_end(READER);
        probes.note_end(2);
        assert!(asked(&mut probes, None).is_empty());
    }

    #[test]
    fn an_audit_reads_what_its_node_has_not_been_asked_for() {
        let mut probes = StaleReadProbes::new(NodeId::all(3), None).with_audits();
        let mut write_and_audit = |key: u64, leader: u16| {
            probes.note_request(WRITER, NodeId::new(1));
            probes.note_write(WRITER, &Op { f: "read", key: Some(key.into()), value: Value::Null }, None);
            probes.note_end(WRITER);
            probes.audit(Some(NodeId::new(leader)));
            let mut keys = Vec::new();
            while let Some((read, node)) = probes.take(READER) {
                assert_eq!(node, NodeId::new(leader));
                keys.extend(read.key.and_then(|key| key.as_u64()));
                probes.note_end(READER);
            }
            keys
        };
        assert_eq!(write_and_audit(1, 2), [1]);
        assert_eq!(write_and_audit(2, 2), [2]);
        assert_eq!(write_and_audit(3, 3), [1, 2, 3]);
    }

    #[test]
    fn a_later_request_is_not_overtaken() {
        let mut probes = StaleReadProbes::new(NodeId::all(3), None);
        probes.note_request(WRITER, NodeId::new(1));
        probes.note_request(1, NodeId::new(2));
        assert!(asked(&mut probes, None).is_empty());
    }
}
