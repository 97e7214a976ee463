//! A target file instantiated for one run: each node's addresses, placeholders and commands.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, Seek, SeekFrom};
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use ordalia_generator::Reply;
use ordalia_node::NodeId;
use ordalia_runner::placement::{LaunchSpec, Placement, Site, copy_log};
use ordalia_runner::target::{NodeEnvironment, TargetError};
use tokio::sync::{mpsc, oneshot};

use crate::access::{Access, share_secrets};
use crate::clients::etcd::SharedState;
use crate::clients::{PendingRequests, WrittenValues};
use crate::error::ProtocolError;
use crate::excerpt;
use crate::file::{List, Role, TargetFile, Words};
use crate::process::{in_directory, run};
use crate::target::host_of;
use crate::template::{Values, render};

/// The built-in per-node placeholders. Lists and options add more.
pub(crate) const NODE_PLACEHOLDERS: &[&str] = &[
    "id",
    "number",
    "index",
    "host",
    "listen",
    "port",
    "peer_addr",
    "client",
    "client_port",
    "extra_port",
    "data",
    "log",
    "directory",
    "nodes",
    "node_count",
    "token",
];
/// The placeholders available in each entry of a list.
pub(crate) const PEER_PLACEHOLDERS: &[&str] = &[
    "peer_id",
    "peer_number",
    "peer_index",
    "peer_addr",
    "peer_host",
    "peer_port",
    "peer_client",
    "peer_extra_port",
];

/// The key in [`Member::values`] for the address by which the user knows a node, such as `db1:5432`. It contains a
/// space so that it cannot be used as a placeholder.
const KNOWN_AS: &str = "known as";

pub(crate) struct Deployment {
    pub file: Arc<TargetFile>,
    pub members: BTreeMap<NodeId, Member>,
    /// The members with each client address replaced by its proxy's address. Empty if the test has no client proxies.
    pub proxied_members: BTreeMap<NodeId, Member>,
    /// The first detected mismatch between the programs and the target file. It aborts the run.
    pub protocol_error: Arc<OnceLock<String>>,
    pub etcd: Arc<SharedState>,
    pub pending: PendingRequests,
    /// The target file's directory on the controller's machine.
    directory: String,
    placement: Option<Weak<dyn Placement>>,
}

/// A probe for a node's client program, with the channel for its response.
pub(crate) type ProbeRequest = (ordalia_node::Body, oneshot::Sender<std::io::Result<Reply>>);

/// Sends probes to the task that owns a node's client program.
pub(crate) type ProbeSender = mpsc::UnboundedSender<ProbeRequest>;

/// One node of a deployment, with the values of its placeholders.
#[derive(Clone)]
pub(crate) struct Member {
    pub environment: NodeEnvironment,
    pub role: Role,
    pub values: Values,
    pub access: Arc<Access>,
    /// Shared by all members.
    pub written: Arc<WrittenValues>,
    /// The client program that handles the node's `client` probes. It is started by the first such probe.
    pub prober: OnceLock<ProbeSender>,
    /// The log's length before the run started. It is nonzero only if the `log` setting points to an existing file.
    log_start: u64,
    /// Each node's client proxy, which replaces `{peer_client}` in lists. Empty unless this member is proxied.
    client_proxies: BTreeMap<NodeId, SocketAddr>,
}

fn shifted(address: SocketAddr, ports: u16) -> SocketAddr {
    SocketAddr::new(address.ip(), address.port().saturating_add(ports))
}

fn named<const N: usize>(pairs: [(&str, &dyn ToString); N]) -> Values {
    pairs.into_iter().map(|(name, value)| (name.to_owned(), value.to_string())).collect()
}

/// Returns the host name and address that the user gave a node, if any. Certificates and redirects refer to the node by
/// these rather than by its IP address.
fn names(site: &Site, node: NodeId) -> Values {
    match site {
        Site::Running(plan) => {
            let address = &plan.nodes[node.index()].name;
            named([("host", &host_of(address)), (KNOWN_AS, address)])
        }
        Site::Containers(project) => {
            let service = &project.settings.nodes[node.index()];
            named([(KNOWN_AS, &format!("{}:{}", service.service, service.port.unwrap_or_default()))])
        }
        Site::Here | Site::Hosts(_) => Values::new(),
    }
}

impl Deployment {
    /// Creates a deployment. `common` contains the options and `{directory}`. Errors in loading credentials
    /// are reported by [`Self::check`].
    pub fn new(
        file: &Arc<TargetFile>,
        common: &Values,
        site: &Site,
        environments: &[NodeEnvironment],
        placement: Option<Weak<dyn Placement>>,
    ) -> Self {
        let assignment = file.assign_roles(environments.len() as u16);
        let roles: BTreeMap<NodeId, &Role> =
            assignment.iter().flat_map(|(role, nodes)| nodes.iter().map(|node| (*node, *role))).collect();
        let protocol_error = Arc::<OnceLock<String>>::default();
        let written = Arc::<WrittenValues>::default();
        let member = |environment: &NodeEnvironment| {
            let mut member = Member::new(
                environment,
                roles.get(&environment.node).unwrap_or(&&file.roles[0]),
                common,
                file.has_peer_port(),
            );
            member.written = Arc::clone(&written);
            member.values.extend(names(site, environment.node));
            member.add_lists(file, &roles);
            match Access::load(file, &member.on_controller(&common["directory"])) {
                Ok(access) => member.access = Arc::new(access),
                Err(error) => drop(protocol_error.set(error.to_string())),
            }
            member.values.extend(member.access.declared.clone());
            (environment.node, member)
        };
        let members = BTreeMap::from_iter(environments.iter().map(member));
        share_secrets(file, common, &members);
        let proxies = BTreeMap::from_iter(
            environments.iter().filter_map(|environment| Some((environment.node, environment.client_proxy?))),
        );
        let proxied_members =
            proxies.keys().map(|node| (*node, members[node].behind_proxy(file, &roles, &proxies))).collect();
        Self {
            file: Arc::clone(file),
            members,
            proxied_members,
            protocol_error,
            etcd: Arc::default(),
            pending: PendingRequests::default(),
            directory: common["directory"].clone(),
            placement,
        }
    }

    /// Fails if the run cannot continue because the programs or credentials do not match the target file.
    pub fn check(&self) -> Result<(), TargetError> {
        self.protocol_error.get().cloned().map(TargetError::Protocol).map_or(Ok(()), Err)
    }

    /// Aborts the run if a request or probe failed in a way that rules out any later success.
    pub fn abort_if_fatal(&self, member: &Member, request: &dyn Display, error: &io::Error) {
        let node = member.environment.node;
        let why = match ProtocolError::find_in(error) {
            Some(ProtocolError::Impossible(_)) => {
                format!("{} to {node}: {error}", excerpt(&request.to_string()))
            }
            Some(ProtocolError::Denied(_) | ProtocolError::Tls(_)) if !member.access.is_accepted() => {
                format!("{node}: {error}")
            }
            _ => return,
        };
        self.protocol_error.get_or_init(|| member.access.redact(why));
    }

    /// Resolves a name, number, address or URL to a node. Proxy addresses are also recognized.
    pub fn find(&self, text: &str) -> Option<NodeId> {
        let text = text
            .split_once("://")
            .map_or(text, |(_, rest)| rest)
            .split('/')
            .next()?
            .trim()
            .replace("localhost", "127.0.0.1");
        let matching = self.members.iter().find(|(_, member)| {
            ["id", "number", "client", "listen", KNOWN_AS]
                .iter()
                .any(|name| member.values.get(*name) == Some(&text))
        });
        let mut proxies = self.members.values().flat_map(|member| &member.environment.peers);
        matching
            .map(|(node, _)| *node)
            .or_else(|| Some(*proxies.find(|(_, address)| address.to_string() == text)?.0))
    }

    /// Returns the launch spec for running a command on a node's machine.
    pub fn launch(&self, member: &Member, command: &Words) -> LaunchSpec {
        let launch = self.launch_in_directory(member, command);
        match command.0.first() {
            // The target file's directory does not exist inside a container, so leave the program's path unresolved.
            Some(program) if self.file.compose.is_some() => {
                LaunchSpec { program: member.render(program).into(), ..launch }
            }
            _ => launch,
        }
    }

    /// Returns the launch spec for running a node's command on the controller's machine, regardless of where
    /// the node runs.
    pub fn launch_here(&self, member: &Member, command: &Words) -> LaunchSpec {
        self.launch_in_directory(&member.on_controller(&self.directory), command)
    }

    /// Builds a launch spec. A word that is just the placeholder of a space-separated list expands to one argument per
    /// entry.
    fn launch_in_directory(&self, member: &Member, command: &Words) -> LaunchSpec {
        let is_spread = |word: &String| {
            self.file.lists.iter().any(|(name, list)| list.join == " " && *word == format!("{{{name}}}"))
        };
        let words = command.0.iter().flat_map(|word| match member.render(word) {
            text if is_spread(word) => text.split_whitespace().map(str::to_owned).collect(),
            text => vec![text],
        });
        let directory = member.path(member.role.working_directory.as_deref().unwrap_or_default());
        LaunchSpec {
            env: member
                .access
                .variables(self.placement.is_none())
                .chain(member.render_all(&member.role.env))
                .collect(),
            data_directory: member.environment.data.clone(),
            log_file: member.environment.log.with_file_name("commands.log"),
            // Assertion files stay in the run directory, even if the `log` setting moves the node's log elsewhere.
            assertion_directory: member.environment.log.parent().map(Path::to_owned),
            not_as_root: self.file.not_as_root,
            stop_signal: member.role.stop_signal.unwrap_or_default(),
            ..in_directory(words, &directory)
        }
    }

    /// Returns a copy of `member` whose lists and `{nodes}` are restricted to `members`. Nodes that serve no clients
    /// are always kept, because membership changes do not apply to them.
    pub fn among(&self, member: &Member, members: &[NodeId]) -> Member {
        let mut member = member.clone();
        let is_present = |node: &NodeId| members.contains(node) || !self.members[node].role.takes_clients();
        member.environment.addresses.retain(|node, _| is_present(node));
        let nodes = Vec::from_iter(member.environment.addresses.keys().map(NodeId::to_string));
        member.values.extend(named([("nodes", &nodes.join(",")), ("node_count", &nodes.len())]));
        member.add_lists(
            &self.file,
            &self.members.iter().map(|(node, member)| (*node, &member.role)).collect(),
        );
        member
    }

    /// Returns the member for `node`, extended with `peer_…` placeholders for `peer`.
    pub fn with_peer(&self, node: NodeId, peer: NodeId) -> Member {
        let member = &self.members[&node];
        Member { values: member.with_peer(peer, self.file.has_peer_port()), ..member.clone() }
    }

    /// Runs a command to completion on a node's machine and returns its output. Fails if the exit status is
    /// not 0.
    pub async fn run(&self, member: &Member, command: &Words, limit: Duration) -> io::Result<String> {
        let placement = self
            .placement
            .as_ref()
            .and_then(Weak::upgrade)
            .ok_or_else(|| io::Error::other("the run has ended"))?;
        let redact = |text| member.access.redact(text);
        run(placement.as_ref(), member.environment.node, self.launch(member, command), limit, redact).await
    }
}

impl Member {
    fn new(environment: &NodeEnvironment, role: &Role, common: &Values, has_peer_port: bool) -> Self {
        let node = environment.node;
        let client = environment.listen;
        let listen = shifted(environment.listen, has_peer_port.into());
        let nodes: Vec<String> = environment.nodes.iter().map(NodeId::to_string).collect();
        let mut values = common.clone();
        values.extend(
            environment.uploads().map(|uploads| ("directory".to_owned(), uploads.display().to_string())),
        );
        values.extend(named([
            ("id", &node),
            ("number", &node.number()),
            ("index", &node.index()),
            ("token", &environment.token),
        ]));
        values.extend(named([
            ("host", &client.ip()),
            ("listen", &listen),
            ("port", &listen.port()),
            ("peer_addr", &listen),
        ]));
        values.extend(named([
            ("client", &client),
            ("client_port", &client.port()),
            ("extra_port", &shifted(client, 2).port()),
        ]));
        values.extend(named([("nodes", &nodes.join(",")), ("node_count", &nodes.len())]));
        values.extend(named([("data", &environment.data.display()), ("log", &environment.log.display())]));
        let mut member = Self {
            environment: environment.clone(),
            role: role.clone(),
            values,
            access: Arc::default(),
            written: Arc::default(),
            prober: OnceLock::new(),
            log_start: 0,
            client_proxies: BTreeMap::new(),
        };
        for (name, path) in [("data", &role.data), ("log", &role.log)] {
            let value = path.as_ref().map(|path| (name.to_owned(), member.path(path).display().to_string()));
            member.values.extend(value);
        }
        member.log_start = member.log_bytes();
        member
    }

    /// Returns the node as seen by programs on the controller's machine, with local paths for the target file's
    /// directory and the run directory.
    fn on_controller(&self, directory: &str) -> Self {
        let mut member = self.clone();
        member.values.insert("directory".to_owned(), directory.to_owned());
        member.environment.data = self.environment.records.join("data");
        member.environment.log = self.stored_log();
        member
    }

    /// Returns the node as seen by the workload's clients, with every client address replaced by its proxy.
    fn behind_proxy(
        &self,
        file: &TargetFile,
        roles: &BTreeMap<NodeId, &Role>,
        proxies: &BTreeMap<NodeId, SocketAddr>,
    ) -> Self {
        let proxy = proxies[&self.environment.node];
        let mut member = Self { client_proxies: proxies.clone(), ..self.clone() };
        member.environment.listen = proxy;
        let mut addresses = vec!["client"];
        let mut ports = vec!["client_port"];
        if !file.has_peer_port() {
            addresses.push("listen");
            ports.push("port");
        }
        for name in addresses {
            member.values.insert(name.to_owned(), proxy.to_string());
        }

        // `{host}` and the client port must switch to the proxy together. If the proxy has a different IP address,
        // switch only if the client's command uses that port and does not also need `{extra_port}` on the real host.
        let words = file.client.command.iter().flat_map(|command| &command.0);
        let mentions = |name: &str| words.clone().any(|word| word.contains(&format!("{{{name}}}")));
        let can_move = ports.iter().any(|name| mentions(name)) && !mentions("extra_port");
        if can_move || self.environment.listen.ip() == proxy.ip() {
            member.values.insert("host".to_owned(), proxy.ip().to_string());
            for name in ports {
                member.values.insert(name.to_owned(), proxy.port().to_string());
            }
        }
        member.add_lists(file, roles);
        member
    }

    /// Returns the path of the node's log in the run directory.
    fn stored_log(&self) -> PathBuf {
        self.environment.records.join("log")
    }

    /// Returns the path at which the controller can read a running node's log. For a remote node, this is the
    /// continuously updated copy in the run directory.
    fn live_log(&self) -> PathBuf {
        if self.environment.host_directory.is_some() { self.stored_log() } else { self.path("{log}") }
    }

    fn add_lists(&mut self, file: &TargetFile, roles: &BTreeMap<NodeId, &Role>) {
        let lists = file
            .lists
            .iter()
            .map(|(name, list)| (name.clone(), self.list(list, roles, file.has_peer_port())));
        self.values.extend(lists.collect::<Values>());
    }

    fn list(&self, list: &List, roles: &BTreeMap<NodeId, &Role>, has_peer_port: bool) -> String {
        let has_role =
            |peer| list.role.is_none() || list.role.as_ref() == roles.get(peer).map(|role| &role.name);
        let peers = self.environment.addresses.keys();
        let listed =
            peers.filter(|peer| has_role(*peer) && (list.with_self || **peer != self.environment.node));
        let parts = listed.map(|peer| render(&list.each, &self.with_peer(*peer, has_peer_port)));
        parts.collect::<Vec<_>>().join(&list.join)
    }

    fn with_peer(&self, peer: NodeId, has_peer_port: bool) -> Values {
        let client = self.environment.addresses[&peer];
        let address =
            self.environment.peers.get(&peer).copied().unwrap_or(shifted(client, has_peer_port.into()));
        let mut values = self.values.clone();
        values.extend(named([
            ("peer_id", &peer),
            ("peer_number", &peer.number()),
            ("peer_index", &peer.index()),
        ]));
        values.extend(named([
            ("peer_addr", &address),
            ("peer_host", &address.ip()),
            ("peer_port", &address.port()),
        ]));
        let for_clients = self.client_proxies.get(&peer).unwrap_or(&client);
        values.extend(named([("peer_client", for_clients), ("peer_extra_port", &shifted(client, 2).port())]));
        values
    }

    pub fn render(&self, text: &str) -> String {
        render(text, &self.values)
    }

    pub fn render_all(&self, texts: &Values) -> Values {
        texts.iter().map(|(name, text)| (name.clone(), self.render(text))).collect()
    }

    /// Resolves a path relative to the target file's directory.
    pub fn path(&self, text: &str) -> PathBuf {
        Path::new(&self.values["directory"]).join(self.render(text))
    }

    /// Returns the log's disk usage in bytes. This excludes the holes that the runner punches to limit the log's size.
    pub fn log_space(&self) -> u64 {
        fs::metadata(self.live_log()).map_or(0, |log| log.blocks() * 512)
    }

    /// Returns the log's length in bytes, including any holes that the runner has punched to limit its disk usage.
    pub fn log_bytes(&self) -> u64 {
        fs::metadata(self.live_log()).map_or(0, |log| log.len())
    }

    /// Opens the node's log at the position where this run began.
    pub fn open_log(&self) -> io::Result<File> {
        let mut log = File::open(self.live_log())?;
        log.seek(SeekFrom::Start(if self.log_bytes() < self.log_start { 0 } else { self.log_start }))?;
        Ok(log)
    }

    /// Copies a log from its custom location into the run directory.
    pub fn store_log(&self) -> io::Result<()> {
        if self.live_log() != self.stored_log() {
            fs::create_dir_all(&self.environment.records)?;
            copy_log(&self.open_log()?, &mut File::create(self.stored_log())?)?;
        }
        Ok(())
    }
}
