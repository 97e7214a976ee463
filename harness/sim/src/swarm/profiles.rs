//! Chooses the faults, the load and the cluster of a seed together, from one of the [profiles](SIMULATED_SHARES).
//!
//! Independent choices spend most of their time on large clusters and on operations between faults. The profiles that the
//! simulator uses have many changes of the leader in a small cluster, so they are for targets that elect one.

use std::collections::BTreeSet;
use std::time::Duration;

use ordalia_nemesis::{FaultKind, Preset};
use ordalia_node::NodeGroup;
use ordalia_store::plan::{LoadProfile, SIMULATED_SHARES};

use super::{SampledSettings, Swarm};
use crate::rng::Rng;
use crate::{Environment, Latency};

/// A shorter test would receive too few responses at the profiles' rates.
const SHORTEST_LOAD: Duration = Duration::from_secs(20);

/// The rate of a cluster with several roles under random moves, in operations per second.
const LIGHT_RATE: f64 = 40.0;

impl Swarm {
    /// Samples settings from a seed's profile. Returns `None` if it has no profile, or if the target or plan
    /// disallows it.
    pub(super) fn correlated(&self, seed: u64, independent: &SampledSettings) -> Option<SampledSettings> {
        let mut rng = Rng::for_setting(seed, "profile");
        let shares = Vec::from_iter(
            SIMULATED_SHARES.iter().flat_map(|&(profile, weight)| std::iter::repeat_n(profile, weight)),
        );
        let (preset, load) = rng.pick(&shares).filter(|(preset, _)| self.scope.claims(*preset))?;

        let mut sizes = Vec::from_iter(load.nodes.iter().copied().filter(|nodes| self.sizes.contains(nodes)));
        if sizes.is_empty() {
            sizes.push(independent.nodes);
        }
        let nodes = self.plan.nodes.unwrap_or(*rng.pick(&sizes));
        if !self.allows_profiles(nodes) {
            return None;
        }
        let faults = SampledSettings {
            nodes,
            // Other faults would disturb the steps of an exact sequence.
            kinds: if preset == Preset::Mixed { self.added_kinds(&mut rng) } else { BTreeSet::new() },
            preset: Some(preset),
            interval_ms: rng.between(1_000, 3_000),
            environment: fast(independent.environment),
            ..independent.clone()
        };

        // The loads and the exact sequences are made for a plain replica set. Other clusters only get the random moves.
        if NodeGroup::electing(&(self.groups)(nodes, &self.plan.options)).len() < usize::from(nodes) {
            return (preset == Preset::Mixed).then_some(SampledSettings { rate: LIGHT_RATE, ..faults });
        }
        Some(self.with_load(faults, load, &mut rng))
    }

    fn with_load(&self, draws: SampledSettings, load: &LoadProfile, rng: &mut Rng) -> SampledSettings {
        let burst_period = if load.burst_periods.is_empty() { 0 } else { *rng.pick(load.burst_periods) };
        let is_light = load.rotate_leaders.contains(&true);
        // Clients of a Byzantine protocol believe no single node.
        let trusts_single_nodes = !self.scope.tolerates_byzantine();
        SampledSettings {
            clients_per_node: *rng.pick(load.clients_per_node),
            rate: (*rng.pick(load.rates)).into(),
            client_timeout: Duration::from_millis(*rng.pick(load.client_timeouts_ms)),
            keys: Some(*rng.pick(load.keys)),
            writes_per_key: (!load.writes_per_key.is_empty()).then(|| *rng.pick(load.writes_per_key)),
            burst_period: (burst_period > 0).then_some(burst_period),
            // An extreme value of an option would be too slow for a higher rate.
            has_extremes: is_light && self.plan.rate.is_none(),
            rotate_leaders: is_light && trusts_single_nodes,
            targeted_reads: load.targeted_reads && trusts_single_nodes,
            ..draws
        }
    }

    fn allows_profiles(&self, nodes: u16) -> bool {
        let Self { plan, selection, schedule, .. } = self;
        let has_free_times = plan.fault_interval.is_none() && plan.fault_duration.is_none();
        let has_free_faults = selection.is_none() && schedule.is_none() && has_free_times;
        let has_timeout = (self.fault_model)(&plan.options).election_timeout.is_some();
        has_free_faults && plan.time_limit() >= SHORTEST_LOAD && has_timeout && (3..=9).contains(&nodes)
    }

    /// Returns faults to add to the `mixed` preset, such as disk and clock faults, for which there are no moves.
    fn added_kinds(&self, rng: &mut Rng) -> BTreeSet<FaultKind> {
        use FaultKind::{Byzantine, Crash, Delay, Hold, Kill, Membership, Partition, Pause, Replay};
        let chance = |kind: FaultKind| match kind {
            Kill | Crash | Pause | Partition | Delay | Hold | Replay | Membership => 0.0,
            Byzantine if self.scope.tolerates_byzantine() => 0.6,
            _ if self.scope.sweeps(kind) => 0.15,
            _ => 0.0,
        };
        self.scope.claimed.iter().copied().filter(|kind| rng.chance(chance(*kind))).collect()
    }
}

/// The same environment without slow links and disks. The faults add delays, and the cluster catches up in their calms.
fn fast(drawn: Environment) -> Environment {
    let at_most = |drawn: Latency, limit: Latency| match drawn.min_ns > limit.min_ns {
        true => Latency { min_ns: limit.min_ns, spread_ns: limit.spread_ns, ..drawn },
        false => drawn,
    };
    let link = at_most(drawn.link, Latency::micros(100, 1_000));
    let sync = at_most(drawn.sync, Latency::micros(500, 3_000));
    Environment { link, sync, ..drawn }
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{AllowedFaults, FaultCapabilities, FaultSelection};
    use ordalia_node::{FaultModel, OptionInfo};
    use ordalia_store::plan::{Concurrency, Rate, TestPlan};

    use super::super::tests::free;
    use super::*;
    use crate::SimSettings;

    const BATCH: OptionInfo = OptionInfo::new("batch", "100", "entries in a message").with_extremes(&["1"]);

    fn electing(plan: TestPlan) -> Swarm {
        let fault_model = |_: &_| FaultModel {
            election_timeout: Some(Duration::from_millis(300)),
            ..FaultModel::default()
        };
        Swarm { plan, fault_model, options: &[BATCH], ..free() }
    }

    fn tests(swarm: &Swarm) -> Vec<SimSettings> {
        (0..200).map(|seed| swarm.test(seed)).collect()
    }

    #[test]
    fn most_seeds_have_a_profile_and_only_light_loads_have_extremes() {
        let tests = tests(&electing(TestPlan::default()));
        for test in &tests {
            assert_eq!(test.check(), Ok(()));
        }
        let count = |holds: fn(&SimSettings) -> bool| tests.iter().filter(|test| holds(test)).count();
        assert!(
            (130..170).contains(&count(
                |test| test.plan.rotate_leaders && test.shape().max_writes_per_key.is_some()
            ))
        );
        assert!(
            count(|test| test.shape().keys == Some(1)
                && test.concurrency() >= 30
                && test.rate() >= Some(200.0))
                >= 5
        );
        assert!((145..180).contains(&count(|test| test.plan.targeted_reads)));
        let extreme = Vec::from_iter(tests.iter().filter(|test| test.randomized_options.contains("batch")));
        assert!(
            extreme.len() > 20 && extreme.iter().all(|test| test.rate() <= Some(80.0)),
            "{}",
            extreme.len()
        );
    }

    #[test]
    fn one_seed_in_eight_keeps_its_independent_choices() {
        let swarm = electing(TestPlan::default());
        let independent =
            (0..800).filter(|seed| swarm.correlated(*seed, &swarm.independent(*seed)).is_none()).count();
        assert!((70..130).contains(&independent), "{independent}");
    }

    #[test]
    fn given_faults_short_loads_and_targets_without_elections_have_no_profile() {
        let short = TestPlan { time_limit: Some(Duration::from_secs(10)), ..TestPlan::default() };
        let pair = TestPlan { nodes: Some(2), ..TestPlan::default() };
        let given = Swarm { selection: Some(FaultSelection::default()), ..electing(TestPlan::default()) };
        for swarm in [electing(short), electing(pair), given, free()] {
            assert!(tests(&swarm).iter().all(|test| !test.plan.rotate_leaders
                && !test.plan.targeted_reads
                && test.shape().keys != Some(1)));
        }
    }

    #[test]
    fn mixed_moves_take_no_node_of_three_down_for_good() {
        let plan = TestPlan { nodes: Some(3), ..TestPlan::default() };
        let mut with_profile = tests(&electing(plan));
        with_profile.retain(|test| test.plan.targeted_reads);
        let mut faults = with_profile.iter().flat_map(|test| &test.schedule.faults);
        assert!(faults.any(|timed| timed.fault.kind() == FaultKind::Disk));
        for SimSettings { schedule, .. } in with_profile {
            assert_eq!(schedule.clone().without_lasting(), schedule);
        }
    }

    #[test]
    fn mixed_moves_remove_no_member_of_three_before_clients_have_had_answers() {
        let plan = TestPlan { nodes: Some(3), ..TestPlan::default() };
        let quarter_ms = plan.time_limit().as_millis() as u64 / 4;
        let mut swarm = electing(plan);
        swarm.scope = AllowedFaults::everything()
            .supporting(FaultCapabilities { is_simulated: true, ..FaultCapabilities::default() });
        let is_mixed = |seed: &u64| {
            let draws = swarm.correlated(*seed, &swarm.independent(*seed));
            draws.is_some_and(|draws| draws.preset == Some(Preset::Mixed))
        };
        let faults = (0..200).filter(is_mixed).flat_map(|seed| swarm.test(seed).schedule.faults);
        let changes = faults.filter(|timed| timed.fault.kind() == FaultKind::Membership);
        assert!(changes.map(|timed| timed.at_ms).min().unwrap() >= quarter_ms);
    }

    #[test]
    fn a_profile_keeps_what_is_given() {
        let concurrency = Some(Concurrency::Total(7));
        let rate = Some(Rate(Some(900.0)));
        let plan = TestPlan { nodes: Some(7), keys: Some(9), concurrency, rate, ..TestPlan::default() };
        for test in tests(&electing(plan)) {
            assert_eq!(
                (test.nodes(), test.shape().keys, test.concurrency(), test.rate()),
                (7, Some(9), 7, Some(900.0))
            );
            assert!(test.randomized_options.is_empty(), "a given rate may be too high for an extreme");
        }
    }
}
