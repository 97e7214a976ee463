//! The bugs that can be planted.

ordalia_node::bugs! {
    RetryDoubles = "retry-doubles", "a request that is sent again gets a new name";
    StaleLeader = "stale-leader", "a gateway believes the last report, even of an older term";
    GaugeLeaks = "gauge-leaks", "a request that gets no answer still counts as a connection";
    Modulo = "modulo", "the follower for a key is its hash modulo their number", with "balance" = "consistent-hashing";
}
