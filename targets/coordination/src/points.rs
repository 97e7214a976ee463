//! This crate's coverage points. As in the Antithesis SDK, each must be reached by at least one run.

use ordalia_node::joined;

/// The coverage points in the members of the ensemble.
const MEMBERS: &[&str] = &[
    "a leader expired a session",
    "a multi failed half-way and was undone",
    "a new leader took over open sessions",
    "a relayed write arrived twice",
    "a repeated write got its first answer",
    "a snapshot replaced a tree with sessions in use",
    "a sync waited until its member had caught up",
    "a waiting request ran out of time",
    "ephemeral nodes went with their session",
    "the answer to a heartbeat repeated watch events",
    "watches went with their session",
];

/// The coverage points in the agents.
const AGENTS: &[&str] = &["an agent turned to another member"];

/// An ensemble member's coverage points, including the Raft core's.
pub const OF_MEMBERS: &[&str] = joined!(ordalia_raft::POINTS, MEMBERS);

/// All coverage points of the service.
pub const ALL: &[&str] = joined!(OF_MEMBERS, AGENTS);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lists_have_every_point_of_the_code() {
        let mut listed = [MEMBERS, AGENTS].concat();
        listed.sort_unstable();
        assert_eq!(ordalia_sim::testing::points_in("src"), listed);
    }
}
