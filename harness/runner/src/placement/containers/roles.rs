//! Service dependencies and roles, including a heuristic for recognizing setup jobs.

use std::collections::BTreeMap;

use serde_json::Value;

use super::mounts::list;

/// A `depends_on` condition, which a dependency must meet before the service starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Condition {
    Started,
    Healthy,
    Completed,
}

/// A service's role in the test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// Part of the system under test, subject to requests and faults.
    Node,
    /// Must exit with status 0 before the test starts.
    Job,
    /// Looks like a job, but may turn out to be a long-running server or worker.
    PossibleJob,
    /// Runs alongside the nodes.
    Sidecar,
}

/// Returns the containers that `service` depends on, each with its condition.
///
/// `replicas` maps each service name to its container names. Depending on a service means depending on all its
/// replicas. Services missing from `replicas` are ignored.
pub(super) fn dependencies(
    service: &Value,
    replicas: &BTreeMap<String, Vec<String>>,
) -> BTreeMap<String, Condition> {
    let mut needed: Vec<(&str, Condition)> = Vec::new();
    // These keys create implicit dependencies.
    for key in ["network_mode", "pid", "ipc"] {
        if let Some(name) = service[key].as_str().and_then(|mode| mode.strip_prefix("service:")) {
            needed.push((name, Condition::Started));
        }
    }
    // An entry may have a suffix, as in `db:alias` or `db:ro`. Only the list form of `depends_on` is read here.
    for key in ["links", "volumes_from", "depends_on"] {
        for entry in list(service, key).iter().filter_map(Value::as_str) {
            needed.push((entry.split(':').next().unwrap_or(entry), Condition::Started));
        }
    }
    // The map form of `depends_on` comes last, so that its condition wins if a service is named twice.
    for (name, dependency) in service["depends_on"].as_object().into_iter().flatten() {
        let condition = match dependency["condition"].as_str() {
            Some("service_healthy") => Condition::Healthy,
            Some("service_completed_successfully") => Condition::Completed,
            _ => Condition::Started,
        };
        needed.push((name, condition));
    }
    let mut dependencies = BTreeMap::new();
    for (name, condition) in needed {
        for replica in replicas.get(name).into_iter().flatten() {
            dependencies.insert(replica.clone(), condition);
        }
    }
    dependencies
}

/// A service's restart policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Restart {
    Never,
    OnFailure,
    Always,
}

impl Restart {
    /// Reads `restart`, falling back to `deploy.restart_policy`.
    pub(super) fn from_service(service: &Value) -> Self {
        let deployed = service
            .pointer("/deploy/restart_policy")
            .map(|policy| policy["condition"].as_str().unwrap_or("any"));
        match service["restart"].as_str().or(deployed) {
            Some("always" | "unless-stopped" | "any") => Self::Always,
            Some(policy) if policy.starts_with("on-failure") => Self::OnFailure,
            _ => Self::Never,
        }
    }
}

/// Guesses whether a service is a one-off job, since Compose has no key for that. A job has no ports, health check or
/// always-restart policy, and either depends on another service or mentions a node's name.
pub(super) fn looks_like_a_job(service: &Value, node_names: &[&str]) -> bool {
    let serves = !list(service, "ports").is_empty()
        || !list(service, "expose").is_empty()
        || service.get("healthcheck").is_some();
    if serves || Restart::from_service(service) == Restart::Always {
        return false;
    }
    let text = ["command", "entrypoint", "environment"].map(|key| service[key].to_string()).join(" ");
    let mut words = text.split(|c: char| !c.is_alphanumeric() && c != '-' && c != '_');
    service.get("depends_on").is_some() || words.any(|word| node_names.contains(&word))
}
