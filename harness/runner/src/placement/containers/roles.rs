//! What the start of each service waits for, and which services are jobs that prepare the nodes.

use std::collections::BTreeMap;

use serde_json::Value;

use super::mounts::list;

/// What a service needs of another one before it starts, as in `depends_on`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Condition {
    Started,
    Healthy,
    Completed,
}

/// What a service is to the test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// It gets requests and faults.
    Node,
    /// It must end with status 0 before the test begins.
    Job,
    /// It looks like a job, but it may turn out to be a server or a worker.
    PossibleJob,
    /// It runs beside the nodes.
    Sidecar,
}

/// The services that must meet a condition before `service` starts, each with that condition.
///
/// `service` is a definition from the Compose file. `replicas` maps each service name in that file to the names of its
/// replicas: the name itself if there is one, and otherwise `NAME-1`, `NAME-2` and so on. The result is keyed by the names of
/// the replicas, so a dependency on a service applies to all of them. Names that are not in `replicas` are left out.
pub(super) fn dependencies(
    service: &Value,
    replicas: &BTreeMap<String, Vec<String>>,
) -> BTreeMap<String, Condition> {
    let mut needed: Vec<(&str, Condition)> = Vec::new();
    // These keys name other services too.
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

/// When the engine starts a service again that has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Restart {
    Never,
    OnFailure,
    Always,
}

impl Restart {
    /// Reads `restart`, or else the `restart_policy` in `deploy`.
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

/// Returns true if nothing in the keys of a service says that it keeps running, and if it waits for another service or names a
/// node. Compose files have no key that marks a job.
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
