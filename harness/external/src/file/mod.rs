//! The format of a target file. `harness/docs/reference/target-file.md` explains each key.

mod check;
mod client;
mod faults;
mod placement;
mod programs;
#[cfg(test)]
mod schema;
mod source;
mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU16;
use std::time::Duration;

pub(crate) use client::{ClientSpec, Errors, Pattern, RequestSpec, Secret, TlsSpec};
pub(crate) use faults::{CustomSpec, DiskSpec, Faults, MembershipSpec, PowerLossSpec, UpgradeSpec};
use ordalia_node::{NodeGroup, NodeId};
use ordalia_runner::placement::StopSignal;
use ordalia_runner::target::StartupTimeout;
use ordalia_store::plan::SettingsTable;
use ordalia_store::record::{Programs, ReportedStatusField};
pub(crate) use placement::{ComposeSpec, RunningSpec};
use serde::Deserialize;
pub(crate) use source::Source;
pub(crate) use values::{Pointer, Selector, Span, Words};

/// A complete target file, with the `[when]` tables for the selected options merged in.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct TargetFile {
    /// The name shown in reports. Defaults to the file name.
    pub name: Option<String>,
    /// A description shown in reports.
    pub about: Option<String>,
    /// The base directory to use instead of the target file's own directory. Intended for generated target
    /// files that are stored elsewhere.
    pub directory: Option<std::path::PathBuf>,
    /// The programs or paths that must exist.
    #[serde(default)]
    pub requires: Vec<String>,
    /// The command that installs everything listed in `requires`. Ordalia prints it as a hint but never runs
    /// it.
    pub install: Option<String>,
    /// Additional files and directories to copy to remote hosts.
    #[serde(default)]
    pub upload: Vec<String>,
    /// Runs the services in a Compose file as nodes.
    pub compose: Option<ComposeSpec>,
    /// Tests a cluster that is already running.
    pub running: Option<RunningSpec>,
    /// Whether the program refuses to run as root. If this is set and Ordalia is running as root, the program
    /// runs as `nobody`.
    #[serde(default)]
    pub not_as_root: bool,
    /// Whether each node runs in its own PID namespace. Enabled by default on machines that allow it.
    pub pid_namespace: Option<bool>,
    /// The isolation level that the system claims for transactions, unless `[defaults]` specifies a
    /// transactional claim.
    pub level: Option<String>,
    /// Whether network faults are injected using proxies or network namespaces.
    #[serde(default)]
    pub network: Network,
    /// A fixed value for `{client_port}`. The node's other ports are numbered consecutively after it.
    pub port: Option<NonZeroU16>,
    /// The fault kinds that the system supports, or custom fault definitions. Defaults to every kind that can
    /// be injected.
    #[serde(default)]
    pub faults: Faults,
    /// Log messages or probes that can trigger a fault.
    #[serde(default)]
    pub triggers: BTreeMap<String, Probe>,
    /// Whether the system claims that acknowledged writes survive a power loss.
    #[serde(default)]
    pub durable: bool,
    /// The system's assumptions about its file system.
    #[serde(default)]
    pub power_loss: PowerLossSpec,
    /// The kinds of data corruption that the system claims to detect.
    pub disk: Option<DiskSpec>,
    /// How nodes leave and join the cluster.
    pub membership: Option<MembershipSpec>,
    /// A second version of the program, used to test upgrades.
    pub upgrade: Option<UpgradeSpec>,
    /// Whether to restart a node that exits on its own.
    #[serde(default)]
    pub watchdog: Option<bool>,
    /// How long to wait for a node to become ready.
    pub start_timeout: Option<Span>,
    /// The minimum time that a follower waits before starting an election.
    pub election_timeout: Option<Span>,
    /// A command that runs before the first test.
    pub build: Option<Words>,
    /// A command that runs once, after all nodes first become ready.
    pub setup: Option<Words>,
    /// Default test settings, keyed by command-line flag name.
    #[serde(default)]
    #[cfg_attr(test, schemars(schema_with = "schema::settings"))]
    pub defaults: SettingsTable,
    /// Target-specific command-line flags. Each is also available as a placeholder.
    #[serde(default)]
    pub options: BTreeMap<String, OptionSpec>,
    /// Values that are redacted from all output. Programs receive each as an environment variable with its name, and
    /// headers and requests can use it as a placeholder.
    #[serde(default)]
    pub secrets: BTreeMap<String, Secret>,
    /// Placeholders that expand to a list with one entry per selected node.
    #[serde(default)]
    pub lists: BTreeMap<String, List>,
    /// How a node is started.
    #[serde(default)]
    pub node: Role,
    /// The node roles, in startup order. A role inherits any keys that it does not set from `node`.
    // Never empty after parsing.
    #[serde(default)]
    pub roles: Vec<Role>,
    /// A probe that passes only on the leader.
    pub leader: Option<Probe>,
    /// A probe that returns a replica's index and state hash.
    pub state: Option<Probe>,
    /// Whether several nodes may be leaders at the same time, as in a sharded system.
    #[serde(default)]
    pub several_leaders: bool,
    /// How clients talk to a node.
    pub client: ClientSpec,
    /// How to interpret error responses.
    #[serde(default)]
    pub errors: Errors,
    /// How each type of request is sent.
    #[serde(default)]
    pub requests: BTreeMap<String, RequestSpec>,
    /// A program that generates operations.
    pub workload: Option<programs::WorkloadSpec>,
    /// A program that defines which operation results are legal.
    pub model: Option<programs::JudgeSpec>,
    /// Programs that check the history.
    #[serde(default)]
    pub checkers: BTreeMap<String, programs::JudgeSpec>,
    /// The placeholders used in the nodes' commands, files and environments.
    #[serde(skip)]
    pub given_to_nodes: BTreeSet<String>,
    /// Every command and environment value that is used on a node's machine.
    #[serde(skip)]
    pub words_on_nodes: Vec<String>,
    /// All keys and their values, as written.
    #[serde(skip)]
    pub table: serde_json::Value,
    /// The reason, if any, why the requests are unsafe on a system that also holds other data.
    #[serde(skip)]
    pub shares_data: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub(crate) enum Network {
    #[default]
    Auto,
    Proxy,
    Userns,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub(crate) struct OptionSpec {
    /// The allowed values. The first is the default.
    pub values: Vec<String>,
    /// The default for an option that accepts arbitrary values.
    pub default: Option<String>,
    /// The help text.
    pub about: String,
}

/// A placeholder that expands to a list with one entry per selected node.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub(crate) struct List {
    /// The template for each node's entry, which may contain placeholders such as `{peer_addr}`.
    pub each: String,
    /// The separator between entries.
    pub join: String,
    /// Restricts the list to nodes with this role.
    pub role: Option<String>,
    /// Whether a node is included in its own list.
    pub with_self: bool,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Role {
    /// The role's name, which faults can use to select its nodes.
    pub name: String,
    /// The exact number of nodes with this role.
    pub count: Option<NonZeroU16>,
    /// Whether clients send requests to these nodes. Defaults to true.
    pub clients: Option<bool>,
    /// The command that runs a node in the foreground. The same command restarts the node after a kill.
    pub command: Option<Words>,
    /// A command that runs for each node before a test.
    pub reset: Option<Words>,
    /// Additional environment variables.
    pub env: BTreeMap<String, String>,
    /// Files to create in `{data}` before the node first starts, as a map from file name to contents.
    pub files: BTreeMap<String, String>,
    /// The node's working directory. Defaults to the target file's directory.
    pub working_directory: Option<String>,
    /// The signal that shuts a node down cleanly: SIGTERM (the default), SIGINT, SIGQUIT, SIGHUP, SIGUSR1 or SIGUSR2.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub stop_signal: Option<StopSignal>,
    /// Overrides the `{data}` path.
    pub data: Option<String>,
    /// Overrides the `{log}` path.
    pub log: Option<String>,
    /// The readiness probe. By default, a node is ready once its client port is open.
    pub ready: Option<Probe>,
    /// A probe that must pass before the load phase and again after the last fault.
    pub healthy: Option<Probe>,
    /// The leader probe for a role whose nodes elect their own leader.
    pub leader: Option<Probe>,
}

/// A query to send to a node, and what the response must contain. If no query is specified, the probe passes
/// as soon as a connection succeeds.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = r#"a probe such as { http = "/status" } or { log = "some text" }"#)]
pub(crate) struct Probe {
    /// The address to probe instead of `{client}`.
    pub tcp: Option<String>,
    /// A string to send over TCP.
    pub send: Option<String>,
    /// An HTTP path that must return a 2xx status.
    pub http: Option<String>,
    /// A Redis command that must succeed.
    pub redis: Option<Words>,
    /// A command that must exit with status 0.
    pub command: Option<Words>,
    /// A request type that the client program must handle without an error. The program keeps running between
    /// probes.
    pub client: Option<String>,
    /// A string that must have appeared in the log since the node last started.
    pub log: Option<String>,
    /// A JSON pointer to the part of the response that must either equal `contains` or be `true`.
    pub pointer: Option<Pointer>,
    /// A string that the response must contain.
    pub contains: Option<String>,
    /// Selects the term from the `[leader]` probe's response, so that the term and the role are read at the
    /// same instant. Valid only in `[leader]`.
    pub term: Option<Selector>,
    /// Selects the commit index from the `[leader]` probe's response.
    pub commit_index: Option<Selector>,
    /// Selects the replica's index from the response. Valid only in `[state]`, which requires both `index`
    /// and `hash`.
    pub index: Option<Selector>,
    /// Selects the replica's state hash from the `[state]` probe's response.
    pub hash: Option<Selector>,
}

impl Default for List {
    fn default() -> Self {
        Self { each: "{peer_id}={peer_addr}".to_owned(), join: ",".to_owned(), role: None, with_self: false }
    }
}

impl OptionSpec {
    pub fn default_value(&self) -> Option<&String> {
        self.default.as_ref().or(self.values.first())
    }
}

impl Role {
    /// Returns whether the role serves no clients and is not given an address to listen on.
    pub fn is_portless(&self) -> bool {
        const ADDRESSES: [&str; 6] = ["host", "listen", "port", "peer_addr", "client", "client_port"];
        self.command.is_some() && self.clients == Some(false) && !self.is_given(&ADDRESSES)
    }

    /// Returns whether the role's nodes receive any of these placeholders.
    fn is_given(&self, names: &[&str]) -> bool {
        let words = self.command.iter().flat_map(|command| &command.0);
        let texts = words.chain(self.env.values()).chain(self.files.values()).chain(&self.working_directory);
        texts.flat_map(|text| crate::template::placeholders(text)).any(|(name, _)| names.contains(&name))
    }

    fn inherit(self, common: &Role) -> Self {
        let common = common.clone();
        Self {
            command: self.command.or(common.command),
            reset: self.reset.or(common.reset),
            env: common.env.into_iter().chain(self.env).collect(),
            files: common.files.into_iter().chain(self.files).collect(),
            working_directory: self.working_directory.or(common.working_directory),
            stop_signal: self.stop_signal.or(common.stop_signal),
            data: self.data.or(common.data),
            log: self.log.or(common.log),
            ready: self.ready.or(common.ready),
            healthy: self.healthy.or(common.healthy),
            ..self
        }
    }

    /// Returns whether the role's nodes start with data from earlier runs, because `data` is a fixed path and
    /// no `reset` clears it.
    pub fn keeps_data(&self) -> bool {
        let is_fixed = |data: &String| !data.contains("{data}") && !data.contains("{token}");
        self.reset.is_none() && self.data.as_ref().is_some_and(is_fixed)
    }

    /// Returns whether the role's nodes keep files outside the run directory. A `reset` that does not mention
    /// `{data}` implies that they do.
    fn has_fixed_files(&self) -> bool {
        let is_elsewhere = |reset: &Words| reset.0.iter().all(|word| !word.contains("{data}"));
        self.data.is_some() || self.log.is_some() || self.reset.as_ref().is_some_and(is_elsewhere)
    }

    pub fn takes_clients(&self) -> bool {
        self.clients.unwrap_or(true)
    }
}

impl TargetFile {
    /// Returns whether parallel tests would share a port or a file. A durable system has files, so they are shared unless
    /// its nodes are given a place for them.
    pub fn is_exclusive(&self) -> bool {
        let has_own_place = self.roles.iter().any(|role| role.is_given(&["data", "token"]));
        self.port.is_some()
            || self.roles.iter().any(Role::has_fixed_files)
            || (self.durable && !has_own_place)
    }

    fn complete(&mut self) {
        let roles =
            if self.roles.is_empty() { vec![self.node.clone()] } else { std::mem::take(&mut self.roles) };
        self.roles = roles.into_iter().map(|role| role.inherit(&self.node)).collect();
        self.lists.entry("peers".to_owned()).or_default();
    }

    /// Returns the role's own leader probe, falling back to `[leader]` if the role serves clients.
    pub fn leader_probe<'a>(&'a self, role: &'a Role) -> Option<&'a Probe> {
        match &role.leader {
            Some(probe) => Some(probe),
            None if role.takes_clients() => self.leader.as_ref(),
            None => None,
        }
    }

    /// Returns one group per role that has nodes in a cluster of this size. Client-facing roles come first,
    /// because they hold the data that faults damage. All client-facing roles without their own leader form a
    /// single replica set.
    pub fn groups(&self, nodes: u16) -> Vec<NodeGroup> {
        let is_in_main_set = |role: &Role| role.takes_clients() && role.leader.is_none();
        let shares_main_set = self.roles.iter().filter(|role| is_in_main_set(role)).count() > 1;

        let mut groups = Vec::new();
        for (role, members) in self.assign_roles(nodes) {
            let has_probe = self.leader_probe(role).is_some();
            let mut group = NodeGroup {
                takes_clients: role.takes_clients(),
                followers_refuse: self.client.followers_refuse.unwrap_or(has_probe),
                elects: has_probe || (role.takes_clients() && self.client.protocol.spec().reports_leader()),
                ..NodeGroup::new(&role.name, members)
            };
            if role.name.is_empty() {
                group.name = if role.takes_clients() { "nodes" } else { "helpers" }.to_owned();
            }
            if shares_main_set && is_in_main_set(role) {
                group.replica_set = Some("nodes".to_owned());
            }
            groups.push(group);
        }
        groups.retain(|group| !group.nodes.is_empty());
        groups.sort_by_key(|group| !group.takes_clients);
        groups
    }

    /// Returns the names of the file's claims, starting with the claim in `[defaults]`.
    pub fn claims(&self) -> Vec<String> {
        self.defaults.0.claim.iter().chain(&self.level).cloned().collect()
    }

    /// Returns the status fields that the probes report in addition to each node's role.
    pub fn reported(&self) -> Vec<ReportedStatusField> {
        let of_leader =
            |has: fn(&Probe) -> bool| self.roles.iter().filter_map(|role| self.leader_probe(role)).any(has);
        let parts = [
            (ReportedStatusField::Term, of_leader(|probe| probe.term.is_some())),
            (ReportedStatusField::CommitIndex, of_leader(|probe| probe.commit_index.is_some())),
            (ReportedStatusField::State, self.state.is_some()),
        ];
        parts.into_iter().filter_map(|(part, is_reported)| is_reported.then_some(part)).collect()
    }

    /// Returns the number of nodes if `[compose]` or `[running]` lists them.
    pub fn listed_nodes(&self) -> Option<usize> {
        match (&self.compose, &self.running) {
            (Some(compose), _) => Some(compose.nodes.len()),
            (None, Some(running)) => Some(running.addresses.len()),
            (None, None) => None,
        }
    }

    /// Returns the sum of all roles' `count` values, and whether there is a role without a `count`, which takes the
    /// remaining nodes.
    pub fn fixed_node_count(&self) -> (u16, bool) {
        let counts = self.roles.iter().filter_map(|role| role.count).map(NonZeroU16::get);
        (counts.fold(0, u16::saturating_add), self.roles.iter().any(|role| role.count.is_none()))
    }

    /// Assigns the nodes of a cluster of this size to roles, in the order in which the roles are declared.
    pub fn assign_roles(&self, nodes: u16) -> Vec<(&Role, Vec<NodeId>)> {
        let rest = nodes.saturating_sub(self.fixed_node_count().0);
        let mut unassigned = NodeId::all(nodes).into_iter();
        let count = |role: &Role| usize::from(role.count.map_or(rest, NonZeroU16::get));
        self.roles.iter().map(|role| (role, unassigned.by_ref().take(count(role)).collect())).collect()
    }

    /// Returns whether the nodes use separate addresses for peers and clients.
    pub fn has_peer_port(&self) -> bool {
        let uses = |names: [&str; 2]| names.iter().any(|name| self.given_to_nodes.contains(*name));
        uses(["listen", "port"]) && uses(["client", "client_port"])
    }

    /// Returns whether the nodes are given a list whose entries use one of these placeholders.
    pub fn lists_any(&self, names: &[&str]) -> bool {
        let used = self.lists.iter().filter(|(name, _)| self.given_to_nodes.contains(*name));
        used.flat_map(|(_, list)| crate::template::placeholders(&list.each))
            .any(|(name, _)| names.contains(&name))
    }

    /// Returns whether the client program is given a list of peer addresses, and the nodes also serve clients at those
    /// addresses.
    pub fn lists_nodes_to_clients(&self) -> bool {
        let words = self.client.command.iter().flat_map(|command| &command.0);
        let lists = words
            .flat_map(|word| crate::template::placeholders(word))
            .filter_map(|(name, _)| self.lists.get(name));
        let mut names = lists.flat_map(|list| crate::template::placeholders(&list.each));
        !self.has_peer_port() && names.any(|(name, _)| ["peer_addr", "peer_port"].contains(&name))
    }

    /// Returns whether a template has the placeholder of a secret.
    pub fn uses_secret(&self, template: &str) -> bool {
        crate::template::placeholders(template).iter().any(|(name, _)| self.secrets.contains_key(*name))
    }

    /// Returns how long to wait for a node to become ready.
    pub fn start_limit(&self) -> Duration {
        self.start_timeout.map_or(StartupTimeout::default().start, |span| span.0)
    }

    /// Returns whether reads return a key's version, for use by a version-based cas.
    pub fn reads_versions(&self) -> bool {
        self.requests.get("read").is_some_and(|read| read.version.is_some())
    }

    /// Returns whether `add` requests serve only the `counter` workload, whose counters have keys.
    pub fn has_only_named_counters(&self) -> bool {
        let has = |kind: &str| self.client.operations.iter().flatten().any(|listed| listed == kind);
        has("total") && !has("read")
    }

    /// Returns the request types that the nodes support.
    pub fn operations(&self) -> Vec<String> {
        if self.workload.is_some() {
            return self
                .client
                .operations
                .iter()
                .flatten()
                .cloned()
                .chain([Programs::REQUEST.to_owned()])
                .collect();
        }
        let operations = self.client.protocol.spec().operations(&self.client);
        operations.unwrap_or_else(|| self.requests.keys().cloned().collect())
    }
}
