//! Leader election.

use ordalia_node::{Refusal, Value};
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
    /// Another client removed the candidate's node: it is neither leader nor candidate any more.
    Lost,
    /// A step failed. The candidate's node, if it exists, is removed with the session.
    Failed(Refusal),
}

/// One candidate. Each candidate has an ephemeral sequential node under the election's node; the lowest is the leader,
/// and each other candidate watches its predecessor.
///
/// Guarantees: among the candidates with live sessions at most one is elected; the epoch, which is the zxid that
/// created the candidate's node, increases from leader to leader; if there are candidates and the ensemble is
/// available, one is elected within a session time-out.
///
/// Left out: a leader cannot always know whether it still leads, because its session may have ended while its process
/// was paused. So its writes must be fenced with the epoch: put them in a `multi` with a `check` of a node that each
/// new leader sets.
#[derive(Debug)]
pub struct Election {
    contender: Contender,
}

impl Election {
    /// Starts a candidacy under this node. `candidate` is the value of the candidate's node.
    pub fn campaign(directory: impl Into<String>, candidate: Value, session: &mut Session) -> Self {
        Self { contender: Contender::join(directory, candidate, session) }
    }

    /// The epoch while the candidate is the leader. The caller must check whether the session is alive.
    pub fn epoch(&self) -> Option<Zxid> {
        if self.contender.is_first() { self.contender.created() } else { None }
    }

    /// The path of the candidate's node, once it is known.
    pub fn path(&self) -> Option<String> {
        self.contender.path()
    }

    /// Resigns as the leader, or withdraws as a candidate.
    pub fn resign(&mut self, session: &mut Session) {
        self.contender.leave(session);
    }

    /// Processes an event of the session.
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

/// The leader's name among the children of an election's node.
pub fn first(names: &[String]) -> Option<&String> {
    names.iter().filter_map(|name| Some((super::contender::number(name)?, name))).min().map(|(_, name)| name)
}
