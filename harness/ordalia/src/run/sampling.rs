//! Samples the settings for a real test from its seed.
//!
//! Seeds cycle through the [profiles](TestProfile) that the target allows. Settings specified by the user or
//! a target file are never randomized.

use ordalia_nemesis::FaultKind;
use std::time::Duration;

use ordalia_nemesis::{Profile, Schedule};
use ordalia_runner::check_rotate_leaders;
use ordalia_runner::target::Target;
use ordalia_store::plan::{
    Concurrency, LoadProfile, Mode, QUICK_TURNS, Rate, SLOW_TURNS, TestPlan, TestProfile, span,
};

use super::SimTests;
use super::cluster::Cluster;
use super::generator::Generator;
use super::rate::with_default_rate;
use crate::catalog::{RunnableTarget, TargetEntry};
use crate::{Catalog, Error};

/// The maximum randomized cluster size.
const MAX_NODES: u16 = 5;

/// The longest failover of a system whose nodes lead in turn without being asked to.
const MAX_ROTATED_FAILOVER: Duration = Duration::from_secs(1);

/// The longest failover or recovery of a system whose search begins with dense faults.
const MAX_QUICK_TIME: Duration = Duration::from_secs(4);

/// A system that takes longer gets each profile only once per round, so that the default budget reaches all of them.
const MAX_REPEATED_TIME: Duration = Duration::from_secs(1);

/// The maximum number of clients. Many servers accept only a hundred connections by default.
const MAX_CLIENTS: usize = 90;
/// The maximum number of clients per node, if each client is a process.
const MAX_PROGRAMS_PER_NODE: usize = 6;

/// The profile of a test, by name.
pub(super) struct Chosen {
    pub profile: &'static str,
    /// The profiles that the seed chose from, which depend on the sampled cluster.
    pub among: Vec<&'static str>,
    /// The fault kinds that are never sampled, grouped by reason. Empty if the faults were specified.
    pub left_out: Vec<String>,
}

/// The random choices of a seed. Each choice depends only on the seed and the name of its setting, so giving one setting
/// explicitly does not shift the random numbers of the others.
#[derive(Clone, Copy)]
struct SettingSampler(u64);

impl SettingSampler {
    /// Returns the index below `choices` that the seed chooses for a setting, or 0 if there are no choices.
    fn index(self, setting: &str, choices: usize) -> usize {
        // SplitMix64's finalizer. A checksum alone is linear, so the choices of a seed would depend on each other.
        let mut bits = (u64::from(crc32fast::hash(setting.as_bytes())) << 32 ^ self.0)
            .wrapping_mul(0x9e37_79b9_7f4a_7c15);
        bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((bits ^ bits >> 31) % choices.max(1) as u64) as usize
    }

    fn pick<T: Copy>(self, setting: &str, choices: &[T]) -> Option<T> {
        choices.get(self.index(setting, choices.len())).copied()
    }

    fn millis(self, setting: &str, choices: &[u64]) -> Option<Duration> {
        self.pick(setting, choices).map(Duration::from_millis)
    }
}

/// Uses the seed to sample the settings that `given` leaves unspecified. Returns the completed plan and the
/// chosen profile.
///
/// # Errors
/// Fails if the target cannot be created.
pub(super) fn sample_plan(
    catalog: &Catalog,
    entry: &RunnableTarget,
    given: &TestPlan,
    seed: u64,
) -> Result<(TestPlan, Chosen), Error> {
    let draws = SettingSampler(seed);

    // Choose the cluster first, because it determines which faults are possible.
    let mut plan = entry.with_defaults(given.clone());
    if let RunnableTarget::Own(own) = entry {
        plan = with_cluster(catalog, own, plan, seed);
    }
    let target = entry.make(&plan)?;
    let cluster = plan.clone();
    let allowed = Allowed::new(target.as_ref(), entry, &cluster);

    let has_faults = plan.faults.is_some() || plan.schedule.is_some();
    let (profile, profiles) = sample_faults(&mut plan, &allowed, seed);

    // `--rotate-leaders` cuts links, so it is not added to faults that were given.
    let leads_in_turn = draws.pick("rotate-leaders", profile.real.rotate_leaders) == Some(true);
    // A slow system would spend most of the test with it.
    let is_quick = plan
        .failover_time
        .is_none_or(|failover| failover.time().is_some_and(|time| time <= MAX_ROTATED_FAILOVER));
    plan.rotate_leaders |= leads_in_turn && is_quick && !has_faults && allowed.can_lead_in_turn();
    // Reads are not aimed at one node in a Byzantine protocol, whose clients trust no single node.
    plan.targeted_reads |= profile.real.targeted_reads && !allowed.cluster.scope.tolerates_byzantine();

    // The first profile keeps the default size, because that test is calibrated.
    let is_resizable = matches!(entry, RunnableTarget::System(system) if system.is_resizable());
    if is_resizable && !has_faults && plan.hosts.is_empty() && !seed.is_multiple_of(profiles.len() as u64) {
        plan.nodes = plan.nodes.or(draws.pick("nodes", profile.real.nodes));
    }

    sample_load(&mut plan, &profile.real, &allowed, draws);
    let workload = catalog.find_workload(plan.workload.as_deref().unwrap_or(entry.workload()))?;
    let mut plan = with_default_rate(plan, &workload);
    plan.rate = plan.rate.or(draws.pick("rate", profile.real.rates).map(|rate| Rate(Some(rate.into()))));

    let left_out = if has_faults { Vec::new() } else { allowed.left_out() };
    let name = |profile: &TestProfile| if has_faults { profile.real.name } else { profile.name };
    Ok((plan, Chosen { profile: name(profile), among: profiles.into_iter().map(name).collect(), left_out }))
}

/// Samples only the faults of a plan, as [`sample_plan`] does, and generates their schedule for `cluster`.
///
/// # Errors
/// Fails if the sampled faults do not fit into the time limit.
pub(crate) fn sample_schedule(
    target: &dyn Target,
    cluster: &Cluster,
    plan: &TestPlan,
    seed: u64,
) -> Result<Schedule, Error> {
    let nodes = plan.nodes.expect("the caller has chosen the size of the cluster");
    let allowed = Allowed::within(target, cluster.clone(), nodes, plan);
    let mut sampled = plan.clone();
    sample_faults(&mut sampled, &allowed, seed);
    Generator { cluster, is_sampled: true }.generate(&sampled, seed)
}

/// Samples the faults and their interval, unless the plan has them. Returns the seed's profile, and the profiles that it was
/// chosen from.
fn sample_faults(
    plan: &mut TestPlan,
    allowed: &Allowed<'_>,
    seed: u64,
) -> (&'static TestProfile, Vec<&'static TestProfile>) {
    let draws = SettingSampler(seed);

    // The seeds take turns with the profiles whose required faults are possible. If the faults are given, the profile does
    // not choose them, so every profile is allowed.
    let has_faults = plan.faults.is_some() || plan.schedule.is_some();
    let is_allowed =
        |profile: &&TestProfile| has_faults || profile.needs.iter().all(|name| allowed.has(name));
    let slowest = plan.failover_time.and_then(|failover| failover.time()).max(plan.recovery_time);
    let turns = if has_faults || slowest > Some(MAX_QUICK_TIME) { SLOW_TURNS } else { QUICK_TURNS };
    let mut profiles =
        Vec::from_iter(turns.iter().filter_map(|name| TestProfile::find(name)).filter(is_allowed));
    if slowest > Some(MAX_REPEATED_TIME) {
        let mut seen = std::collections::BTreeSet::new();
        profiles.retain(|profile| seen.insert(profile.name));
    }
    let profile = profiles[(seed % profiles.len() as u64) as usize];

    // Choose the faults and their interval.
    if !has_faults {
        plan.faults = Some(allowed.faults(profile, draws));
    }
    if plan.schedule.is_none() {
        plan.fault_interval =
            plan.fault_interval.or(draws.millis("fault-interval", profile.fault_intervals_ms));
    }

    // If the optional faults crowd the required ones out of the schedule, keep only the required ones.
    if !has_faults && !allowed.has_room(profile, plan, seed) {
        plan.faults = Some(profile.needs.join(","));
    }
    (profile, profiles)
}

/// Samples the clients and their keys. Settings that are already in the plan take precedence.
fn sample_load(plan: &mut TestPlan, load: &LoadProfile, allowed: &Allowed<'_>, draws: SettingSampler) {
    let info = allowed.target.info();
    let nodes = usize::from(plan.nodes.unwrap_or(allowed.nodes)).max(1);
    let max_clients =
        if info.has_client_programs { MAX_PROGRAMS_PER_NODE } else { MAX_CLIENTS.div_ceil(nodes) };
    let clients = draws.pick("clients", load.clients_per_node).map(|clients| clients.min(max_clients));
    plan.concurrency = plan.concurrency.or(clients.map(Concurrency::PerNode));
    plan.keys = plan.keys.or(draws.pick("keys", load.keys));
    plan.client_timeout = plan.client_timeout.or(draws.millis("client-timeout", load.client_timeouts_ms));
    if plan.preload.is_some_and(|preload| preload.0 > 0) && info.programs.is_empty() {
        plan.value_size = plan.value_size.or(load.value_size);
    }
    if let Some(timeouts @ 1..) = draws.pick("burst-period", load.burst_periods)
        && let Some(timeout) = plan.election_timeout(info.fault_model.election_timeout)
    {
        plan.burst_period
            .get_or_insert(Duration::from_millis(span::in_ms(timeout).clamp(100, 60_000)) * timeouts);
    }
}

/// Samples a built-in target's size and options as the simulator does, along with one of its workloads. They
/// keep their defaults if the simulator cannot run the target with the specified settings.
fn with_cluster(catalog: &Catalog, own: &TargetEntry, plan: TestPlan, seed: u64) -> TestPlan {
    // With a rate, no option gets an extreme that is too slow for the load of the real test.
    let time_limit = Some(plan.time_limit());
    let rate = plan.rate.or(Some(Rate(None)));
    let simulated =
        TestPlan { time_limit, rate, executable: None, hosts: Vec::new(), ..plan.in_mode(Mode::Sim) };
    let Ok(tests) = SimTests::with_all_workloads(catalog, &simulated) else { return plan };
    let tests = tests.with_at_most(MAX_NODES);

    let draws = SettingSampler(seed);
    let mut workloads = tests.workload_names();
    // Half of the tests leave out the workloads that only some bugs need.
    if draws.index("rare-workloads", 2) == 0 {
        workloads.retain(|name| own.workloads.contains(name));
    }
    let workload = plan.workload.clone().or(draws.pick("workload", &workloads).map(str::to_owned));

    // Take the options and the size from the simulated test of this seed. With hosts, the size is left open, so that it can
    // follow from the number of hosts.
    let settings = tests.test(seed).settings;
    let nodes =
        if plan.nodes.is_none() && plan.hosts.is_empty() { Some(settings.nodes()) } else { plan.nodes };
    TestPlan { options: settings.plan.options, nodes, workload, ..plan }
}

/// The faults that a target claims to tolerate, and that are possible in its cluster.
struct Allowed<'a> {
    target: &'a dyn Target,
    plan: &'a TestPlan,
    cluster: Cluster,
    nodes: u16,
    /// The names of the kinds that `all` stands for.
    kinds: Vec<&'static str>,
}

impl<'a> Allowed<'a> {
    fn new(target: &'a dyn Target, entry: &RunnableTarget, plan: &'a TestPlan) -> Self {
        let nodes = plan.nodes.unwrap_or(entry.nodes());
        Self::within(target, Cluster::real(target, nodes, entry.nodes(), plan), nodes, plan)
    }

    fn within(target: &'a dyn Target, mut cluster: Cluster, nodes: u16, plan: &'a TestPlan) -> Self {
        let scope = &mut cluster.scope;
        scope.claimed.retain(|kind| !(plan.direct && kind.is_of_links()));
        let all_kinds = Profile::parse_for("all", scope).map(|profile| profile.kinds).unwrap_or_default();
        scope.claimed.retain(|kind| all_kinds.contains_key(kind));
        let kinds = all_kinds.keys().map(|kind| kind.name()).collect();
        Self { target, plan, cluster, nodes, kinds }
    }

    /// Whether a schedule can be generated from this fault alone.
    fn has(&self, name: &str) -> bool {
        let alone = TestPlan { faults: Some(name.to_owned()), ..self.plan.clone() };
        self.generator().generate(&alone, 0).is_ok()
    }

    fn generator(&self) -> Generator<'_> {
        Generator { cluster: &self.cluster, is_sampled: true }
    }

    /// Returns the common fault kinds excluded from sampling, grouped by reason.
    fn left_out(&self) -> Vec<String> {
        let mut by_reason = std::collections::BTreeMap::<String, Vec<&str>>::new();
        for &kind in FaultKind::ALL {
            // These exist only for built-in nodes, or are never sampled.
            let is_special = [FaultKind::Byzantine, FaultKind::ClientCut, FaultKind::Custom].contains(&kind);
            if is_special || self.kinds.contains(&kind.name()) {
                continue;
            }
            by_reason.entry(self.why_left_out(kind)).or_default().push(kind.name());
        }
        by_reason.into_iter().map(|(why, names)| format!("{}: {why}", names.join(", "))).collect()
    }

    fn why_left_out(&self, kind: FaultKind) -> String {
        let info = self.target.info();
        let is_described = self.target.probes().is_some();
        if self.cluster.scope.possible.contains(&kind) && !kind.is_within(&info.fault_model.assumes) {
            return "the target assumes that these faults do not occur; see --beyond-assumptions".to_owned();
        }
        if kind.is_of_links() && (self.plan.direct || self.nodes < 2) {
            return "there are no links between nodes to inject faults into".to_owned();
        }
        let why = match kind {
            FaultKind::Membership if is_described => "the target file has no [membership] table",
            FaultKind::Crash if !info.site.is_here() => {
                "crash points only work with processes that Ordalia starts locally"
            }
            FaultKind::Upgrade => "there is no second version",
            _ if !self.cluster.scope.possible.contains(&kind) => match info.note {
                Some(note) if kind.is_of_links() => return note,
                _ => {
                    "not supported by this target and its network, or not listed in `faults` in the \
                     target file"
                }
            },
            FaultKind::PowerLoss if is_described => "the target file does not set durable = true",
            FaultKind::Disk if is_described => "the target file has no [disk] table",
            _ if is_described => "not listed in `faults` in the target file",
            _ => "injected only if listed in --faults",
        };
        why.to_owned()
    }

    fn can_lead_in_turn(&self) -> bool {
        self.has("partition:leader") && check_rotate_leaders(self.target, self.nodes).is_ok()
    }

    /// True if the schedule of the seed contains every kind of fault that the profile requires. In a short test, the
    /// optional kinds can crowd them out.
    fn has_room(&self, profile: &TestProfile, plan: &TestPlan, seed: u64) -> bool {
        let faults =
            self.generator().generate(plan, seed).map(|schedule| schedule.faults).unwrap_or_default();
        let needed = profile.needs.iter().filter_map(|name| Profile::parse(name).ok());
        let mut kinds = needed.flat_map(|needed| needed.kinds.into_keys());
        kinds.all(|kind| faults.iter().any(|timed| timed.fault.kind() == kind))
    }

    /// The list of faults of a test, as for `--faults`.
    fn faults(&self, profile: &TestProfile, draws: SettingSampler) -> String {
        let expanded = profile
            .adds
            .iter()
            .flat_map(|name| if *name == "all" { &self.kinds[..] } else { std::slice::from_ref(name) });
        let kinds = Vec::from_iter(expanded.copied().filter(|name| self.has(name)));

        // Take all required faults, and each optional kind with a chance of one half. If that gives none, pick a single
        // kind.
        let is_drawn = |name: &&str| draws.index(name, 2) == 0;
        let mut names =
            Vec::from_iter(profile.needs.iter().copied().chain(kinds.iter().copied().filter(is_drawn)));
        if names.is_empty() {
            names.extend(draws.pick("only-fault", &kinds));
        }
        if names.is_empty() {
            return "none".to_owned();
        }
        names.join(",")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_settings_of_a_seed_are_independent() {
        let pairs = (0..64)
            .map(|seed| (SettingSampler(seed).index("kill", 2), SettingSampler(seed).index("pause", 2)));
        assert_eq!(std::collections::BTreeSet::from_iter(pairs).len(), 4);
    }
}
