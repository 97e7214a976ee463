//! The defects of the service that can be planted, in addition to those of the Raft core. Commands carry them, so that
//! all nodes apply a command in the same way.

ordalia_node::bugs! {
    LostWatch = "lost-watch",
        "watch events are discarded once they were sent, whether or not the client received them";
    EphemeralLeak = "ephemeral-leak",
        "a leader that ends a session removes only the ephemeral nodes that were created in its own term";
    EarlyExpiry = "early-expiry",
        "a new leader does not restart the time-outs of the sessions";
    // The defect is only visible with local reads and without agents: reads through the leader are always fresh, and an
    // agent may use two members.
    StaleSync = "stale-sync",
        "sync is answered by the local node from its applied state",
        with "reads" = "local", with "ensemble" = "9";
    DoubleCreate = "double-create",
        "each node remembers only its own numbered writes, so that another node applies a retry again";
    VersionIgnored = "version-ignored",
        "a set within a multi does not compare versions";
    HalfMulti = "half-multi",
        "a multi that is refused keeps the writes before the refused one";
    SequenceReused = "sequence-reused",
        "the number of a sequential node is computed from the number of its siblings";
    OldOwner = "old-owner",
        "a session that ends also removes nodes that were removed and created again by others";
    WatchRemoved = "watch-removed",
        "a persistent watch ends when its node is removed";
    WatchReplaced = "watch-replaced",
        "a one-shot watch replaces the persistent watch that its session has on the node";
}
