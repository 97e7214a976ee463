//! Reproduces Figure 8 of the Raft paper (§5.4.2).
//!
//! An entry from an older term is not committed just because a majority has it: a later leader may still overwrite it.
//! Showing this takes four steps:
//! 1. The *first leader* replicates an entry to a minority, the *holders*, and is cut off.
//! 2. Nodes without the entry elect the *second leader* in the next term. It appends an entry of its own, and is cut
//!    off before it can replicate it.
//! 3. The holders and the *adopters* re-elect the first leader. The adopters now receive the entry too, so a majority
//!    has it. The holders must not receive any entry from the new term, or they would not vote for the second leader.
//! 4. The holders and the remaining nodes, the *others*, re-elect the second leader, because its last entry has a later
//!    term than theirs. It overwrites the entry on all of them.
//!
//! In each step, only the hub of a star partition can reach a majority, so only it can be elected. Some links must be
//! cut between an election and the arrival of the new leader's first entry. Those cuts are triggered by the election,
//! and the links are delayed so that the cuts take effect in time.
//!
//! The constants are percentages of the minimum election timeout. They are not round numbers because they were chosen
//! in milliseconds, for the default timeout of 300 ms. Each step allows for the slowest election: a timeout of twice
//! the minimum (200%), plus up to 40% per delayed message. The rest is a safety margin.

use ordalia_node::NodeId;
use rand::RngExt;

use super::{MoveBuilder, Span};
use crate::{both_ways, one_way};

/// How much longer the second leader stays connected to the first leader than its voters do (80 ms by default). This
/// keeps its log at least as complete as theirs, without which they would not vote for it.
const HEAD_START: u64 = 27;
/// The time allowed for electing the second leader (1,030 ms by default): its head start (27), the maximum timeout
/// (200), two delayed messages (80), and a margin.
const SECOND_ELECTION: u64 = 343;
/// The time allowed for re-electing the first leader and replicating its entry to the adopters (1,450 ms by default):
/// the maximum timeout (200), four delayed messages to or from the holders (160), and a margin.
const REELECTION: u64 = 483;

/// The part that each node plays. See the module documentation.
struct NodeRoles {
    first_leader: NodeId,
    holders: Vec<NodeId>,
    adopters: Vec<NodeId>,
    others: Vec<NodeId>,
    second_leader: NodeId,
}

impl NodeRoles {
    /// Assigns roles to the nodes in this order. Returns `None` if there are fewer than five nodes, which leaves no
    /// holders, or exactly six, where the second leader could not regain a majority.
    fn new(order: &[NodeId]) -> Option<Self> {
        let count = order.len();
        let quorum = order.len() / 2 + 1;
        let holders = (count - quorum).checked_sub(1).filter(|holders| *holders > 0)?;
        let adopters = quorum - 1 - holders;
        let [first_leader, ref rest @ .., second_leader] = *order else {
            unreachable!("a cluster with holders has at least five nodes")
        };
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

impl MoveBuilder<'_> {
    pub(super) fn figure_8(&mut self, span: Span) {
        match NodeRoles::new(&self.voters_from_leader()) {
            Some(roles) => self.exact_figure_8(span, &roles),
            None => {
                // The exact scenario is impossible at this cluster size, so approximate it with short-lived leaders.
                self.latency(span);
                self.succession(span);
            }
        }
    }

    fn exact_figure_8(&mut self, span: Span, roles: &NodeRoles) {
        let NodeRoles { first_leader, holders, adopters, others, second_leader } = roles;
        let first_leader = &[*first_leader];
        let second_leader = &[*second_leader];
        // Steps 2, 3 and 4 start at these times. Step 1 is the normal replication that precedes the first cut.
        let second_ms = span.start_ms;
        let third_ms = second_ms + self.cluster.percent(SECOND_ELECTION);
        let overwrite_ms = third_ms + self.cluster.percent(REELECTION);
        let end_ms = span.end_ms();
        // The link delay (100 to 120 ms by default) leaves time to cut a link while a message is in flight. A round
        // trip takes at most 80% of the timeout, so an election can still complete.
        let delay_ms = self.cluster.percent(self.rng.random_range(33..=40));

        let minority = join(&[first_leader, holders]);
        let electors = join(&[adopters, others]);
        self.block(second_ms..third_ms, both_ways(&minority, &electors));
        self.block(
            second_ms + self.cluster.percent(HEAD_START)..third_ms,
            both_ways(&minority, second_leader),
        );
        self.star(second_ms..third_ms, &electors);
        self.delay(second_ms..third_ms, delay_ms, one_way(second_leader, adopters));
        // Cut these links as soon as the second leader is elected, while its first entry is still in flight.
        self.block_after_election(second_ms..end_ms, 0, one_way(second_leader, adopters));

        let majority = join(&[&minority, adopters]);
        self.block(third_ms..overwrite_ms, both_ways(&join(&[others, second_leader]), &majority));
        self.star(third_ms..overwrite_ms, &join(&[holders, adopters]));
        self.delay(third_ms..overwrite_ms, delay_ms, both_ways(first_leader, holders));
        // The first leader's first message, which finds where the holders' logs match its own, arrives after one delay.
        // Its next entries would be sent after two delays and arrive after three, so cut the links after 1.5.
        self.block_after_election(third_ms..end_ms, delay_ms * 3 / 2, one_way(first_leader, holders));

        let majority = join(&[holders, others, second_leader]);
        self.block(overwrite_ms..end_ms, both_ways(&join(&[first_leader, adopters]), &majority));
        self.star(overwrite_ms..end_ms, &join(&[holders, others]));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        ClusterUnderTest, Fault, FaultSelection, Link, Partition, Schedule, TimedFault, generate_for,
    };

    fn figure_8(nodes: u16) -> Schedule {
        generate_for(
            5,
            &ClusterUnderTest::electing(nodes),
            30_000,
            &FaultSelection::parse("figure-8").unwrap(),
        )
    }

    /// Returns the links that are cut at `at_ms`. Cuts that wait for an election are included only if `elected` is
    /// true.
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

    /// Returns the nodes that can reach a majority, counting themselves.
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
            let at_ms = schedule.faults[0].at_ms;
            // The first fault elects the first leader. With a 300 ms election timeout, one percent is 3 ms.
            let steps = [0, schedule.faults[0].for_ms, 3 * SECOND_ELECTION, 3 * REELECTION];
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
}
