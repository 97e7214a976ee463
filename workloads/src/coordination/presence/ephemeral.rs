//! `ephemeral`: an ephemeral node exists while its session is open, and is removed soon after it ends.
//!
//! Source: ephemeral znodes in Hunt et al., *ZooKeeper*, USENIX ATC 2010, §2.2.
//!
//! Assumptions: `hold` with an owner, `holders`, which completes with a list of owners, and `session` events of the
//! agents with owner and state. Without this property locks and memberships survive crashed clients, or running clients
//! lose them.
//!
//! - A list shows each owner whose hold was ok before the list began, if its session was certainly open until after the
//!   list: the owner held again in the same session, or the event of the session's end reports how long the owner had
//!   been silent (`silent_ms`).
//! - No list shows an owner later than the time limit after its session ended. If an agent crashed, the session ends at
//!   most one timeout after the owner's next session was opened. A list is checked only if there was no fault for the
//!   time limit before it.
//! - No list shows an owner that never invoked hold.
//!
//! A hold of unknown outcome may take effect at any time, so its owner may appear at any later time. We assume that
//! lists are linearizable; a service with local reads violates this property.

use super::checker::Presence;

/// Checks ephemeral nodes.
pub(super) const CHECKER: Presence =
    Presence { name: "ephemeral", enter: "hold", leave: None, list: "holders" };
