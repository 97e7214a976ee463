//! Generates series of [rounds](crate::round).
//!
//! Each round connects a bare majority that overlaps as little as possible with the previous one. Everything that the
//! previous majority decided then depends on one node, the *pivot*. None of this is protocol-specific.

use std::ops::Range;

use ordalia_node::NodeId;

use super::timeline::{BurstSource, Gap};
use crate::generate::rng::Rng;
use crate::moves::{Cluster, without};
use crate::{
    AllowedFaults, ClusterUnderTest, CutMode, Delay, Fault, FaultKind, HealTrigger, Kill, Partition,
    PartitionShape, Pause, PowerLoss, RoundPart, SystemTiming, Targets, TimedFault, UnsyncedDataLoss,
    all_links, both_ways,
};

/// How long the load runs before the first series, in milliseconds. This fault-free period shows which nodes accept
/// writes, and are therefore expected to do so again after the faults.
const LEAD_MS: u64 = 600;
/// The minimum and maximum number of rounds in a series.
const ROUNDS: (u64, u64) = (5, 10);
/// How long a round waits for its trigger, as a percentage of the election timeout.
const MAX_WAIT_PERCENT: u64 = 500;
/// Extra time per round on a network that drops packets, in milliseconds. It allows for TCP's retransmission backoff.
const BACKOFF_MS: u64 = 1_000;
/// The expected duration of a round with and without an election, as a percentage of the election timeout.
const ELECTION_ROUND_PERCENT: u64 = 200;
const STABLE_ROUND_PERCENT: u64 = 40;
/// The range of latencies added to all links, in milliseconds. The latency keeps the message that ends a round in
/// flight when the links are cut.
const LATENCY_MS: (u64, u64) = (3, 20);
/// The number of extra operations sent to a leader that is in the majority.
const LEADER_REQUESTS: u64 = 3;
/// The possible numbers of extra operations sent to a leader in the minority. 24 is more than many systems replicate in
/// one batch.
const BACKLOGS: [u64; 3] = [3, 24, 24];

/// The probability of each feature of a round, in percent. They are resampled for every series, because one feature can
/// undo what another sets up (Groce et al., *Swarm Testing*, 2012).
struct Odds {
    /// The majority excludes the leader.
    depose: u64,
    /// An excluded leader receives extra requests, which lengthen its log.
    backlog: u64,
    /// The pivot restarts.
    crash: u64,
    /// The pivot's power loss tears a write.
    tear: u64,
    /// An excluded leader is paused.
    pause: u64,
    /// The pivot's messages are delayed.
    slow: u64,
    /// Connections across the cut are reset when it is healed.
    reset: u64,
    /// After a reset, the held messages arrive late instead of being lost.
    late: u64,
    /// The round's end is delayed just long enough to deliver the message that fired its trigger.
    last_output: u64,
    /// A round that needs an election ends as soon as the new leader is elected, instead of at a write.
    election: u64,
}

impl Odds {
    /// Each leader is cut off within its first round trips, and accumulates entries that it cannot commit (Figure 8 of
    /// the Raft paper). This needs several features in several consecutive rounds, which independent sampling rarely
    /// produces.
    const SHORT_TERMS: Self = Self {
        depose: 100,
        backlog: 100,
        crash: 0,
        tear: 0,
        pause: 0,
        slow: 0,
        reset: 50,
        late: 0,
        last_output: 0,
        election: 100,
    };

    /// Messages that are held when a connection is reset always arrive in a later round. Nodes never restart, because
    /// they would forget the requests that those messages refer to.
    const LATE_MESSAGES: Self = Self { depose: 50, backlog: 30, late: 100, election: 0, ..Self::SHORT_TERMS };

    fn sample(rng: &mut Rng) -> Self {
        match rng.index(6) {
            0 => Self::SHORT_TERMS,
            1 => Self::LATE_MESSAGES,
            _ => Self::independent(rng),
        }
    }

    fn independent(rng: &mut Rng) -> Self {
        Self {
            depose: rng.pick(&[50, 30, 95]),
            backlog: rng.pick(&[60, 10, 90]),
            crash: rng.pick(&[50, 0, 90]),
            tear: rng.pick(&[40, 0, 90]),
            pause: rng.pick(&[15, 0, 0, 80]),
            slow: rng.pick(&[20, 0, 60]),
            reset: rng.pick(&[50, 0, 90]),
            late: rng.pick(&[50, 0, 100]),
            last_output: rng.pick(&[30, 0, 60]),
            election: 33,
        }
    }
}

/// The state carried from one round to the next.
struct SeriesState {
    /// The previous round's majority.
    quorum: Vec<NodeId>,
    /// The probable leader. The nemesis swaps it with the actual one.
    leader: NodeId,
    at_ms: u64,
}

/// Generates the `rounds` preset. Each burst is one series.
pub(super) struct RoundBursts<'a> {
    cluster: Cluster,
    has_leader: bool,
    /// The system's failover time, or 0 if unknown.
    failover_ms: u64,
    timing: Option<&'a SystemTiming>,
    duration_ms: u64,
    rng: Rng,
}

impl<'a> RoundBursts<'a> {
    /// The rounds use only the fault kinds that `allowed` claims. A series waits for recovery only if `timing` is set
    /// and `may_wait` is true.
    pub fn new(
        cluster: &ClusterUnderTest,
        allowed: AllowedFaults,
        timing: Option<&'a SystemTiming>,
        may_wait: bool,
        duration_ms: u64,
        rng: Rng,
    ) -> Self {
        let move_cluster = Cluster::new(cluster, allowed).with_timing(timing);
        let failover_ms = timing.and_then(|timing| timing.failover_ms).unwrap_or(0);
        let timing = if may_wait { timing } else { None };
        Self {
            cluster: move_cluster,
            has_leader: cluster.has_leader(),
            failover_ms,
            timing,
            duration_ms,
            rng,
        }
    }

    fn latency_ms(&self) -> u64 {
        self.cluster.percent(2).clamp(LATENCY_MS.0, LATENCY_MS.1)
    }

    /// Samples the next round's faults, partition first, and advances `state`.
    fn round(&mut self, state: &mut SeriesState, odds: &Odds) -> Vec<TimedFault> {
        let deposes = self.rng.percent(odds.depose);
        let quorum = self.quorum(state, deposes);
        let needs_election = !quorum.contains(&state.leader);
        let companions = self.companions(&quorum, state.leader, odds);
        let limit_ms = self.limit_ms(&companions);

        let mut until = self.event(needs_election, odds);
        // If the old leader is paused, resume it just after its successor has acknowledged a write. Its state is then
        // stale, and a client's read is waiting for it.
        if companions.iter().any(|fault| fault.kind() == FaultKind::Pause) {
            until =
                HealTrigger { delay_ms: 2 * self.latency_ms(), ..HealTrigger::new(TimedFault::ACKNOWLEDGED) };
        }
        // An election's first disk write is a vote. A round that ends there cuts the vote off, so no leader is elected.
        let ends_at_vote = until == HealTrigger::new(TimedFault::DISK_WRITE);
        let has_elected = needs_election && !ends_at_vote;

        let mode = self.cut_mode(odds);
        let requests = self.requests(needs_election, odds);
        let mut faults =
            vec![TimedFault { requests, ..self.partition(state, &quorum, mode, limit_ms).until(until) }];
        for fault in companions {
            let for_ms = if fault.kind().crashes() { 1 } else { limit_ms };
            faults.push(TimedFault {
                round: Some(RoundPart::Same),
                ..TimedFault::new(state.at_ms, for_ms, fault)
            });
        }

        state.at_ms +=
            self.cluster.percent(if needs_election { ELECTION_ROUND_PERCENT } else { STABLE_ROUND_PERCENT });
        if has_elected {
            state.leader = self.rng.pick(&quorum);
        }
        state.quorum = quorum;
        faults
    }

    /// Samples two rounds that interrupt log repair. In the first, the previously excluded nodes rejoin the leader
    /// until they start writing to disk. The second isolates the leader, so that its in-flight messages are lost. It
    /// lasts only 1 ms, because an election would restart the repair.
    fn interrupted_repair(&mut self, state: &mut SeriesState) -> Vec<TimedFault> {
        let quorum = self.quorum(state, false);
        let until =
            HealTrigger { count: self.rng.pick(&[1, 1, 2]), ..HealTrigger::new(TimedFault::DISK_WRITE) };
        let repair = self.partition(state, &quorum, CutMode::Discard, self.limit_ms(&[])).until(until);

        state.at_ms += self.cluster.percent(STABLE_ROUND_PERCENT);
        let followers = without(&self.cluster.voters, &[state.leader]);
        vec![repair, self.partition(state, &followers, CutMode::Discard, 1)]
    }

    /// Creates the partition that separates `quorum` from the other voters.
    fn partition(&self, state: &SeriesState, quorum: &[NodeId], mode: CutMode, for_ms: u64) -> TimedFault {
        let links = both_ways(quorum, &without(&self.cluster.voters, quorum));
        let partition = Partition { shape: PartitionShape::Majority, links, mode, hub: None };
        TimedFault {
            round: Some(RoundPart::Next),
            leader: self.has_leader.then_some(state.leader),
            ..TimedFault::new(state.at_ms, for_ms, partition)
        }
    }

    /// Returns the maximum duration of a round with these accompanying faults.
    fn limit_ms(&self, companions: &[Fault]) -> u64 {
        // A failover can take much longer than the declared election timeout, for example if a lease must expire first.
        let mut limit_ms = self.cluster.percent(MAX_WAIT_PERCENT).max(self.failover_ms.saturating_mul(2));
        if companions.iter().any(|fault| fault.kind().crashes()) {
            limit_ms += self.cluster.recovery_ms;
        }
        let allowed = &self.cluster.allowed;
        if allowed.capabilities.is_external && allowed.possible.contains(&FaultKind::Loss) {
            limit_ms += BACKOFF_MS;
        }
        limit_ms
    }

    /// Samples a bare majority. If possible, it shares only its first node, the pivot, with the previous majority.
    fn quorum(&mut self, state: &SeriesState, deposes: bool) -> Vec<NodeId> {
        let mut order = self.rng.shuffled(&self.cluster.voters);
        order.sort_by_key(|node| (*node == state.leader) == deposes);
        let position = order.iter().position(|node| state.quorum.contains(node));
        let pivot = order.remove(position.expect("a quorum consists of voters"));

        order.sort_by_key(|node| state.quorum.contains(node));
        order.truncate(self.cluster.voters.len() / 2);
        order.insert(0, pivot);
        assert_eq!(order.len(), self.cluster.voters.len() / 2 + 1, "a quorum is a bare majority");
        order
    }

    /// Samples the faults that accompany a partition.
    fn companions(&mut self, quorum: &[NodeId], leader: NodeId, odds: &Odds) -> Vec<Fault> {
        let pivot = quorum[0];
        let mut faults = Vec::new();
        // Rounds cannot guarantee a minimum time between crashes, so omit crashes if the target needs time for repair.
        let may_crash = self.cluster.allowed.crash_limit.is_none();
        // Restart the leader less often, because that costs an election.
        if may_crash && self.rng.percent(odds.crash) && (pivot != leader || self.rng.percent(30)) {
            // A write can be torn only if the pivot is writing, which requires the leader to be in the majority.
            let tears = quorum.contains(&leader) && self.rng.percent(odds.tear);
            faults.push(self.crash(pivot, tears));
        }
        if self.rng.percent(odds.pause) && !quorum.contains(&leader) {
            faults.push(Pause::new(Targets::Nodes(vec![leader])).into());
        }
        if self.rng.percent(odds.slow) {
            let mut links = all_links(&self.cluster.voters);
            links.retain(|link| link.from == pivot);
            let delay_ms = self.cluster.percent(self.rng.between(10, 40));
            faults.push(Delay { links, delay_ms, jitter_ms: 0 }.into());
        }
        faults.retain(|fault| self.cluster.allows(&TimedFault::new(0, 1, fault.clone())));
        faults
    }

    /// Returns a power loss if the target claims to tolerate one, and otherwise a kill.
    fn crash(&self, node: NodeId, tears: bool) -> Fault {
        let targets = Targets::Nodes(vec![node]);
        if !self.cluster.allowed.claimed.contains(&FaultKind::PowerLoss) {
            return Kill { targets }.into();
        }
        let loses = if tears { UnsyncedDataLoss::Torn } else { UnsyncedDataLoss::Everything };
        PowerLoss { targets, loses, directories: None }.into()
    }

    /// Samples the trigger that ends a round.
    fn event(&mut self, needs_election: bool, odds: &Odds) -> HealTrigger {
        let count = self.rng.pick(&[1, 1, 2, 3]);
        let latency_ms = self.latency_ms();
        // To deliver the last message, wait 1.5 times the latency: it has then arrived, but its response has not.
        let delay_ms = if self.rng.percent(odds.last_output) { latency_ms * 3 / 2 } else { 0 };
        if needs_election && self.has_leader && self.rng.percent(odds.election) {
            // Sometimes give the new leader a few round trips, so that it replicates part of its log.
            let delay_ms =
                if self.rng.one_in(2) { delay_ms } else { latency_ms * self.rng.between(3, 11) / 2 };
            return HealTrigger { delay_ms, ..HealTrigger::new(TimedFault::NEW_LEADER) };
        }

        let disk_write = HealTrigger { delay_ms, ..HealTrigger::new(TimedFault::DISK_WRITE) };
        let acknowledged = HealTrigger::new(TimedFault::ACKNOWLEDGED);
        // If there is an election, end at the first disk write more often, because that interrupts the voting.
        match self.rng.index(if needs_election { 4 } else { 3 }) {
            0 => HealTrigger { count, ..disk_write },
            1 => acknowledged,
            2 => HealTrigger { count, ..acknowledged },
            _ => disk_write,
        }
    }

    /// Samples the number of extra operations to send to the leader when a round begins.
    fn requests(&mut self, needs_election: bool, odds: &Odds) -> u64 {
        if !needs_election {
            return LEADER_REQUESTS;
        }
        if self.rng.percent(odds.backlog) { self.rng.pick(&BACKLOGS) } else { 0 }
    }

    /// Samples what happens to a partition's held messages when it is healed.
    fn cut_mode(&mut self, odds: &Odds) -> CutMode {
        if !self.rng.percent(odds.reset) {
            return CutMode::Stall;
        }
        if self.rng.percent(odds.late) { CutMode::Abandon } else { CutMode::Discard }
    }
}

impl BurstSource for RoundBursts<'_> {
    fn window(&mut self) -> Range<u64> {
        LEAD_MS..self.duration_ms.saturating_sub(self.timing.map_or(0, |timing| timing.first_write_ms))
    }

    fn next_burst(&mut self, window: Range<u64>) -> Vec<TimedFault> {
        // With fewer than three voters, a majority excludes nobody.
        let voters = self.cluster.voters.clone();
        if voters.len() < 3 {
            return Vec::new();
        }

        let odds = Odds::sample(&mut self.rng);
        let mut state = SeriesState { leader: voters[0], quorum: voters, at_ms: window.start };
        let mut faults = Vec::new();
        for _ in 0..self.rng.between(ROUNDS.0, ROUNDS.1) {
            let round = self.round(&mut state, &odds);
            if round[0].end_ms() > window.end || !self.cluster.allows(&round[0]) {
                break;
            }
            faults.extend(round);
        }

        if !faults.is_empty() && self.rng.one_in(2) {
            let rounds = self.interrupted_repair(&mut state);
            if rounds.iter().all(|round| round.end_ms() <= window.end && self.cluster.allows(round)) {
                faults.extend(rounds);
            }
        }

        let Some(end_ms) = faults.iter().map(TimedFault::end_ms).max() else { return faults };
        let delay =
            Delay { links: all_links(&self.cluster.voters), delay_ms: self.latency_ms(), jitter_ms: 0 };
        let latency = TimedFault {
            round: Some(RoundPart::All),
            ..TimedFault::new(window.start, end_ms - window.start, delay)
        };
        if self.cluster.allows(&latency) {
            faults.insert(0, latency);
        }
        faults
    }

    fn gap_after(&mut self, _: u64) -> Gap {
        match self.timing {
            // Budget no time for the wait. The last round reserves its maximum duration but usually ends early, which
            // leaves roughly enough time to recover.
            Some(timing) => Gap {
                quiet_ms: self.cluster.percent(50),
                wait: Some(timing.recovery_wait()),
                expected_wait_ms: 0,
            },
            None => Gap { quiet_ms: self.cluster.percent(300), wait: None, expected_wait_ms: 0 },
        }
    }
}
