//! A lock with a fencing token.

use ordalia_node::{Refusal, Value};
use ordalia_vocabulary::coordination::Zxid;

use super::contender::{Contender, ContenderOutcome};
use crate::client::{Session, SessionEvent};

/// The outcome of a lock request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LockOutcome {
    /// The lock is held.
    Acquired {
        /// Greater than the token of every earlier holder.
        token: Zxid,
    },
    /// The lock was released, or the wait was cancelled.
    Released,
    /// Another client removed the node: the lock is neither held nor waited for any more.
    Lost,
    /// A step failed. The node, if it exists, is removed with the session.
    Failed(Refusal),
}

/// A client that acquires a lock. Each client has an ephemeral sequential node under the lock's node; the lowest is the
/// holder.
///
/// Guarantees: among the clients with live sessions at most one holds the lock; clients get it in order of arrival; the
/// token, which is the zxid that created the holder's node, increases from holder to holder. When the holder's session
/// ends, the next client gets the lock. A paused holder may not notice that, so it must send its token to the protected
/// resource, which must reject lower tokens (fencing).
///
/// Left out: reentrancy, read locks, and a time-out: call [`release`](Self::release) to stop waiting.
#[derive(Debug)]
pub struct Lock {
    contender: Contender,
}

impl Lock {
    /// Requests the lock under this node. `holder` is the value of the client's node.
    pub fn acquire(directory: impl Into<String>, holder: Value, session: &mut Session) -> Self {
        Self { contender: Contender::join(directory, holder, session) }
    }

    /// The token while the lock is held. The caller must check whether the session is alive.
    pub fn token(&self) -> Option<Zxid> {
        if self.contender.is_first() { self.contender.created() } else { None }
    }

    /// Releases the lock, or stops waiting for it.
    pub fn release(&mut self, session: &mut Session) {
        self.contender.leave(session);
    }

    /// Processes an event of the session.
    pub fn on(&mut self, event: &SessionEvent, session: &mut Session) -> Option<LockOutcome> {
        Some(match self.contender.on(event, session)? {
            ContenderOutcome::First => {
                LockOutcome::Acquired { token: self.contender.created().unwrap_or_default() }
            }
            ContenderOutcome::Left => LockOutcome::Released,
            ContenderOutcome::Lost => LockOutcome::Lost,
            ContenderOutcome::Failed(refusal) => LockOutcome::Failed(refusal),
        })
    }
}
