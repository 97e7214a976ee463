//! The targets and workloads available in a binary.
//!
//! # A catalog owns its names
//! Compiled nodes and workloads describe themselves with constants (`NodeInfo`, `WorkloadInfo`). The catalog
//! converts them to a `TargetDeclaration` and a `WorkloadDescriptor`, which can also be created at run time, for example
//! from a target file.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ordalia_checker::CheckerInfo;
use ordalia_checker::properties::PROPERTIES;
use ordalia_generator::unsupported;
use ordalia_node::{Claim, Node, NodeInfo, StartError, TargetDeclaration, Topology};
use ordalia_report::Section;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{Programs, TargetSettings};

use crate::Error;

mod check;
mod planted;
#[cfg(feature = "real")]
mod real;
mod reports;
mod simulator;
#[cfg(feature = "real")]
mod startable;
mod workload;

pub use planted::PlantedBug;
#[cfg(feature = "real")]
pub use real::{
    BackingStoreEntry, ENSEMBLE, EnsembleTargetFactory, ExternalEnsembleEntry, NodeMainFn, SystemEntry,
    TargetFileSupport,
};
use simulator::NodeSimulator;
pub use simulator::{Simulator, SimulatorCapabilities};
#[cfg(feature = "real")]
pub use startable::{RunnableTarget, is_required};
pub use workload::{WorkloadDescriptor, WorkloadFactory};

/// The targets and workloads available in a binary. Names are unique, and the first target is the default.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    targets: Vec<TargetEntry>,
    /// The declarations of `targets`, in the same order.
    declarations: Vec<TargetDeclaration>,
    #[cfg(feature = "real")]
    systems: Vec<SystemEntry>,
    #[cfg(feature = "real")]
    files: Option<TargetFileSupport>,
    #[cfg(feature = "real")]
    mixed: Vec<ExternalEnsembleEntry>,
    workloads: Vec<Arc<WorkloadDescriptor>>,
    sections: Vec<Section>,
    program: Option<String>,
    /// Whether the running executable has the command line's hidden commands.
    has_commands: bool,
    /// The targets that this build lacks, each with the cargo feature that adds it.
    not_built: Vec<(&'static str, &'static str)>,
}

/// A target whose nodes are compiled into this binary.
#[derive(Clone, Copy, Debug)]
pub struct TargetEntry {
    /// The name, requests, options and bugs of the target.
    pub info: NodeInfo,
    /// The sizes, groups, links, fault model and invariants of the target's clusters.
    pub topology: Topology,
    /// Runs one node in this process until it exits. `None` for simulation-only targets.
    #[cfg(feature = "real")]
    pub host: Option<NodeMainFn>,
    /// Creates the clients of real runs. `None` if they use the built-in wire protocol.
    #[cfg(feature = "real")]
    pub own_transport: Option<ordalia_runner::target::CustomTransport>,
    /// An installed store that can back the target's external service, if there is one.
    #[cfg(feature = "real")]
    pub store: Option<BackingStoreEntry>,
    /// The simulator that runs the target's tests.
    pub simulator: &'static dyn Simulator,
    /// Whether this program can also run the nodes as real processes.
    pub has_real_nodes: bool,
    /// Checks that the nodes of a cluster of this size accept their options.
    pub check_options: fn(TargetSettings, u16) -> Result<(), StartError>,
    /// The names of the workloads that test the target. The first one is the default.
    pub workloads: &'static [&'static str],
    /// Bugs that only certain workloads can expose, paired with those workloads.
    pub shown_by: &'static [(&'static str, &'static [&'static str])],
    /// The workloads in `shown_by` that sweeps skip unless one of their bugs is planted.
    pub on_request: &'static [&'static str],
    /// Bugs that a default sweep's faults cannot expose, paired with faults that can.
    pub shown_under: &'static [(&'static str, &'static str)],
    /// The target's guarantees, which `list claims` lists and `ordalia-detection claims` tests.
    pub claims: &'static [Claim],
    /// The default cluster size.
    pub nodes: u16,
}

impl TargetEntry {
    /// Creates the entry for a target with node type `N`.
    pub const fn new<N: Node + 'static>() -> Self {
        Self {
            info: N::INFO,
            topology: Topology::new::<N>(),
            #[cfg(feature = "real")]
            host: Some(ordalia_host::run::<N>),
            #[cfg(feature = "real")]
            own_transport: None,
            #[cfg(feature = "real")]
            store: None,
            simulator: const { &NodeSimulator(ordalia_node::process::program::<N>()) },
            has_real_nodes: true,
            check_options: ordalia_sim::check_options::<N>,
            workloads: N::WORKLOADS,
            shown_by: N::SHOWN_BY,
            on_request: N::ON_REQUEST,
            shown_under: N::SHOWN_UNDER,
            claims: N::CLAIMS,
            nodes: N::NODES,
        }
    }

    /// Returns the name of the target's default workload.
    pub fn workload(&self) -> &'static str {
        self.workloads.first().copied().unwrap_or_default()
    }

    /// Returns the faults required to expose these bugs, in `--faults` syntax, or `None` if a default sweep
    /// suffices.
    pub fn faults_for(&self, bugs: &[String]) -> Option<String> {
        let planted = self.shown_under.iter().filter(|(name, _)| bugs.iter().any(|bug| bug == name));
        let faults: BTreeSet<&str> = planted.flat_map(|(_, faults)| faults.split(',')).collect();
        (!faults.is_empty()).then(|| Vec::from_iter(faults).join(","))
    }

    /// Checks that this cluster size is valid with these options.
    ///
    /// # Errors
    /// Fails if the target rejects the size. The message describes what is expected.
    pub fn check_size(&self, nodes: u16, options: &BTreeMap<String, String>) -> Result<(), Error> {
        let refused = |why| Error::usage(format!("{}: {why}", self.info.name));
        (self.topology.check_size)(nodes, options).map_err(refused)
    }
}

impl Catalog {
    /// Adds a target with nodes of type `N`.
    #[must_use]
    pub fn target<N: Node + 'static>(self) -> Self {
        self.with_entry(TargetEntry::new::<N>())
    }

    /// Adds a workload: a constant `WorkloadInfo`, or an entry that was made at run time.
    #[must_use]
    pub fn workload(mut self, entry: impl Into<WorkloadDescriptor>) -> Self {
        self.workloads.push(Arc::new(entry.into()));
        self
    }

    /// Adds all built-in workloads and their report sections.
    #[must_use]
    pub fn with_built_in_workloads(self) -> Self {
        let catalog = ordalia_workloads::ALL.iter().copied().fold(self, Self::workload);
        ordalia_workloads::SECTIONS.iter().copied().fold(catalog, Self::section)
    }
}

#[doc(hidden)]
impl Catalog {
    /// Adds a target from its entry.
    #[must_use]
    pub fn with_entry(mut self, entry: TargetEntry) -> Self {
        self.declarations.push(entry.info.into());
        self.targets.push(entry);
        self
    }

    /// Returns the names of the workloads whose requests a target supports.
    pub fn workloads_for(&self, info: &TargetDeclaration) -> String {
        let possible = self
            .workloads
            .iter()
            .filter(|workload| unsupported(&workload.requires, &info.supports).is_none());
        let own = info.supports.iter().any(|kind| kind == Programs::REQUEST).then_some(Programs::WORKLOAD);
        Vec::from_iter(own.into_iter().chain(possible.map(|workload| workload.name.as_str()))).join(", ")
    }

    /// Records that a target is unavailable because the binary was built without the given cargo feature.
    #[must_use]
    pub fn not_built(mut self, target: &'static str, feature: &'static str) -> Self {
        self.not_built.push((target, feature));
        self
    }

    fn check_built(&self, name: &str) -> Result<(), Error> {
        let absent = self.not_built.iter().find(|(target, _)| *target == name);
        absent.map_or(Ok(()), |(target, feature)| Err(Error::not_built(target, feature)))
    }

    /// Adds a workload in place of any other of the same name.
    pub(crate) fn preferring(mut self, info: WorkloadDescriptor) -> Self {
        self.workloads.retain(|other| other.name != info.name);
        self.workload(info)
    }

    /// Adds a section to the reports. It appears if a run has data for it.
    #[must_use]
    pub fn section(mut self, section: Section) -> Self {
        self.sections.push(section);
        self
    }

    /// Sets the program name used in reproduction commands.
    #[must_use]
    pub fn named(self, program: String) -> Self {
        Self { program: Some(program), ..self }
    }

    /// Records that the running executable has the command line's hidden commands, so that it can start itself.
    #[must_use]
    #[doc(hidden)]
    pub fn with_commands(self) -> Self {
        Self { has_commands: true, ..self }
    }

    #[doc(hidden)]
    pub fn has_commands(&self) -> bool {
        self.has_commands
    }

    /// Returns the program name used in reproduction commands.
    pub fn program(&self) -> &str {
        self.program.as_deref().unwrap_or("ordalia")
    }

    /// Returns the targets that are compiled into this binary.
    pub fn targets(&self) -> &[TargetEntry] {
        &self.targets
    }

    /// Returns all workloads in insertion order.
    pub fn workloads(&self) -> &[Arc<WorkloadDescriptor>] {
        &self.workloads
    }

    /// Returns the report sections that workloads contribute.
    pub fn sections(&self) -> &[Section] {
        &self.sections
    }

    /// Iterates over the property checkers, both general and workload-specific.
    pub fn checkers(&self) -> impl Iterator<Item = &'static CheckerInfo> {
        PROPERTIES.iter().chain(self.workloads.iter().flat_map(|workload| workload.checkers))
    }

    /// Iterates over every target's name, requests, options and bugs.
    pub fn infos(&self) -> impl Iterator<Item = &TargetDeclaration> {
        let infos = self.declarations.iter();
        #[cfg(feature = "real")]
        let infos = infos.chain(self.systems.iter().map(|system| system.info()));
        infos
    }

    /// Returns the name of the default target.
    pub fn default_target(&self) -> &str {
        self.infos().next().map_or("", |info| &info.name)
    }

    /// Looks up a compiled-in target by name.
    ///
    /// # Errors
    /// Fails if there is no such target. The message lists all targets.
    pub fn find_target(&self, name: &str) -> Result<TargetEntry, Error> {
        self.check_built(name)?;
        if let Some(found) = self.targets.iter().find(|target| target.info.name == name) {
            return Ok(*found);
        }
        if TestPlan::is_file(name) || self.infos().any(|info| info.name == name) {
            return Err(Error::usage(format!(
                "{name} is an external system, which only runs as real processes: ordalia run {name}"
            )));
        }
        Err(unknown("target", "target", name, self.targets.iter().map(|target| target.info.name)))
    }

    /// Looks up a workload by name.
    ///
    /// # Errors
    /// Fails if there is no such workload. The message lists all workloads.
    pub fn find_workload(&self, name: &str) -> Result<Arc<WorkloadDescriptor>, Error> {
        #[cfg(feature = "real")]
        if name == Programs::WORKLOAD {
            return Ok(Arc::new(WorkloadDescriptor::own()));
        }
        let names = || self.workloads.iter().map(|workload| workload.name.as_str());
        let found = self.workloads.iter().find(|workload| workload.name == name);
        found.cloned().ok_or_else(|| unknown("workload", "workload", name, names()))
    }

    /// Checks that the target has these options, and supports the values.
    ///
    /// # Errors
    /// Fails if an option or a value is unknown. The message lists what the target supports.
    pub fn check_options(
        &self,
        info: &TargetDeclaration,
        options: &BTreeMap<String, String>,
    ) -> Result<(), Error> {
        for (name, value) in options {
            let names = || info.options.iter().map(|option| option.name.as_str());
            let Some(option) = info.options.iter().find(|option| option.name == *name) else {
                return Err(unknown("options", &format!("{} option", info.name), name, names()));
            };
            let known = option.values.is_empty() || option.values.contains(value);
            if !known {
                let what = format!("--{name} value");
                return Err(unknown("options", &what, value, option.values.iter().map(String::as_str)));
            }
            #[cfg(feature = "real")]
            if name == ENSEMBLE && self.systems.iter().any(|system| system.info().name == *value) {
                return Err(self.no_ensemble(&info.name, value));
            }
            if option.takes_number() && value.parse::<u64>().is_err() {
                return Err(Error::setting(
                    "options",
                    format!("--{name}: expected a number, found {value:?}"),
                ));
            }
        }
        Ok(())
    }
}

/// Checks that these bugs can be planted in the target.
///
/// # Errors
/// Fails if the target does not have one of the bugs. The message lists its bugs.
pub fn check_bugs(info: &TargetDeclaration, requested: &[String]) -> Result<(), Error> {
    let names = || info.bugs.iter().map(|bug| bug.name);
    let what = format!("{} bug", info.name);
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
) -> Error {
    Error::setting(setting, ordalia_store::plan::unknown(what, name, known))
}
