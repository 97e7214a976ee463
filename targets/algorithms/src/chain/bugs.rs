//! The bugs that can be planted.

ordalia_node::bugs! {
    LongestByCount = "longest-by-count", "nodes follow the chain with the most blocks instead of the most work", with "difficulty" = "mixed";
    DoubleVote = "double-vote", "after a reorganisation a node votes again at the same height", with "consensus" = "stake";
    MempoolLost = "mempool-lost", "payments in orphaned blocks are not returned to the mempool", with "consensus" = "stake";
}
