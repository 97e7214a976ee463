//! Detects Compose settings that could let a test reach the user's own servers or data.

use std::net::Ipv4Addr;
use std::path::Path;

use nix::ifaddrs::getifaddrs;
use nix::sys::socket::SockaddrStorage;
use serde_json::Value;

use super::mounts::{
    Mount, PrivateCopies, has_escape_route, has_read_only_option, is_special, is_true, list,
};

/// Capabilities that let a container modify the host.
const HOST_CAPABILITIES: [&str; 7] =
    ["ALL", "SYS_ADMIN", "SYS_BOOT", "SYS_MODULE", "SYS_RAWIO", "SYS_TIME", "DAC_READ_SEARCH"];

/// Hostnames that resolve to the host machine from inside a container.
const HOST_NAMES: [&str; 3] = ["host.docker.internal", "gateway.docker.internal", "host.containers.internal"];

/// Service keys that grant access to something outside the project, each paired with a description of what it exposes.
const HOST_KEYS: [(&str, &str); 6] = [
    ("privileged", "all devices on this machine"),
    ("devices", "devices on this machine"),
    ("device_cgroup_rules", "devices on this machine"),
    ("external_links", "your own containers"),
    ("use_api_socket", "your container engine"),
    ("provider", "resources managed by a program on this machine"),
];

/// The project-level context needed to find a service's hazards.
pub(super) struct ProjectContext<'a> {
    /// The whole Compose file, including the top-level `volumes` and `networks`.
    pub document: &'a Value,
    /// The directory that contains the Compose file.
    pub directory: &'a Path,
    /// The private copies that bind mounts have been redirected to.
    pub copies: &'a PrivateCopies,
}

impl ProjectContext<'_> {
    /// Returns a one-line description of each hazard in a service, naming the key and a fix.
    pub(super) fn hazards(&self, name: &str, service: &Value) -> Vec<String> {
        let mut hazards = shared_namespaces(service);
        hazards.extend(privileges(service));
        hazards.extend(self.networks(service));
        hazards.extend(self.special_files(service));
        hazards.extend(Mount::all(service).iter().filter_map(|mount| self.mount(mount)));
        for source in list(service, "volumes_from").iter().filter_map(Value::as_str) {
            if source.starts_with("container:") && !has_read_only_option(source) {
                hazards.push(format!(
                    "can write to the volumes of {source} through `volumes_from`; remove that entry, or append `:ro`"
                ));
            }
        }
        hazards.into_iter().map(|hazard| format!("the {name} service {hazard}")).collect()
    }

    fn networks(&self, service: &Value) -> Vec<String> {
        let mut hazards = Vec::new();
        for network in external_networks(service, self.document) {
            hazards.push(format!(
                "joins the external network {network} through `networks`, so it can reach your own \
                 containers; remove `external` from that network"
            ));
        }
        if service["extra_hosts"].to_string().contains("host-gateway") {
            hazards.push(
                "can reach servers on this machine through `extra_hosts`; remove the host-gateway entry"
                    .to_owned(),
            );
        }
        // `ports` may also mention host addresses, but is skipped because a run publishes no ports.
        let keys =
            ["command", "entrypoint", "environment", "extra_hosts", "healthcheck", "post_start", "pre_stop"];
        let mut text = keys.map(|key| service[key].to_string()).join(" ");
        for entry in list(service, "configs") {
            text += &self.document["configs"][source_name(entry)]["content"].to_string();
        }
        if hazards.is_empty()
            && let Some(name) = find_host_reference(&text.to_lowercase())
        {
            hazards.push(format!(
                "refers to {name}, so it can reach servers on this machine; run them as services in \
                 the project instead"
            ));
        }
        hazards
    }

    /// Checks secrets and configs, which are effectively read-only bind mounts.
    fn special_files(&self, service: &Value) -> Vec<String> {
        let mut hazards = Vec::new();
        for key in ["secrets", "configs"] {
            for entry in list(service, key) {
                let Some(source) = self.document[key][source_name(entry)]["file"].as_str() else { continue };
                let path = Mount { source, is_bind: true, is_read_only: true }.path(self.directory);
                if is_special(&path) || has_escape_route(&path) {
                    hazards.push(format!(
                        "can use the sockets or devices at {source} through `{key}`; remove that entry"
                    ));
                }
            }
        }
        hazards
    }

    fn mount(&self, mount: &Mount<'_>) -> Option<String> {
        let source = mount.source;
        if mount.is_bind {
            let path = mount.path(self.directory);
            if is_special(&path) {
                return Some(format!(
                    "can use the sockets or devices at {source} through `volumes`, even read-only; remove that mount"
                ));
            }
            let is_private = path.starts_with(&self.copies.directory);
            if !is_private && mount.is_read_only && has_escape_route(&path) {
                return Some(format!(
                    "can use a socket or a writable file system under {source} through `volumes`; \
                     mount only the files that it needs"
                ));
            }
            return (!is_private && !mount.is_read_only).then(|| {
                format!(
                    "can write to {source} through `volumes`, and that path cannot be copied; mount it \
                     read-only"
                )
            });
        }
        let volume = &self.document["volumes"][source];
        if is_external(volume) {
            return Some(format!(
                "uses the external volume {source} through `volumes`; remove `external` from that volume"
            ));
        }
        // Driver options can back a named volume with a host directory or a network share.
        let is_backed = volume["driver_opts"].is_object() && volume["driver_opts"]["type"] != "tmpfs";
        let has_plugin = volume["driver"].as_str().is_some_and(|driver| driver != "local");
        (is_backed || has_plugin).then(|| {
            format!("can use the storage behind the volume {source} through `volumes`; remove its `driver` and `driver_opts`")
        })
    }
}

/// Returns the name of the secret or config that a service's entry refers to.
fn source_name(entry: &Value) -> &str {
    entry.as_str().or(entry["source"].as_str()).unwrap_or_default()
}

/// Searches `text` for a hostname or IP address that refers to the host machine.
fn find_host_reference(text: &str) -> Option<&str> {
    if let Some(name) = HOST_NAMES.iter().find(|name| text.contains(*name)) {
        return Some(name);
    }
    let interfaces = Vec::from_iter(getifaddrs().into_iter().flatten());
    for word in text.split(|c: char| !c.is_ascii_digit() && c != '.') {
        let Ok(address) = word.parse::<Ipv4Addr>() else { continue };
        for interface in &interfaces {
            let own = interface.address.as_ref().and_then(SockaddrStorage::as_sockaddr_in);
            if own.is_some_and(|own| own.ip() == address) && !address.is_loopback() {
                return Some(word);
            }
        }
    }
    None
}

/// Reports namespaces that a service shares with the host or with a container outside the project.
fn shared_namespaces(service: &Value) -> Vec<String> {
    let mut hazards = Vec::new();
    if let Some(mode) = service["network_mode"].as_str()
        && mode != "none"
        && !mode.starts_with("service:")
    {
        hazards.push(format!(
            "has `network_mode: {mode}`, so it can reach your own servers; remove that key, and address other services by name"
        ));
    }
    for key in ["pid", "ipc", "cgroup"] {
        if let Some(mode) = service[key].as_str()
            && (mode == "host" || mode.starts_with("container:"))
        {
            hazards.push(format!("has `{key}: {mode}`, so it can reach your own processes; remove that key"));
        }
    }
    hazards
}

fn privileges(service: &Value) -> Vec<String> {
    let mut hazards = Vec::new();
    for (key, what) in HOST_KEYS {
        let is_set = match &service[key] {
            Value::Array(entries) => !entries.is_empty(),
            value => value.is_object() || is_true(value),
        };
        if is_set {
            hazards.push(format!("has `{key}`, so it can use {what}; remove that key"));
        }
    }
    for key in ["post_start", "pre_stop"] {
        if list(service, key).iter().any(|hook| is_true(&hook["privileged"])) {
            hazards.push(format!(
                "has a privileged hook in `{key}`, so it can modify this machine; remove `privileged`"
            ));
        }
    }
    for capability in list(service, "cap_add").iter().filter_map(Value::as_str) {
        if HOST_CAPABILITIES.contains(&capability.to_uppercase().trim_start_matches("CAP_")) {
            hazards.push(format!(
                "has {capability} in `cap_add`, so it can modify this machine; remove that entry"
            ));
        }
    }
    hazards
}

/// Returns the keys of the networks that a service joins.
fn joined_networks(service: &Value) -> Vec<&str> {
    match &service["networks"] {
        Value::Array(names) if !names.is_empty() => names.iter().filter_map(Value::as_str).collect(),
        Value::Object(networks) if !networks.is_empty() => networks.keys().map(String::as_str).collect(),
        _ if service.get("network_mode").is_some() => Vec::new(),
        _ => vec!["default"],
    }
}

/// Returns the keys of a service's networks that exist outside the project.
pub(super) fn external_networks<'s>(service: &'s Value, document: &Value) -> Vec<&'s str> {
    let mut names = joined_networks(service);
    names.retain(|name| is_external(&document["networks"][name]));
    names
}

/// Returns whether all of a service's networks are `internal`, so that it cannot open outbound connections.
pub(super) fn is_sealed(service: &Value, document: &Value) -> bool {
    joined_networks(service).iter().all(|name| is_true(&document["networks"][name]["internal"]))
}

/// Whether a volume or network is declared as external to the project.
pub(super) fn is_external(declaration: &Value) -> bool {
    declaration["external"].is_object() || is_true(&declaration["external"])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn count(service: &Value) -> usize {
        let document = json!({
            "volumes": {
                "own": null,
                "memory": {"driver_opts": {"type": "tmpfs"}},
                "shared": {"external": true},
                "bound": {"driver_opts": {"o": "bind", "device": "/srv"}},
            },
            "configs": {"upstream": {"content": "server Host.Docker.Internal"}},
            "networks": {"back": null, "outside": {"external": true}},
        });
        let copies = PrivateCopies { directory: "/copies".into(), originals: Vec::new() };
        ProjectContext { document: &document, directory: Path::new("/app"), copies: &copies }
            .hazards("db", service)
            .len()
    }

    #[test]
    fn access_to_host_services_is_a_hazard() {
        for service in [
            json!({"network_mode": "host"}),
            json!({"network_mode": "container:mine"}),
            json!({"networks": ["back", "outside"]}),
            json!({"networks": {"outside": null}}),
            json!({"extra_hosts": ["host.docker.internal:host-gateway"]}),
            json!({"environment": {"DB": "host.containers.internal:5432"}}),
            json!({"configs": [{"source": "upstream"}]}),
            json!({"pid": "host"}),
        ] {
            assert_eq!(count(&service), 1, "{service}");
        }
    }

    #[test]
    fn host_privileges_are_a_hazard() {
        for service in [
            json!({"privileged": true}),
            json!({"cap_add": ["cap_sys_time"]}),
            json!({"devices": ["/dev/sda"]}),
        ] {
            assert_eq!(count(&service), 1, "{service}");
        }
    }

    #[test]
    fn shared_mounts_are_a_hazard() {
        for mount in [
            "shared:/data",
            "bound:/data",
            "./data:/data",
            "/var/run/docker.sock:/docker.sock:ro",
            "/:/host:ro",
        ] {
            assert_eq!(count(&json!({ "volumes": [mount] })), 1, "{mount}");
        }
        assert_eq!(count(&json!({"volumes_from": ["container:mine"]})), 1);
    }

    #[test]
    fn private_and_read_only_resources_are_safe() {
        let service = json!({
            "network_mode": "service:web",
            "privileged": false,
            "cap_add": ["IPC_LOCK"],
            "volumes": ["own:/data", "memory:/tmp", "/cache", "./conf:/conf:ro,z", "/copies/0:/more"],
            "volumes_from": ["web", "container:mine:ro"],
        });
        assert_eq!(count(&service), 0);
    }
}
