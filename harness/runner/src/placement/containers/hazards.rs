//! Finds the keys of a Compose file through which a test could change the user's own data.
//!
//! Only Compose knows the values of variables, so a value with a variable counts as a hazard.

use serde_json::Value;

/// Describes each hazard of a service in one line, with the key and the remedy.
///
/// `volumes` is the top-level `volumes` table of the file.
pub(super) fn hazards(name: &str, service: &Value, volumes: Option<&Value>) -> Vec<String> {
    let mut found = Vec::new();
    if let Some(mode) = shared_network(service) {
        found.push(format!(
            "the service {name} has `network_mode: {mode}`, so it can reach your own servers; \
             remove that key, and address other services by name"
        ));
    }
    for source in writable_sources(service, volumes) {
        found.push(format!(
            "the service {name} can write to {source} through `volumes`; \
             use a named volume of this project, or mount it read-only"
        ));
    }
    for source in list(service, "volumes_from").iter().filter_map(Value::as_str) {
        let is_outside = source.starts_with("container:") || source.contains('$');
        if is_outside && !is_read_only(source) {
            found.push(format!(
                "the service {name} can write to the volumes of {source} through `volumes_from`; \
                 remove that entry, or append `:ro`"
            ));
        }
    }
    found
}

/// Returns the `network_mode` of a service if it joins a network that does not belong to the run.
fn shared_network(service: &Value) -> Option<&str> {
    let mode = service.get("network_mode")?.as_str()?;
    if mode == "none" || mode.starts_with("service:") {
        return None;
    }
    Some(mode)
}

/// Returns the paths and volumes that a service can write to, and that outlast the run.
pub(super) fn writable_sources<'s>(service: &'s Value, volumes: Option<&Value>) -> Vec<&'s str> {
    let mut sources = Vec::new();
    for mount in list(service, "volumes") {
        let Some(source) = writable_source(mount) else { continue };
        // A directory can have the same name as a declared volume.
        let is_bind = mount.get("type").is_some_and(|kind| kind != "volume") || source.starts_with('.');
        let outlasts_run = match volumes.and_then(|volumes| volumes.get(source)) {
            // Options of the driver can bind a named volume to a directory or to a network share.
            Some(volume) => is_external(volume) || volume.get("driver_opts").is_some(),
            None => true,
        };
        if is_bind || outlasts_run {
            sources.push(source);
        }
    }
    sources
}

/// Returns the source of a mount, unless the mount is read-only or an anonymous volume.
fn writable_source(mount: &Value) -> Option<&str> {
    let Some(text) = mount.as_str() else {
        if mount["read_only"] == true {
            return None;
        }
        return mount["source"].as_str();
    };
    if is_read_only(text) {
        return None;
    }
    // A variable may contain a colon itself, as in `${DATA:-./data}`, or expand to the whole mount.
    if text.contains('$') {
        return Some(text);
    }
    let (source, _target) = text.split_once(':')?;
    Some(source)
}

/// Returns true if a mount in the short syntax has the option `ro`, as in `./conf:/conf:ro,z`.
fn is_read_only(mount: &str) -> bool {
    let Some((_, options)) = mount.rsplit_once(':') else { return false };
    let has = |wanted: &str| options.split(',').any(|option| option == wanted);
    has("ro") && !has("rw")
}

/// Returns true if the declaration of a volume says that the volume exists outside of the project.
pub(super) fn is_external(volume: &Value) -> bool {
    volume.get("external").is_some_and(|external| *external != false)
}

fn list<'s>(service: &'s Value, key: &str) -> &'s [Value] {
    service[key].as_array().map_or(&[], Vec::as_slice)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn count(service: &Value) -> usize {
        let volumes =
            json!({"own": null, ".own": null, "shared": {"external": true}, "bound": {"driver_opts": {}}});
        hazards("db", service, Some(&volumes)).len()
    }

    #[test]
    fn a_network_outside_of_the_run_is_a_hazard() {
        for mode in ["host", "container:mine", "${MODE}"] {
            assert_eq!(count(&json!({ "network_mode": mode })), 1, "{mode}");
        }
    }

    #[test]
    fn a_writable_mount_that_outlasts_the_run_is_a_hazard() {
        for mount in ["./data:/data", "./data:/data:z", "shared:/data", "bound:/data", "$MOUNT"] {
            assert_eq!(count(&json!({ "volumes": [mount] })), 1, "{mount}");
        }
        assert_eq!(count(&json!({"volumes": [{"type": "bind", "source": ".", "target": "/app"}]})), 1);
        assert_eq!(count(&json!({"volumes_from": ["container:mine"]})), 1);
    }

    #[test]
    fn a_bind_mount_that_looks_private_or_read_only_is_a_hazard() {
        for mount in [".own:/data", "./${REST}", "./data:/data:ro,rw"] {
            assert_eq!(count(&json!({ "volumes": [mount] })), 1, "{mount}");
        }
        assert_eq!(count(&json!({"volumes": [{"type": "bind", "source": "own", "target": "/data"}]})), 1);
    }

    #[test]
    fn private_and_read_only_resources_are_no_hazard() {
        let service = json!({
            "network_mode": "service:web",
            "volumes": ["own:/data", "/cache", "./conf:/conf:ro,z", {"source": ".", "read_only": true}],
            "volumes_from": ["web", "container:mine:ro"],
        });
        assert_eq!(count(&service), 0);
    }
}
