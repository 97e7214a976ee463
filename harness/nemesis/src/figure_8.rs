//! Reproduces Figure 8 of the Raft paper (§5.4.2).
//!
//! An entry of an older term is not committed when a majority has it: a later leader may overwrite it. This takes four
//! steps:
//! 1. The *first leader* replicates an entry to a minority, the *holders*, and is cut off.
//! 2. The *second leader* is elected in the next term by nodes without the entry. It appends an entry of its own, and
//!    is cut off before it can replicate it.
//! 3. The first leader is elected again, by the holders and the *adopters*, which now get the entry too. So a majority
//!    has it. The holders must not get any entry of the new term, or they would not vote for the second leader again.
//! 4. The second leader is elected by the holders and the *others*, because its last entry is of a later term than
//!    theirs. It overwrites the entry on all of them.
//!
//! In each step only one node can be elected: the center of a star, which is the only one that reaches a majority. Some
//! links must be cut between an election and the first entry of the new leader. These faults wait for the election, and
//! delays give them enough time. Each step lasts as long as the slowest election with timeouts of 300 to 600 ms.

use ordalia_node::NodeId;

use crate::PartitionShape;
use crate::links::{both_ways, one_way};
use crate::script::Script;

/// Time until the first leader is elected: a leader without a majority steps down after the maximum timeout, and then
/// another timeout passes.
const FIRST_ELECTION_MS: u64 = 1500;
/// How much longer the second leader receives messages of the first leader than its voters. They only vote for a node
/// whose log is at least as complete as their own.
const HEAD_START_MS: u64 = 80;
/// Time until the second leader is elected: its head start, the maximum timeout, and two slow replies.
const SECOND_ELECTION_MS: u64 = 1030;
/// Time until the first leader is elected again and has the replies of the adopters: as before, with four messages to
/// the holders.
const REELECTION_MS: u64 = 1450;
/// Time until the second leader is elected again, and clients observe the overwritten log.
const OVERWRITE_MS: u64 = 1050;

/// The roles of the nodes.
struct NodeRoles {
    first_leader: NodeId,
    holders: Vec<NodeId>,
    adopters: Vec<NodeId>,
    others: Vec<NodeId>,
    second_leader: NodeId,
}

impl NodeRoles {
    /// Assigns the roles to the nodes in this order. `None` if the cluster has fewer than five nodes, or six: then
    /// the second leader cannot get a majority again.
    fn new(order: &[NodeId]) -> Option<Self> {
        let count = order.len();
        let quorum = order.len() / 2 + 1;
        let holders = (count - quorum).checked_sub(1).filter(|holders| *holders > 0)?;
        let adopters = quorum - 1 - holders;
        let (&first_leader, rest) = order.split_first()?;
        let (&second_leader, rest) = rest.split_last()?;
        let (holders, rest) = rest.split_at(holders);
        let (adopters, others) = rest.split_at(adopters);
        let holders = holders.to_vec();
        let adopters = adopters.to_vec();
        let others = others.to_vec();
        let can_win_again = holders.len() + others.len() + 1 >= quorum;
        can_win_again.then_some(Self { first_leader, holders, adopters, others, second_leader })
    }
}

fn join(groups: &[&[NodeId]]) -> Vec<NodeId> {
    groups.concat()
}

impl Script<'_> {
    /// Adds one round of Figure 8. Returns the time of the next round.
    pub(crate) fn figure_8(&mut self, at_ms: u64) -> u64 {
        match NodeRoles::new(&self.rng.shuffled(self.nodes)) {
            Some(roles) => self.exact_figure_8(at_ms, &roles),
            None => self.random_figure_8(at_ms),
        }
    }

    fn exact_figure_8(&mut self, at_ms: u64, roles: &NodeRoles) -> u64 {
        let NodeRoles { first_leader, holders, adopters, others, second_leader } = roles;
        let first_leader = &[*first_leader];
        let second_leader = &[*second_leader];
        let second_ms = at_ms + FIRST_ELECTION_MS;
        let third_ms = second_ms + SECOND_ELECTION_MS;
        let overwrite_ms = third_ms + REELECTION_MS;
        let end_ms = overwrite_ms + OVERWRITE_MS;
        if end_ms > self.duration_ms {
            // An incomplete round has no effect.
            return end_ms;
        }
        self.star(at_ms, second_ms, &join(&[holders, adopters, others, second_leader]));

        let electors = join(&[adopters, others]);
        self.split(second_ms, third_ms, &join(&[first_leader, holders]), &electors);
        self.split(second_ms + HEAD_START_MS, third_ms, &join(&[first_leader, holders]), second_leader);
        self.star(second_ms, third_ms, &electors);
        let delay_ms = self.rng.between(100, 120);
        self.slow(second_ms, third_ms, delay_ms, one_way(second_leader, adopters));
        // The adopters have voted, and the first entry of the second leader is in transit to them.
        self.cut_after_election(second_ms, end_ms, 0, one_way(second_leader, adopters));

        self.split(
            third_ms,
            overwrite_ms,
            &join(&[others, second_leader]),
            &join(&[first_leader, holders, adopters]),
        );
        self.star(third_ms, overwrite_ms, &join(&[holders, adopters]));
        self.slow(third_ms, overwrite_ms, delay_ms, both_ways(first_leader, holders));
        // The first leader needs one delay to find where the logs of the holders match. After three delays they would
        // have the entries that it sends next.
        self.cut_after_election(third_ms, end_ms, delay_ms * 3 / 2, one_way(first_leader, holders));

        self.split(
            overwrite_ms,
            end_ms,
            &join(&[first_leader, adopters]),
            &join(&[holders, others, second_leader]),
        );
        self.star(overwrite_ms, end_ms, &join(&[holders, others]));
        end_ms + self.rng.between(450, 600)
    }

    /// Adds random faults that may cause Figure 8 of the Raft paper (§5.4.2).
    ///
    /// Because of random delays, a leader's last entries are only on a minority when it fails. The next leader fails
    /// soon after, when the first has restarted and may win with its old entries. It replicates them, and fails in
    /// turn. An entry of an older term that was wrongly counted as committed is then overwritten. Enough nodes stay
    /// up for an election. Returns the time of the next round.
    fn random_figure_8(&mut self, at_ms: u64) -> u64 {
        let for_ms = self.rng.between(3800, 4400);
        let delay_ms = self.rng.between(15, 40);
        let jitter_ms = self.rng.between(40, 120);
        self.delay(at_ms, for_ms, delay_ms, jitter_ms);
        let (gap_ms, down_ms) = if self.nodes.len() >= 5 { (350, 690) } else { (350, 340) };
        let end_ms = at_ms + for_ms;
        let mut failure_ms = at_ms + self.rng.between(200, 400);
        while failure_ms + gap_ms <= end_ms {
            let down_ms = self.rng.between(down_ms / 2, down_ms);
            match self.rng.one_in(4) {
                true => self.cut(failure_ms, down_ms, PartitionShape::Leader),
                false => self.kill_leader(failure_ms, down_ms),
            }
            failure_ms += self.rng.between(gap_ms, gap_ms * 2);
        }
        end_ms + self.rng.between(600, 900)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Fault, FaultKind, Link, Partition, Profile, Schedule, Subject, TimedFault, generate_for};

    fn figure_8(nodes: u16) -> Schedule {
        generate_for(5, &Subject::electing(nodes), 30_000, &Profile::parse("figure-8").unwrap())
    }

    /// The links that are cut at a time. With `elected`, also those that wait for an election.
    fn cut_at(schedule: &Schedule, at_ms: u64, elected: bool) -> Vec<Link> {
        let in_force = |timed: &&TimedFault| timed.at_ms <= at_ms && at_ms < timed.end_ms();
        let faults =
            schedule.faults.iter().filter(in_force).filter(|timed| elected || timed.trigger.is_none());
        let cut = faults.filter_map(|timed| match &timed.fault {
            Fault::Partition(Partition { links, .. }) => Some(links.clone()),
            _ => None,
        });
        cut.flatten().collect()
    }

    /// The nodes that reach a majority, including themselves.
    fn electable(schedule: &Schedule, at_ms: u64) -> Vec<NodeId> {
        let cut = cut_at(schedule, at_ms, false);
        let nodes = NodeId::all(schedule.nodes);
        let is_open = |a: NodeId, b: NodeId| {
            !cut.contains(&Link { from: a, to: b }) && !cut.contains(&Link { from: b, to: a })
        };
        let sees = |a: NodeId| nodes.iter().filter(|b| is_open(a, **b)).count();
        nodes.iter().copied().filter(|node| sees(*node) > nodes.len() / 2).collect()
    }

    #[test]
    fn in_each_step_only_the_intended_node_can_be_elected() {
        for nodes in [5, 7, 8, 9] {
            let schedule = figure_8(nodes);
            let at_ms = schedule.faults[0].end_ms() - FIRST_ELECTION_MS;
            let steps = [0, FIRST_ELECTION_MS, SECOND_ELECTION_MS, REELECTION_MS];
            let mut middle_ms = at_ms + 500;
            let elected = steps.map(|step_ms| {
                middle_ms += step_ms;
                electable(&schedule, middle_ms)
            });
            let [first_leader, second_leader, again, last] = elected;
            assert_eq!(
                (first_leader.len(), second_leader.len()),
                (1, 1),
                "{nodes} nodes: {first_leader:?} {second_leader:?}"
            );
            assert_eq!((&again, &last), (&first_leader, &second_leader), "{nodes} nodes");
            assert_ne!(first_leader, second_leader);
        }
    }

    #[test]
    fn a_round_waits_for_two_elections_and_ends_with_the_load() {
        let schedule = figure_8(5);
        let waiting: Vec<&TimedFault> = schedule.faults.iter().filter(|f| f.trigger.is_some()).collect();
        assert!(waiting.len() >= 10, "{}", waiting.len());
        let delays = schedule.faults.iter().filter(|timed| timed.fault.kind() == FaultKind::Delay).count();
        assert_eq!(waiting.len(), delays);
        assert!(schedule.end_ms() <= 30_000);
    }

    #[test]
    fn small_clusters_get_random_faults_and_keep_a_quorum() {
        for (nodes, most) in [(3, 1), (4, 1), (6, 2)] {
            let faults = figure_8(nodes).faults;
            let failures: Vec<&TimedFault> =
                faults.iter().filter(|timed| timed.fault.kind() != FaultKind::Delay).collect();
            assert!(failures.len() >= 25, "{}", failures.len());
            for failure in &failures {
                let down = failures.iter().filter(|f| f.at_ms <= failure.at_ms && failure.at_ms < f.end_ms());
                assert!(down.count() <= most);
            }
        }
    }
}
