//! The format of a target file. `harness/docs/reference/target-file.md` explains each key.

mod check;
mod client;
mod elsewhere;
mod faults;
mod programs;
#[cfg(test)]
mod schema;
mod source;
mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU16;
use std::time::Duration;

pub(crate) use client::{ClientSpec, Errors, Pattern, Protocol, RequestSpec, Secret, TlsSpec};
pub(crate) use elsewhere::{ComposeSpec, RunningSpec};
pub(crate) use faults::{CustomSpec, DiskSpec, Faults, MembershipSpec, PowerLossSpec, UpgradeSpec};
use ordalia_node::{Group, NodeId};
use ordalia_runner::target::Timing;
use ordalia_store::plan::SettingsTable;
use ordalia_store::record::{Programs, Reported};
use serde::Deserialize;
pub(crate) use source::Source;
pub(crate) use values::{Pointer, Selector, Span, Words};

/// A whole file, with the `[when]` tables of the chosen options merged into it.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct Description {
    /// The name in reports. The default is the name of the file.
    pub name: Option<String>,
    /// A description for reports.
    pub about: Option<String>,
    /// The directory that takes the place of that of the file, for a file that a program has written elsewhere.
    pub directory: Option<std::path::PathBuf>,
    /// The programs or paths that must exist.
    #[serde(default)]
    pub requires: Vec<String>,
    /// The command that installs what `requires` lists. It is shown, and never run.
    pub install: Option<String>,
    /// Further files and directories that are copied to hosts.
    #[serde(default)]
    pub upload: Vec<String>,
    /// The nodes are services of a Compose file.
    pub compose: Option<ComposeSpec>,
    /// The nodes run already.
    pub running: Option<RunningSpec>,
    /// Whether the program refuses to run as root. Then root runs it as `nobody`.
    #[serde(default)]
    pub not_as_root: bool,
    /// Whether each node gets a PID namespace. By default it does, where the machine allows that.
    pub pid_namespace: Option<bool>,
    /// The claim of its transactions, unless `[defaults]` has one for them.
    pub level: Option<String>,
    /// How links are cut: in proxies, or between network namespaces.
    #[serde(default)]
    pub network: Network,
    /// A fixed `{client_port}`. The other ports follow it.
    pub port: Option<NonZeroU16>,
    /// The kinds of fault that the system supports, or faults of your own. The default is all kinds that are possible.
    #[serde(default)]
    pub faults: Faults,
    /// Lines of the log, or probes, at which faults can begin.
    #[serde(default)]
    pub triggers: BTreeMap<String, Probe>,
    /// Whether the system claims that acknowledged writes survive a power loss.
    #[serde(default)]
    pub durable: bool,
    /// What the system assumes of its file system.
    #[serde(default)]
    pub power_loss: PowerLossSpec,
    /// The damage to its data that the system claims to detect.
    pub disk: Option<DiskSpec>,
    /// How nodes leave and join.
    pub membership: Option<MembershipSpec>,
    /// A second version of the program.
    pub upgrade: Option<UpgradeSpec>,
    /// Whether a node that ends by itself is started again.
    #[serde(default)]
    pub watchdog: Option<bool>,
    /// How long a node may take until it is ready.
    pub start_timeout: Option<Span>,
    /// The shortest time after which a follower starts an election.
    pub election_timeout: Option<Span>,
    /// A command that runs before the first test.
    pub build: Option<Words>,
    /// A command that runs once, when all nodes are ready for the first time.
    pub setup: Option<Words>,
    /// The settings of a test, under the names of their flags.
    #[serde(default)]
    #[cfg_attr(test, schemars(schema_with = "schema::settings"))]
    pub defaults: SettingsTable,
    /// Flags of this target. Each is also a placeholder.
    #[serde(default)]
    pub options: BTreeMap<String, OptionSpec>,
    /// Placeholders that have a part for each of some nodes.
    #[serde(default)]
    pub lists: BTreeMap<String, List>,
    /// How a node is started.
    #[serde(default)]
    pub node: Role,
    /// The roles, in the order of their start. Each gets the keys of `node` that it lacks.
    // After reading, there is at least one.
    #[serde(default)]
    pub roles: Vec<Role>,
    /// The probe that only the leader passes.
    pub leader: Option<Probe>,
    /// The probe that gives the index and the hash of a replica.
    pub state: Option<Probe>,
    /// Whether several nodes may lead at once, as in a system with shards.
    #[serde(default)]
    pub several_leaders: bool,
    /// How clients talk to a node.
    pub client: ClientSpec,
    /// What the answers mean that are not a success.
    #[serde(default)]
    pub errors: Errors,
    /// How each type of request is sent.
    #[serde(default)]
    pub requests: BTreeMap<String, RequestSpec>,
    /// A program that makes the operations.
    pub workload: Option<programs::WorkloadSpec>,
    /// A program that says which results are right.
    pub model: Option<programs::JudgeSpec>,
    /// Programs that judge the history.
    #[serde(default)]
    pub checkers: BTreeMap<String, programs::JudgeSpec>,
    /// The placeholders in the commands, files and environments of the nodes.
    #[serde(skip)]
    pub given_to_nodes: BTreeSet<String>,
    /// The texts of all commands and environments that are used on the machine of a node.
    #[serde(skip)]
    pub words_on_nodes: Vec<String>,
    /// All texts that may name a program or a file of the system.
    #[serde(skip)]
    pub references: Vec<String>,
    /// Why its requests do not suit a system that has other data too, if they do not.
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
    /// The possible values. The first is the default.
    pub values: Vec<String>,
    /// The default of an option that takes any value.
    pub default: Option<String>,
    /// The help text.
    pub about: String,
}

/// A placeholder whose value has a part for each of some nodes.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub(crate) struct List {
    /// The part for one node, with placeholders such as `{peer_addr}`.
    pub each: String,
    /// The text between two parts.
    pub join: String,
    /// The only role whose nodes are listed.
    pub role: Option<String>,
    /// Whether a node is in its own list.
    pub with_self: bool,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Role {
    /// The name of the role, which faults can use.
    pub name: String,
    /// A fixed number of nodes.
    pub count: Option<NonZeroU16>,
    /// Whether clients send requests to these nodes. By default they do.
    pub clients: Option<bool>,
    /// The command that starts a node in the foreground, also after a kill.
    pub command: Option<Words>,
    /// A command that runs for each node before a test.
    pub reset: Option<Words>,
    /// Further environment variables.
    pub env: BTreeMap<String, String>,
    /// The names and texts of files that are written to `{data}` before the first start.
    pub files: BTreeMap<String, String>,
    /// By default the directory of the file.
    pub working_directory: Option<String>,
    /// Another path for `{data}`.
    pub data: Option<String>,
    /// Another path for `{log}`.
    pub log: Option<String>,
    /// The probe for the start of a node. By default its client port must be open.
    pub ready: Option<Probe>,
    /// A probe that must pass before the load, and after the last fault.
    pub healthy: Option<Probe>,
    /// With this probe, the nodes of the role elect a leader of their own.
    pub leader: Option<Probe>,
}

/// A question to a node, and what the answer must contain. Without a question, it is enough that a connection opens.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = r#"a probe such as { http = "/status" } or { log = "some text" }"#)]
pub(crate) struct Probe {
    /// Another address than `{client}`.
    pub tcp: Option<String>,
    /// A text that is sent over TCP.
    pub send: Option<String>,
    /// A path whose status must be 2xx.
    pub http: Option<String>,
    /// A command of Redis that must not fail.
    pub redis: Option<Words>,
    /// A command whose status must be 0.
    pub command: Option<Words>,
    /// The type of a request to which the client program must respond without an error. The program keeps running.
    pub client: Option<String>,
    /// A text that the log must have since the last start.
    pub log: Option<String>,
    /// The part of the answer that must equal `contains`, or be `true`.
    pub pointer: Option<Pointer>,
    /// A text that the answer must have.
    pub contains: Option<String>,
    /// Only in `[leader]`. They are in its answer, so they are from the same moment as the role.
    pub term: Option<Selector>,
    /// Where the answer of `[leader]` has the commit index.
    pub commit_index: Option<Selector>,
    /// Only in `[state]`, which has both.
    pub index: Option<Selector>,
    /// Where the answer of `[state]` has the hash of the replica.
    pub hash: Option<Selector>,
}

impl Default for List {
    fn default() -> Self {
        Self { each: "{peer_id}={peer_addr}".to_owned(), join: ",".to_owned(), role: None, with_self: false }
    }
}

impl OptionSpec {
    pub fn usual(&self) -> Option<&String> {
        self.default.as_ref().or(self.values.first())
    }
}

impl Role {
    /// Whether the role takes no clients, and is not told any address at which it could listen.
    pub fn is_portless(&self) -> bool {
        const ADDRESSES: [&str; 6] = ["host", "listen", "port", "peer_addr", "client", "client_port"];
        let Some(Words(command)) = &self.command else { return false };
        let texts = command.iter().chain(self.env.values()).chain(self.files.values());
        let mut placeholders = texts.flat_map(|text| crate::template::placeholders(text));
        self.clients == Some(false) && !placeholders.any(|(name, _)| ADDRESSES.contains(&name))
    }

    fn inherit(self, common: &Role) -> Self {
        let common = common.clone();
        Self {
            command: self.command.or(common.command),
            reset: self.reset.or(common.reset),
            env: common.env.into_iter().chain(self.env).collect(),
            files: common.files.into_iter().chain(self.files).collect(),
            working_directory: self.working_directory.or(common.working_directory),
            data: self.data.or(common.data),
            log: self.log.or(common.log),
            ready: self.ready.or(common.ready),
            healthy: self.healthy.or(common.healthy),
            ..self
        }
    }

    /// Whether its nodes start with the data of earlier runs: their `data` is the same in each run, and no `reset` empties it.
    pub fn keeps_data(&self) -> bool {
        let is_fixed = |data: &String| !data.contains("{data}") && !data.contains("{token}");
        self.reset.is_none() && self.data.as_ref().is_some_and(is_fixed)
    }

    /// Whether its nodes have files outside of their run. A `reset` that does not name `{data}` must be for such files.
    pub fn has_fixed_files(&self) -> bool {
        let is_elsewhere = |reset: &Words| reset.0.iter().all(|word| !word.contains("{data}"));
        self.data.is_some() || self.log.is_some() || self.reset.as_ref().is_some_and(is_elsewhere)
    }

    pub fn takes_clients(&self) -> bool {
        self.clients.unwrap_or(true)
    }
}

impl Description {
    fn complete(&mut self) {
        let roles =
            if self.roles.is_empty() { vec![self.node.clone()] } else { std::mem::take(&mut self.roles) };
        self.roles = roles.into_iter().map(|role| role.inherit(&self.node)).collect();
        self.lists.entry("peers".to_owned()).or_default();
    }

    /// The probe that asks a node of this role whether it leads: that of the role, or else `[leader]` if the role takes clients.
    pub fn leader_probe<'a>(&'a self, role: &'a Role) -> Option<&'a Probe> {
        match &role.leader {
            Some(own) => Some(own),
            None if role.takes_clients() => self.leader.as_ref(),
            None => None,
        }
    }

    /// A group for each role that has nodes in a cluster of this size. Those that take clients come first, because they hold the
    /// data that faults damage. The roles that take clients and have no leader of their own are one replica set.
    pub fn groups(&self, nodes: u16) -> Vec<Group> {
        let is_in_main_set = |role: &Role| role.takes_clients() && role.leader.is_none();
        let shares_main_set = self.roles.iter().filter(|role| is_in_main_set(role)).count() > 1;

        let mut groups = Vec::new();
        for (role, members) in self.cast(nodes) {
            let has_probe = self.leader_probe(role).is_some();
            let mut group = Group {
                takes_clients: role.takes_clients(),
                followers_refuse: self.client.followers_refuse.unwrap_or(has_probe),
                elects: has_probe || (role.takes_clients() && self.client.protocol == Protocol::Etcd),
                ..Group::new(&role.name, members)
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

    /// The names of the claims that the file makes, the one in `[defaults]` first.
    pub fn claims(&self) -> Vec<String> {
        self.defaults.0.claim.iter().chain(&self.level).cloned().collect()
    }

    /// What the probes say of the nodes, beside their roles.
    pub fn reported(&self) -> Vec<Reported> {
        let of_leader =
            |has: fn(&Probe) -> bool| self.roles.iter().filter_map(|role| self.leader_probe(role)).any(has);
        let parts = [
            (Reported::Term, of_leader(|probe| probe.term.is_some())),
            (Reported::CommitIndex, of_leader(|probe| probe.commit_index.is_some())),
            (Reported::State, self.state.is_some()),
        ];
        parts.into_iter().filter_map(|(part, is_reported)| is_reported.then_some(part)).collect()
    }

    /// The number of nodes, if the description lists them.
    pub fn listed_nodes(&self) -> Option<usize> {
        match (&self.compose, &self.running) {
            (Some(compose), _) => Some(compose.nodes.len()),
            (None, Some(running)) => Some(running.addresses.len()),
            (None, None) => None,
        }
    }

    /// The nodes of all roles that have a `count`, and whether another role takes the rest.
    pub fn counted(&self) -> (u16, bool) {
        let counts = self.roles.iter().filter_map(|role| role.count).map(NonZeroU16::get);
        (counts.fold(0, u16::saturating_add), self.roles.iter().any(|role| role.count.is_none()))
    }

    /// Each role with its nodes.
    pub fn cast(&self, nodes: u16) -> Vec<(&Role, Vec<NodeId>)> {
        let rest = nodes.saturating_sub(self.counted().0);
        let mut unassigned = NodeId::all(nodes).into_iter();
        let count = |role: &Role| usize::from(role.count.map_or(rest, NonZeroU16::get));
        self.roles.iter().map(|role| (role, unassigned.by_ref().take(count(role)).collect())).collect()
    }

    /// Whether the nodes are given an address for peers, and another one for clients.
    pub fn has_peer_port(&self) -> bool {
        let uses = |names: [&str; 2]| names.iter().any(|name| self.given_to_nodes.contains(*name));
        uses(["listen", "port"]) && uses(["client", "client_port"])
    }

    /// Whether the nodes are given a list with one of these placeholders.
    pub fn lists_any(&self, names: &[&str]) -> bool {
        let used = self.lists.iter().filter(|(name, _)| self.given_to_nodes.contains(*name));
        used.flat_map(|(_, list)| crate::template::placeholders(&list.each))
            .any(|(name, _)| names.contains(&name))
    }

    /// How long a node may take until it is ready.
    pub fn start_limit(&self) -> Duration {
        self.start_timeout.map_or(Timing::default().start, |span| span.0)
    }

    /// Whether a read returns the version of its key, which a cas compares.
    pub fn reads_versions(&self) -> bool {
        self.requests.get("read").is_some_and(|read| read.version.is_some())
    }

    /// The types of request that the nodes understand.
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
        let default_operations: &[&str] = match self.client.protocol {
            Protocol::Http | Protocol::Redis => return self.requests.keys().cloned().collect(),
            Protocol::Postgres | Protocol::Mysql => &["txn", "read", "write", "delete", "scan"],
            Protocol::Etcd => &[
                "read",
                "write",
                "cas",
                "delete",
                "scan",
                "acquire",
                "release",
                "grant_lease",
                "keep_alive",
                "read_lease",
                "change",
                "watch_changes",
                "compact",
                "SET",
                "watch_log",
            ],
            Protocol::Zookeeper => &["read", "write", "cas", "delete"],
            Protocol::Exec | Protocol::Maelstrom | Protocol::Nats => &["read", "write", "cas"],
        };
        self.client
            .operations
            .clone()
            .unwrap_or_else(|| default_operations.iter().map(|name| (*name).to_owned()).collect())
    }
}
