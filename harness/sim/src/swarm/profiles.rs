//! Faults, loads and clusters that belong together, for targets that elect a leader.
//!
//! Independent draws spend most of their time on large clusters and on operations between faults, and they overwrite what a defect
//! has damaged before a client reads it. These profiles have many changes of the leader in a small cluster, and a load that keeps
//! or shows the damage.

use std::collections::BTreeSet;
use std::time::Duration;

use ordalia_nemesis::{FaultKind, Preset};
use ordalia_node::Group;

use super::{Draws, Swarm};
use crate::rng::Rng;
use crate::{Environment, Latency};

/// A shorter test would have too few answers at the rates of the profiles.
const SHORTEST_LOAD: Duration = Duration::from_secs(20);

/// The ranges from which a seed draws.
struct TestProfile {
    /// One of them is used.
    presets: &'static [Preset],
    nodes: &'static [u16],
    clients_per_node: &'static [usize],
    rates: &'static [u32],
    client_timeouts_ms: &'static [u64],
    keys: &'static [u64],
    /// With a few writes of each key, a lost one is still missing at the end. Empty for the default of the workload.
    writes_per_key: &'static [u64],
    /// Whether the load is so light that options may have their [extremes](ordalia_node::OptionInfo::extremes).
    is_light: bool,
    /// Whether the first writes under a new leader are read from every node.
    aimed_reads: bool,
}

/// Finds lost and repeated writes, and replicas that differ.
const LASTING: TestProfile = TestProfile {
    presets: &[Preset::Rounds],
    nodes: &[3, 3, 3, 4, 5, 5],
    clients_per_node: &[2, 4, 8],
    rates: &[20, 40, 80],
    // Impatient clients keep reading during a cut. Patient ones are still there when a deposed leader answers.
    client_timeouts_ms: &[300, 1_000, 3_000],
    keys: &[1, 2, 4],
    writes_per_key: &[3, 6, 12],
    is_light: true,
    aimed_reads: true,
};

/// Finds stale reads: each node has a free client that reads the only key, just after another node has written it.
const HOT: TestProfile = TestProfile {
    nodes: &[3, 3, 4, 5],
    clients_per_node: &[6, 10],
    rates: &[200, 400],
    keys: &[1],
    writes_per_key: &[],
    is_light: false,
    ..LASTING
};

/// The sequences that are known to break consensus algorithms. They need five nodes for their exact form.
const SCRIPTED: TestProfile = TestProfile {
    presets: &[Preset::Figure8, Preset::VoteStorm, Preset::SplitChange],
    nodes: &[5],
    ..LASTING
};

/// Finds what a leader keeps of its earlier term. Its clients must stay with it, and their keys must outlast the sequence.
const COMEBACK: TestProfile = TestProfile {
    presets: &[Preset::Comeback],
    clients_per_node: &[4],
    rates: &[20, 40],
    client_timeouts_ms: &[3_000],
    keys: &[4, 8],
    writes_per_key: &[],
    is_light: false,
    aimed_reads: false,
    ..SCRIPTED
};

/// Each seed has one of these. With `None` it keeps its independent draws.
const SHARES: [Option<&TestProfile>; 8] = [
    None,
    Some(&COMEBACK),
    Some(&LASTING),
    Some(&LASTING),
    Some(&LASTING),
    Some(&LASTING),
    Some(&HOT),
    Some(&SCRIPTED),
];

impl Swarm {
    /// What a seed draws from its profile. `None` if it has none, or if the target or the plan does not allow it.
    pub(super) fn correlated(&self, seed: u64, independent: &Draws) -> Option<Draws> {
        let mut rng = Rng::of_setting(seed, "profile");
        let profile = (*rng.pick(&SHARES))?;
        let sizes = Vec::from_iter(profile.nodes.iter().copied().filter(|nodes| self.sizes.contains(nodes)));
        let presets =
            Vec::from_iter(profile.presets.iter().copied().filter(|preset| self.scope.claims(*preset)));
        if sizes.is_empty() || presets.is_empty() {
            return None;
        }
        let nodes = *rng.pick(&sizes);
        let preset = *rng.pick(&presets);
        self.allows_profiles(self.plan.nodes.unwrap_or(nodes)).then(|| Draws {
            nodes,
            clients_per_node: *rng.pick(profile.clients_per_node),
            rate: (*rng.pick(profile.rates)).into(),
            client_timeout: Duration::from_millis(*rng.pick(profile.client_timeouts_ms)),
            keys: Some(*rng.pick(profile.keys)),
            writes_per_key: (!profile.writes_per_key.is_empty()).then(|| *rng.pick(profile.writes_per_key)),
            // Other faults would disturb the steps of an exact sequence.
            kinds: if preset == Preset::Rounds { self.added_kinds(&mut rng) } else { BTreeSet::new() },
            presets: vec![preset],
            interval_ms: rng.between(1_000, 3_000),
            at_triggers: independent.at_triggers,
            environment: fast(independent.environment),
            has_extremes: profile.is_light && self.plan.rate.is_none(),
            // Clients of a Byzantine protocol believe no single node.
            leaders_in_turn: profile.is_light && !self.scope.tolerates_byzantine(),
            aimed_reads: profile.aimed_reads && !self.scope.tolerates_byzantine(),
        })
    }

    fn allows_profiles(&self, nodes: u16) -> bool {
        let Self { plan, profile, schedule, .. } = self;
        let has_free_faults = profile.is_none() && schedule.is_none() && plan.fault_interval.is_none();
        let all_elect = || Group::electing(&(self.groups)(nodes, &plan.options)).len() == usize::from(nodes);
        let has_timeout = (self.fault_model)(&plan.options).election_timeout.is_some();
        has_free_faults
            && plan.time_limit() >= SHORTEST_LOAD
            && has_timeout
            && (3..=9).contains(&nodes)
            && all_elect()
    }

    /// The faults beside the rounds. Changes of the members are among them, because the rounds cut the links that they need.
    fn added_kinds(&self, rng: &mut Rng) -> BTreeSet<FaultKind> {
        use FaultKind::{Byzantine, Delay, Hold, Kill, Membership, Partition, Pause, Replay};
        let chance = |kind: FaultKind| match kind {
            Kill | Pause | Partition | Delay => 0.0,
            Byzantine if self.scope.tolerates_byzantine() => 0.6,
            Hold | Replay | Membership => 0.35,
            _ if self.scope.sweeps(kind) => 0.15,
            _ => 0.0,
        };
        self.scope.claimed.iter().copied().filter(|kind| rng.chance(chance(*kind))).collect()
    }
}

/// The same environment without slow links and disks. The faults add delays, and the cluster catches up in their calms.
fn fast(drawn: Environment) -> Environment {
    let at_most = |drawn: Latency, most: Latency| match drawn.least_ns > most.least_ns {
        true => Latency { least_ns: most.least_ns, spread_ns: most.spread_ns, ..drawn },
        false => drawn,
    };
    let link = at_most(drawn.link, Latency::micros(100, 1_000));
    let sync = at_most(drawn.sync, Latency::micros(500, 3_000));
    Environment { link, sync, ..drawn }
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::Profile;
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
            (100..150)
                .contains(&count(|test| test.leaders_in_turn && test.shape.max_writes_per_key.is_some()))
        );
        assert!(
            count(|test| test.shape.keys == Some(1) && test.concurrency >= 30 && test.rate >= Some(200.0))
                >= 5
        );
        assert!((130..170).contains(&count(|test| test.aimed_reads)));
        assert!(count(|test| test.nodes == 7) >= 3, "some seeds keep their independent draws");
        let extreme = Vec::from_iter(tests.iter().filter(|test| test.drawn.contains("batch")));
        assert!(
            extreme.len() > 20 && extreme.iter().all(|test| test.rate <= Some(80.0)),
            "{}",
            extreme.len()
        );
    }

    #[test]
    fn given_faults_short_loads_and_targets_without_elections_have_no_profile() {
        let short = TestPlan { time_limit: Some(Duration::from_secs(10)), ..TestPlan::default() };
        let pair = TestPlan { nodes: Some(2), ..TestPlan::default() };
        let given = Swarm { profile: Some(Profile::default()), ..electing(TestPlan::default()) };
        for swarm in [electing(short), electing(pair), given, free()] {
            assert!(
                tests(&swarm)
                    .iter()
                    .all(|test| !test.leaders_in_turn && !test.aimed_reads && test.shape.keys != Some(1))
            );
        }
    }

    #[test]
    fn a_profile_keeps_what_is_given() {
        let concurrency = Some(Concurrency::Total(7));
        let rate = Some(Rate(Some(900.0)));
        let plan = TestPlan { nodes: Some(7), keys: Some(9), concurrency, rate, ..TestPlan::default() };
        for test in tests(&electing(plan)) {
            assert_eq!(
                (test.nodes, test.shape.keys, test.concurrency, test.rate),
                (7, Some(9), 7, Some(900.0))
            );
            assert!(test.drawn.is_empty(), "a given rate may be too high for an extreme");
        }
    }
}
