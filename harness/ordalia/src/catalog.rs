//! The targets and workloads of a program.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context;
use ordalia_checker::CheckerInfo;
use ordalia_checker::properties::PROPERTIES;
use ordalia_generator::{WorkloadInfo, unsupported};
use ordalia_history::Value;
use ordalia_host::HostSettings;
use ordalia_node::{BugInfo, Claim, Node, NodeInfo, OptionInfo, Topology};
use ordalia_report::Section;
use ordalia_runner::BuiltIn;
use ordalia_runner::target::{Backing, MakeClient, System, Target};
use ordalia_sim::Simulate;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::TargetSettings;

use crate::Failure;

mod check;
mod reports;
mod startable;

pub use startable::{Startable, is_required};

/// The targets and workloads of a program. Their names are unique. The first target is the default.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    targets: Vec<TargetEntry>,
    systems: Vec<SystemEntry>,
    files: Option<Files>,
    mixed: Vec<MixedEntry>,
    workloads: Vec<WorkloadInfo>,
    sections: Vec<Section>,
    program: Option<String>,
}

/// A function that runs one node in this process, until the node ends.
pub type RunNode = fn(HostSettings) -> Result<(), ordalia_host::HostError>;

/// A target whose nodes are part of this program.
#[derive(Clone, Copy, Debug)]
pub struct TargetEntry {
    /// Its name, requests, options and bugs.
    pub info: NodeInfo,
    /// Its cluster: sizes, groups, links, fault model and invariants.
    pub topology: Topology,
    /// Runs one node in this process, until the node ends.
    pub host: RunNode,
    /// Its clients in real runs, if they do not use the wire protocol.
    pub own_client: Option<MakeClient>,
    /// An installed store for its external service.
    pub store: Option<StoreEntry>,
    /// Simulates one test.
    pub simulate: Simulate,
    /// Checks that the nodes of a cluster of this size accept their options.
    pub check_options: fn(TargetSettings, u16) -> Result<(), String>,
    /// The workloads that test it. The first one is the default.
    pub workloads: &'static [&'static str],
    /// Bugs that only certain workloads find, with these workloads.
    pub shown_by: &'static [(&'static str, &'static [&'static str])],
    /// Its guarantees.
    pub claims: &'static [Claim],
    /// The default number of nodes of a run.
    pub nodes: u16,
}

impl TargetEntry {
    /// The nodes of type `N`.
    pub const fn of<N: Node + 'static>() -> Self {
        Self {
            info: N::INFO,
            topology: Topology::of::<N>(),
            host: ordalia_host::run::<N>,
            own_client: None,
            store: None,
            simulate: ordalia_sim::simulate::<N>,
            check_options: ordalia_sim::check_options::<N>,
            workloads: N::WORKLOADS,
            shown_by: N::SHOWN_BY,
            claims: N::CLAIMS,
            nodes: N::NODES,
        }
    }

    /// The default workload.
    pub fn workload(&self) -> &'static str {
        self.workloads.first().copied().unwrap_or_default()
    }

    /// The installed store, if a plan selects it.
    pub(crate) fn chosen_store(&self, plan: &TestPlan) -> Option<StoreEntry> {
        self.store
            .filter(|store| plan.options.get(store.option.0).is_some_and(|value| value == store.option.1))
    }

    /// Checks that a cluster can have this number of nodes with these options.
    ///
    /// # Errors
    /// It cannot. The message says what is expected.
    pub fn check_size(&self, nodes: u16, options: &BTreeMap<String, String>) -> Result<(), Failure> {
        let refused = |why| Failure::usage(format!("{}: {why}", self.info.name));
        (self.topology.check_size)(nodes, options).map_err(refused)
    }

    /// The target with the options and bugs of a plan. Its nodes run this executable, or the one in the plan.
    ///
    /// # Errors
    /// The executable does not exist.
    pub(crate) fn built_in(&self, plan: &TestPlan) -> Result<BuiltIn, Failure> {
        let executable = match &plan.executable {
            None => std::env::current_exe().context("cannot find the running executable")?,
            Some(build) if !build.is_file() => {
                let why = format!("--executable {}: no such file", build.display());
                return Err(Failure::wrong("target", why));
            }
            Some(build) => build.canonicalize().with_context(|| build.display().to_string())?,
        };
        let TestPlan { options, bugs, .. } = plan.clone();
        let settings = TargetSettings { name: self.info.name.to_owned(), options, bugs };
        Ok(BuiltIn {
            executable,
            info: self.info,
            topology: self.topology,
            settings,
            own_client: self.own_client,
            backing: self.chosen_store(plan).map(|store| store.backing),
        })
    }
}

/// An external system. The simulator cannot run it.
pub type SystemEntry = &'static dyn System;

/// How a program makes targets of files.
#[derive(Clone, Copy, Debug)]
pub struct Files {
    /// Reads a file. The error names the line.
    pub load: fn(&Path) -> Result<SystemEntry, String>,
    /// The text of a new file.
    pub template: &'static str,
}

/// An installed store that can stand behind the external service of a target.
#[derive(Clone, Copy, Debug)]
pub struct StoreEntry {
    /// The option that selects it, with its value.
    pub option: (&'static str, &'static str),
    /// Starts it.
    pub backing: Backing,
}

/// The option that selects the ensemble.
pub const ENSEMBLE: &str = "ensemble";

/// Makes a target that uses an external system as its ensemble. The error says what is not installed.
pub type MakeMixed = fn(Box<dyn Target>, TargetSettings) -> Result<Box<dyn Target>, String>;

/// A target of this program that can use an external system as its ensemble.
#[derive(Clone, Copy, Debug)]
pub struct MixedEntry {
    /// The target.
    pub target: &'static str,
    /// The system; this is also the value of `--ensemble`.
    pub system: &'static str,
    /// How many of the nodes are servers of the system.
    pub servers: u16,
    /// Makes the target with the system as its ensemble. The arguments are the target with the same number of built-in
    /// servers, and its settings for `run.json`.
    pub installed: MakeMixed,
    /// The bugs of the built-in ensemble, which this target does not have.
    pub absent_bugs: &'static [BugInfo],
    /// The options of the built-in ensemble, which this target does not have.
    pub absent_options: &'static [OptionInfo],
    /// Exceptions: options of the built-in ensemble that the system has too, with the supported values.
    pub kept: &'static [(&'static str, &'static [&'static str])],
    /// A note for the user.
    pub note: &'static str,
}

impl Catalog {
    /// Adds a target with nodes of type `N`.
    #[must_use]
    pub fn target<N: Node + 'static>(mut self) -> Self {
        self.targets.push(TargetEntry::of::<N>());
        self
    }

    /// Adds a target whose real nodes and clients have a transport of their own, such as gRPC.
    #[must_use]
    pub fn target_with_transport<N: Node + 'static>(mut self, host: RunNode, client: MakeClient) -> Self {
        self.targets.push(TargetEntry { host, own_client: Some(client), ..TargetEntry::of::<N>() });
        self
    }

    /// Adds a target whose external service can have an installed store.
    #[must_use]
    pub fn target_with_store<N: Node + 'static>(mut self, store: StoreEntry) -> Self {
        self.targets.push(TargetEntry { store: Some(store), ..TargetEntry::of::<N>() });
        self
    }

    /// Lets files be targets.
    #[must_use]
    pub fn with_files(self, files: Files) -> Self {
        Self { files: Some(files), ..self }
    }

    /// How this program makes targets of files.
    ///
    /// # Errors
    /// Fails if the program does not take files as targets.
    pub fn files(&self) -> Result<Files, Failure> {
        self.files.ok_or_else(|| Failure::usage("this program does not take files as targets"))
    }

    /// The names of the workloads whose requests a target supports.
    pub fn workloads_for(&self, info: &NodeInfo) -> String {
        let possible =
            self.workloads.iter().filter(|workload| unsupported(workload.requires, info.supports).is_none());
        possible.map(|workload| workload.name).collect::<Vec<_>>().join(", ")
    }

    /// Adds an external system.
    #[must_use]
    pub fn system(mut self, entry: SystemEntry) -> Self {
        self.systems.push(entry);
        self
    }

    /// Adds an external system as the ensemble of a target.
    #[must_use]
    pub fn mixed(mut self, entry: MixedEntry) -> Self {
        self.mixed.push(entry);
        self
    }

    /// Adds a workload.
    #[must_use]
    pub fn workload(mut self, info: WorkloadInfo) -> Self {
        self.workloads.push(info);
        self
    }

    /// Adds a section to the reports. It appears if a run has data for it.
    #[must_use]
    pub fn section(mut self, section: Section) -> Self {
        self.sections.push(section);
        self
    }

    /// Sets the name of the program, for the commands that repeat tests.
    #[must_use]
    pub fn named(self, program: String) -> Self {
        Self { program: Some(program), ..self }
    }

    /// The program's name.
    pub fn program(&self) -> &str {
        self.program.as_deref().unwrap_or("ordalia")
    }

    /// The targets whose nodes are part of this program.
    pub fn targets(&self) -> &[TargetEntry] {
        &self.targets
    }

    /// The external systems.
    pub fn systems(&self) -> &[SystemEntry] {
        &self.systems
    }

    /// The targets that can use an external system as their ensemble.
    pub fn mixed_entries(&self) -> &[MixedEntry] {
        &self.mixed
    }

    /// The workloads.
    pub fn workloads(&self) -> &[WorkloadInfo] {
        &self.workloads
    }

    /// The sections that workloads add to reports.
    pub fn sections(&self) -> &[Section] {
        &self.sections
    }

    /// The checkers of properties: those for all histories, and those of the workloads.
    pub fn checkers(&self) -> impl Iterator<Item = &'static CheckerInfo> {
        PROPERTIES.iter().chain(self.workloads.iter().flat_map(|workload| workload.checkers))
    }

    /// The checkers of properties under their present names. Former names are accepted, but not shown.
    pub fn listed_checkers(&self) -> impl Iterator<Item = &'static CheckerInfo> {
        self.checkers().filter(|info| (info.make)(&Value::Null).name() == info.name)
    }

    /// The name, requests, options and bugs of every target.
    pub fn infos(&self) -> impl Iterator<Item = &NodeInfo> {
        self.targets.iter().map(|target| &target.info).chain(self.systems.iter().map(|system| system.info()))
    }

    /// The name of the default target.
    pub fn default_target(&self) -> &'static str {
        self.infos().next().map_or("", |info| info.name)
    }

    /// The target of that name, for real processes.
    ///
    /// # Errors
    /// There is no such target. The message lists all targets.
    pub fn startable(&self, name: &str) -> Result<Startable, Failure> {
        if TestPlan::is_file(name) {
            return (self.files()?.load)(Path::new(name))
                .map(Startable::System)
                .map_err(|why| Failure::wrong("target", why));
        }
        if name.contains('/') && self.files.is_some() {
            let why = format!(
                "expected a name or a .toml file, found {name:?}; `new target` writes a file for a server, and `run --maelstrom` takes a program"
            );
            return Err(Failure::wrong("target", why));
        }
        let system = self.systems.iter().find(|system| system.info().name == name);
        let target = self.targets.iter().find(|target| target.info.name == name);
        match (system, target) {
            (Some(system), _) => Ok(Startable::System(*system)),
            (None, Some(target)) => Ok(Startable::Own(*target)),
            (None, None) => Err(unknown("target", "target", name, self.infos().map(|info| info.name))),
        }
    }

    /// The target of that name, for real processes. If the options select an external system as the ensemble, the
    /// target uses it.
    pub fn startable_with(
        &self,
        name: &str,
        options: &BTreeMap<String, String>,
    ) -> Result<Startable, Failure> {
        let found = self.startable(name)?;
        let Startable::Own(entry) = found else { return Ok(found) };
        let requested = options.get(ENSEMBLE);
        let is_requested = |mixed: &&MixedEntry| {
            mixed.target == entry.info.name && requested.is_some_and(|it| it == mixed.system)
        };
        Ok(self.mixed.iter().find(is_requested).map_or(found, |mixed| Startable::Mixed(entry, *mixed)))
    }

    /// The target of that name, if its nodes are part of this program.
    ///
    /// # Errors
    /// There is no such target. The message lists all targets.
    pub fn find_target(&self, name: &str) -> Result<TargetEntry, Failure> {
        if TestPlan::is_file(name) || self.systems.iter().any(|system| system.info().name == name) {
            return Err(Failure::usage(format!(
                "{name} is an external system, which only runs as real processes: ordalia run {name}"
            )));
        }
        let names = || self.targets.iter().map(|target| target.info.name);
        let found = self.targets.iter().find(|target| target.info.name == name);
        found.copied().ok_or_else(|| unknown("target", "target", name, names()))
    }

    /// The workload of that name.
    ///
    /// # Errors
    /// There is no such workload. The message lists all workloads.
    pub fn find_workload(&self, name: &str) -> Result<WorkloadInfo, Failure> {
        let names = || self.workloads.iter().map(|workload| workload.name);
        let found = self.workloads.iter().find(|workload| workload.name == name);
        found.copied().ok_or_else(|| unknown("workload", "workload", name, names()))
    }

    /// Checks that the target has these options, and supports the values.
    ///
    /// # Errors
    /// It does not. The message lists what it supports.
    pub fn check_options(&self, info: &NodeInfo, options: &BTreeMap<String, String>) -> Result<(), Failure> {
        for (name, value) in options {
            let names = || info.options.iter().map(|option| option.name);
            let Some(option) = info.options.iter().find(|option| option.name == name) else {
                return Err(unknown("options", &format!("option of {}", info.name), name, names()));
            };
            let known = option.values.is_empty() || option.values.contains(&value.as_str());
            if !known {
                let what = format!("value of --{name}");
                return Err(unknown("options", &what, value, option.values.iter().copied()));
            }
            if name == ENSEMBLE && self.systems.iter().any(|system| system.info().name == value) {
                return Err(self.no_ensemble(info.name, value));
            }
            if option.takes_number() && value.parse::<u64>().is_err() {
                return Err(Failure::wrong(
                    "options",
                    format!("--{name}: expected a number, found {value:?}"),
                ));
            }
        }
        Ok(())
    }

    /// The error if an external system cannot be the ensemble.
    fn no_ensemble(&self, target: &str, system: &str) -> Failure {
        let is_mixed = self.mixed.iter().any(|mixed| mixed.target == target && mixed.system == system);
        Failure::usage(match is_mixed {
            true => format!(
                "--ensemble {system}: {system} is an external system, which only runs as real processes: \
                 ordalia run {target} --ensemble {system}"
            ),
            false => format!(
                "--ensemble {system}: {target} cannot use {system} as its ensemble; give a number of nodes, such \
                 as 3, or test {system} itself: ordalia run {system}"
            ),
        })
    }
}

/// Checks that these bugs can be planted in the target.
///
/// # Errors
/// It does not have one of them. The message lists its bugs.
pub fn check_bugs(info: &NodeInfo, requested: &[String]) -> Result<(), Failure> {
    let names = || info.bugs.iter().map(|bug| bug.name);
    let what = format!("bug of {}", info.name);
    match requested.iter().find(|requested| !names().any(|name| name == requested.as_str())) {
        Some(name) => Err(unknown("target", &what, name, names())),
        None => Ok(()),
    }
}

/// The error for an unknown name in a setting. The message lists the known names.
pub(crate) fn unknown<'a>(
    setting: &'static str,
    what: &str,
    name: &str,
    known: impl Iterator<Item = &'a str>,
) -> Failure {
    Failure::wrong(setting, ordalia_store::plan::unknown(what, name, known))
}
