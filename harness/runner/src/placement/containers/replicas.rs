//! Expands a replicated service into one service per container, because each needs its own address.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::target::TargetError;

/// The maximum number of replicas per service. A run's network has about 250 addresses.
const MAX_REPLICAS: u64 = 99;

/// Returns a service's container names: the service name if it has one container, or `NAME-1`, `NAME-2` and
/// so on otherwise.
///
/// # Errors
/// Fails if the replica count is not a number from 0 to 99.
pub fn replica_names(name: &str, service: &Value) -> Result<Vec<String>, TargetError> {
    let Some(written) = service.pointer("/deploy/replicas").or(service.get("scale")) else {
        return Ok(vec![name.to_owned()]);
    };
    // Variable substitution yields a string rather than a number.
    let count = written.as_u64().or_else(|| written.as_str()?.parse().ok());
    match count {
        Some(1) => Ok(vec![name.to_owned()]),
        Some(count @ 0..=MAX_REPLICAS) => Ok((1..=count).map(|number| format!("{name}-{number}")).collect()),
        _ => Err(TargetError::Config(format!(
            "expected 0 to {MAX_REPLICAS} replicas of the {name} service, found {written}"
        ))),
    }
}

/// Replaces each service with its replicas. Returns a map from each original name to its replicas' names.
pub(super) fn expand(
    services: &mut Map<String, Value>,
) -> Result<BTreeMap<String, Vec<String>>, TargetError> {
    let mut replicas = BTreeMap::new();
    for (name, mut service) in std::mem::take(services) {
        let names = replica_names(&name, &service)?;
        if let Some(keys) = service.as_object_mut() {
            keys.remove("scale");
        }
        if let Some(deploy) = service.get_mut("deploy").and_then(Value::as_object_mut) {
            deploy.remove("replicas");
        }
        for replica in &names {
            if services.insert(replica.clone(), service.clone()).is_some() {
                return Err(TargetError::Config(format!(
                    "{replica} is the name of both a service and a replica; rename the service"
                )));
            }
        }
        replicas.insert(name, names);
    }
    Ok(replicas)
}
