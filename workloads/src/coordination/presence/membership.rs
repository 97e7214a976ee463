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

use super::checker::Presence;

/// Checks groups.
pub(super) const CHECKER: Presence =
    Presence { name: "membership", enter: "join", leave: Some("leave"), list: "members" };
