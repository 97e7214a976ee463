//! Random rounds, each with its own partition or failure of the leader.
//!
//! As in Twins (Bano et al., *Twins: BFT Systems Made Robust*, 2021), a scenario is a few rounds in a row, and a round lasts about
//! as long as an election. So a leader is replaced before it has repaired what the previous one left. A calm follows each
//! scenario, in which clients see the result. Each test uses only some of the moves, because one can undo what another prepares.

use crate::links::{all_links, both_ways, one_way};
use crate::presets::ELECTION_MS;
use crate::rng::Rng;
use crate::script::Script;
use crate::{CutMode, Delay, Fault, Kill, Link, Partition, PartitionShape, Pause, Role, Targets, TimedFault};

/// The most rounds of a scenario.
const MAX_ROUNDS: u64 = 5;
/// The ranges for the length of a round: often shorter than an election, about as long, or long enough for a new leader to commit.
const LENGTHS_MS: [(u64, u64); 3] = [(150, 750), (450, 1050), (750, 1500)];
const CALM_MS: (u64, u64) = (600, 1500);
/// A frozen leader must sleep through an election and some writes.
const FREEZE_MS: (u64, u64) = (900, 1700);
/// A leader survives the first two lags, and is replaced during the last.
const LAGS_MS: [u64; 3] = [ELECTION_MS / 6, ELECTION_MS / 2, 2 * ELECTION_MS];
/// Rounds overlap, so that no held message is delivered between two of them.
const OVERLAP_MS: u64 = 5;

/// What happens in a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Move {
    /// The largest minority is cut off.
    Split,
    /// The same, and only one node of the majority reaches all of it.
    Star,
    /// Each link is cut in one of three rounds.
    Links,
    /// One node loses some of its peers.
    Peers,
    /// One node only sends, or only receives.
    OneWay,
    /// One node hears late, or is heard late. So it acts on what the others have left behind.
    Lag,
    CutLeader,
    KillLeader,
    /// The leader is paused. When it resumes, it finds the requests of clients before the messages of its peers.
    FreezeLeader,
}

const MOVES: [Move; 9] = [
    Move::Split,
    Move::Star,
    Move::Links,
    Move::Peers,
    Move::OneWay,
    Move::Lag,
    Move::CutLeader,
    Move::KillLeader,
    Move::FreezeLeader,
];

/// What all scenarios of a test have in common.
struct Style {
    /// At least one.
    moves: Vec<Move>,
    length_ms: (u64, u64),
    /// How many of two cuts reset their connections. The others deliver their messages when they end.
    resets: u64,
    /// The longest delay of messages, or 0. Delays leave entries on some nodes only, and let two nodes campaign at once.
    delay_ms: u64,
    /// Whether new leaders are cut off or killed within their first few messages.
    deposes: bool,
    /// The mean time between quick restarts of single nodes, if there are any.
    restart_every_ms: Option<u64>,
}

impl Style {
    fn sample(rng: &mut Rng) -> Self {
        let mut moves = rng.shuffled(&MOVES);
        moves.truncate(rng.between(1, 5) as usize);
        let delays_ms = [0, 0, 0, 5, 10, 20, 40, 60];
        let restarts_ms = [60, 150, 300, 600];
        let length_ms = LENGTHS_MS[rng.index(LENGTHS_MS.len())];
        let resets = rng.between(0, 2);
        let delay_ms = delays_ms[rng.index(delays_ms.len())];
        let deposes = rng.between(1, 5) <= 2;
        // The interval is sampled even if it is not used. Skipping it would change the schedule of each seed.
        let restart_ms = restarts_ms[rng.index(restarts_ms.len())];
        let restart_every_ms = if rng.one_in(3) { Some(restart_ms) } else { None };
        Self { moves, length_ms, resets, delay_ms, deposes, restart_every_ms }
    }
}

impl Script<'_> {
    /// Adds scenarios until the end of the load, and returns that time.
    pub(crate) fn rounds(&mut self, mut at_ms: u64) -> u64 {
        let style = Style::sample(self.rng);
        while at_ms.saturating_add(4 * ELECTION_MS) < self.duration_ms {
            at_ms = self.scenario(at_ms, &style) + self.rng.between(CALM_MS.0, CALM_MS.1);
        }
        self.duration_ms
    }

    /// Adds a few rounds, and returns their end.
    fn scenario(&mut self, from_ms: u64, style: &Style) -> u64 {
        let mut at_ms = from_ms;
        for _ in 0..self.rng.between(1, MAX_ROUNDS) {
            let for_ms = self.round(at_ms, style);
            if style.deposes && self.rng.one_in(2) {
                self.depose(at_ms, for_ms, style);
            }
            at_ms += for_ms;
        }
        if style.delay_ms > 0 {
            let early_ms = from_ms.saturating_sub(ELECTION_MS / 2);
            let min_ms = self.rng.between(1, style.delay_ms / 2);
            self.delay(early_ms, at_ms - early_ms, min_ms, style.delay_ms);
        }
        if let Some(every_ms) = style.restart_every_ms {
            self.restarts(from_ms, at_ms, every_ms);
        }
        at_ms
    }

    /// Adds one move, and returns its length.
    fn round(&mut self, at_ms: u64, style: &Style) -> u64 {
        let order = self.rng.shuffled(self.nodes);
        let for_ms = self.rng.between(style.length_ms.0, style.length_ms.1);
        let (majority, minority) = order.split_at(order.len() / 2 + 1);
        let (single, others) = order.split_at(1);
        let (shape, links) = match style.moves[self.rng.index(style.moves.len())] {
            Move::Split => (PartitionShape::Minority, both_ways(majority, minority)),
            Move::Star => {
                self.star(at_ms + 20, at_ms + for_ms, &majority[1..]);
                (PartitionShape::Minority, both_ways(majority, minority))
            }
            Move::Links => (PartitionShape::OneWay, self.some_links()),
            Move::Peers => (PartitionShape::Bridge, both_ways(single, minority)),
            Move::OneWay if self.rng.one_in(2) => (PartitionShape::OneWay, one_way(single, others)),
            Move::OneWay => (PartitionShape::OneWay, one_way(others, single)),
            Move::Lag => {
                let links =
                    if self.rng.one_in(3) { one_way(single, others) } else { one_way(others, single) };
                let delay_ms = LAGS_MS[self.rng.index(LAGS_MS.len())];
                self.add(at_ms, for_ms, Delay { links, delay_ms, jitter_ms: 0 });
                return for_ms;
            }
            Move::CutLeader => (PartitionShape::Leader, Vec::new()),
            Move::KillLeader => {
                let down_ms = if self.rng.one_in(2) { for_ms } else { self.rng.between(5, ELECTION_MS) };
                self.kill_leader(at_ms, down_ms);
                return for_ms;
            }
            Move::FreezeLeader => return self.freeze_leader(at_ms),
        };
        let mode = self.mode(style);
        self.add(at_ms, for_ms + OVERLAP_MS, Partition { shape, links, mode, hub: None });
        for_ms
    }

    fn mode(&mut self, style: &Style) -> CutMode {
        if self.rng.between(1, 2) <= style.resets { CutMode::Reject } else { CutMode::Drop }
    }

    /// About a third of the links, and at least one.
    fn some_links(&mut self) -> Vec<Link> {
        let mut links = all_links(self.nodes);
        let certain = links[self.rng.index(links.len())];
        links.retain(|link| *link == certain || self.rng.between(1, 10) <= 3);
        links
    }

    /// The cut begins first, so that the leader waits for answers. It ends first, so that these are the last of its inputs.
    fn freeze_leader(&mut self, at_ms: u64) -> u64 {
        let for_ms = self.rng.between(FREEZE_MS.0, FREEZE_MS.1);
        let awake_ms = self.rng.between(0, ELECTION_MS / 3);
        self.add(at_ms, for_ms - 2, cut_leader(CutMode::Drop));
        self.add(at_ms + awake_ms, for_ms - awake_ms, Pause { targets: Targets::Role(Role::Leader) });
        for_ms
    }

    /// The next leader fails when its first entries may have reached some nodes.
    fn depose(&mut self, at_ms: u64, round_ms: u64, style: &Style) {
        let fault = match self.rng.one_in(2) {
            true => cut_leader(self.mode(style)),
            false => Kill { targets: Targets::Role(Role::Leader) }.into(),
        };
        let for_ms =
            (round_ms + self.rng.between(0, style.length_ms.1)).min(self.duration_ms.saturating_sub(at_ms));
        let delay_ms = self.rng.between(0, 3 * style.delay_ms + 5);
        if delay_ms < for_ms {
            self.faults.push(TimedFault::new(at_ms, for_ms, fault).on(TimedFault::NEW_LEADER, delay_ms));
        }
    }

    /// Nodes restart so quickly that they stay in their term, and answers to their earlier process still come.
    fn restarts(&mut self, from_ms: u64, to_ms: u64, every_ms: u64) {
        let mut at_ms = from_ms + self.rng.between(0, 2 * every_ms);
        while at_ms < to_ms {
            let node = self.nodes[self.rng.index(self.nodes.len())];
            let for_ms = self.rng.between(2, 20);
            self.add(at_ms, for_ms, Kill { targets: Targets::Nodes(vec![node]) });
            at_ms += for_ms + self.rng.between(1, 2 * every_ms);
        }
    }
}

fn cut_leader(mode: CutMode) -> Fault {
    Partition { shape: PartitionShape::Leader, links: Vec::new(), mode, hub: None }.into()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::{FaultKind, Preset, Profile, Schedule, Subject, generate_for};

    fn schedules(nodes: u16) -> impl Iterator<Item = Schedule> {
        let profile = Profile::parse("rounds").unwrap();
        (0..100).map(move |seed| generate_for(seed, &Subject::electing(nodes), 30_000, &profile))
    }

    fn kinds(schedule: &Schedule) -> BTreeSet<FaultKind> {
        schedule.faults.iter().map(|timed| timed.fault.kind()).collect()
    }

    #[test]
    fn schedules_are_valid_and_each_has_only_some_of_the_declared_kinds() {
        for nodes in 3..=7 {
            for schedule in schedules(nodes) {
                assert_eq!(schedule.check(), Ok(()));
                assert!(schedule.faults.len() >= 5 && schedule.end_ms() <= 30_000, "{schedule:?}");
            }
            let used = BTreeSet::from_iter(schedules(nodes).map(|schedule| kinds(&schedule)));
            assert!(used.len() > 5, "{used:?}");
            assert_eq!(
                BTreeSet::from_iter(used.into_iter().flatten()),
                Preset::Rounds.kinds().iter().copied().collect()
            );
        }
    }

    #[test]
    fn clients_get_calms() {
        let is_calm = |schedule: &Schedule, at_ms: &u64| {
            schedule
                .faults
                .iter()
                .all(|timed| timed.trigger.is_some() || !(timed.at_ms..timed.end_ms()).contains(at_ms))
        };
        for schedule in schedules(3) {
            let calm = (0..30_000).step_by(100).filter(|at_ms| is_calm(&schedule, at_ms)).count();
            assert!(calm >= 30, "{calm} of 300 in {schedule:?}");
        }
    }

    #[test]
    fn a_frozen_leader_gets_its_links_back_just_before_it_resumes() {
        let mut pauses = 0;
        for schedule in schedules(3) {
            let paused = schedule.faults.iter().filter(|timed| timed.fault.kind() == FaultKind::Pause);
            for pause in paused.filter(|pause| pause.end_ms() < 30_000) {
                let is_its_cut = |cut: &TimedFault| {
                    cut.fault == cut_leader(CutMode::Drop)
                        && cut.at_ms <= pause.at_ms
                        && cut.end_ms() + 2 == pause.end_ms()
                };
                assert!(schedule.faults.iter().any(is_its_cut), "{pause:?}");
                pauses += 1;
            }
        }
        assert!(pauses > 50, "{pauses}");
    }
}
