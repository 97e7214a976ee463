//! The parts of a catalog that only tests with real processes need.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use ordalia_campaign::shard::checksum;
use ordalia_host::HostSettings;
use ordalia_node::{BugInfo, Node, OptionInfo};
use ordalia_runner::BuiltInTarget;
use ordalia_runner::target::{BackingStoreFactory, CustomTransport, System, Target, TargetError};
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{Fingerprint, TargetSettings, TestRules};

use super::{Catalog, RunnableTarget, TargetEntry, unknown};
use crate::Error;
use crate::resume::plan_fingerprint;

/// The option that selects the ensemble.
pub const ENSEMBLE: &str = "ensemble";

/// A function that runs one node in this process until it exits.
pub type NodeMainFn = fn(HostSettings) -> Result<(), ordalia_host::HostError>;

/// An external system. The simulator cannot run it.
pub type SystemEntry = Arc<dyn System>;

/// Hooks for reading and creating target files.
#[derive(Clone, Copy, Debug)]
pub struct TargetFileSupport {
    /// Reads a target file. Errors include the line number.
    pub load: fn(&Path) -> Result<SystemEntry, TargetError>,
    /// The template that `target new` writes.
    pub template: &'static str,
    /// The JSON Schema of a target file.
    pub schema: &'static str,
    /// Adds a starter section to a Compose file and returns it. Errors describe what the file must contain.
    pub add_section: fn(&Path) -> Result<ordalia_external::StarterSection, TargetError>,
}

/// An installed store that can back a target's external service.
#[derive(Clone, Copy, Debug)]
pub struct BackingStoreEntry {
    /// The name and the value of the option that selects the store.
    pub option: (&'static str, &'static str),
    /// Starts the store for a run.
    pub backing: BackingStoreFactory,
}

/// Creates a target that uses an external system as its ensemble. Errors report what is not installed.
pub type EnsembleTargetFactory = fn(Box<dyn Target>, TargetSettings) -> Result<Box<dyn Target>, TargetError>;

/// A built-in target that can use an external system as its ensemble.
#[derive(Clone, Copy, Debug)]
pub struct ExternalEnsembleEntry {
    /// The name of the built-in target.
    pub target: &'static str,
    /// The system; this is also the value of `--ensemble`, unless that names a Compose file with its servers.
    pub system: &'static str,
    /// How many of the nodes are servers of the system.
    pub servers: u16,
    /// Makes the target with the system as its ensemble. The arguments are the target with the same number of built-in
    /// servers, and its settings for `run.json`.
    pub installed: EnsembleTargetFactory,
    /// The bugs of the built-in ensemble, which this target does not have.
    pub absent_bugs: &'static [BugInfo],
    /// The options of the built-in ensemble, which this target does not have.
    pub absent_options: &'static [OptionInfo],
    /// The built-in ensemble options that the system also supports, with their allowed values.
    pub kept: &'static [(&'static str, &'static [&'static str])],
    /// A note that is printed before each run of this combination.
    pub note: &'static str,
}

impl RunnableTarget {
    /// Returns the rules that decide how strictly the target is tested. Their values are checksums, because a command may
    /// contain a password.
    pub(crate) fn test_rules(&self, plan: &TestPlan) -> TestRules {
        let Self::System(system) = self else { return TestRules::default() };
        let TestRules { demands, allowances } = system.test_rules(plan);
        let [demands, allowances] = [demands, allowances]
            .map(|rules| rules.into_iter().map(|(name, value)| (name, checksum(value.as_bytes()))).collect());
        TestRules { demands, allowances }
    }

    /// Adds the programs that are not part of this executable to a fingerprint. Their version can never be determined.
    pub(crate) fn add_to_fingerprint(&self, plan: &TestPlan, fingerprint: &mut Fingerprint) {
        match self {
            Self::Own(entry) => {
                if let Some(store) = entry.chosen_store(plan) {
                    fingerprint.mark_unverifiable(store.option.1);
                }
            }
            Self::Mixed(_, mixed) => fingerprint.mark_unverifiable(mixed.system),
            Self::System(system) => {
                fingerprint.mark_unverifiable(&format!("the system {}", system.info().name));
                system.add_to_fingerprint(plan, fingerprint);
            }
        }
    }
}

impl TargetEntry {
    /// Returns the function that runs one node in this process.
    ///
    /// # Errors
    /// Fails if the target is simulation-only.
    pub fn run_node(&self) -> Result<NodeMainFn, Error> {
        let name = self.info.name;
        self.host.ok_or_else(|| {
            Error::usage(format!(
                "{name} is built for the simulator: use `sim`, or run its real build from a target file with `ordalia run FILE.toml`"
            ))
        })
    }

    /// The installed store, if a plan selects it.
    pub(crate) fn chosen_store(&self, plan: &TestPlan) -> Option<BackingStoreEntry> {
        self.store
            .filter(|store| plan.options.get(store.option.0).is_some_and(|value| value == store.option.1))
    }

    /// The target with the options and bugs of a plan. Its nodes run this executable, or the one in the plan. From
    /// that one they can be upgraded to this one.
    ///
    /// # Errors
    /// Fails if the executable does not exist.
    pub(crate) fn built_in(&self, plan: &TestPlan) -> Result<BuiltInTarget, Error> {
        let running = std::env::current_exe().context("cannot find the running executable")?;
        let executable = match &plan.executable {
            None => running.clone(),
            Some(build) if !build.is_file() => {
                let why = format!("--executable {}: no such file", build.display());
                return Err(Error::setting_from("target", why));
            }
            Some(build) => build.canonicalize().with_context(|| build.display().to_string())?,
        };
        let TestPlan { options, bugs, hosts, .. } = plan.clone();
        let has_service =
            || (self.topology.external_service)(&options, &bugs.iter().cloned().collect(), 0).is_some();
        if !hosts.is_empty() && (self.own_transport.is_some() || has_service()) {
            let why = format!(
                "--hosts: {} nodes use addresses that are only reachable on this machine",
                self.info.name
            );
            return Err(Error::setting_from("target", why));
        }
        let settings = TargetSettings { name: self.info.name.to_owned(), options, bugs };
        Ok(BuiltInTarget {
            executable,
            new_executable: plan.executable.is_some().then_some(running),
            hosts,
            info: self.info,
            topology: self.topology,
            settings,
            own_transport: self.own_transport,
            test_function: None,
            backing: self.chosen_store(plan).map(|store| store.backing),
        })
    }
}

#[doc(hidden)]
impl Catalog {
    /// Adds a target whose real nodes and clients use a custom transport, such as gRPC.
    #[must_use]
    pub fn target_with_transport<N: Node + 'static>(
        self,
        host: NodeMainFn,
        transport: CustomTransport,
    ) -> Self {
        self.with_entry(TargetEntry {
            host: Some(host),
            own_transport: Some(transport),
            ..TargetEntry::new::<N>()
        })
    }

    /// Adds a target whose external service can have an installed store.
    #[must_use]
    pub fn target_with_store<N: Node + 'static>(self, store: BackingStoreEntry) -> Self {
        self.with_entry(TargetEntry { store: Some(store), ..TargetEntry::new::<N>() })
    }

    /// Enables target files, which are read with `files`.
    #[must_use]
    pub fn with_files(self, files: TargetFileSupport) -> Self {
        Self { files: Some(files), ..self }
    }

    /// Returns the hooks for reading target files.
    ///
    /// # Errors
    /// Fails if this binary does not support target files.
    pub fn files(&self) -> Result<TargetFileSupport, Error> {
        self.files.ok_or_else(|| Error::usage("this binary does not support target files"))
    }

    /// Adds an external system.
    #[must_use]
    pub fn system(mut self, entry: SystemEntry) -> Self {
        self.systems.push(entry);
        self
    }

    /// Adds an external system as the ensemble of a target.
    #[must_use]
    pub fn mixed(mut self, entry: ExternalEnsembleEntry) -> Self {
        self.mixed.push(entry);
        self
    }

    /// Returns the external systems added with [`system`](Self::system).
    pub fn systems(&self) -> &[SystemEntry] {
        &self.systems
    }

    /// Returns the targets that can use an external system as their ensemble.
    pub fn mixed_entries(&self) -> &[ExternalEnsembleEntry] {
        &self.mixed
    }

    /// Looks up a target to run as real processes.
    ///
    /// # Errors
    /// Fails if there is no such target. The message lists all targets.
    pub fn startable(&self, name: &str) -> Result<RunnableTarget, Error> {
        if TestPlan::is_file(name) {
            return (self.files()?.load)(Path::new(name))
                .map(RunnableTarget::System)
                .map_err(|why| Error::setting_from("target", why));
        }
        if name.contains(['/', '.']) && self.files.is_some() {
            let why = format!(
                "expected a target name or a .toml file, found {name:?}; use `target new` to create a \
                 target file for a server, or `run --maelstrom` to run a Maelstrom program"
            );
            return Err(Error::setting_from("target", why));
        }
        self.check_built(name)?;
        let system = self.systems.iter().find(|system| system.info().name == name);
        let target = self.targets.iter().find(|target| target.info.name == name);
        match (system, target) {
            (Some(system), _) => Ok(RunnableTarget::System(Arc::clone(system))),
            (None, Some(target)) => target.run_node().map(|_| RunnableTarget::Own(*target)),
            (None, None) if self.files.is_some() && Path::new(&format!("{name}.toml")).is_file() => {
                Err(Error::setting(
                    "target",
                    format!("unknown target {name:?}; did you mean the file {name}.toml?"),
                ))
            }
            (None, None) => {
                Err(unknown("target", "target", name, self.infos().map(|info| info.name.as_str())))
            }
        }
    }

    /// Looks up a target to run as real processes, as configured by these options. They may select an external ensemble.
    pub fn startable_with(
        &self,
        name: &str,
        options: &BTreeMap<String, String>,
    ) -> Result<RunnableTarget, Error> {
        let found = self.startable(name)?;
        if let RunnableTarget::System(system) = &found
            && !options.is_empty()
        {
            let configured =
                system.with_options(options).map_err(|why| Error::setting_from("options", why))?;
            return Ok(configured.map_or(found, RunnableTarget::System));
        }
        let RunnableTarget::Own(entry) = found else { return Ok(found) };
        let requested = options.get(ENSEMBLE);
        let is_requested = |mixed: &&ExternalEnsembleEntry| {
            mixed.target == entry.info.name
                && requested.is_some_and(|requested_name| {
                    requested_name == mixed.system || TestPlan::is_compose_file(requested_name)
                })
        };
        Ok(self.mixed.iter().find(is_requested).map_or(found, |mixed| RunnableTarget::Mixed(entry, *mixed)))
    }

    /// Returns what is known about the version of everything that the tests of these plans run. All stored state is tied to it.
    pub fn fingerprint<'a>(&self, plans: impl IntoIterator<Item = &'a TestPlan> + Clone) -> Fingerprint {
        let mut fingerprint = plan_fingerprint(plans.clone());
        let mut targets = BTreeSet::new();
        for plan in plans {
            if plan.is_simulated() || !targets.insert((&plan.target, &plan.options, &plan.hosts)) {
                continue;
            }
            match self.startable_with(&plan.target, &plan.options) {
                Ok(target) => target.add_to_fingerprint(plan, &mut fingerprint),
                Err(_) => fingerprint.mark_unverifiable(&plan.target),
            }
        }
        fingerprint
    }

    /// The error if an external system cannot be the ensemble.
    pub(super) fn no_ensemble(&self, target: &str, system: &str) -> Error {
        let is_mixed = self.mixed.iter().any(|mixed| mixed.target == target && mixed.system == system);
        Error::usage(match is_mixed {
            true => format!(
                "--ensemble {system}: {system} is an external system, which only runs as real processes: \
                 ordalia run {target} --ensemble {system}"
            ),
            false => format!(
                "--ensemble {system}: {target} cannot use {system} as its ensemble; specify a node \
                 count, such as 3, or test {system} itself: ordalia run {system}"
            ),
        })
    }
}
