//! `ephemeral`: an ephemeral node exists while its session is open and is removed soon after the session
//! ends.
//!
//! Source: ephemeral znodes in Hunt et al., *ZooKeeper*, USENIX ATC 2010, §2.2.
//!
//! The history must contain `hold` with an owner; `holders`, which completes with a list of owners; and the
//! agents' `session` events, with an owner and a state. If this property is violated, locks and memberships
//! outlive crashed clients, or live clients lose them.
//!
//! - A listing includes every owner whose hold succeeded before the listing started, provided that its
//!   session is known to have outlived the listing: either the owner invoked hold again in the same session,
//!   or the session's final event reports how long the owner had been silent (`silent_ms`).
//! - An owner disappears from listings within the time limit after its session ends. If an agent crashed, the
//!   session ends at most one timeout after the owner's next session was opened. A listing is checked only if
//!   it follows a fault-free period as long as the time limit.
//! - No listing includes an owner that never invoked hold.
//!
//! An indeterminate hold may take effect at any time, so its owner may appear in any later listing. Listings
//! are assumed to be linearizable; a service with local reads violates this property.

use super::checker::Presence;

/// Checks ephemeral nodes.
pub(super) const CHECKER: Presence =
    Presence { name: "ephemeral", enter: "hold", leave: None, list: "holders" };
