//! Accessors for the invariants, and a consistency check of the whole tree.

use std::collections::BTreeSet;

use ordalia_vocabulary::coordination::{SessionNumber, Stat};

use super::nodes::Node;
use super::sessions::Session;
use super::{Tree, path};

impl Tree {
    /// An ephemeral node of this session.
    pub(crate) fn node_of(&self, session: SessionNumber) -> Option<&str> {
        let owned = self.nodes.iter().find(|(_, node)| node.stat.owner == Some(session));
        owned.map(|(path, _)| path.as_str())
    }

    /// A path that this session watches.
    pub(crate) fn watch_of(&self, session: SessionNumber) -> Option<&str> {
        self.watches.path_of(session)
    }

    /// The number of a session's last numbered write, if it is alive; 0 if there was none.
    pub(crate) fn last_write(&self, session: SessionNumber) -> Option<u64> {
        let session = self.sessions.get(&session)?;
        Some(session.last_write.as_ref().map_or(0, |write| write.seq))
    }

    /// The sessions whose heartbeats are no longer confirmed.
    pub(crate) fn closing(&self) -> &BTreeSet<SessionNumber> {
        &self.closing
    }

    /// The versions of a node.
    pub(crate) fn stat(&self, path: &str) -> Option<Stat> {
        self.nodes.get(path).map(|node| node.stat)
    }

    /// Checks the whole tree: each node has its parent, and the nodes, the sessions and the watches say the same of each
    /// other. This takes as long as the tree is large.
    ///
    /// # Errors
    /// Fails if two parts contradict each other. The message says which.
    pub(crate) fn audit(&self) -> Result<(), String> {
        for (path, node) in self.nodes.iter() {
            self.audit_node(path, node)?;
        }
        for (number, session) in &self.sessions {
            audit_events(*number, session)?;
        }
        for (number, session) in &self.sessions {
            let is_foreign = |path: &&String| self.stat(path).and_then(|stat| stat.owner) != Some(*number);
            if let Some(path) = session.owned.iter().find(is_foreign) {
                return Err(format!(
                    "session {number} will remove {path} when it ends, but does not own that node"
                ));
            }
        }
        let sum = |of: fn(&Session) -> usize| self.sessions.values().map(of).sum::<usize>();
        let ephemeral = self.nodes.iter().filter(|(_, node)| node.stat.owner.is_some()).count();
        for (what, found, expected) in [
            ("ephemeral nodes", ephemeral, sum(|session| session.owned.len())),
            ("watches", self.watches.len(), sum(|session| session.watched.len())),
        ] {
            if found != expected {
                return Err(format!("the tree has {found} {what}, but its sessions have {expected}"));
            }
        }
        Ok(())
    }

    fn audit_node(&self, path: &str, node: &Node) -> Result<(), String> {
        if let Some((above, name)) = path::split(path)
            && !self.nodes.get(above).is_some_and(|parent| parent.children.contains(name))
        {
            return Err(format!("{path} exists, but is not a child of {above}"));
        }
        let Stat { created, modified, owner, .. } = node.stat;
        if created > modified || modified > self.zxid {
            let last = self.zxid;
            return Err(format!(
                "{path} was created at zxid {created} and modified at {modified}, but the last zxid is \
                 {last}"
            ));
        }
        match owner {
            Some(owner) if !self.sessions.get(&owner).is_some_and(|session| session.owned.contains(path)) => {
                Err(format!("{path} is owned by session {owner}, which has no record of it"))
            }
            _ => Ok(()),
        }
    }
}

fn audit_events(number: SessionNumber, session: &Session) -> Result<(), String> {
    let first = (session.last_event + 1).saturating_sub(session.outbox.len() as u64);
    if session.outbox.iter().zip(first..).all(|(event, expected)| event.number == expected) {
        return Ok(());
    }
    let last = session.last_event;
    Err(format!("session {number}'s events have a gap or do not end with its last event, {last}"))
}
