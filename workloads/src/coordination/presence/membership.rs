//! `membership`: a group lists the members that joined and did not leave, while their sessions are open.
//!
//! Source: group membership in Hunt et al., *ZooKeeper*, USENIX ATC 2010, §2.4.
//!
//! Assumptions: `join` and `leave` with an owner, `members`, which completes with a list of owners, and `session`
//! events of the agents with owner and state. The requirements are those of `ephemeral`; and a member that left
//! successfully is not listed again until it joins again. Without this property work is assigned to crashed clients, or
//! never to running ones.
//!
//! A member that may have left need not be listed, and a member whose join has an unknown outcome may be listed.

use std::time::Duration;

use ordalia_checker::{Budget, Checker, Judgement, Scope, View};

use super::checker::Presence;

/// Checks groups.
#[derive(Clone, Copy, Debug)]
pub struct Membership {
    /// How long a member may be listed after the end of its session.
    pub bound: Duration,
    /// The session timeout.
    pub timeout: Duration,
}

impl Default for Membership {
    /// Five seconds, and a session timeout of two seconds.
    fn default() -> Self {
        Self { bound: Duration::from_secs(5), timeout: Duration::from_secs(2) }
    }
}

impl Checker for Membership {
    fn name(&self) -> &str {
        "membership"
    }

    fn scope(&self) -> Scope {
        Scope::Everyone
    }

    fn judge(&self, seen: &View<'_>, _budget: &Budget) -> Judgement {
        let (bound, timeout) = (self.bound, self.timeout);
        Presence { enter: "join", leave: Some("leave"), list: "members", bound, timeout }.judge(seen)
    }
}
