//! The tests that a target allows, and the sampling of one from a seed.
//!
//! A [`TestSpace`] lists the workloads and the [faults](Leads) that follow from what a target declares. A search chooses
//! among them by coverage, and names its choice in the plan. Whatever a randomized plan leaves open depends only on its seed.
//! Settings specified by the user or a target file are never randomized.

mod allowed;
mod leads;
mod loads;
mod sampler;
mod workloads;

use std::collections::BTreeMap;
use std::time::Duration;

use allowed::ToleratedFaults;
use leads::{CORRUPTION, declares_corruption};
pub(crate) use leads::{Company, Focus, Lead, Leads, is_weak_variant};
pub(super) use loads::is_about_contention;
use loads::{load_for, sample_load};
use ordalia_nemesis::{FaultKind, Schedule};
use ordalia_runner::placement::Site;
use ordalia_runner::target::Target;
use ordalia_store::plan::{LoadProfile, PreloadSize, Rate, TestPlan};
use sampler::SettingSampler;
pub(crate) use workloads::CoveredWorkload;
use workloads::{covered_workloads, unsent_requests, with_cluster};

use super::cluster::Cluster;
use super::generator::Generator;
use super::rate::with_default_rate;
use super::resolve;
use crate::catalog::RunnableTarget;
use crate::{Catalog, Error};

/// The longest failover of a system whose nodes lead in turn without being asked to.
const MAX_ROTATED_FAILOVER: Duration = Duration::from_secs(1);

/// The mean times between two faults, in milliseconds. Without a timing, faults are shortened to fit between two others.
const FAULT_INTERVALS_MS: &[u64] = &[700, 1_000, 1_500, 3_000];

/// Everything that the tests of one cluster can vary.
#[derive(Clone, Debug, Default)]
pub(crate) struct TestSpace {
    /// The given settings, with the size and the options of the cluster.
    pub plan: TestPlan,
    /// The workloads, the default one first. There is at least one.
    pub workloads: Vec<CoveredWorkload>,
    pub leads: Leads,
    /// The fault kinds, custom faults and variants that the target declares. Empty if the faults were specified.
    pub faults: Vec<String>,
    /// The variants of each fault kind that stands for several. A test that names such a kind needs time for all of them.
    pub variants: BTreeMap<String, Vec<String>>,
    /// Whether tests may write large values and volumes.
    pub takes_large_data: bool,
    /// Whether tests may also write many small keys, whatever their workload.
    pub takes_keys: bool,
    /// The requests that the user's target file declares, but that none of the workloads sends.
    pub unsent_requests: Vec<String>,
    /// The fault kinds that the target file lists, but that no test can have, each with the reason.
    pub impossible_faults: Vec<(FaultKind, String)>,
    /// What no test has, grouped by reason.
    pub left_out: Vec<String>,
}

/// The cluster of a seed.
struct SampledCluster {
    plan: TestPlan,
    target: Box<dyn Target>,
    workloads: Vec<CoveredWorkload>,
}

impl SampledCluster {
    fn new(catalog: &Catalog, entry: &RunnableTarget, given: &TestPlan, seed: u64) -> Result<Self, Error> {
        let plan = entry.with_defaults(given.clone());
        let (plan, simulated) = match entry {
            RunnableTarget::Own(_) => with_cluster(catalog, plan, seed),
            _ => (plan, Vec::new()),
        };
        let target = entry.make(&plan)?;
        let workloads = covered_workloads(catalog, entry, &target.info(), &plan, &simulated)?;
        Ok(Self { plan, target, workloads })
    }
}

impl TestSpace {
    /// Derives the space for the first seed of a plan. The seed determines the cluster of a built-in target.
    ///
    /// # Errors
    /// Fails if the plan is invalid, or if the target cannot be created.
    pub fn new(catalog: &Catalog, given: &TestPlan) -> Result<Self, Error> {
        let (entry, resolved) = resolve(catalog, given)?;
        let sized = TestPlan { nodes: resolved.nodes, ..given.clone() };
        let cluster = SampledCluster::new(catalog, &entry, &sized, given.seeds.get(0).unwrap_or_default())?;
        let SampledCluster { plan, target, workloads } = cluster;
        let allowed = ToleratedFaults::new(target.as_ref(), &entry, &plan);
        let info = target.info();

        let mut space =
            Self { leads: Leads::given(plan.faults.as_deref(), &allowed.custom_events()), ..Self::default() };
        if !has_given_faults(&plan) {
            space.leads = Leads::new(&allowed);
            space.faults = allowed.names();
            space.faults.extend(declares_corruption(&allowed).then(|| CORRUPTION.to_owned()));
            space.variants = allowed.variants();
            space.left_out = allowed.left_out();
            space.impossible_faults = allowed.impossible();
            // A fault is still a goal if the time limit leaves no room for it.
            if plan.time_limit.is_some() {
                let mut lost = allowed.names_without_time_limit();
                lost.retain(|name| !space.faults.contains(name));
                space
                    .left_out
                    .extend(lost.iter().map(|name| format!("{name}: the --time-limit is too short for it")));
                space.faults.extend(lost);
            }
        }
        let mut unsent = unsent_requests(&info, &workloads);
        if let RunnableTarget::System(system) = &entry
            && info.programs.is_empty()
            && !unsent.is_empty()
        {
            let why = "no workload for the target's claims sends these requests; choose one with --workload";
            space.left_out.push(format!("{}: {why}", unsent.join(", ")));
            if given.workload.is_none() && given.claim.is_none() && TestPlan::is_file(&plan.target) {
                unsent.retain(|request| system.required_requests().contains(request));
                space.unsent_requests = unsent;
            }
        }
        // A system that was already running keeps what is written to it, and a custom checker may expect small numbers.
        space.takes_large_data = plan.preload != Some(PreloadSize(0))
            && info.programs.is_empty()
            && !matches!(info.site, Site::Running(_));
        space.takes_keys = space.takes_large_data
            && ["read", "write"].iter().all(|request| info.supports.iter().any(|own| own == request));
        Ok(Self { plan, workloads, ..space })
    }
}

/// Adds the settings that a test gets only if Ordalia has chosen its faults: the size of a target file's cluster, and leader
/// rotation.
///
/// # Errors
/// Fails if the target cannot be created.
pub(crate) fn vary_cluster(catalog: &Catalog, plan: &mut TestPlan) -> Result<(), Error> {
    let entry = catalog.startable_with(&plan.target, &plan.options)?;
    let target = entry.make(plan)?;
    let cluster = plan.clone();
    let allowed = ToleratedFaults::new(target.as_ref(), &entry, &cluster);
    let draws = SettingSampler(plan.seeds.get(0).unwrap_or_default());
    let load = load_for(plan, &allowed.cluster.scope, draws);

    sample_rotation(plan, load, &allowed, draws);
    if matches!(entry, RunnableTarget::System(system) if system.is_resizable()) && plan.hosts.is_empty() {
        plan.nodes = plan.nodes.or(draws.pick("nodes", load.nodes));
    }
    Ok(())
}

/// Uses the seed to sample the settings that `given` leaves unspecified.
///
/// # Errors
/// Fails if the target cannot be created.
pub(super) fn sample_plan(
    catalog: &Catalog,
    entry: &RunnableTarget,
    given: &TestPlan,
    seed: u64,
) -> Result<TestPlan, Error> {
    let draws = SettingSampler(seed);
    let SampledCluster { plan: cluster, target, mut workloads } =
        SampledCluster::new(catalog, entry, given, seed)?;
    let allowed = ToleratedFaults::new(target.as_ref(), entry, &cluster);
    let mut plan = cluster.clone();

    // Half of the tests leave out the workloads that only some bugs need.
    if draws.index("rare-workloads", 2) == 0 && workloads.iter().any(|workload| workload.is_required) {
        workloads.retain(|workload| workload.is_required);
    }
    let workload = catalog.find_workload(&workloads[draws.index("workload", workloads.len())].name)?;
    plan.workload = Some(workload.name.clone());

    sample_faults(&mut plan, &allowed, seed);
    let load = load_for(&plan, &allowed.cluster.scope, draws);
    if !has_given_faults(&cluster) {
        sample_rotation(&mut plan, load, &allowed, draws);
    }
    // Reads are not aimed at one node in a Byzantine protocol, whose clients trust no single node.
    plan.targeted_reads |= load.targeted_reads && !allowed.cluster.scope.tolerates_byzantine();
    sample_load(&mut plan, load, &workload, &allowed, draws);

    let mut plan = with_default_rate(plan, &workload);
    plan.rate = plan.rate.or(draws.pick("rate", load.rates).map(|rate| Rate(Some(rate.into()))));
    Ok(plan)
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
    let allowed = ToleratedFaults::within(target, cluster.clone(), nodes, plan);
    let mut sampled = plan.clone();
    sample_faults(&mut sampled, &allowed, seed);
    Generator { cluster, is_sampled: true }.generate(&sampled, seed)
}

fn has_given_faults(plan: &TestPlan) -> bool {
    plan.faults.is_some() || plan.schedule.is_some()
}

/// Samples the faults and their interval, unless the plan has them. Consecutive seeds take turns with the leads.
fn sample_faults(plan: &mut TestPlan, allowed: &ToleratedFaults<'_>, seed: u64) {
    let draws = SettingSampler(seed);
    if plan.schedule.is_none() {
        // Long intervals give a new leader time to settle. A quick system has done so when it has recovered.
        let is_quick = plan.system_timing().is_some_and(|timing| timing.is_quick());
        let intervals = if is_quick { &FAULT_INTERVALS_MS[..1] } else { FAULT_INTERVALS_MS };
        plan.fault_interval = plan.fault_interval.or(draws.millis("fault-interval", intervals));
    }
    if has_given_faults(plan) {
        return;
    }

    // Only a search has the time for long outages. The single kinds share one turn, in which each has an even chance.
    let leads = Leads::new(allowed);
    let is_kind = |lead: &Lead| lead.company == Company::Episodes && lead.faults.len() == 1;
    let kinds = Vec::from_iter(leads.all.iter().filter(|lead| is_kind(lead)));
    let sampled = draws.pick("lead", &kinds);
    let has_turn = |lead: &&Lead| lead.focus != Focus::Outage && (!is_kind(lead) || sampled == Some(lead));
    let turns = Vec::from_iter(leads.all.iter().filter(has_turn));
    let turn = (seed % turns.len() as u64) as usize;

    for lead in turns[turn..].iter().chain(&turns[..turn]) {
        let needs = leads.with_outages(lead);
        let names = kinds.iter().map(|kind| &kind.name).filter(|name| is_kind(lead) && !needs.contains(name));
        let added = names.filter(|name| draws.index(name, 2) == 0);
        plan.faults = Some(fault_list(needs.iter().chain(added)));
        if !allowed.has_room(&needs, plan, seed) {
            plan.faults = Some(fault_list(&needs));
        }
        // A short time limit can leave a lead without a fault. The next one then takes its turn.
        if plan.time_limit.is_none() || (!needs.is_empty() && allowed.fits(plan, seed)) {
            return;
        }
    }
    // No lead fits. The test still asks for a fault, so that it cannot pass without one.
    plan.faults = Some(fault_list(allowed.names_without_time_limit().first()));
}

/// Joins the names of faults into a value for `--faults`.
pub(crate) fn fault_list<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    let names = Vec::from_iter(names.into_iter().map(String::as_str));
    if names.is_empty() { "none".to_owned() } else { names.join(",") }
}

/// Lets some tests end by making each node the leader in turn. That cuts links, so it is never added to the user's faults.
fn sample_rotation(
    plan: &mut TestPlan,
    load: &LoadProfile,
    allowed: &ToleratedFaults<'_>,
    draws: SettingSampler,
) {
    // A slow system would spend most of the test with it.
    let is_quick = plan
        .failover_time
        .is_none_or(|failover| failover.time().is_some_and(|time| time <= MAX_ROTATED_FAILOVER));
    let is_sampled = draws.pick("rotate-leaders", load.rotate_leaders) == Some(true);
    plan.rotate_leaders |= is_sampled && is_quick && allowed.can_lead_in_turn();
}
