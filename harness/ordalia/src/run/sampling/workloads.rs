//! The workloads that a randomized test may have.

use std::sync::Arc;

use ordalia_generator::ValueSizeSupport;
use ordalia_runner::target::TargetInfo;
use ordalia_store::plan::{Engine, Rate, TestPlan};

use crate::catalog::{RunnableTarget, WorkloadDescriptor};
use crate::run::{SimTests, claim};
use crate::{Catalog, Error};

/// The maximum randomized cluster size.
const MAX_NODES: u16 = 5;

/// A workload that a target can run, and whose guarantee it claims.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CoveredWorkload {
    pub name: String,
    /// The types of request that it sends.
    pub requests: Vec<String>,
    /// Whether large values suit it. They do not if a response contains many of them.
    pub takes_large_values: bool,
    /// Whether a search must run it to be valid. A built-in target also has workloads that only some bugs need.
    pub is_required: bool,
}

impl CoveredWorkload {
    fn new(workload: &WorkloadDescriptor, is_required: bool) -> Self {
        Self {
            name: workload.name.clone(),
            requests: workload.requires.clone(),
            takes_large_values: workload.example().value_size_support() == ValueSizeSupport::Supported,
            is_required,
        }
    }

    /// Whether it reads and writes keys, as a preload does.
    pub fn takes_preload(&self) -> bool {
        ["read", "write"].iter().all(|request| self.requests.iter().any(|own| own == request))
    }
}

/// Samples a built-in target's size and options as the simulator does. They keep their defaults if the simulator cannot run the
/// target with the specified settings. Also returns the names of the workloads that the simulator would use.
pub(super) fn with_cluster(catalog: &Catalog, plan: TestPlan, seed: u64) -> (TestPlan, Vec<String>) {
    // With a rate, no option gets an extreme that is too slow for the load of the real test.
    let time_limit = Some(plan.time_limit());
    let rate = plan.rate.or(Some(Rate(None)));
    let simulated =
        TestPlan { time_limit, rate, executable: None, hosts: Vec::new(), ..plan.with_engine(Engine::Sim) };
    let Ok(tests) = SimTests::with_all_workloads(catalog, &simulated) else { return (plan, Vec::new()) };
    let tests = tests.with_at_most(MAX_NODES);
    let workloads = tests.workload_names().into_iter().map(str::to_owned).collect();

    // With hosts, the size is left open, so that it can follow from the number of hosts.
    let settings = tests.test(seed).settings;
    let nodes =
        if plan.nodes.is_none() && plan.hosts.is_empty() { Some(settings.nodes()) } else { plan.nodes };
    (TestPlan { options: settings.plan.options, nodes, ..plan }, workloads)
}

/// Returns the workloads for a plan, the default one first. `simulated` are the names that [`with_cluster`] has returned.
///
/// # Errors
/// Fails if a workload is not in the catalog.
pub(super) fn covered_workloads(
    catalog: &Catalog,
    entry: &RunnableTarget,
    info: &TargetInfo,
    plan: &TestPlan,
    simulated: &[String],
) -> Result<Vec<CoveredWorkload>, Error> {
    let find = |names: &[String]| -> Result<Vec<Arc<WorkloadDescriptor>>, Error> {
        let mut found: Vec<_> =
            names.iter().map(|name| catalog.find_workload(name)).collect::<Result<_, _>>()?;
        found.retain(|workload| plan.value_size.is_none() || workload.supports_value_size());
        Ok(found)
    };
    let mut covered = Vec::new();
    match entry {
        _ if plan.workload.is_some() => {}
        RunnableTarget::Own(own) => {
            for workload in find(simulated)? {
                covered
                    .push(CoveredWorkload::new(&workload, own.workloads.contains(&workload.name.as_str())));
            }
        }
        // A custom model or checker was written for the operations of one workload.
        RunnableTarget::System(system) if info.programs.is_empty() => {
            let default = catalog.find_workload(entry.workload())?;
            for workload in find(&system.workloads())? {
                if workload.name == default.name || is_claimed(&workload, &default, info, plan) {
                    covered.push(CoveredWorkload::new(&workload, true));
                }
            }
        }
        RunnableTarget::System(_) | RunnableTarget::Mixed(..) => {}
    }
    if covered.is_empty() {
        let only = catalog.find_workload(plan.workload.as_deref().unwrap_or(entry.workload()))?;
        covered.push(CoveredWorkload::new(&only, true));
    }
    Ok(covered)
}

/// Whether a target claims what a workload checks. One that names no guarantee claims the default of each workload.
fn is_claimed(
    workload: &WorkloadDescriptor,
    default: &WorkloadDescriptor,
    info: &TargetInfo,
    plan: &TestPlan,
) -> bool {
    let example = workload.example();
    if let Some(given) = &plan.claim {
        return claim::fits(example.as_ref(), given);
    }
    if info.claims.is_empty() {
        return default.example().claim_of_options(&info.settings.options).is_none();
    }
    info.claims.iter().any(|name| claim::fits(example.as_ref(), name) || example.tests_claim(name))
}

/// Returns the requests that a target file offers, but that none of `workloads` sends.
pub(super) fn unsent_requests(info: &TargetInfo, workloads: &[CoveredWorkload]) -> Vec<String> {
    let is_sent = |request: &&String| workloads.iter().any(|workload| workload.requests.contains(request));
    info.supports.iter().filter(|request| !is_sent(request)).cloned().collect()
}
