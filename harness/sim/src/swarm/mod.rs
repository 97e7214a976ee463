//! Swarm testing: each seed generates a different test configuration.
//!
//! Varying only the seed is not enough: if every run contains every fault kind, the faults that mask a bug
//! are always present (Groce et al., *Swarm Testing*, 2012). Each seed therefore samples its own subset of
//! fault kinds, fault interval, cluster size, load, latencies, clock drift and target options. For targets
//! that elect a leader, most seeds sample these jointly from one of the [`profiles`].

mod profiles;
mod settings;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_nemesis::{
    AllowedFaults, ClusterUnderTest, FaultKind, FaultSelection, GuaranteedFaults, Preset, Schedule,
    TimedFault, generate_for,
};
use ordalia_node::{FaultModel, NodeGroup, OptionInfo, SystemAssumptions};
use ordalia_store::plan::{Concurrency, Engine, Rate, TestPlan, span};

use crate::rng::{Purpose, Rng};
use crate::{Environment, Latency, SimSettings};

/// The lower bound on the sampled mean interval between faults.
const SHORTEST_INTERVAL_MS: u64 = 500;

/// The number of clients of a large cluster, unless it is given.
const CLIENTS_IF_LARGE: usize = 20;

/// The smallest cluster that has a majority without two of its nodes.
const MIN_NODES_WITH_SPARE: u16 = 5;

/// The settings that are fixed for all of a target's tests, and the ranges from which each seed samples the
/// rest.
#[derive(Clone, Debug)]
pub struct Swarm {
    /// The fixed settings. Target options that are not set here may be randomized.
    pub plan: TestPlan,
    /// The fault kinds that the plan specifies. If `None`, each seed samples its own.
    pub selection: Option<FaultSelection>,
    /// The schedule that the plan specifies. If set, no faults are generated.
    pub schedule: Option<Schedule>,
    /// The cluster sizes to sample from, which must not be empty: [`Node::sizes`](ordalia_node::Node::sizes).
    pub sizes: Vec<u16>,
    /// The faults that may be sampled, namely those that the target tolerates.
    pub scope: AllowedFaults,
    /// The target's options. Any that the plan does not set may be randomized.
    pub options: &'static [OptionInfo],
    /// Divides a cluster of some size into groups: [`Node::groups`](ordalia_node::Node::groups).
    pub groups: fn(u16, &BTreeMap<String, String>) -> Vec<NodeGroup>,
    /// The assumptions of the target, and its triggers for faults.
    pub fault_model: fn(&BTreeMap<String, String>) -> FaultModel,
}

/// The settings sampled for a seed. The plan overrides them.
#[derive(Clone)]
struct SampledSettings {
    nodes: u16,
    clients_per_node: usize,
    rate: f64,
    client_timeout: Duration,
    keys: Option<u64>,
    writes_per_key: Option<u64>,
    kinds: BTreeSet<FaultKind>,
    preset: Option<Preset>,
    /// The time from one burst of operations to the next, in election timeouts, if the profile has bursts.
    burst_period: Option<u32>,
    interval_ms: u64,
    environment: Environment,
    /// Whether options may have their extremes.
    has_extremes: bool,
    rotate_leaders: bool,
    targeted_reads: bool,
}

impl Swarm {
    /// Generates the test for a seed. Fixed settings are preserved, and affect the others only if they rule
    /// out the seed's profile.
    pub fn test(&self, seed: u64) -> SimSettings {
        let plan = &self.plan;
        let independent = self.independent(seed);
        let draws = self.correlated(seed, &independent).unwrap_or(independent);
        let nodes =
            plan.nodes.or(self.schedule.as_ref().map(|schedule| schedule.nodes)).unwrap_or(draws.nodes);
        let clients = match nodes > TestPlan::MAX_PROCESSES {
            true => Concurrency::Total(CLIENTS_IF_LARGE),
            false => Concurrency::PerNode(draws.clients_per_node),
        };
        let (options, randomized_options) = self.target_options(seed, nodes, draws.has_extremes);
        let schedule = self.schedule.clone().unwrap_or_else(|| self.schedule(seed, nodes, &options, &draws));
        let bursts = self.bursts(seed, &draws, (self.fault_model)(&options).election_timeout);
        let mut plan = TestPlan {
            options,
            seeds: Default::default(),
            schedule_checksum: None,
            nodes: Some(nodes),
            // A total, so that shrinking can remove nodes and clients independently.
            concurrency: Some(Concurrency::Total(plan.concurrency.unwrap_or(clients).total(nodes))),
            rate: plan.rate.or(Some(Rate(Some(draws.rate)))),
            time_limit: Some(plan.time_limit()),
            client_timeout: plan.client_timeout.or(Some(draws.client_timeout)),
            liveness: Some(plan.liveness()),
            rotate_leaders: plan.rotate_leaders || draws.rotate_leaders,
            targeted_reads: plan.targeted_reads || draws.targeted_reads,
            ..plan.with_engine(Engine::Sim).without_conflicts_of("schedule")
        };
        settings::randomize_data(&mut plan, seed, &draws);
        SimSettings {
            seed,
            plan,
            schedule,
            environment: draws.environment,
            bursts,
            max_operations: None,
            randomized_options,
        }
    }

    /// Samples each setting independently.
    fn independent(&self, seed: u64) -> SampledSettings {
        let mut rng = Rng::new(seed, Purpose::Swarm);
        let nodes = *rng.pick(&self.sizes);
        let clients_per_node = rng.between(1, 4) as usize;
        let rate = rng.between(50, 450) as f64;
        let kinds = self.kinds(&mut rng);
        let interval_ms = rng.between(SHORTEST_INTERVAL_MS, 3_000);
        let client_timeout = Duration::from_millis(*rng.pick(&[300, 500, 1_000, 1_000, 2_000, 5_000]));
        let environment = environment(&mut rng);
        let (clients_per_node, client_timeout) =
            self.enough_responses(clients_per_node, client_timeout, &environment);
        SampledSettings {
            nodes,
            clients_per_node,
            rate,
            client_timeout,
            keys: None,
            writes_per_key: None,
            kinds,
            preset: None,
            burst_period: None,
            interval_ms,
            environment,
            has_extremes: false,
            rotate_leaders: false,
            targeted_reads: false,
        }
    }

    /// The faults of a seed, for a cluster of this size with these options.
    fn schedule(
        &self,
        seed: u64,
        nodes: u16,
        options: &BTreeMap<String, String>,
        draws: &SampledSettings,
    ) -> Schedule {
        let plan = &self.plan;
        let FaultModel { assumes, triggers, election_timeout, needs_all_disks, .. } =
            (self.fault_model)(options);
        let mut scope = self.scope_under(&assumes);
        // A fault names each of its links, and a large cluster has up to a million.
        scope.claimed.retain(|kind| !(nodes > TestPlan::MAX_PROCESSES && kind.is_of_links()));
        let kinds = draws.kinds.iter().copied().filter(|kind| scope.claimed.contains(kind));
        let presets = draws.preset.into_iter().filter(|preset| scope.claims(*preset)).collect();
        let swept =
            FaultSelection { presets, allowed_in_presets: Some(scope.clone()), ..FaultSelection::new(kinds) };
        let interval_ms = plan.fault_interval.map_or(draws.interval_ms, span::in_ms);
        let fixed_ms = plan.fault_duration.map(span::in_ms);
        let mut selection =
            FaultSelection { interval_ms, fixed_ms, ..self.selection.clone().unwrap_or(swept) };
        let cluster = ClusterUnderTest {
            groups: (self.groups)(nodes, options),
            within_first: true,
            triggers: triggers.iter().map(|trigger| trigger.name.to_owned()).collect(),
            election_timeout,
            byzantine_nodes: plan.byzantine_nodes.unwrap_or(scope.byzantine_nodes(nodes)),
            shows_disk_writes: true,
        };
        if self.selection.is_some() {
            selection.agenda = GuaranteedFaults::Required;
            selection.needs_failover = NodeGroup::has_spare_elector(&cluster.groups);
        }
        // This preset constantly takes nodes down. With one more down permanently, a small cluster would hardly
        // ever respond.
        let is_mixed = self.selection.is_none() && selection.presets.contains(&Preset::Mixed);
        let needs_all_nodes = is_mixed && nodes < MIN_NODES_WITH_SPARE;

        let mut drawn = self.sample_faults(seed, &cluster, selection, &scope);
        if needs_all_nodes {
            // A removed member may not return either, because its moves stop each leader before it can add the member.
            let first_change_ms = span::in_ms(plan.time_limit()) / 4;
            let is_early_change = |timed: &TimedFault| {
                timed.fault.kind() == FaultKind::Membership && timed.at_ms < first_change_ms
            };
            drawn.faults.retain(|timed| !is_early_change(timed));
        }
        if needs_all_nodes || (needs_all_disks && !plan.beyond_assumptions) {
            return drawn.without_lasting();
        }
        drawn
    }

    /// A handful of faults may all have no effect, for example on idle links, which makes the verdict
    /// unknown. If the seed chose the kinds and generated only a few such faults, they are resampled at a
    /// higher frequency, including one that always has an effect.
    fn sample_faults(
        &self,
        seed: u64,
        cluster: &ClusterUnderTest,
        mut selection: FaultSelection,
        allowed: &AllowedFaults,
    ) -> Schedule {
        const MANY: usize = 8;
        const SURE: [FaultKind; 3] = [FaultKind::Kill, FaultKind::Pause, FaultKind::Partition];
        let sample = |selection: &FaultSelection| {
            allowed.fit(generate_for(seed, cluster, span::in_ms(self.plan.time_limit()), selection))
        };
        let schedule = sample(&selection);
        let mut at_once = schedule.faults.iter().filter(|timed| timed.trigger.is_none());
        // A crash waits for effects of its node. So in a target whose nodes are mostly idle, even many crashes may all miss.
        let has_only_crashes = at_once.clone().all(|timed| timed.fault.kind() == FaultKind::Crash);
        let has_many = at_once.clone().count() >= MANY && !has_only_crashes;
        let is_enough = has_many || at_once.any(|timed| SURE.contains(&timed.fault.kind()));
        if is_enough || self.selection.is_some() {
            return schedule;
        }
        if let Some(sure) = SURE.into_iter().find(|kind| allowed.claimed.contains(kind)) {
            selection.kinds.entry(sure).or_default();
        }
        selection.interval_ms = self.plan.fault_interval.map_or(SHORTEST_INTERVAL_MS, span::in_ms);
        sample(&selection)
    }

    /// Adjusts the number of clients per node and their timeout, because a run with few responses proves
    /// nothing. Slow links require more clients and longer timeouts, and one lost request must not block a
    /// client for much of the load phase.
    fn enough_responses(
        &self,
        clients: usize,
        timeout: Duration,
        environment: &Environment,
    ) -> (usize, Duration) {
        const SECOND: Duration = Duration::from_secs(1);
        let timeout = timeout.min(SECOND.max(self.plan.time_limit() / 6));
        let is_slow = environment.link.min_ns >= 1_000_000;
        if is_slow { (clients.max(2), timeout.max(SECOND)) } else { (clients, timeout) }
    }

    /// Returns the faults that the target claims to tolerate under these assumptions. A randomized option may
    /// require more than the specified ones.
    fn scope_under(&self, assumes: &SystemAssumptions) -> AllowedFaults {
        let mut scope = self.scope.clone();
        scope.claimed.retain(|kind| self.plan.beyond_assumptions || kind.is_within(assumes));
        scope
    }

    /// Each kind of fault with a probability of 0.4, and at least one.
    fn kinds(&self, rng: &mut Rng) -> BTreeSet<FaultKind> {
        let candidates: Vec<FaultKind> =
            self.scope.claimed.iter().copied().filter(|kind| self.scope.sweeps(*kind)).collect();
        let mut drawn = BTreeSet::new();
        for &kind in &candidates {
            if rng.chance(0.4) {
                drawn.insert(kind);
            }
        }
        if drawn.is_empty() && !candidates.is_empty() {
            drawn.insert(*rng.pick(&candidates));
        }
        drawn
    }
}

/// Samples network latency (rack, building or continent), disk latency (fast or slow), and clock drift.
fn environment(rng: &mut Rng) -> Environment {
    let link =
        *rng.pick(&[Latency::micros(50, 150), Latency::micros(100, 1_000), Latency::micros(1_000, 20_000)]);
    let sync =
        *rng.pick(&[Latency::micros(20, 100), Latency::micros(200, 1_000), Latency::micros(2_000, 15_000)]);
    let tail = *rng.pick(&[0.0, 0.01, 0.05]);
    Environment {
        link: Latency { tail, tail_ns: 10_000_000, ..link },
        sync: Latency { tail, tail_ns: 20_000_000, ..sync },
        drift_ppm: *rng.pick(&[0, 50, 500]),
        ..Environment::default()
    }
}

#[cfg(test)]
mod tests {
    use ordalia_store::plan::Rate;

    use super::*;

    /// A swarm without given settings, for a target without options.
    pub(super) fn free() -> Swarm {
        Swarm {
            plan: TestPlan::default(),
            selection: None,
            schedule: None,
            sizes: vec![3, 3, 5, 5, 5, 7],
            scope: AllowedFaults::everything(),
            options: &[],
            groups: |nodes, _| NodeGroup::all_electing(nodes),
            fault_model: |_| FaultModel::default(),
        }
    }

    #[test]
    fn different_seeds_select_different_tests_and_the_same_seed_the_same() {
        let tests: Vec<SimSettings> = (0..50).map(|seed| free().test(seed)).collect();
        assert_eq!(tests, (0..50).map(|seed| free().test(seed)).collect::<Vec<_>>());
        for test in &tests {
            assert_eq!(test.check(), Ok(()));
        }
        let sizes: BTreeSet<u16> = tests.iter().map(|test| test.nodes()).collect();
        assert_eq!(sizes, BTreeSet::from([3, 5, 7]));
        let kinds = |test: &SimSettings| -> BTreeSet<FaultKind> {
            test.schedule.faults.iter().map(|fault| fault.fault.kind()).collect()
        };
        let kinds: BTreeSet<_> = tests.iter().map(kinds).collect();
        assert!(kinds.len() > 25, "{kinds:?}");
    }

    #[test]
    fn no_seed_has_only_crashes() {
        let mut swarm = free();
        swarm.scope.claimed = vec![FaultKind::Kill, FaultKind::Crash];
        for seed in 0..50 {
            let faults = swarm.test(seed).schedule.faults;
            assert!(faults.iter().any(|timed| timed.fault.kind() != FaultKind::Crash), "seed {seed}");
        }
    }

    #[test]
    fn fixed_settings_do_not_change_the_drawn_ones() {
        let plan = TestPlan {
            concurrency: Some(Concurrency::Total(9)),
            rate: Some(Rate(None)),
            ..TestPlan::default()
        };
        let fixed = Swarm { plan, ..free() };
        for seed in 0..20 {
            let free = free().test(seed);
            let fixed = fixed.test(seed);
            assert_eq!((fixed.concurrency(), fixed.rate()), (9, None));
            assert_eq!((free.schedule, free.environment), (fixed.schedule, fixed.environment));
        }
    }
}
