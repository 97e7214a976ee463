//! The invariants that the service adds to Raft's. "ZooKeeper" refers to the paper (USENIX ATC 2010).
//!
//! The core's invariants already check that replicas with the same applied commands are identical, so each
//! command is examined only once, on the first member to apply it. Its permanent effects must hold
//! afterwards, regardless of which commands followed in the same step.

mod refinement;
pub(crate) mod specification;

use std::collections::BTreeSet;

use ordalia_node::{GlobalClusterState, Invariant, InvariantInfo, InvariantViolation, NodeId};
use ordalia_vocabulary::coordination::{SessionNumber, Stat, WriteOp, Zxid};

use crate::tree::command::{Action, Reply};
use crate::{Ensemble, Tree};

const SESSION: InvariantInfo = InvariantInfo {
    name: "session-once",
    source: "ZooKeeper §2.1",
    about: "a session that has ended is never revived",
    otherwise: "a client relies on a session that other clients consider ended",
};

const EXPIRY: InvariantInfo = InvariantInfo {
    name: "session-expiry",
    source: "ZooKeeper §4.4",
    about: "the leader alone tracks every session's timeout, and never confirms a heartbeat for a session \
         that it is expiring",
    otherwise: "a session never expires, or expires while its client still relies on it",
};

const EPHEMERAL: InvariantInfo = InvariantInfo {
    name: "ephemeral-nodes",
    source: "ZooKeeper §2.1",
    about: "a session's ephemeral nodes are removed when it ends",
    otherwise: "a dead client keeps holding its lock",
};

const WATCHES: InvariantInfo = InvariantInfo {
    name: "session-watches",
    source: "ZooKeeper §2.1",
    about: "a session's watches are removed when it ends",
    otherwise: "the watches of dead clients leak memory",
};

const EVENTS: InvariantInfo = InvariantInfo {
    name: "watch-delivery",
    source: "ZooKeeper §2.1",
    about: "a watch event is kept until the client has received it",
    otherwise: "a client is never notified of a change",
};

const WRITES: InvariantInfo = InvariantInfo {
    name: "exactly-once-writes",
    source: "Ongaro's dissertation §6.3",
    about: "a session records the sequence number of its last write",
    otherwise: "a retried write is executed twice",
};

const ZXID: InvariantInfo = InvariantInfo {
    name: "monotonic-zxid",
    source: "ZooKeeper §4.4",
    about: "a member's zxid increases as it applies commands",
    otherwise: "a client mistakes an old state for a new one",
};

const VERSIONS: InvariantInfo = InvariantInfo {
    name: "monotonic-versions",
    source: "ZooKeeper §2.2",
    about: "a node's version numbers never decrease while the node exists",
    otherwise: "a conditional write succeeds although the node has changed",
};

const TREE: InvariantInfo = InvariantInfo {
    name: "consistent-tree",
    source: "ZooKeeper §2.1",
    about: "every node's parent exists, and nodes, sessions and watches reference each other consistently",
    otherwise: "nodes cannot be reached or removed",
};

/// The first applied index after which the whole tree is checked. Each later one is twice as high.
const FIRST_AUDIT: u64 = 8;
/// After so many commands, the versions of another node are watched.
const PROBE_EVERY: u64 = 64;

/// Returns the invariants for ensemble members and their client nodes, including the Raft core's. `member`
/// returns a node's ensemble member, and `received` returns the number of the last watch event that one of
/// the node's sessions received.
pub fn invariants<N: 'static>(
    member: fn(&N) -> Option<&Ensemble>,
    received: fn(&N, SessionNumber) -> Option<u64>,
) -> Vec<Invariant<N>> {
    let mut invariants = ordalia_raft::invariants(move |node: &N| member(node).map(Ensemble::raft));
    invariants.extend([service_invariant(member, received), refinement::invariant(member)]);
    invariants
}

fn service_invariant<N: 'static>(
    member: fn(&N) -> Option<&Ensemble>,
    received: fn(&N, SessionNumber) -> Option<u64>,
) -> Invariant<N> {
    let mut history = History::default();
    let infos = [SESSION, EXPIRY, EPHEMERAL, WATCHES, EVENTS, WRITES, ZXID, VERSIONS, TREE];
    Invariant::together(&infos, move |cluster: &dyn GlobalClusterState<N>, changed: NodeId| {
        let Some(member) = cluster.node(changed).and_then(member) else { return Ok(()) };
        member.audit_sessions().or_else(|facts| EXPIRY.violated(format!("{changed} {facts}")))?;
        let client_of = |session| {
            (1..=cluster.size())
                .map(NodeId::new)
                .find_map(|id| Some((id, received(cluster.node(id)?, session)?)))
        };
        history.check(changed, member, &client_of)
    })
}

/// Returns the client of a session and the last event that it received.
type ClientOf<'a> = dyn Fn(SessionNumber) -> Option<(NodeId, u64)> + 'a;

/// What the members have shown so far.
#[derive(Debug)]
struct History {
    /// Up to which index the commands were checked.
    upto: u64,
    /// The applied index and the zxid of each member at its last check.
    members: Vec<(u64, Zxid)>,
    ended: BTreeSet<SessionNumber>,
    next_audit: u64,
    /// A node, and its versions when it was chosen.
    probe: Option<(String, Stat)>,
}

impl Default for History {
    fn default() -> Self {
        let members = Vec::new();
        let ended = BTreeSet::new();
        Self { upto: 0, members, ended, next_audit: FIRST_AUDIT, probe: None }
    }
}

impl History {
    fn check(
        &mut self,
        id: NodeId,
        member: &Ensemble,
        client_of: &ClientOf<'_>,
    ) -> Result<(), InvariantViolation> {
        let raft = member.raft();
        let tree = member.tree();
        let position = id.index();
        let applied = raft.applied_index();
        let zxid = tree.zxid();
        if position >= self.members.len() {
            self.members.resize(position + 1, (0, 0));
        }
        let (applied_before, zxid_before) = std::mem::replace(&mut self.members[position], (applied, zxid));
        // After a restart a member applies its log again.
        if applied > applied_before && zxid < zxid_before {
            return ZXID.violated(format!("{id} is at zxid {zxid}, but was previously at {zxid_before}"));
        }
        if applied <= self.upto {
            return Ok(());
        }
        let from = self.upto.max(raft.log().base_index());
        let mut last_set = None;
        for entry in raft.log().after(from).take((applied - from) as usize) {
            let Some(proposal) = &entry.proposal else { continue };
            let action = &proposal.command.action;
            last_set = path_of(action).or(last_set);
            // A late duplicate has no response, and was not executed.
            if matters(action)
                && let Some(reply) = raft.response_to(proposal)
            {
                self.check_command(action, reply, tree, client_of)?;
            }
        }
        if applied / PROBE_EVERY > self.upto / PROBE_EVERY {
            self.check_versions(tree, last_set)?;
        }
        self.upto = applied;
        if applied >= self.next_audit {
            self.next_audit = applied.saturating_mul(2);
            return tree.audit().or_else(|facts| TREE.violated(format!("on {id} {facts}")));
        }
        Ok(())
    }

    /// Checks what an executed command has changed for good.
    fn check_command(
        &mut self,
        action: &Action,
        reply: &Reply,
        tree: &Tree,
        client_of: &ClientOf<'_>,
    ) -> Result<(), InvariantViolation> {
        match action {
            Action::Close(session) | Action::Expire { session, .. } if reply.is_ok() => {
                self.ended.insert(*session);
                check_end(*session, tree)
            }
            Action::Open(_) => {
                let again = tree.sessions().find(|(session, _)| self.ended.contains(session));
                again.map_or(Ok(()), |(session, _)| {
                    SESSION.violated(format!("session {session} is alive, but had already ended"))
                })
            }
            Action::Acknowledge(session, number) if reply.is_ok() => match client_of(*session) {
                Some((client, received)) if received < *number => EVENTS.violated(format!(
                    "session {session}'s events up to {number} were discarded, but its client {client} \
                     has only received events up to {received}"
                )),
                _ => Ok(()),
            },
            Action::Write(_, writer) | Action::Multi(_, writer) => {
                let (Some(session), Some(seq)) = (writer.session, writer.seq) else { return Ok(()) };
                match tree.last_write(session) {
                    Some(last) if last < seq => WRITES.violated(format!(
                        "session {session} has executed write {seq}, but records {last} as its last \
                         write"
                    )),
                    _ => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }

    /// Compares the versions of one node with those when it was chosen, and chooses the next one.
    fn check_versions(&mut self, tree: &Tree, next: Option<&str>) -> Result<(), InvariantViolation> {
        let versions = |stat: &Stat| [stat.version, stat.children_version, stat.modified];
        if let Some((path, before)) = self.probe.take()
            && let Some(now) = tree.stat(&path).filter(|now| now.created == before.created)
            && versions(&now).iter().zip(versions(&before)).any(|(now, before)| *now < before)
        {
            let now = versions(&now);
            let before = versions(&before);
            return VERSIONS.violated(format!("{path} has versions {now:?}, but previously had {before:?}"));
        }
        self.probe = next.and_then(|path| Some((path.to_owned(), tree.stat(path)?)));
        Ok(())
    }
}

/// Whether a command changes something for good that is checked.
fn matters(action: &Action) -> bool {
    match action {
        Action::Write(_, writer) | Action::Multi(_, writer) => writer.seq.is_some(),
        Action::Put(..) | Action::Swap(..) | Action::Watch { .. } | Action::Unwatch(..) => false,
        Action::Open(_) | Action::Close(_) | Action::Expire { .. } | Action::Acknowledge(..) => true,
    }
}

/// The node that a command sets, if it sets one.
fn path_of(action: &Action) -> Option<&str> {
    match action {
        Action::Put(path, _) | Action::Swap(path, ..) | Action::Write(WriteOp::Set { path, .. }, _) => {
            Some(path)
        }
        _ => None,
    }
}

fn check_end(session: SessionNumber, tree: &Tree) -> Result<(), InvariantViolation> {
    if tree.timeout_ms(session).is_some() {
        return SESSION.violated(format!("session {session} is alive, but had already ended"));
    }
    if let Some(path) = tree.node_of(session) {
        return EPHEMERAL
            .violated(format!("session {session} has ended, but its ephemeral node {path} still exists"));
    }
    if let Some(path) = tree.watch_of(session) {
        return WATCHES
            .violated(format!("session {session} has ended, but its watch on {path} still exists"));
    }
    Ok(())
}
