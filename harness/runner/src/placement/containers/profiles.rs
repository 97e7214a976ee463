//! Determines which services take part in a project that uses profiles.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::{Map, Value};

use super::environment::Variables;
use super::mounts::{is_true, list};
use super::{replica_names, roles};
use crate::target::TargetError;

/// Returns the active profiles: `COMPOSE_PROFILES`, plus the profiles of named services that it does not enable.
/// Compose activates a service's profiles in the same way if a command names that service.
pub(super) fn active<'s>(
    directory: &Path,
    is_named: impl Fn(&String) -> bool,
    services: impl IntoIterator<Item = (&'s String, &'s Value)>,
) -> BTreeSet<String> {
    let variables = Variables::of_project(directory);
    let listed = variables.get("COMPOSE_PROFILES").unwrap_or_default();
    let listed = listed.split(|c: char| !c.is_alphanumeric() && !"_.-*".contains(c));
    let chosen = BTreeSet::from_iter(listed.filter(|profile| !profile.is_empty()).map(str::to_owned));
    let mut active = chosen.clone();
    for (name, service) in services {
        if !is_enabled(service, &chosen)
            && replica_names(name, service).unwrap_or_default().iter().any(&is_named)
        {
            active.extend(profiles(service).map(str::to_owned));
        }
    }
    active
}

fn profiles(service: &Value) -> impl Iterator<Item = &str> {
    list(service, "profiles").iter().filter_map(Value::as_str)
}

fn is_enabled(service: &Value, active: &BTreeSet<String>) -> bool {
    profiles(service).next().is_none()
        || active.contains("*")
        || profiles(service).any(|name| active.contains(name))
}

/// Removes the services that no active profile enables. `replicas` maps each service name to its container names.
///
/// # Errors
/// Fails, as Compose does, if an enabled service requires one that is not.
pub(super) fn select(
    definitions: &mut Map<String, Value>,
    replicas: &BTreeMap<String, Vec<String>>,
    active: &BTreeSet<String>,
) -> Result<(), TargetError> {
    for (name, service) in definitions.iter().filter(|(_, service)| is_enabled(service, active)) {
        let mut required = replicas.clone();
        required.retain(|other, _| service["depends_on"][other].get("required").is_none_or(is_true));
        for other in roles::dependencies(service, &required).keys() {
            if !is_enabled(&definitions[other], active) {
                let profile = profiles(&definitions[other]).next().unwrap_or_default();
                return Err(TargetError::Config(format!(
                    "the {name} service depends on {other}, whose profile is not active; add {profile} to \
                     COMPOSE_PROFILES"
                )));
            }
        }
    }
    definitions.retain(|_, service| is_enabled(service, active));
    Ok(())
}
