//! A Compose file as one run uses it.
//!
//! The run must neither disturb the user's own containers nor another run, and a node must keep its address. So all names are
//! the run's own, no port is published, and all services share one new network. Nothing but a fault restarts a node.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::{fmt, fs};

use ordalia_store::plan::unknown;
use serde_json::{Map, Value, json};

use super::EngineChoice;
use super::hazards::{self, is_external, writable_sources};

/// A service that is a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeService {
    /// Its name in the file.
    pub service: String,
    /// The port of its clients, inside of the container. Without one, the node gets an address on the controller's machine,
    /// for a companion in front of it.
    pub port: Option<u16>,
}

/// The containers of one run.
#[derive(Clone, Debug)]
pub struct Project {
    /// The absolute path of the user's file.
    pub file: PathBuf,
    /// The services of the first nodes, in their order.
    pub nodes: Vec<NodeService>,
    /// The engine that runs them.
    pub engine: EngineChoice,
    /// Whether a service can write to a place that outlasts the run, so that it may start with the data of an earlier one.
    pub keeps_data: bool,
    /// The ways in which the services could change the user's own data, each as one line with its remedy.
    pub(crate) hazards: Vec<String>,
    /// The name of the project and of its network.
    pub(crate) name: String,
    pub(crate) subnet: Subnet,
    /// All services that are started. One with a `network_mode` has no attachment.
    pub(crate) services: BTreeMap<String, Option<Attachment>>,
    /// The changed file.
    pub(super) document: Value,
}

/// A service in the network of the run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Attachment {
    pub address: Ipv4Addr,
    /// All names by which others may look for it.
    pub aliases: BTreeSet<String>,
}

impl Project {
    /// Plans the containers for the contents of a file, and chooses their addresses.
    ///
    /// # Errors
    /// Fails if a node is no service, or cannot have faults. The error says what is expected.
    pub fn new(
        file: &Path,
        document: &Value,
        nodes: Vec<NodeService>,
        engine: EngineChoice,
    ) -> Result<Self, String> {
        let expected = || "expected a Compose file with `services`".to_owned();
        let mut document = document.as_object().cloned().ok_or_else(expected)?;
        let Some(Value::Object(mut all)) = document.remove("services") else { return Err(expected()) };
        if document.contains_key("include")
            || all.values().any(|service| service.pointer("/extends/file").is_some())
        {
            let remedy = "`docker compose config` prints them as one file";
            return Err(format!(
                "the ports and volumes of other files cannot be kept apart from yours; {remedy}"
            ));
        }
        nodes.iter().try_for_each(|node| check_node(node, &mut all))?;
        // Compose starts a service with profiles only if it is asked to.
        all.retain(|_, service| service.get("profiles").is_none());
        let (subnet, services) = attach(&all, document.get("networks"))?;
        let mut keeps_data = false;
        let mut hazards = Vec::new();
        for (name, service) in &all {
            keeps_data |= !writable_sources(service, document.get("volumes")).is_empty();
            hazards.extend(hazards::hazards(name, service, document.get("volumes")));
        }
        let (name, file) = (format!("ordalia-{:08x}", rand::random::<u32>()), file.to_owned());
        let mut project =
            Self { file, nodes, engine, keeps_data, hazards, name, subnet, services, document: Value::Null };
        for (name, service) in &mut all {
            project.isolate(
                name,
                service.as_object_mut().ok_or_else(|| format!("expected the keys of the service {name}"))?,
            );
        }
        let volumes =
            document.get_mut("volumes").and_then(Value::as_object_mut).into_iter().flat_map(Map::values_mut);
        volumes
            .filter(|volume| !is_external(volume))
            .filter_map(Value::as_object_mut)
            .for_each(|it| _ = it.remove("name"));
        document.retain(|key, _| key != "name" && !key.starts_with("x-"));
        project.document = document.into();
        project.document["services"] = all.into();
        project.document["networks"] = json!({"default": {"external": true, "name": project.name}});
        project.document["x-podman"] = json!({"in_pod": false});
        Ok(project)
    }

    /// The address of a service, from its first start to the end of the run.
    pub fn address(&self, service: &str) -> Option<Ipv4Addr> {
        Some(self.services.get(service)?.as_ref()?.address)
    }

    pub(crate) fn container(&self, service: &str) -> String {
        format!("{}-{service}", self.name)
    }

    pub(super) fn directory(&self) -> &Path {
        self.file.parent().unwrap_or(Path::new("/"))
    }

    fn isolate(&self, name: &str, service: &mut Map<String, Value>) {
        service.retain(|key, _| !["ports", "networks", "mac_address"].contains(&key.as_str()));
        service.insert("container_name".to_owned(), self.container(name).into());
        if self.address(name).is_some() {
            service.insert("networks".to_owned(), json!(["default"]));
        }
        if self.nodes.iter().any(|node| node.service == name) {
            service.insert("restart".to_owned(), "no".into());
            service
                .get_mut("deploy")
                .and_then(Value::as_object_mut)
                .map(|deploy| deploy.remove("restart_policy"));
        }
        if service.contains_key("build") {
            // Otherwise each run would leave an image with a name of its own.
            let digest = crc32fast::hash(format!("{}:{name}", self.file.display()).as_bytes());
            service.entry("image").or_insert_with(|| format!("localhost/ordalia-{digest:08x}").into());
        }
    }
}

fn check_node(
    NodeService { service: name, port }: &NodeService,
    all: &mut Map<String, Value>,
) -> Result<(), String> {
    let missing = unknown("service", name, all.keys().map(String::as_str));
    let service = all.get_mut(name).ok_or(missing)?;
    service.as_object_mut().map(|service| service.remove("profiles"));
    if let Some(inner) = port.and_then(|port| behind_published(service, port)) {
        return Err(format!(
            "expected the port inside of the service {name}, which is {inner}, found the published one"
        ));
    }
    if service.get("network_mode").is_some() {
        return Err(format!(
            "the node {name} has a `network_mode`, but it needs a network of its own; remove that key"
        ));
    }
    match [service.get("scale"), service.pointer("/deploy/replicas")]
        .into_iter()
        .flatten()
        .all(|count| *count == 1)
    {
        true => Ok(()),
        false => Err(format!("the service {name} has replicas; expected one service for each node")),
    }
}

/// The port inside of a service, if this one is only published for it.
fn behind_published(service: &Value, port: u16) -> Option<u16> {
    let pair = |text: &str| {
        let mut ports = text.rsplit(':').map(|part| part.split('/').next()?.parse::<u16>().ok());
        Some((ports.next()??, ports.next().flatten()))
    };
    let pairs = Vec::from_iter(service.get("ports")?.as_array()?.iter().filter_map(|it| pair(it.as_str()?)));
    let behind = pairs.iter().find(|(_, published)| *published == Some(port))?.0;
    pairs.iter().all(|(inner, _)| *inner != port).then_some(behind)
}

/// The settings of a service in each of its networks.
fn networks(service: &Value) -> impl Iterator<Item = &Value> {
    service.get("networks").and_then(Value::as_object).into_iter().flat_map(Map::values)
}

/// Gives each service an address. Those that the file names are kept, because its commands may name them too.
fn attach(
    all: &Map<String, Value>,
    declared: Option<&Value>,
) -> Result<(Subnet, BTreeMap<String, Option<Attachment>>), String> {
    let fixed = |service: &Value| {
        let text = networks(service).find_map(|network| network.get("ipv4_address"))?;
        Some(
            text.as_str()
                .and_then(|it| it.parse::<Ipv4Addr>().ok())
                .ok_or(format!("expected an IPv4 address, found {text}")),
        )
    };
    let taken: BTreeSet<Ipv4Addr> = all.values().filter_map(fixed).collect::<Result<_, _>>()?;
    let subnet = if taken.is_empty() { Subnet::unused() } else { Subnet::declared(declared, &taken) }?;
    // The engine gives out addresses from below, to services that we do not know.
    let mut free = subnet.hosts().rev().filter(|address| !taken.contains(address));
    let mut attach = |name: &str, service: &Value| {
        let full = || format!("the subnet {subnet} has too few addresses");
        let address = fixed(service).unwrap_or_else(|| free.next().ok_or_else(full))?;
        let listed = networks(service).filter_map(|network| network.get("aliases")?.as_array()).flatten();
        let others =
            listed.chain(["container_name", "hostname"].into_iter().filter_map(|key| service.get(key)));
        // A name with a variable has its value only in Compose.
        let others = others.filter_map(Value::as_str).filter(|alias| !alias.contains('$'));
        Ok::<_, String>(Attachment { address, aliases: others.chain([name]).map(str::to_owned).collect() })
    };
    let services = all.iter().map(|(name, service)| {
        Ok((name.clone(), service.get("network_mode").is_none().then(|| attach(name, service)).transpose()?))
    });
    Ok((subnet, services.collect::<Result<_, String>>()?))
}

/// A range of IPv4 addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Subnet {
    first: u32,
    mask: u32,
}

impl Subnet {
    /// A random private subnet to which this machine has no route of its own.
    fn unused() -> Result<Self, String> {
        let routes = routes(&fs::read_to_string("/proc/thread-self/net/route").unwrap_or_default());
        let random = |(first, count): (u32, u32)| Self {
            first: first + (rand::random_range(0..count) << 8),
            mask: !0xff,
        };
        let mut candidates = [(0x0ac8_0000, 1 << 13), (0xac1c_0000, 1 << 10), (0xc0a8_8000, 1 << 7)]
            .into_iter()
            .flat_map(|it| [it; 20])
            .map(random);
        let is_free = |subnet: &Self| {
            routes.iter().all(|route| (route.first ^ subnet.first) & route.mask & subnet.mask != 0)
        };
        candidates
            .find(is_free)
            .ok_or_else(|| "no private subnet is free; give a service an `ipv4_address`".to_owned())
    }

    /// The subnet of the file that has all these addresses.
    fn declared(networks: Option<&Value>, addresses: &BTreeSet<Ipv4Addr>) -> Result<Self, String> {
        let networks = networks.and_then(Value::as_object).into_iter().flat_map(Map::values);
        let pools = networks.filter_map(|network| network.pointer("/ipam/config")?.as_array()).flatten();
        let mut subnets = pools.filter_map(|pool| pool["subnet"].as_str()?.parse::<Self>().ok());
        let has_all =
            |subnet: &Self| addresses.iter().all(|address| address.to_bits() & subnet.mask == subnet.first);
        subnets
            .find(has_all)
            .ok_or_else(|| "expected one `subnet` in `networks` that has each `ipv4_address`".to_owned())
    }

    /// The address that engines give to this machine.
    pub(super) fn gateway(self) -> Ipv4Addr {
        Ipv4Addr::from_bits(self.first.saturating_add(1))
    }

    /// Its addresses, without that of the gateway and the two that no machine may have.
    fn hosts(self) -> impl DoubleEndedIterator<Item = Ipv4Addr> {
        (self.first.saturating_add(2)..self.first | !self.mask).map(Ipv4Addr::from_bits)
    }
}

/// The destinations in `/proc/net/route`. Very wide ones stand for the rest of the world, so they do not count.
fn routes(table: &str) -> Vec<Subnet> {
    let field =
        |line: &str, at| u32::from_str_radix(line.split_whitespace().nth(at)?, 16).ok().map(u32::from_be);
    let all = table.lines().filter_map(|line| Some(Subnet { first: field(line, 1)?, mask: field(line, 7)? }));
    all.filter(|route| route.mask.leading_ones() >= 8).collect()
}

impl FromStr for Subnet {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (first, bits) = text.split_once('/').ok_or(())?;
        let mask = !u32::MAX.checked_shr(bits.parse().map_err(drop)?).ok_or(())?;
        Ok(Self { first: first.parse::<Ipv4Addr>().map_err(drop)?.to_bits() & mask, mask })
    }
}

impl fmt::Display for Subnet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", Ipv4Addr::from_bits(self.first), self.mask.leading_ones())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn project(document: &Value) -> Result<Project, String> {
        let nodes = vec![NodeService { service: "db".to_owned(), port: Some(1) }];
        Project::new(Path::new("/app/compose.yaml"), document, nodes, EngineChoice::Auto)
    }

    #[test]
    fn nothing_of_the_users_own_containers_is_shared() {
        let db = json!({"container_name": "mine", "ports": ["1:1"], "restart": "always", "volumes": ["data:/data"]});
        let document = json!({"name": "app", "services": {"db": db, "tool": {"profiles": ["a"]}}, "volumes": {"data": {"name": "mine"}}});
        let project = project(&document).unwrap();
        let db = json!({"container_name": project.container("db"), "restart": "no", "volumes": ["data:/data"], "networks": ["default"]});
        assert_eq!(project.document["services"], json!({ "db": db }));
        assert_eq!(
            (&project.document["volumes"], project.document.get("name")),
            (&json!({"data": {}}), None)
        );
        assert_eq!(project.services["db"].clone().unwrap().aliases, ["db", "mine"].map(str::to_owned).into());
        assert!(!project.keeps_data);
    }

    #[test]
    fn fixed_addresses_are_kept() {
        let services = json!({"db": {"networks": {"n": {"ipv4_address": "172.20.0.6"}}}, "web": {"networks": ["other"]}});
        let networks = json!({"n": {"ipam": {"config": [{"subnet": "172.20.0.0/29"}]}}});
        let found = project(&json!({"services": services, "networks": networks})).unwrap();
        assert_eq!(
            ["db", "web"].map(|name| found.address(name).unwrap().to_string()),
            ["172.20.0.6", "172.20.0.5"]
        );
        assert!(project(&json!({ "services": services })).unwrap_err().contains("`subnet`"));
    }

    #[test]
    fn data_outside_of_the_project_is_noticed() {
        let keeps = |mount: Value| {
            let volumes = json!({"own": null, "shared": {"external": true}});
            project(&json!({"services": {"db": {"volumes": [mount]}}, "volumes": volumes}))
                .unwrap()
                .keeps_data
        };
        let mounts = ["./data:/data", "shared:/data", "own:/data", "/data", "./conf:/conf:ro"];
        assert_eq!(mounts.map(|mount| keeps(mount.into())), [true, true, false, false, false]);
        assert!(keeps(json!({"type": "bind", "source": "./data", "target": "/data"})));
    }

    #[test]
    fn a_node_must_be_one_container_with_a_network_of_its_own() {
        for (services, expected) in [
            (json!({"bd": {}}), "service"),
            (json!({"db": {"network_mode": "host"}}), "network_mode"),
            (json!({"db": {"deploy": {"replicas": 3}}}), "replicas"),
            (json!({"db": 3}), "keys"),
            (json!({"db": {"extends": {"file": "base.yaml"}}}), "other files"),
            (json!({"db": {"ports": ["127.0.0.1:1:80/tcp"]}}), "which is 80"),
        ] {
            assert!(project(&json!({ "services": services })).unwrap_err().contains(expected), "{services}");
        }
    }

    #[test]
    fn routes_are_read_without_the_default_one() {
        let hex = |octets: [u8; 4]| format!("{:08X}", u32::from_ne_bytes(octets));
        let row = |to, mask| format!("eth0\t{}\t0\t1\t0\t0\t0\t{}\n", hex(to), hex(mask));
        let table = row([0; 4], [0; 4]) + &row([10, 1, 0, 0], [255, 255, 0, 0]);
        assert_eq!(routes(&table), ["10.1.0.0/16".parse().unwrap()]);
    }
}
