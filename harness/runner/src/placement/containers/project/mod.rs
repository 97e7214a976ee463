//! Rewrites a Compose file to isolate it for one run.
//!
//! A run must not disturb the user's containers or other runs, and each node must keep its address. The rewritten file
//! therefore uses run-specific names, publishes no ports, puts all services on one new network, and replaces writable
//! bind mounts with copies. It also removes the nodes' restart policies, so that only the runner restarts nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use ordalia_node::NodeId;
use ordalia_store::plan::unknown;
use serde_json::{Map, Value, json};

use super::environment::Variables;
use super::hazards::{ProjectContext, external_networks, is_external, is_sealed};
use super::mounts::{Mount, PrivateCopies};
use super::ports::container_port_for;
use super::roles::{self, Condition, Restart, Role};
use super::subnet::Subnet;
use super::{EngineChoice, extends, profiles, replicas};
use crate::target::TargetError;

/// A Compose service that acts as a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeService {
    /// The service's name in the Compose file, or `NAME-1`, `NAME-2` and so on for replicas.
    pub service: String,
    /// The client port inside the container. If unset, the node is assigned an address on the controller's machine
    /// instead, where a helper started by the target accepts requests on the node's behalf.
    pub port: Option<u16>,
}

/// The user's settings for a Compose project.
#[derive(Clone, Debug, Default)]
pub struct ProjectSettings {
    /// The absolute path of the Compose file.
    pub file: PathBuf,
    /// The override file that Compose merged into the project, if any.
    pub override_file: Option<PathBuf>,
    /// The services that act as nodes, in node order. Any further nodes run as local processes.
    pub nodes: Vec<NodeService>,
    /// The services that must run to completion before the test starts. If unset, they are inferred from the
    /// service definitions.
    pub jobs: Option<Vec<String>>,
    /// Whether the services may open connections to other networks.
    pub allows_outbound: bool,
    /// The engine that runs the containers.
    pub engine: EngineChoice,
}

/// A Compose project, rewritten for one run.
#[derive(Clone, Debug)]
pub struct Project {
    /// The user's settings for this project.
    pub settings: ProjectSettings,
    /// Whether any service may start with data from before this run.
    pub keeps_data: bool,
    /// One line for each way in which the services could modify the user's own data, with a suggested fix.
    pub(crate) hazards: Vec<String>,
    /// The Compose project name, which is also used for the network.
    pub(crate) name: String,
    pub(crate) subnet: Subnet,
    /// Whether the network has no route to other networks.
    pub(crate) is_internal: bool,
    /// The active profiles.
    profiles: BTreeSet<String>,
    /// All services to start, with one entry per replica.
    pub(crate) services: BTreeMap<String, Service>,
    pub(crate) copies: PrivateCopies,
    /// The rewritten Compose file.
    pub(super) document: Value,
}

/// The plan for one container.
#[derive(Clone, Debug)]
pub(crate) struct Service {
    pub role: Role,
    pub restart: Restart,
    pub dependencies: BTreeMap<String, Condition>,
    /// `None` if the service sets `network_mode`.
    pub attachment: Option<Attachment>,
}

/// A service's attachment to the run's network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Attachment {
    pub address: Ipv4Addr,
    /// All hostnames that other services may use to reach it.
    pub aliases: BTreeSet<String>,
}

impl Project {
    /// Plans the containers and assigns their addresses. `document` is the Compose file with its variables
    /// resolved and each literal `$` escaped as `$$`.
    ///
    /// # Errors
    /// Fails if a node or job does not match a service, or if faults cannot be injected into a node. The
    /// error explains what was expected.
    pub fn new(settings: ProjectSettings, document: &Value) -> Result<Self, TargetError> {
        let mut definitions = read_services(document)?;
        let replicas = replicas::expand(&mut definitions)?;
        for node in &settings.nodes {
            check_node(node, &definitions, &replicas)?;
        }
        let profiles = settings.active_profiles(&definitions);
        profiles::select(&mut definitions, &replicas, &profiles)?;
        let subnet = choose_subnet(&definitions, document)?;

        let name = format!("ordalia-{:08x}", rand::random::<u32>());
        let temporary = std::env::temp_dir();
        let temporary = temporary.canonicalize().unwrap_or(temporary);
        let copies = PrivateCopies::redirect(
            &mut definitions,
            settings.directory(),
            temporary.join(format!(".{name}")),
        );
        let context = ProjectContext { document, directory: settings.directory(), copies: &copies };
        let (examined, mut hazards) = with_environments(&definitions, settings.directory());
        let services = plan_services(&settings, &examined, &replicas, subnet)?;
        let is_internal =
            !settings.allows_outbound || examined.values().all(|service| is_sealed(service, document));
        let mut keeps_data = false;
        for (name, service) in &examined {
            hazards.extend(context.hazards(name, service));
            if !is_internal && services[name].attachment.is_some() && is_sealed(service, document) {
                hazards.push(format!(
                    "the {name} service has only `internal` networks, but can open outbound connections, \
                     because a test puts all services on one network; remove `outbound`"
                ));
            }
            keeps_data |= Mount::all(service).iter().any(|mount| outlasts_run(mount, document));
        }

        let mut project = Self {
            settings,
            keeps_data,
            hazards,
            name,
            subnet,
            is_internal,
            profiles,
            services,
            copies,
            document: Value::Null,
        };
        project.document = project.isolate(document, definitions);
        Ok(project)
    }

    /// Returns a service's address, which stays the same for the whole run.
    pub fn address(&self, service: &str) -> Option<Ipv4Addr> {
        Some(self.services.get(service)?.attachment.as_ref()?.address)
    }

    /// Returns whether the Compose file's restart policies restart every node that exits on its own.
    pub fn restarts_nodes(&self) -> bool {
        self.services.values().all(|service| service.role != Role::Node || service.restart != Restart::Never)
    }

    /// Returns whether a node's restart policy is `on-failure`, so that it stays down after exiting with status 0.
    pub(crate) fn restarts_only_on_failure(&self, node: &str) -> bool {
        let index = node.parse::<NodeId>().map(NodeId::index).ok();
        let service = index.and_then(|index| self.services.get(&self.settings.nodes.get(index)?.service));
        service.is_some_and(|service| service.restart == Restart::OnFailure)
    }

    /// Returns one-line notes for the user about how the run treats the Compose file.
    pub(crate) fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if let Some(file) = &self.settings.override_file {
            notes.push(format!("{} is also applied, as it is by `compose up`", file.display()));
        }
        for profile in &self.profiles {
            notes.push(format!("the {profile} profile is active"));
        }
        for original in &self.copies.originals {
            let what = if original.exists() {
                "a private copy of"
            } else {
                "a private, empty directory in place of"
            };
            notes.push(format!("the services use {what} {}", original.display()));
        }
        for (name, service) in &self.services {
            if service.role == Role::Node && service.restart == Restart::OnFailure && self.restarts_nodes() {
                notes.push(format!(
                    "{name} is restarted after every failure, regardless of the limit in its `restart` \
                     policy"
                ));
            }
            match service.role {
                Role::Job => notes.push(format!("the test starts once the {name} job has finished")),
                Role::PossibleJob => notes.push(format!(
                    "{name} looks like a job, so the test waits up to a minute for it to finish; use \
                     the `jobs` key to list jobs explicitly"
                )),
                Role::Node | Role::Sidecar => {}
            }
        }
        notes
    }

    pub(crate) fn container(&self, service: &str) -> String {
        format!("{}-{service}", self.name)
    }

    /// Builds the file that is passed to Compose. It is the user's file with its services replaced by `services`, and
    /// without any explicit names that could collide with the user's own containers, volumes or images.
    fn isolate(&self, original: &Value, mut services: Map<String, Value>) -> Value {
        self.rename_built_images(&mut services);
        let mut networks = json!({"default": {"external": true, "name": self.name}});
        for (name, service) in &mut services {
            let mut joined = vec!["default".to_owned()];
            // Do not attach nodes to external networks, where they could reach each other and bypass link faults. A
            // single node is exempt, because it has no peers.
            if !self.settings.is_node(name) || self.settings.nodes.len() == 1 {
                for key in external_networks(service, original) {
                    let declared = &original["networks"][key];
                    let real_name =
                        declared["name"].as_str().or(declared["external"]["name"].as_str()).unwrap_or(key);
                    let new_key = format!("external-{key}");
                    networks[&new_key] = json!({"external": true, "name": real_name});
                    joined.push(new_key);
                }
            }
            if let Some(keys) = service.as_object_mut() {
                self.isolate_service(name, keys, &joined);
            }
        }
        let mut document = original.as_object().cloned().unwrap_or_default();
        document.retain(|key, _| key != "name" && !key.starts_with("x-"));
        let volumes = document.get_mut("volumes").and_then(Value::as_object_mut);
        for volume in volumes.into_iter().flat_map(Map::values_mut) {
            if !is_external(volume)
                && let Some(keys) = volume.as_object_mut()
            {
                keys.remove("name");
            }
        }
        document.insert("services".to_owned(), services.into());
        document.insert("networks".to_owned(), networks);
        document.insert("x-podman".to_owned(), json!({"in_pod": false}));
        document.into()
    }

    fn isolate_service(&self, name: &str, service: &mut Map<String, Value>, networks: &[String]) {
        // Among these keys, labels are removed because they could make the user's reverse proxy send real traffic here,
        // and `logging` because it could write to the user's files.
        for key in
            ["ports", "networks", "mac_address", "depends_on", "profiles", "labels", "label_file", "logging"]
        {
            service.remove(key);
        }
        service.insert("container_name".to_owned(), self.container(name).into());
        if self.address(name).is_some() {
            service.insert("networks".to_owned(), json!(networks));
        }
        if self.settings.is_node(name) {
            service.insert("restart".to_owned(), "no".into());
            if let Some(deploy) = service.get_mut("deploy").and_then(Value::as_object_mut) {
                deploy.remove("restart_policy");
            }
        }
    }

    /// Renames locally built images, so that building them does not overwrite the user's own image tags. The new names
    /// are stable across runs, so images do not accumulate.
    fn rename_built_images(&self, services: &mut Map<String, Value>) {
        let own_name = |original: &str| {
            let digest = crc32fast::hash(format!("{}:{original}", self.settings.file.display()).as_bytes());
            Value::from(format!("localhost/ordalia-{digest:08x}"))
        };
        let mut built = BTreeSet::new();
        for service in services.values().filter(|service| service.get("build").is_some()) {
            built.extend(service["image"].as_str().map(str::to_owned));
        }
        for (name, service) in services {
            match service["image"].as_str() {
                Some(image) if built.contains(image) => service["image"] = own_name(image),
                None if service.get("build").is_some() => service["image"] = own_name(name),
                _ => {}
            }
            if let Some(build) = service.get_mut("build").and_then(Value::as_object_mut) {
                build.remove("tags");
                build.remove("cache_to");
            }
        }
    }
}

impl ProjectSettings {
    /// Returns the profiles that are active in a project with these services. Nodes and jobs are always enabled.
    pub fn active_profiles<'s>(
        &self,
        services: impl IntoIterator<Item = (&'s String, &'s Value)>,
    ) -> BTreeSet<String> {
        let is_named =
            |name: &String| self.is_node(name) || self.jobs.iter().flatten().any(|job| job == name);
        profiles::active(self.directory(), is_named, services)
    }

    fn is_node(&self, service: &str) -> bool {
        self.nodes.iter().any(|node| node.service == service)
    }

    pub(super) fn directory(&self) -> &Path {
        self.file.parent().unwrap_or(Path::new("/"))
    }
}

fn read_services(document: &Value) -> Result<Map<String, Value>, TargetError> {
    let services = document["services"]
        .as_object()
        .ok_or_else(|| TargetError::Config("expected a Compose file with `services`".to_owned()))?;
    let mut names_other_files = document.get("include").is_some();
    for (name, service) in services {
        if !service.is_object() {
            return Err(TargetError::Config(format!("expected a mapping for the {name} service")));
        }
        names_other_files |= service.pointer("/extends/file").is_some();
    }
    if names_other_files {
        return Err(TargetError::Config(
            "this Compose implementation does not resolve `include` and `extends`, so ports and \
             volumes defined in other files cannot be isolated from yours; use Docker Compose, or copy \
             those services into this file"
                .to_owned(),
        ));
    }
    extends::apply(services)
}

/// Returns the services with their complete environment in `environment`, and a hazard for each that is unknown.
fn with_environments(
    definitions: &Map<String, Value>,
    directory: &Path,
) -> (Map<String, Value>, Vec<String>) {
    let variables = Variables::of_project(directory);
    let mut services = definitions.clone();
    let mut hazards = Vec::new();
    for (name, service) in &mut services {
        match variables.environment(service, directory) {
            Ok(environment) => service["environment"] = json!(environment),
            Err(why) => {
                hazards.push(format!("the {name} service has an `env_file` that cannot be checked: {why}"))
            }
        }
    }
    (services, hazards)
}

/// Returns whether a mount is writable and may already contain data when the run starts.
fn outlasts_run(mount: &Mount<'_>, document: &Value) -> bool {
    let volume = &document["volumes"][mount.source];
    !mount.is_read_only && (mount.is_bind || is_external(volume) || volume["driver_opts"].is_object())
}

fn check_node(
    node: &NodeService,
    definitions: &Map<String, Value>,
    replicas: &BTreeMap<String, Vec<String>>,
) -> Result<(), TargetError> {
    let name = &node.service;
    let Some(service) = definitions.get(name) else {
        return Err(TargetError::Config(match replicas.get(name) {
            Some(names) => format!(
                "the {name} service has {} replicas; list them as nodes: {}",
                names.len(),
                names.join(", ")
            ),
            None => unknown("service", name, definitions.keys().map(String::as_str)),
        }));
    };
    if let Some(inner) = node.port.and_then(|port| container_port_for(service, port)) {
        return Err(TargetError::Config(format!(
            "expected the {name} service's container port, {inner}, found its published port"
        )));
    }
    if service.get("network_mode").is_some() {
        return Err(TargetError::Config(format!(
            "node {name} sets `network_mode`, but each node requires its own network; remove that key \
             from all nodes, and address other services by name instead of localhost"
        )));
    }
    Ok(())
}

/// Iterates over a service's per-network settings.
fn networks(service: &Value) -> impl Iterator<Item = &Value> {
    service.get("networks").and_then(Value::as_object).into_iter().flat_map(Map::values)
}

/// Returns a service's static address, if any. We preserve it because commands in the file may refer to it.
fn fixed_address(service: &Value) -> Result<Option<Ipv4Addr>, TargetError> {
    let Some(written) = networks(service).find_map(|network| network.get("ipv4_address")) else {
        return Ok(None);
    };
    let address = written.as_str().and_then(|text| text.parse().ok());
    address.map(Some).ok_or_else(|| TargetError::Config(format!("expected an IPv4 address, found {written}")))
}

fn fixed_addresses(definitions: &Map<String, Value>) -> Result<BTreeSet<Ipv4Addr>, TargetError> {
    let mut addresses = BTreeSet::new();
    for service in definitions.values() {
        addresses.extend(fixed_address(service)?);
    }
    Ok(addresses)
}

fn choose_subnet(definitions: &Map<String, Value>, document: &Value) -> Result<Subnet, TargetError> {
    let fixed = fixed_addresses(definitions)?;
    if fixed.is_empty() { Subnet::unused() } else { Subnet::declared(document.get("networks"), &fixed) }
}

/// Returns all of a container's names. `written_name` is the service name in the file, shared by all
/// replicas.
fn aliases(name: &str, written_name: &str, service: &Value) -> BTreeSet<String> {
    let mut aliases = BTreeSet::from([name, written_name]);
    for network in networks(service) {
        aliases.extend(network["aliases"].as_array().into_iter().flatten().filter_map(Value::as_str));
    }
    aliases.extend(service["container_name"].as_str());
    aliases.extend(service["hostname"].as_str());
    aliases.into_iter().map(str::to_owned).collect()
}

/// Assigns each container its address, dependencies and role.
fn plan_services(
    settings: &ProjectSettings,
    definitions: &Map<String, Value>,
    replicas: &BTreeMap<String, Vec<String>>,
    subnet: Subnet,
) -> Result<BTreeMap<String, Service>, TargetError> {
    let taken = fixed_addresses(definitions)?;
    // Allocate from the top, because the engine assigns addresses from the bottom to containers that we do not manage.
    let mut free = subnet.hosts().rev().filter(|address| !taken.contains(address));
    let mut services = BTreeMap::new();
    for (written_name, names) in replicas {
        for name in names {
            let Some(service) = definitions.get(name) else { continue };
            let mut attachment = None;
            if service.get("network_mode").is_none() {
                let address = fixed_address(service)?.or_else(|| free.next());
                let address = address.ok_or_else(|| {
                    TargetError::Config(format!("the subnet {subnet} has too few addresses"))
                })?;
                attachment = Some(Attachment { address, aliases: aliases(name, written_name, service) });
            }
            let mut dependencies = roles::dependencies(service, replicas);
            dependencies.retain(|other, _| definitions.contains_key(other));
            let role = if settings.is_node(name) { Role::Node } else { Role::Sidecar };
            let restart = Restart::from_service(service);
            services.insert(name.clone(), Service { role, restart, dependencies, attachment });
        }
    }
    find_jobs(settings, definitions, &mut services)?;
    Ok(services)
}

/// Marks a service as a job if the user lists it or another service waits for it to complete, and as a possible job if
/// it merely looks like one.
fn find_jobs(
    settings: &ProjectSettings,
    definitions: &Map<String, Value>,
    services: &mut BTreeMap<String, Service>,
) -> Result<(), TargetError> {
    let mut jobs = BTreeSet::from_iter(settings.jobs.iter().flatten().cloned());
    let mut node_names = Vec::new();
    let mut needed = BTreeSet::new();
    for service in services.values() {
        for (other, condition) in &service.dependencies {
            if *condition == Condition::Completed {
                jobs.insert(other.clone());
            }
            if service.role == Role::Node {
                needed.insert(other.clone());
            }
        }
        if service.role == Role::Node {
            node_names.extend(service.attachment.iter().flat_map(|attachment| attachment.aliases.clone()));
        }
    }
    for job in &jobs {
        if !services.contains_key(job) || settings.is_node(job) {
            let others = services.keys().filter(|name| !settings.is_node(name));
            return Err(TargetError::Config(unknown("job", job, others.map(String::as_str))));
        }
    }
    let node_names = Vec::from_iter(node_names.iter().map(String::as_str));
    for (name, service) in services {
        let is_guessed = settings.jobs.is_none() && service.role == Role::Sidecar && !needed.contains(name);
        if jobs.contains(name) {
            service.role = Role::Job;
        } else if is_guessed && roles::looks_like_a_job(&definitions[name], &node_names) {
            service.role = Role::PossibleJob;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
