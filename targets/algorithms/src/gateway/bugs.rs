//! The bugs that can be planted.

ordalia_node::bugs! {
    RetryDoubles = "retry-doubles", "a retried request is assigned a new ID";
    StaleLeader = "stale-leader", "a gateway trusts the latest leader report, even if it is from an older term";
    GaugeLeaks = "gauge-leaks", "a request that never receives a response is still counted as an open connection";
    Modulo = "modulo", "keys are assigned to followers by hash modulo the number of followers", with "balance" = "consistent-hashing";
}
