//! The format of a target file. `harness/docs/target-file.md` explains each key.

mod check;
mod client;
mod elsewhere;
mod faults;
mod programs;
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
#[serde(deny_unknown_fields)]
pub(crate) struct Description {
    pub name: Option<String>,
    pub about: Option<String>,
    /// The directory that takes the place of that of the file, for a file that a program has written elsewhere.
    pub directory: Option<std::path::PathBuf>,
    #[serde(default)]
    pub requires: Vec<String>,
    pub install: Option<String>,
    #[serde(default)]
    pub upload: Vec<String>,
    pub compose: Option<ComposeSpec>,
    pub running: Option<RunningSpec>,
    #[serde(default)]
    pub not_as_root: bool,
    pub pid_namespace: Option<bool>,
    /// The claim of its transactions, unless `[defaults]` has one for them.
    pub level: Option<String>,
    #[serde(default)]
    pub network: Network,
    pub port: Option<NonZeroU16>,
    #[serde(default)]
    pub faults: Faults,
    #[serde(default)]
    pub triggers: BTreeMap<String, Probe>,
    #[serde(default)]
    pub durable: bool,
    #[serde(default)]
    pub power_loss: PowerLossSpec,
    pub disk: Option<DiskSpec>,
    pub membership: Option<MembershipSpec>,
    pub upgrade: Option<UpgradeSpec>,
    #[serde(default)]
    pub watchdog: Option<bool>,
    pub settle: Option<Span>,
    pub start_timeout: Option<Span>,
    pub election_timeout: Option<Span>,
    pub build: Option<Words>,
    pub setup: Option<Words>,
    #[serde(default)]
    pub defaults: SettingsTable,
    #[serde(default)]
    pub options: BTreeMap<String, OptionSpec>,
    #[serde(default)]
    pub lists: BTreeMap<String, List>,
    #[serde(default)]
    pub node: Role,
    /// In the order of their start. After reading, each has the keys of `node` that it lacked, and there is at least one.
    #[serde(default)]
    pub roles: Vec<Role>,
    pub leader: Option<Probe>,
    pub state: Option<Probe>,
    #[serde(default)]
    pub several_leaders: bool,
    pub client: ClientSpec,
    #[serde(default)]
    pub errors: Errors,
    #[serde(default)]
    pub requests: BTreeMap<String, RequestSpec>,
    pub workload: Option<programs::WorkloadSpec>,
    pub model: Option<programs::JudgeSpec>,
    #[serde(default)]
    pub checkers: BTreeMap<String, programs::JudgeSpec>,
    /// The placeholders in the commands, files and environments of the nodes.
    #[serde(skip)]
    pub given_to_nodes: BTreeSet<String>,
    /// The texts of all commands and environments that are used on the machine of a node.
    #[serde(skip)]
    pub words_on_nodes: Vec<String>,
    /// Why its requests do not suit a system that has other data too, if they do not.
    #[serde(skip)]
    pub shares_data: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Network {
    #[default]
    Auto,
    Proxy,
    Userns,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct OptionSpec {
    pub values: Vec<String>,
    pub default: Option<String>,
    pub about: String,
}

/// A placeholder whose value has a part for each of some nodes.
#[derive(Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct List {
    pub each: String,
    pub join: String,
    pub role: Option<String>,
    pub with_self: bool,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Role {
    pub name: String,
    pub count: Option<NonZeroU16>,
    pub clients: Option<bool>,
    pub command: Option<Words>,
    pub reset: Option<Words>,
    pub env: BTreeMap<String, String>,
    pub files: BTreeMap<String, String>,
    pub working_directory: Option<String>,
    pub data: Option<String>,
    pub log: Option<String>,
    pub ready: Option<Probe>,
    pub healthy: Option<Probe>,
    /// With this probe, the nodes of the role elect a leader of their own.
    pub leader: Option<Probe>,
}

/// A question to a node, and what the answer must contain. Without a question, it is enough that a connection opens.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"a probe such as { http = "/status" } or { log = "some text" }"#)]
pub(crate) struct Probe {
    pub tcp: Option<String>,
    pub send: Option<String>,
    pub http: Option<String>,
    pub redis: Option<Words>,
    pub command: Option<Words>,
    pub log: Option<String>,
    pub pointer: Option<Pointer>,
    pub contains: Option<String>,
    /// Only in `[leader]`. They are in its answer, so they are from the same moment as the role.
    pub term: Option<Selector>,
    pub commit_index: Option<Selector>,
    /// Only in `[state]`, which has both.
    pub index: Option<Selector>,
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
