//! A deposed leader is re-elected, and must not rely on state from its earlier term.
//!
//! Some implementations keep that term's match indexes, or accept its late responses. Exposing this takes
//! four steps:
//! 1. The *leader* is elected.
//! 2. It replicates entries to a minority, the *holders*. Meanwhile, the *voters* elect a *rival*, which
//!    overwrites those entries in the leader's log and is then isolated.
//! 3. The voters re-elect the leader, and the holders' responses from its earlier term are redelivered. Some voters are
//!    immediately cut off, so the leader can commit new entries only by wrongly counting the holders.
//! 4. The nodes that lack the new entries elect another leader, so clients observe that those entries are lost.
//!
//! As in [Figure 8](super::figure_8), each step cuts links so that only the intended node can be elected.

use rand::RngExt;

use super::{MoveBuilder, Span};
use crate::{HealTrigger, Replay, TimedFault, both_ways, one_way};

impl MoveBuilder<'_> {
    pub(super) fn comeback(&mut self, span: Span) {
        let order = self.voters_from_leader();
        // Fall back to Figure 8 if the cluster is too small for the leader and a holder to be a minority.
        if order.len() < 5 {
            return self.figure_8(span);
        }
        let (minority, majority) = order.split_at(order.len() - (order.len() / 2 + 1));
        let (leader, holders) = minority.split_at(1);
        let (rival, voters) = majority.split_at(1);
        let (loyal, lost) = voters.split_at(voters.len() - holders.len());
        let deposed_ms = span.start_ms;
        let back_ms = deposed_ms + 3 * self.cluster.election_ms;
        let divided_ms = back_ms + 3 * self.cluster.election_ms;
        let end_ms = span.end_ms();

        // The rival can send to the leader, but receives nothing from it.
        let cut = [both_ways(minority, voters), both_ways(holders, rival), one_way(leader, rival)];
        self.reset(deposed_ms..back_ms, cut.concat());
        self.star(deposed_ms..divided_ms, voters);
        let reign_ms = self.rng.random_range(0..=self.cluster.percent(10));
        self.reset_after_election(
            deposed_ms..divided_ms,
            reign_ms,
            both_ways(rival, &[leader, voters].concat()),
        );
        let replay = Replay { links: one_way(holders, leader), probability: 1.0 };
        let again = HealTrigger::at(leader[0], TimedFault::NEW_LEADER);
        self.add(Span::between(deposed_ms, divided_ms).with(replay).until(again));

        // The holders can send to the leader, but receive nothing from it.
        self.reset(back_ms..end_ms, one_way(leader, holders));
        self.reset(back_ms..divided_ms, both_ways(holders, majority));
        let settled_ms = self.rng.random_range(0..=self.cluster.percent(3));
        self.reset_after_election(back_ms..end_ms, settled_ms, both_ways(leader, lost));

        self.reset(
            divided_ms..end_ms,
            both_ways(&[leader, loyal].concat(), &[holders, rival, lost].concat()),
        );
    }
}

#[cfg(test)]
mod tests {
    use crate::{ClusterUnderTest, FaultKind, FaultSelection, generate_for};

    #[test]
    fn old_responses_are_replayed_on_reelection_with_five_or_more_nodes() {
        for nodes in 3..=9 {
            let schedule = generate_for(
                1,
                &ClusterUnderTest::electing(nodes),
                30_000,
                &FaultSelection::parse("comeback").unwrap(),
            );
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
