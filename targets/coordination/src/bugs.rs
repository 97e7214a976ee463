//! The bugs that can be planted in the service, in addition to the Raft core's. Each command carries the
//! planted bugs, so that all nodes apply it in the same way.

ordalia_node::bugs! {
    LostWatch = "lost-watch",
        "watch events are discarded once sent, whether or not the client received them";
    EphemeralLeak = "ephemeral-leak",
        "a leader that expires a session removes only the ephemeral nodes created during its own term";
    EarlyExpiry = "early-expiry",
        "a new leader does not reset the session timeouts";
    // The defect is only visible with local reads and without agents: reads through the leader are always fresh, and an
    // agent may use two members.
    StaleSync = "stale-sync",
        "a node serves sync locally from its applied state",
        with "reads" = "local", with "ensemble" = "9";
    DoubleCreate = "double-create",
        "each node deduplicates only its own writes, so a retry through another node is applied twice";
    VersionIgnored = "version-ignored",
        "a set within a multi skips its version check";
    HalfMulti = "half-multi",
        "a rejected multi does not roll back its earlier writes";
    SequenceReused = "sequence-reused",
        "a sequential node's number is derived from its sibling count";
    OldOwner = "old-owner",
        "ending a session also removes nodes that other clients have since deleted and recreated";
    WatchRemoved = "watch-removed",
        "a persistent watch is dropped when its node is removed";
    WatchReplaced = "watch-replaced",
        "a one-shot watch replaces the session's persistent watch on the same node";
}
