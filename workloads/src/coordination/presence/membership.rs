//! `membership`: a group lists every member that has joined, has not left and still has an open session.
//!
//! Source: group membership in Hunt et al., *ZooKeeper*, USENIX ATC 2010, §2.4.
//!
//! The history must contain `join` and `leave` with an owner; `members`, which completes with a list of
//! owners; and the agents' `session` events, with an owner and a state. The requirements are the same as for
//! `ephemeral`. In addition, a member that left successfully must not be listed until it rejoins. If this
//! property is violated, work is assigned to crashed clients or withheld from live ones.
//!
//! A member that may have left need not be listed, and a member whose join is indeterminate may be listed.

use super::checker::Presence;

/// Checks groups.
pub(super) const CHECKER: Presence =
    Presence { name: "membership", enter: "join", leave: Some("leave"), list: "members" };
