//! This crate's coverage points: situations that at least one test run should reach, like the "sometimes"
//! assertions in the Antithesis SDK.

/// The labels that this crate passes to [`Env::reachable`](ordalia_node::Env::reachable) and
/// [`Env::sometimes`](ordalia_node::Env::sometimes). Targets declare them in
/// [`Node::POINTS`](ordalia_node::Node::POINTS).
pub const POINTS: &[&str] = &[
    "a follower had another entry than the leader",
    "a follower truncated a conflict",
    "a leader asked another node to take over",
    "a leader stepped down because of a higher term",
    "a leader stepped down without contact with a majority",
    "a leadership transfer failed and the old leader continued",
    "a node restarted with a snapshot and entries after it",
    "a read did not wait, thanks to a lease",
    "a read waited for a new leader's first commit",
    "a request was sent to a leader again",
    "a snapshot arrived that was not needed any more",
    "a snapshot was sent in several pieces",
    "a vote was refused because the candidate's log was behind",
    "a vote was refused because the voter had voted for another",
    "a voter ignored a candidate because it had a leader",
    "an append began before the log of the follower",
    "an election had no winner",
    "an installed snapshot left later entries in the log",
    "clients were answered from an installed snapshot",
    "entries of older terms were committed by a new leader",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn declared_points_match_those_in_the_source() {
        assert_eq!(ordalia_sim::testing::points_in("src"), POINTS);
    }
}
