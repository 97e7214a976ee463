//! Checks the claim of a plan against its workload.

#[cfg(feature = "real")]
use ordalia_generator::unsupported;
use ordalia_generator::{DEFAULT_CLAIM, Workload};
#[cfg(feature = "real")]
use ordalia_runner::target::TargetInfo;
use ordalia_store::plan::unknown;

use crate::catalog::WorkloadDescriptor;
use crate::{Catalog, Error};

/// Whether a workload has a claim of this name.
pub(super) fn fits(workload: &dyn Workload, claim: &str) -> bool {
    claim == DEFAULT_CLAIM || workload.claims().iter().any(|known| known.has_name(claim))
}

/// Checks that the workload called `name` supports a claim.
///
/// # Errors
/// Fails if the claim is unsupported. The message lists the workload's claims and the workloads that support
/// this one.
pub(super) fn check(
    catalog: &Catalog,
    name: &str,
    workload: &dyn Workload,
    claim: &str,
) -> Result<(), Error> {
    if fits(workload, claim) {
        return Ok(());
    }
    let claims = workload.claims();
    let mut why = if claims.is_empty() {
        format!("--claim {claim}: the {name} workload has no claims to choose from")
    } else {
        unknown(&format!("claim for the {name} workload:"), claim, claims.iter().map(|known| known.name))
    };
    let others = workloads_with(catalog, claim).into_iter().map(|other| other.name.as_str());
    let others: Vec<&str> = others.filter(|other| *other != name).collect();
    if !others.is_empty() {
        why.push_str(&format!("; {claim} is supported by: {}", others.join(", ")));
    }
    Err(Error::setting("claim", why))
}

/// The workloads that have a claim of this name.
fn workloads_with<'a>(catalog: &'a Catalog, claim: &str) -> Vec<&'a WorkloadDescriptor> {
    let mut found = Vec::new();
    for entry in catalog.workloads() {
        if fits(entry.example().as_ref(), claim) {
            found.push(&**entry);
        }
    }
    found
}

/// The claim of a real test: the `given` one, or else the first one of the target that its workload has. A target can run
/// several workloads, so its claims may be about requests that this one does not make.
///
/// # Errors
/// Fails if the workload does not have the given claim, if a claim of the target fits no workload that it can run, or if the
/// workload would ignore a claim about its own requests.
#[cfg(feature = "real")]
pub(super) fn choose(
    catalog: &Catalog,
    target: &TargetInfo,
    name: &str,
    workload: &dyn Workload,
    given: Option<&str>,
) -> Result<Option<String>, Error> {
    if let Some(claim) = given {
        check(catalog, name, workload, claim)?;
        return Ok(Some(claim.to_owned()));
    }
    for claim in &target.claims {
        let workloads = workloads_with(catalog, claim);
        let is_for_some =
            workloads.iter().any(|other| unsupported(&other.requires, &target.supports).is_none());
        if !is_for_some {
            let in_file = |why| {
                Error::setting("claim", format!("in the target file for {}: {why}", target.settings.name))
            };
            check(catalog, name, workload, claim).map_err(in_file)?;
        }
    }
    if let Some(claim) = target.claims.iter().find(|claim| fits(workload, claim)) {
        return Ok(Some(claim.clone()));
    }
    for claim in &target.claims {
        check_not_ignored(catalog, target, name, workload, claim)?;
    }
    Ok(None)
}

/// Checks that a claim which the workload does not have is about other requests, or is tested anyway. Otherwise a pass would
/// seem to confirm it.
#[cfg(feature = "real")]
fn check_not_ignored(
    catalog: &Catalog,
    target: &TargetInfo,
    name: &str,
    workload: &dyn Workload,
    claim: &str,
) -> Result<(), Error> {
    let requests = &catalog.find_workload(name)?.requires;
    let mut others = workloads_with(catalog, claim);
    others.retain(|other| {
        let is_similar = unsupported(requests, &other.requires).is_none()
            || unsupported(&other.requires, requests).is_none();
        is_similar && unsupported(&other.requires, &target.supports).is_none()
    });
    let Some(other) = others.first().filter(|_| !workload.tests_claim(claim)) else { return Ok(()) };
    let why = format!(
        "the target file for {} claims {claim}, which the {name} workload does not test; use \
         --workload {} to test that claim, or --claim {DEFAULT_CLAIM} to run {name} without it",
        target.settings.name, other.name
    );
    Err(Error::setting("claim", why))
}
