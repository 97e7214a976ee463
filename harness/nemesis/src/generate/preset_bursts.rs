//! Generates the faults for a preset.
//!
//! Deep bugs need a second fault while the system is still reacting to the first, so a preset injects its
//! [moves](crate::moves) back to back, in short bursts. Each burst waits until the cluster has recovered from the
//! previous one and has acknowledged a write. A slow system therefore gets fewer faults per minute, and can still make
//! progress.

use std::ops::Range;

use ordalia_node::NodeId;

use super::timeline::{BurstSource, Gap};
use crate::generate::rng::Rng;
use crate::generate::shuffle_bag::ShuffleBag;
use crate::moves::{Cluster, Move, MoveBuilder, Span};
use crate::{AllowedFaults, ClusterUnderTest, FaultKind, SystemTiming, TimedFault};

/// How long the load runs before the first burst, in milliseconds.
const LEAD_MS: u64 = 300;
/// The maximum time that sessions get to recover after a burst, in milliseconds.
const MAX_SESSION_RECOVERY_MS: u64 = 3_000;
/// Consecutive moves overlap by this many milliseconds, so that no held message is delivered between them.
const OVERLAP_MS: u64 = 3;

/// The bursts and fault kinds that make up a preset.
#[derive(Debug)]
pub(crate) struct PresetDefinition {
    /// The bursts are sampled without replacement. The first one always opens the schedule, because it is certain to
    /// contain the fault kinds that the preset requires.
    pub bursts: &'static [BurstTemplate],
    /// The fault kinds that the preset requires.
    pub kinds: &'static [FaultKind],
    /// The fault kinds that the preset also uses if the target claims to tolerate them.
    pub optional_kinds: &'static [FaultKind],
}

/// Describes a burst as a sequence of steps with one move each. Times are percentages of the election timeout.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BurstTemplate {
    /// Each step picks one of these moves at random. If empty, the burst consists only of its background moves.
    moves: &'static [Move],
    steps: u64,
    /// The minimum and maximum duration of a step.
    length: (u64, u64),
    /// The time between two steps.
    gap: u64,
    /// The moves that last for the whole burst.
    background: &'static [Move],
    /// Whether the moves need to know the leader at the start of the burst.
    needs_leader: bool,
    /// Whether the moves target the node that is the leader at the start of the burst.
    is_at_leader: bool,
}

pub(crate) const fn burst(moves: &'static [Move], steps: u64, length: (u64, u64)) -> BurstTemplate {
    BurstTemplate { moves, steps, length, gap: 0, background: &[], needs_leader: false, is_at_leader: false }
}

impl BurstTemplate {
    pub const fn under(self, background: &'static [Move]) -> Self {
        Self { background, ..self }
    }

    pub const fn with_known_leader(self) -> Self {
        Self { needs_leader: true, ..self }
    }

    pub const fn at_leader(self) -> Self {
        Self { is_at_leader: true, ..self.with_known_leader() }
    }

    pub const fn with_gap(self, gap: u64) -> Self {
        Self { gap, ..self }
    }
}

/// Generates a preset's bursts.
pub(super) struct PresetBursts<'a> {
    bag: ShuffleBag<BurstTemplate>,
    cluster: Cluster,
    /// The assumed leader. The nemesis swaps it with the actual leader after each wait for recovery.
    leader: Option<NodeId>,
    timing: Option<&'a SystemTiming>,
    duration_ms: u64,
    rng: Rng,
}

impl<'a> PresetBursts<'a> {
    /// The bursts use only the fault kinds that `allowed` claims. They wait for recovery only if `timing` is set and
    /// `may_wait` is true.
    pub fn new(
        definition: &PresetDefinition,
        cluster: &ClusterUnderTest,
        allowed: AllowedFaults,
        timing: Option<&'a SystemTiming>,
        may_wait: bool,
        duration_ms: u64,
        mut rng: Rng,
    ) -> Self {
        let move_cluster = Cluster::new(cluster, allowed).with_timing(timing);
        let timing = timing.filter(|_| may_wait);
        let mut bursts = definition.bursts.to_vec();
        bursts.retain(|burst| burst.moves.iter().all(|chosen| chosen.suits(&move_cluster)));
        let leader =
            if timing.is_some() && cluster.has_leader() { move_cluster.assumed_leader() } else { None };
        Self {
            bag: ShuffleBag::starting_with_first(bursts, &mut rng),
            cluster: move_cluster,
            leader,
            timing,
            duration_ms,
            rng,
        }
    }
}

impl BurstSource for PresetBursts<'_> {
    fn window(&mut self) -> Range<u64> {
        LEAD_MS..self.duration_ms.saturating_sub(self.timing.map_or(0, |timing| timing.first_write_ms))
    }

    fn next_burst(&mut self, window: Range<u64>) -> Vec<TimedFault> {
        // Retry, because a burst may be impossible in this cluster or too long for the remaining time.
        for _ in 0..2 * self.bag.items().len() {
            let burst = self.bag.sample(&mut self.rng, |_| true).expect("the bag is not empty");
            let mut faults = burst.faults(
                &self.cluster,
                self.leader,
                Span::between(window.start, window.end),
                &mut self.rng,
            );
            if let Some(first) = faults.first_mut() {
                first.leader = self.leader.or(first.leader);
                return faults;
            }
        }
        Vec::new()
    }

    fn gap_after(&mut self, burst_ms: u64) -> Gap {
        let election_ms = self.cluster.election_ms;
        if let Some(timing) = self.timing {
            return Gap {
                quiet_ms: election_ms,
                wait: Some(timing.recovery_wait()),
                expected_wait_ms: timing.recovery_ms / 2,
            };
        }
        // Lengthen the gap if there are non-voting nodes. They usually hold sessions, which expire during a long burst
        // and are slow to recover.
        let sessions_ms =
            if self.cluster.non_voters().is_empty() { 0 } else { MAX_SESSION_RECOVERY_MS.min(burst_ms / 2) };
        Gap { quiet_ms: sessions_ms.max(3 * election_ms), wait: None, expected_wait_ms: 0 }
    }
}

impl BurstTemplate {
    /// Generates the faults for as many steps as fit into `window`, in chronological order.
    fn faults(
        &self,
        move_cluster: &Cluster,
        leader: Option<NodeId>,
        mut window: Span,
        rng: &mut Rng,
    ) -> Vec<TimedFault> {
        let mut builder = MoveBuilder::new(rng.between(0, u64::MAX), move_cluster, leader);
        if self.needs_leader && leader.is_none() {
            window = Span::between(builder.install_leader(window.start_ms), window.end_ms());
        }
        if self.is_at_leader
            && let Some(leader) = builder.leader
        {
            builder.fix_actor(leader);
        }

        // Start the background moves first, so that messages are already in flight at the first step.
        let mut start_ms =
            window.start_ms + if self.background.is_empty() { 0 } else { move_cluster.percent(50) };
        let mut end_ms = None;
        for _ in 0..self.steps {
            let length_ms = move_cluster.percent(rng.between(self.length.0, self.length.1));
            let span = Span { start_ms, length_ms: length_ms + OVERLAP_MS };
            if span.end_ms() > window.end_ms() {
                break;
            }
            if let Some(chosen) = self.moves.get(rng.index(self.moves.len())) {
                builder.make(*chosen, span);
            }
            builder.end_step(length_ms);
            end_ms = Some(span.end_ms());
            start_ms += length_ms + move_cluster.percent(self.gap);
        }
        let Some(end_ms) = end_ms else { return Vec::new() };
        for chosen in self.background {
            builder.make(*chosen, Span::between(window.start_ms, end_ms));
        }

        let mut faults = builder.into_faults();
        faults.retain(|timed| move_cluster.allows(timed) && timed.end_ms() <= window.end_ms());
        faults.sort_by_key(|timed| timed.at_ms);
        // For a leaderless target, the filter above removes the faults that need a leader. Discard the burst if only
        // delays remain.
        if faults.iter().all(|timed| timed.fault.kind() == FaultKind::Delay) {
            faults.clear();
        }
        faults
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::FaultEffect;

    use super::*;
    use crate::{FaultCapabilities, FaultSelection, GuaranteedFaults, Preset, RequestedFault, generate_for};

    /// Generates one minute of a preset for an external target that tolerates every kind except those in `on_request`.
    fn minute(name: &str, nodes: u16, on_request: &[FaultKind]) -> Vec<TimedFault> {
        let capabilities = FaultCapabilities {
            is_external: true,
            on_request: on_request.to_vec(),
            ..FaultCapabilities::default()
        };
        let selection =
            FaultSelection::parse_for(name, &AllowedFaults::everything().supporting(capabilities)).unwrap();
        generate_for(
            1,
            &ClusterUnderTest::electing(nodes),
            60_000,
            &FaultSelection { timing: Some(SystemTiming::default()), ..selection },
        )
        .faults
    }

    #[test]
    fn churn_has_more_than_one_fault_per_second() {
        assert!(minute("churn", 3, &[]).len() > 60);
    }

    #[test]
    fn churn_without_failover_uses_brief_partitions() {
        let timing = Some(SystemTiming { failover_ms: None, ..SystemTiming::default() });
        let selection = FaultSelection { timing, ..FaultSelection::parse("churn").unwrap() };
        let mut faults = generate_for(1, &ClusterUnderTest::new(3), 60_000, &selection).faults;
        faults.retain(|timed| timed.fault.kind() == FaultKind::Partition);
        assert!(faults.len() > 40, "{}", faults.len());
        for pair in faults.windows(2) {
            assert!(pair[0].for_ms < 1_000 && pair[0].end_ms() < pair[1].at_ms, "{pair:?}");
        }
    }

    #[test]
    fn churn_waits_for_recovery_every_forty_election_timeouts() {
        let faults = minute("churn", 3, &[]);
        let mut waited_ms = 0;
        for timed in &faults {
            if timed.wait.is_some() {
                waited_ms = timed.at_ms;
            }
            assert!(timed.end_ms() - waited_ms < 40 * 300, "{timed:?}");
        }
    }

    #[test]
    fn crashes_lose_data_only_if_the_target_claims_to_be_durable() {
        let loses_data = |timed: &TimedFault| timed.fault.effects().contains(&FaultEffect::LosesUnsyncedData);
        assert!(minute("crash-points", 3, &[]).iter().any(loses_data));
        assert!(!minute("crash-points", 3, &[FaultKind::PowerLoss]).iter().any(loses_data));
    }

    #[test]
    fn presets_without_link_faults_work_on_one_node() {
        assert!(minute("blackouts", 1, &[]).len() > 20);
        assert!(minute("crash-points", 1, &[]).len() > 10);
    }

    #[test]
    fn requested_preset_requires_its_main_kind() {
        let selection = FaultSelection {
            agenda: GuaranteedFaults::Required,
            ..FaultSelection::parse("crash-points").unwrap()
        };
        let request = generate_for(1, &ClusterUnderTest::electing(3), 10_000, &selection).request.unwrap();
        assert_eq!(request.faults, [RequestedFault::new(FaultKind::Crash)]);
    }

    #[test]
    fn every_preset_is_valid_in_every_cluster_size() {
        for preset in Preset::ALL {
            let selection = FaultSelection::parse(preset.name()).unwrap();
            for nodes in 1..=7 {
                for seed in 0..5 {
                    let schedule = generate_for(seed, &ClusterUnderTest::electing(nodes), 30_000, &selection);
                    assert_eq!(schedule.check(), Ok(()), "{preset}, {nodes} nodes, seed {seed}");
                    assert!(schedule.end_ms() <= 30_000);
                }
            }
        }
    }

    #[test]
    fn random_moves_use_only_the_faults_that_the_target_claims() {
        let faults = minute("mixed", 5, Preset::Mixed.definition().optional_kinds);
        assert!(faults.len() > 10);
        assert!(faults.iter().all(|timed| timed.fault.kind() == FaultKind::Partition));
    }

    #[test]
    fn trigger_wait_outlasts_node_recovery() {
        let timing = Some(SystemTiming { recovery_ms: 10_000, ..SystemTiming::default() });
        let selection = FaultSelection { timing, ..FaultSelection::parse("triggers").unwrap() };
        let faults = generate_for(1, &ClusterUnderTest::electing(3), 60_000, &selection).faults;
        assert!(
            faults[1].trigger.is_some() && faults[1].end_ms() > faults[0].end_ms() + 10_000,
            "{faults:?}"
        );
    }
}
