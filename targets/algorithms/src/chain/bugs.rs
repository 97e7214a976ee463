//! The bugs that can be planted.

ordalia_node::bugs! {
    LongestByCount = "longest-by-count", "the chain with the most blocks wins, not that with the most work", with "difficulty" = "mixed";
    DoubleVote = "double-vote", "after a reorganisation a node votes again at the same height", with "consensus" = "stake";
    MempoolLost = "mempool-lost", "the payments of blocks that are given up do not return to the mempool", with "consensus" = "stake";
}
