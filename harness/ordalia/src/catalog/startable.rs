//! Targets that can run as real processes.

use std::collections::BTreeMap;

use ordalia_node::TargetDeclaration;
use ordalia_runner::BuiltInTarget;
use ordalia_runner::target::{Target, TargetError};
use ordalia_store::plan::TestPlan;

use super::{Catalog, ENSEMBLE, ExternalEnsembleEntry, SystemEntry, TargetEntry, check_bugs, unknown};
use crate::Error;

/// Returns true if a missing external system is an error. By default it is skipped.
pub fn is_required() -> bool {
    std::env::var_os("ORDALIA_REQUIRE_REAL").is_some()
}

/// A target that can run as real processes.
#[derive(Clone, Debug)]
pub enum RunnableTarget {
    /// A target whose nodes are compiled into this binary.
    Own(TargetEntry),
    /// An external system.
    System(SystemEntry),
    /// A target that uses an external system as its ensemble.
    Mixed(TargetEntry, ExternalEnsembleEntry),
}

impl RunnableTarget {
    /// Checks that the target has these options and bugs.
    ///
    /// # Errors
    /// Fails if an option or a bug is unknown. The message lists what the target has.
    pub fn check(
        &self,
        catalog: &Catalog,
        options: &BTreeMap<String, String>,
        bugs: &[String],
    ) -> Result<(), Error> {
        check_bugs(&self.info(), bugs)?;
        let RunnableTarget::Mixed(_, mixed) = self else {
            return catalog.check_options(&self.info(), options);
        };
        mixed.check(options, bugs)?;
        let mut others = options.clone();
        others.remove(ENSEMBLE);
        catalog.check_options(&self.info(), &others)
    }

    /// Checks that this cluster size is valid with these options.
    ///
    /// # Errors
    /// Fails if the target rejects the size. The message describes what is expected.
    pub fn check_size(&self, nodes: u16, options: &BTreeMap<String, String>) -> Result<(), Error> {
        match self {
            RunnableTarget::Own(entry) | RunnableTarget::Mixed(entry, _) => entry.check_size(nodes, options),
            RunnableTarget::System(system) => {
                system.check_size(nodes).map_err(|why| Error::usage(format!("{}: {why}", system.info().name)))
            }
        }
    }

    /// Returns a note to print before a run.
    pub fn note(&self) -> Option<&'static str> {
        match self {
            RunnableTarget::Mixed(_, mixed) => Some(mixed.note),
            _ => None,
        }
    }

    /// Returns the target's name, requests, options and bugs.
    pub fn info(&self) -> TargetDeclaration {
        match self {
            RunnableTarget::Own(entry) | RunnableTarget::Mixed(entry, _) => entry.info.into(),
            RunnableTarget::System(entry) => entry.info().clone(),
        }
    }

    /// Returns the name of the target's default workload, or an empty string if no standard workload matches
    /// its requests.
    pub fn workload(&self) -> &str {
        match self {
            RunnableTarget::Own(entry) | RunnableTarget::Mixed(entry, _) => entry.workload(),
            RunnableTarget::System(entry) => entry.defaults().workload.as_deref().unwrap_or_default(),
        }
    }

    /// Fills in the settings that `plan` leaves unset with this target's defaults. The workload and node
    /// count remain unset, because a schedule, host list or seed may still determine them. The claim also
    /// remains unset, because it depends on the workload and options.
    pub fn with_defaults(&self, plan: TestPlan) -> TestPlan {
        let RunnableTarget::System(system) = self else { return plan };
        plan.or_defaults(&TestPlan { workload: None, nodes: None, claim: None, ..system.defaults().clone() })
    }

    /// Returns the default cluster size.
    pub fn nodes(&self) -> u16 {
        match self {
            RunnableTarget::Own(entry) | RunnableTarget::Mixed(entry, _) => entry.nodes,
            RunnableTarget::System(system) => system.defaults().nodes.unwrap_or(1),
        }
    }

    /// Instantiates the target with a plan's options, bugs and executable.
    ///
    /// # Errors
    /// Fails if the system is not installed, or if the executable does not exist.
    pub fn make(&self, plan: &TestPlan) -> Result<Box<dyn Target>, Error> {
        // The message includes its causes, so `msg` keeps them from being printed again.
        let not_installed = |why: TargetError| Error::from(anyhow::Error::msg(why));
        match self {
            RunnableTarget::Own(entry) => Ok(Box::new(entry.built_in(plan)?)),
            RunnableTarget::Mixed(entry, mixed) => mixed.make(entry.built_in(plan)?).map_err(not_installed),
            RunnableTarget::System(entry) if plan.executable.is_some() => Err(Error::usage(format!(
                "--executable: {} is not built into this binary",
                entry.info().name
            ))),
            RunnableTarget::System(entry) => {
                // Wrong usage comes first: installing the system would not help a program that lacks its client.
                let target = entry.target(plan).map_err(|why| Error::setting_from("options", why))?;
                // Hosts are asked for their programs when they are reached.
                if let Some(why) = entry.missing()
                    && plan.hosts.is_empty()
                {
                    return Err(not_installed(TargetError::NotInstalled(why)));
                }
                Ok(target)
            }
        }
    }
}

impl ExternalEnsembleEntry {
    /// The target with the external system as its ensemble.
    fn make(&self, mut own: BuiltInTarget) -> Result<Box<dyn Target>, TargetError> {
        let settings = own.settings.clone();
        if settings.options.get(ENSEMBLE).is_some_and(|ensemble| TestPlan::is_compose_file(ensemble)) {
            // The store is in a container too.
            own.backing = None;
        }
        own.settings.options.insert(ENSEMBLE.to_owned(), self.servers.to_string());
        (self.installed)(Box::new(own), settings)
    }

    /// Checks that no option or bug needs the built-in ensemble.
    fn check(&self, options: &BTreeMap<String, String>, bugs: &[String]) -> Result<(), Error> {
        let system = self.system;
        if let Some(bug) = self.absent_bugs.iter().find(|bug| bugs.iter().any(|name| name == bug.name)) {
            return Err(Error::usage(format!(
                "--bug {}: this bug is in the built-in ensemble and cannot be planted in {system}; \
                 omit --ensemble {system}, or choose a bug in {} itself",
                bug.name, self.target
            )));
        }
        for (name, value) in options.iter().filter(|(name, _)| *name != ENSEMBLE) {
            let kept = self.kept.iter().find(|(kept, _)| kept == name);
            let is_absent = self.absent_options.iter().any(|option| option.name == name);
            match kept {
                Some((_, values)) if !values.contains(&value.as_str()) => {
                    let what = format!("--{name} value (with --ensemble {system})");
                    return Err(unknown("options", &what, value, values.iter().copied()));
                }
                None if is_absent => {
                    return Err(Error::usage(format!(
                        "--{name} is an option of the built-in ensemble, which is not used with --ensemble {system}"
                    )));
                }
                _ => {}
            }
        }
        Ok(())
    }
}
