//! A deposed leader leads again, and must not count what it has learned in its earlier term.
//!
//! Implementations have kept the match indexes of that term, or accepted its late answers. That does harm only after four steps:
//! 1. The *leader* is elected.
//! 2. It replicates entries to a minority, the *holders*. Meanwhile the *rival* is elected by the *voters*, replaces these entries
//!    in the log of the leader, and is cut off.
//! 3. The leader is elected again by the voters. The answers of the holders from its earlier term arrive once more. Some voters are
//!    cut off at once, so it has a majority for its new entries only if it counts the holders.
//! 4. The nodes without these entries elect another leader, whose clients miss them.
//!
//! As in [Figure 8](crate::figure_8), only the center of a star can be elected in each step.

use crate::links::{both_ways, one_way};
use crate::script::Script;
use crate::{CutMode, Link, Partition, PartitionShape, Replay, TimedFault, Until};

/// A leader without a majority steps down after the maximum timeout, and then another timeout passes.
const FIRST_ELECTION_MS: u64 = 1500;
/// The time for each later election.
const ELECTION_MS: u64 = 900;
/// The time in which clients use both sides.
const DIVIDED_MS: u64 = 1000;

impl Script<'_> {
    /// Adds the four steps, and returns the time of the next ones. With fewer than five nodes, a leader and one holder are
    /// a majority or leave none, so this adds rounds of another kind.
    pub(crate) fn comeback(&mut self, at_ms: u64) -> u64 {
        let order = self.rng.shuffled(self.nodes);
        if order.len() < 5 {
            return self.figure_8(at_ms);
        }
        let (minority, majority) = order.split_at(order.len() - (order.len() / 2 + 1));
        let (leader, holders) = minority.split_at(1);
        let (rival, voters) = majority.split_at(1);
        let (loyal, lost) = voters.split_at(voters.len() - holders.len());
        let deposed_ms = at_ms + FIRST_ELECTION_MS;
        let back_ms = deposed_ms + ELECTION_MS;
        let divided_ms = back_ms + ELECTION_MS;
        let end_ms = divided_ms + DIVIDED_MS;
        if end_ms > self.duration_ms {
            return end_ms;
        }
        self.star(at_ms, deposed_ms, &order[1..]);

        // The rival reaches the leader, but does not hear it.
        let cut = [both_ways(minority, voters), both_ways(holders, rival), one_way(leader, rival)];
        self.reset(deposed_ms, back_ms, cut.concat());
        self.star(deposed_ms, divided_ms, voters);
        let reign_ms = self.rng.between(0, 30);
        self.reset_after_election(
            deposed_ms,
            divided_ms,
            reign_ms,
            both_ways(rival, &[leader, voters].concat()),
        );
        let replay = Replay { links: one_way(holders, leader), probability: 1.0 };
        let again = Until::at(leader[0], TimedFault::NEW_LEADER);
        self.faults.push(TimedFault::new(deposed_ms, divided_ms - deposed_ms, replay).until(again));

        // The holders reach the leader, but do not hear it.
        self.reset(back_ms, end_ms, one_way(leader, holders));
        self.reset(back_ms, divided_ms, both_ways(holders, majority));
        let settled_ms = self.rng.between(0, 10);
        self.reset_after_election(back_ms, end_ms, settled_ms, both_ways(leader, lost));

        let cut = both_ways(&[leader, loyal].concat(), &[holders, rival, lost].concat());
        self.reset(divided_ms, end_ms, cut);
        end_ms + self.rng.between(450, 600)
    }

    fn reset(&mut self, from_ms: u64, to_ms: u64, links: Vec<Link>) {
        self.add(from_ms, to_ms - from_ms, reset(links));
    }

    fn reset_after_election(&mut self, from_ms: u64, to_ms: u64, delay_ms: u64, links: Vec<Link>) {
        self.faults.push(
            TimedFault::new(from_ms, to_ms - from_ms, reset(links)).on(TimedFault::NEW_LEADER, delay_ms),
        );
    }
}

/// A cut that loses its messages. If it held them, they would repair the logs in the next step.
fn reset(links: Vec<Link>) -> Partition {
    let is_two_way = links.iter().all(|link| links.contains(&Link { from: link.to, to: link.from }));
    let shape = if is_two_way { PartitionShape::Minority } else { PartitionShape::OneWay };
    Partition { shape, links, mode: CutMode::Reject, hub: None }
}

#[cfg(test)]
mod tests {
    use crate::{FaultKind, Profile, Subject, generate_for};

    #[test]
    fn from_five_nodes_on_old_answers_wait_for_the_second_election_of_their_receiver() {
        for nodes in 3..=9 {
            let schedule =
                generate_for(1, &Subject::electing(nodes), 30_000, &Profile::parse("comeback").unwrap());
            assert_eq!(schedule.check(), Ok(()));
            let replays = Vec::from_iter(
                schedule.faults.iter().filter(|timed| timed.fault.kind() == FaultKind::Replay),
            );
            assert_eq!(replays.len() >= 5, nodes >= 5);
            for replay in replays {
                let receiver = replay.until.as_ref().unwrap().node;
                assert!(replay.fault.links().iter().all(|link| Some(link.to) == receiver), "{replay:?}");
            }
        }
    }
}
