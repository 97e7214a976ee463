//! Smaller tests that may have the finding of a failing run.

use ordalia_history::verdict::Interval;
use ordalia_nemesis::{CrashPointHit, Fault, RoundPart, Schedule, TimedFault, WaitCondition};
use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

/// The load before the first fault, so that there is something to lose, in milliseconds.
const LEAD_MS: u64 = 1_500;
/// The longest time without a fault between two faults, in which a cluster elects a leader.
const GAP_MS: u64 = 3_000;
/// The load after the last fault, in which clients see its damage.
pub(super) const TAIL_MS: u64 = 2_000;
/// How long a crash waits for its operation. A new cluster needs some time until its first compaction.
const POINT_WAIT_MS: u64 = 6_000;
/// The number of crashes that are tried alone.
const AIMED_CRASHES: usize = 3;

/// A fault, with the number that it has in the run that is shrunk.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct NumberedFault {
    pub origin: u64,
    pub timed: TimedFault,
}

/// The settings in which a test differs from the run that is shrunk.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Candidate {
    /// In order of time.
    pub faults: Vec<NumberedFault>,
    /// See [`Schedule::leader`].
    pub leader: Option<NodeId>,
    pub time_limit_ms: u64,
    pub concurrency: usize,
    /// What a slow system needs in addition to the usual gaps: for its first write, and for a recovery. In milliseconds.
    pub first_write_ms: u64,
    pub recovery_ms: u64,
}

/// A run with the finding.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct FailingRun {
    /// The run directory, relative to the trials directory. `None` for the run being shrunk.
    pub run: Option<String>,
    /// Its test, with the nodes that the faults have really hit.
    pub test: Candidate,
    /// For each fault that began, its position in the test and the last known leader at that time.
    pub begun: Vec<(usize, Option<NodeId>)>,
    /// For each crash of an unmodified program, its position in the test and the point that it reached.
    #[serde(default)]
    pub points: Vec<(usize, CrashPointHit)>,
    /// If the test has rounds: the positions of the partitions of those that have most likely led to the finding.
    #[serde(default)]
    pub suspected_rounds: Vec<usize>,
    /// When the finding begins and when it is evident, if it has a time.
    pub finding: Option<Interval>,
}

impl Candidate {
    pub(super) fn schedule(&self, nodes: u16) -> Schedule {
        let faults = self.faults.iter().map(|fault| fault.timed.clone()).collect();
        // The length of rounds is not known in advance.
        let tail_ms = self.has_rounds().then_some(self.recovery_ms.saturating_add(TAIL_MS / 4));
        Schedule { leader: self.leader, tail_ms, ..Schedule::new(nodes, None, faults) }
    }

    /// Whether the test has rounds. They end at events, so their times are neither shortened nor stretched.
    pub(super) fn has_rounds(&self) -> bool {
        self.faults.iter().any(|fault| fault.timed.round == Some(RoundPart::Next))
    }

    /// Whether the cluster recovers between some of the faults. The first one may wait only for the first write.
    fn has_recoveries(&self) -> bool {
        self.faults.iter().skip(1).any(|fault| awaits_recovery(&fault.timed))
    }

    /// What is made smaller first, and what next.
    pub(super) fn size(&self) -> (usize, u64) {
        (self.faults.len(), self.time_limit_ms)
    }

    /// The same test without one fault.
    pub(super) fn without(&self, at: usize) -> Self {
        let mut control = self.clone();
        control.faults.remove(at);
        control
    }

    fn end_ms(&self) -> u64 {
        self.faults.iter().map(|fault| fault.timed.end_ms()).max().unwrap_or(0)
    }

    /// The test with all its times multiplied.
    pub(super) fn stretched(&self, factor: u64) -> Self {
        let mut test = Self { time_limit_ms: self.time_limit_ms.saturating_mul(factor), ..self.clone() };
        for NumberedFault { timed, .. } in &mut test.faults {
            timed.stretch(factor);
        }
        test
    }

    /// Tests with the same faults that are simpler in one way each.
    pub(super) fn simpler(&self, nodes: u16) -> Vec<(Simpler, Self)> {
        let mut compact = self.clone();
        compact.close_gaps();
        let ending = |test: &Self, tail_ms| Self {
            time_limit_ms: test.end_ms().max(LEAD_MS).saturating_add(tail_ms),
            ..test.clone()
        };
        let mut candidates = vec![
            (Simpler::Compact, ending(&compact, TAIL_MS)),
            (Simpler::Tail(TAIL_MS), ending(self, TAIL_MS)),
            (Simpler::Tail(TAIL_MS / 4), ending(self, TAIL_MS / 4)),
        ];
        // A little less time is not worth the runs.
        candidates.retain(|(_, test)| {
            !self.has_rounds() && test.time_limit_ms.saturating_add(1_000) <= self.time_limit_ms
        });
        let fewer = [1, 2]
            .map(|per_node| per_node * usize::from(nodes))
            .into_iter()
            .filter(|fewer| *fewer < self.concurrency);
        candidates.extend(
            fewer.map(|concurrency| (Simpler::Clients(concurrency), Self { concurrency, ..self.clone() })),
        );
        for (at, NumberedFault { timed, .. }) in self.faults.iter().enumerate() {
            let half = Some(TimedFault { for_ms: timed.for_ms / 2, ..timed.clone() });
            let half = half
                .filter(|half| half.for_ms >= 500 && half.trigger.is_none() && half.round.is_none())
                .map(|half| (Simpler::Shorter(at), half));
            for (way, timed) in
                timed.simpler().into_iter().take(1).map(|plainer| (Simpler::Plainer(at), plainer)).chain(half)
            {
                let mut test = self.clone();
                test.faults[at].timed = timed;
                candidates.push((way, test));
            }
        }
        candidates
    }

    /// Moves the faults forward, so that no time passes without one that the cluster does not need.
    fn close_gaps(&mut self) {
        let mut shift_ms = 0;
        let mut busy_until_ms = 0;
        let mut allowed_ms = LEAD_MS.saturating_add(self.first_write_ms);
        for NumberedFault { timed, .. } in &mut self.faults {
            shift_ms += timed.at_ms.saturating_sub(busy_until_ms).saturating_sub(allowed_ms);
            busy_until_ms = busy_until_ms.max(timed.end_ms());
            allowed_ms = GAP_MS.saturating_add(self.recovery_ms);
            timed.at_ms = timed.at_ms.saturating_sub(shift_ms);
        }
    }
}

/// A way in which a test becomes simpler and keeps its faults.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Simpler {
    /// The faults move forward.
    Compact,
    /// The load ends so many milliseconds after them.
    Tail(u64),
    Clients(usize),
    /// The fault at this position has no trigger, or fewer links.
    Plainer(usize),
    /// The fault at this position is half as long.
    Shorter(usize),
}

/// Whether the faults that are kept move forward.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Timing {
    Compact,
    /// For a finding that needs time, for example until a log is long enough for a snapshot.
    Original,
}

impl FailingRun {
    /// The positions of the faults that began before the finding was evident.
    fn earlier(&self) -> Vec<usize> {
        let end_ms = self.finding.map_or(u64::MAX, |finding| finding.end_ns / 1_000_000);
        let is_earlier =
            |at: &usize| self.test.faults.get(*at).is_some_and(|fault| fault.timed.at_ms <= end_ms);
        self.begun.iter().map(|(at, _)| *at).filter(is_earlier).collect()
    }

    /// The test with only the faults at these positions, which takes the node for the leader that led when the first began.
    fn only(&self, positions: &[usize], timing: Timing) -> Candidate {
        let kept = self.test.faults.iter().enumerate().filter(|(at, _)| positions.contains(at));
        let leader = self.begun.iter().find(|(at, _)| positions.contains(at)).and_then(|(_, leader)| *leader);
        let mut test =
            Candidate { faults: kept.map(|(_, fault)| fault.clone()).collect(), leader, ..self.test.clone() };
        let evident_ms = match timing {
            Timing::Compact => {
                test.close_gaps();
                LEAD_MS
            }
            Timing::Original => self.finding.map_or(u64::MAX, |finding| finding.end_ns / 1_000_000),
        };
        test.time_limit_ms = test.time_limit_ms.min(test.end_ms().max(evident_ms).saturating_add(TAIL_MS));
        test
    }

    /// The tests of those subsets that lack a fault.
    fn smaller(&self, subsets: impl IntoIterator<Item = Vec<usize>>, timing: Timing) -> Vec<Candidate> {
        let tests = subsets.into_iter().map(|subset| self.only(&subset, timing));
        tests.filter(|test| test.faults.len() < self.test.faults.len()).collect()
    }

    /// Short tests with the faults that are nearest to the finding. Each run takes seconds, so a good guess saves minutes.
    pub(super) fn guesses(&self) -> Vec<Candidate> {
        if self.test.has_rounds() {
            return self.round_guesses();
        }
        let mut suspects = self.earlier();
        // A lost write is near the start of its finding, and a stale read near the end.
        let moments = self.finding.map(|finding| [finding.start_ns, finding.end_ns].map(|ns| ns / 1_000_000));
        suspects.reverse();
        suspects.sort_by_key(|at| {
            let timed = &self.test.faults[*at].timed;
            let distance = |ms: u64| timed.at_ms.saturating_sub(ms).max(ms.saturating_sub(timed.end_ms()));
            moments.into_iter().flatten().map(distance).min()
        });
        let ranks: [&[usize]; 10] =
            [&[0], &[1], &[0, 1], &[], &[2], &[3], &[0, 2], &[1, 2], &[0, 1, 2], &[0, 1, 2, 3, 4]];
        let subset = |ranks: &[usize]| ranks.iter().filter_map(|rank| suspects.get(*rank).copied()).collect();
        let mut subsets: Vec<Vec<usize>> = ranks.map(subset).into();

        // The faults of an episode act together, so a part of one rarely fails. The finding may also need what came before.
        let episodes = self.episodes();
        if let Some(nearest) =
            episodes.iter().position(|episode| suspects.first().is_some_and(|at| episode.contains(at)))
        {
            let with_earlier = |count: usize| episodes[nearest.saturating_sub(count)..=nearest].concat();
            if episodes[nearest].len() > 2 || self.test.has_recoveries() {
                subsets.insert(0, with_earlier(0));
            }
            if self.test.has_recoveries() {
                subsets.extend([1, 3].map(with_earlier));
            }
        }
        let aimed = suspects.iter().filter_map(|at| self.aimed_crash(*at)).take(AIMED_CRASHES);
        aimed.chain(self.smaller(subsets, Timing::Compact)).collect()
    }

    /// A smaller test with only the crash at this position, aimed at the operation that it has hit. Which points are rare depends on
    /// the whole run, so the same count would hit another one.
    fn aimed_crash(&self, position: usize) -> Option<Candidate> {
        let (_, reached) = self.points.iter().find(|(at, _)| *at == position)?;
        let (point, after) = reached.aim()?;
        let mut test = self.only(&[position], Timing::Compact);
        let timed = &mut test.faults.first_mut()?.timed;
        let Fault::Crash(crash) = &mut timed.fault else { return None };
        crash.point = Some(point);
        crash.after = after;
        timed.for_ms = timed.for_ms.max(POINT_WAIT_MS);
        test.time_limit_ms = test.end_ms().saturating_add(TAIL_MS);
        (self.test.faults.len() > 1).then_some(test)
    }

    /// The positions of the faults of each episode. An episode begins with a wait for recovery or, in a test without such waits,
    /// after a time without any fault.
    fn episodes(&self) -> Vec<Vec<usize>> {
        let has_recoveries = self.test.has_recoveries();
        let mut episodes: Vec<Vec<usize>> = Vec::new();
        let mut end_ms = 0;
        for at in self.earlier() {
            let timed = &self.test.faults[at].timed;
            let is_first = if has_recoveries { awaits_recovery(timed) } else { timed.at_ms > end_ms };
            match episodes.last_mut() {
                Some(episode) if !is_first => episode.push(at),
                _ => episodes.push(vec![at]),
            }
            end_ms = end_ms.max(timed.end_ms());
        }
        episodes
    }

    /// The tests that lack a half of the faults, a quarter, and so on, as in delta debugging (Zeller and Hildebrandt 2002).
    pub(super) fn subsets(&self, timing: Timing) -> Vec<Candidate> {
        if self.test.has_rounds() {
            return self.round_subsets();
        }
        self.smaller(complements(&self.earlier()), timing)
    }
}

fn awaits_recovery(timed: &TimedFault) -> bool {
    matches!(timed.wait, Some(WaitCondition::Recovery { .. }))
}

/// The lists that lack a half of these items, a quarter, and so on, followed by the whole list.
pub(super) fn complements(items: &[usize]) -> Vec<Vec<usize>> {
    let sizes = std::iter::successors(Some(items.len().div_ceil(2).max(1)), |size| {
        (*size > 1).then(|| size.div_ceil(2))
    });
    let without = |chunk: &[usize]| items.iter().copied().filter(|item| !chunk.contains(item)).collect();
    sizes.flat_map(|size| items.chunks(size)).map(without).chain([items.to_vec()]).collect()
}
