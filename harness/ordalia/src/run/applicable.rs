//! Finds the settings that would have no effect on a test.
//!
//! Only what a user has given is refused. Defaults and sampled values are shared by many workloads and faults, so a
//! plan may keep them, but the commands that Ordalia prints must omit them.

use std::sync::Arc;

use ordalia_generator::{WorkloadSettings, unsupported};
use ordalia_nemesis::{FaultKind, Preset};
use ordalia_store::plan::{PlanError, Rate, Setting, TestPlan};

use crate::Catalog;
use crate::catalog::WorkloadDescriptor;

/// The settings that only some workloads have.
const LOAD_SETTINGS: [&str; 5] = ["keys", "max-txn-length", "max-writes-per-key", "write-once", "lock-ttl"];

fn honours(workload: &WorkloadDescriptor, plan: &TestPlan, setting: &str) -> bool {
    let settings = WorkloadSettings { threads: 3, nodes: 3, shape: plan.load_shape(), ..Default::default() };
    (workload.make)(&settings).load_settings().contains(&setting)
}

/// Says why a setting has no effect on these faults, if it has none.
fn unused_by_faults(setting: &str, faults: &str) -> Option<String> {
    let mut names = faults.split(',').map(str::trim);
    match setting {
        "fault-interval" | "fault-duration" if faults == "none" => Some("there are no faults".to_owned()),
        "fault-interval" | "fault-duration" if names.clone().all(|name| Preset::named(name).is_some()) => {
            Some(format!("presets such as {} time their own faults, from the failover time", names.next()?))
        }
        "byzantine-nodes"
            if !names.any(|name| name == "all" || name.starts_with(FaultKind::Byzantine.name())) =>
        {
            Some(format!("the faults ({faults}) do not include {}", FaultKind::Byzantine.name()))
        }
        _ => None,
    }
}

/// Like [`without_unused`], for the workload that the plan names.
pub(crate) fn printable(catalog: &Catalog, plan: TestPlan) -> TestPlan {
    let workload = catalog.find_workload(plan.workload.as_deref().unwrap_or_default());
    workload.map(|workload| without_unused(&plan, &workload)).unwrap_or(plan)
}

/// Returns the plan without the settings that neither its faults nor this workload use.
pub(crate) fn without_unused(plan: &TestPlan, workload: &WorkloadDescriptor) -> TestPlan {
    let mut kept = plan.clone();
    for (setting, _) in plan.given() {
        let name = setting.spec.name;
        if (LOAD_SETTINGS.contains(&name) && !honours(workload, plan, name))
            || plan.faults.as_deref().is_some_and(|faults| unused_by_faults(name, faults).is_some())
        {
            setting.copy(&mut kept, &TestPlan::default());
        }
    }
    kept
}

#[doc(hidden)]
impl Catalog {
    /// Returns an error for each setting in `given` that would have no effect. `varies_workload` is true if a plan
    /// without a workload runs several. Unknown names are left to the checks of the test itself.
    pub fn unused_settings(&self, given: &TestPlan, varies_workload: bool) -> Vec<PlanError> {
        let (plan, workloads) = self.defaults_and_workloads(given, varies_workload);
        let unused_by_workloads = |name| {
            if workloads.is_empty() || workloads.iter().any(|workload| honours(workload, &plan, name)) {
                return None;
            }
            let others = self.workloads().iter().filter(|workload| honours(workload, &plan, name));
            let others = Vec::from_iter(others.map(|workload| workload.name.as_str())).join(", ");
            let tested = match &workloads[..] {
                [one] => format!("the {} workload does not use it", one.name),
                _ => format!("no workload of {} uses it", plan.target),
            };
            Some(if others.is_empty() { tested } else { format!("{tested} (it is for {others})") })
        };
        let unused = |setting: &'static Setting| match setting.spec.name {
            name if LOAD_SETTINGS.contains(&name) => unused_by_workloads(name),
            "burst-period" if plan.rate == Some(Rate(None)) => {
                Some("a load without a rate has no pauses".to_owned())
            }
            // Stating the default asks for nothing.
            "fault-interval" if given.real_fault_interval() == TestPlan::default().real_fault_interval() => {
                None
            }
            name => unused_by_faults(name, plan.faults.as_deref()?),
        };
        let error = |(setting, _): (&'static Setting, String)| {
            let name = setting.spec.name;
            Some(PlanError::new(
                name,
                format!("{name} does not apply, because {}; omit it", unused(setting)?),
            ))
        };
        given.given().filter_map(error).collect()
    }

    /// Checks that every setting in `given` has an effect; see [`Self::unused_settings`].
    ///
    /// # Errors
    /// Fails on the first setting that has none.
    pub fn check_used(&self, given: &TestPlan, varies_workload: bool) -> Result<(), PlanError> {
        self.unused_settings(given, varies_workload).into_iter().next().map_or(Ok(()), Err)
    }

    /// Returns the plan with the defaults of its target, and the workloads that it may run.
    fn defaults_and_workloads(
        &self,
        given: &TestPlan,
        varies: bool,
    ) -> (TestPlan, Vec<Arc<WorkloadDescriptor>>) {
        #[cfg(feature = "real")]
        let found = self.startable_with(&given.target, &given.options).map(|target| {
            let plan = if given.is_simulated() { given.clone() } else { target.with_defaults(given.clone()) };
            (plan, target.info(), target.workload().to_owned())
        });
        #[cfg(not(feature = "real"))]
        let found = self.find_target(&given.target).map(|target| {
            (given.clone(), ordalia_node::TargetDeclaration::from(target.info), target.workload().to_owned())
        });
        let Ok((plan, info, default)) = found else { return (given.clone(), Vec::new()) };

        let mut workloads = Vec::from_iter(self.find_workload(plan.workload.as_deref().unwrap_or(&default)));
        if given.workload.is_none() && (varies || given.randomize) {
            let is_possible = |workload: &&Arc<WorkloadDescriptor>| {
                unsupported(&workload.requires, &info.supports).is_none()
            };
            workloads.extend(self.workloads().iter().filter(is_possible).cloned());
        }
        (plan, workloads)
    }
}
