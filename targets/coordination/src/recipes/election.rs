//! Leader election.

use ordalia_node::{ErrorReply, Value};
use ordalia_vocabulary::coordination::Zxid;

use super::contender::{Contender, ContenderOutcome};
use crate::client::{Session, SessionEvent};

/// The outcome for a candidate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ElectionOutcome {
    /// The candidate is the leader.
    Elected {
        /// Greater than the epoch of every earlier leader.
        epoch: Zxid,
    },
    /// The candidate has resigned or withdrawn.
    Resigned,
    /// Another client removed the candidate's node, so it is no longer the leader or a candidate.
    Lost,
    /// A step failed. The candidate's node, if it exists, is removed with the session.
    Failed(ErrorReply),
}

/// A candidate in a leader election. Each candidate creates an ephemeral sequential node under the election's
/// node. The lowest is the leader, and every other candidate watches its predecessor.
///
/// Guarantees: at most one candidate with a live session is elected. The epoch, which is the zxid that
/// created the candidate's node, increases with each leader. If there are candidates and the ensemble is
/// available, one is elected within a session timeout.
///
/// Limitations: a leader cannot always tell whether it is still the leader, because its session may have
/// expired while its process was paused. Its writes must therefore be fenced with the epoch: put them in a
/// `multi` with a `check` on a node that each new leader sets.
#[derive(Debug)]
pub struct Election {
    contender: Contender,
}

impl Election {
    /// Starts a candidacy under this node. `candidate` is the value of the candidate's node.
    pub fn campaign(directory: impl Into<String>, candidate: Value, session: &mut Session) -> Self {
        Self { contender: Contender::join(directory, candidate, session) }
    }

    /// Returns the epoch while the candidate is the leader. The caller must check that the session is alive.
    pub fn epoch(&self) -> Option<Zxid> {
        if self.contender.is_first() { self.contender.created() } else { None }
    }

    /// Returns the path of the candidate's node, once known.
    pub fn path(&self) -> Option<String> {
        self.contender.path()
    }

    /// Resigns as the leader, or withdraws as a candidate.
    pub fn resign(&mut self, session: &mut Session) {
        self.contender.leave(session);
    }

    /// Processes a session event.
    pub fn on(&mut self, event: &SessionEvent, session: &mut Session) -> Option<ElectionOutcome> {
        Some(match self.contender.on(event, session)? {
            ContenderOutcome::First => {
                ElectionOutcome::Elected { epoch: self.contender.created().unwrap_or_default() }
            }
            ContenderOutcome::Left => ElectionOutcome::Resigned,
            ContenderOutcome::Lost => ElectionOutcome::Lost,
            ContenderOutcome::Failed(refusal) => ElectionOutcome::Failed(refusal),
        })
    }
}

/// Returns the leader's name, given the children of an election's node.
pub fn first(names: &[String]) -> Option<&String> {
    names.iter().filter_map(|name| Some((super::contender::number(name)?, name))).min().map(|(_, name)| name)
}
