//! The bugs that can be planted in this Raft implementation.

ordalia_node::bugs! {
    AckBeforeCommit = "ack-before-commit",
        "the leader applies and acknowledges a command before a majority has stored it";
    StaleRead = "stale-read",
        "the leader serves reads without confirming its leadership (and CheckQuorum is disabled)";
    ForgetVote = "forget-vote",
        "the term and vote are not persisted, voters forget their votes, and leader stickiness is \
         disabled";
    ForgetLog = "forget-log",
        "entries are acknowledged before they are durable";
    AnyVote = "any-vote",
        "votes are granted without comparing logs";
    QuorumOfAlive = "quorum-of-alive",
        "the majority is computed from the recently active nodes, not from the whole cluster";
    CommitOldTerm = "commit-old-term",
        "a new leader skips its no-op and commits entries from earlier terms by counting replicas \
         (Figure 8)";
    TruncateAlways = "truncate-always",
        "followers truncate their log after the leader's entries, even without a conflict";
    ApplyTwice = "apply-twice",
        "retried commands are applied again";
    SnapshotOffByOne = "snapshot-off-by-one",
        "a snapshot claims to cover one more entry than it does, so that entry is never applied";
    IgnoreTerm = "ignore-term",
        "entries from a deposed leader are accepted, even by newer leaders (and CheckQuorum is disabled)";
    LeaseForever = "lease-forever",
        "read leases never expire, and CheckQuorum is disabled (with --reads lease)", with "reads" = "lease";
    LostSession = "lost-session",
        "snapshots omit the client sessions, so a retried command is applied twice";
    NoNoopRead = "no-noop-read",
        "a new leader serves reads before committing an entry from its own term";
    LeaseKept = "lease-kept",
        "a leader keeps its lease when it transfers its leadership (with --reads lease)", with "reads" = "lease";
}

/// The bugs that can be planted in membership changes. Only targets that support membership changes declare
/// them.
pub mod membership {
    ordalia_node::bugs! {
        ChangeBeforeCommit = "change-before-commit",
            "a new leader changes the membership before committing an entry from its own term";
        OverlappingChanges = "overlapping-changes",
            "a leader adds or removes a server before the previous configuration is committed";
        ForgetMembers = "forget-members",
            "a restarted node reads the membership from its command line instead of its log and snapshot";
    }
}
