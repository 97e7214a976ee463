//! Determines how a test could modify or delete the user's own data. Such a test starts only with their consent.

use std::collections::BTreeSet;

use ordalia_nemesis::FaultKind;

use crate::faults::data;
use crate::placement::{ExistingClusterPlan, Site};
use crate::target::Target;
use crate::{RunError, TestSettings};

impl TestSettings {
    /// Returns one line for each hazard that is known before the test starts. `requests` are the request types that
    /// the test sends.
    ///
    /// The remaining hazards stop the test when it reaches them: a data directory on a remote host or with a path that
    /// depends on the run, and a request that lacks a key.
    pub fn hazards(&self, target: &dyn Target, requests: &[String]) -> Vec<String> {
        let info = target.info();
        match &info.site {
            Site::Here | Site::Hosts(_) => data::local_hazards(target, self),
            Site::Containers(project) => project.hazards.clone(),
            Site::Running(plan) => {
                // Other tests of a randomized batch may sample a kind that this one lacks.
                let has_custom_faults = self.has_sampled_kinds && info.faults.contains(&FaultKind::Custom)
                    || self.schedule.faults.iter().any(|timed| timed.fault.kind() == FaultKind::Custom);
                of_running_system(plan, requests, has_custom_faults)
            }
        }
    }

    /// Checks that the user has consented to the test's [hazards](Self::hazards), if it has any.
    ///
    /// # Errors
    /// Fails with a list of the hazards if they have not.
    pub fn check_consent(&self, target: &dyn Target, requests: &[String]) -> Result<(), RunError> {
        if self.allows_hazards { Ok(()) } else { data::refuse(&self.hazards(target, requests)) }
    }
}

fn of_running_system(
    plan: &ExistingClusterPlan,
    requests: &[String],
    has_custom_faults: bool,
) -> Vec<String> {
    let mut hazards =
        Vec::from_iter(plan.resets.iter().map(|reset| format!("`{reset}` resets each of its nodes")));
    hazards.extend(plan.setup.iter().map(|setup| format!("`{setup}` sets it up")));
    hazards
        .extend(has_custom_faults.then(|| "the commands of custom faults can change all of it".to_owned()));
    for request in BTreeSet::from_iter(requests) {
        if !plan.confined_requests.contains(request) {
            hazards.push(format!("`{request}` requests are not confined to the run's own keys"));
        }
    }
    hazards.iter().map(|hazard| format!("the system is already running, and {hazard}")).collect()
}
