//! Loads a target file as a [`System`], the runner's description of something that can be tested.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use ordalia_node::{ClusterSizeError, DeclaredOption, OptionInfo, TargetDeclaration};
use ordalia_runner::placement::installed_program;
use ordalia_runner::target::{SampleRequests, System, Target, TargetError};
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{Fingerprint, Programs, TestRules};

use crate::built_in::BuiltInFile;
use crate::file::{OptionSpec, Source, TargetFile};
use crate::target::{ENGINE, ExternalTarget};
use crate::template::Values;

/// The built-in `--network` option, available unless the file uses `[compose]` or `[running]`.
pub(crate) const NETWORK: OptionInfo = OptionInfo::one_of(
    "network",
    &["auto", "proxy", "userns"],
    "whether network faults are injected using TCP proxies or network namespaces",
);

/// The standard workloads, each with the request types that it sends.
const WORKLOADS: &[(&str, &[&str])] = &[
    (Programs::WORKLOAD, &[Programs::REQUEST]),
    ("list-append", &["txn"]),
    ("register", &["read", "write", "cas"]),
    ("plain-register", &["read", "write"]),
    ("durability", &["read", "cas"]),
    ("store", &["read", "write", "cas", "delete"]),
    ("plain-store", &["read", "write", "delete"]),
    ("scan", &["read", "write", "delete", "scan"]),
    ("lock", &["acquire", "release"]),
    ("lease", &["grant_lease", "keep_alive", "read_lease"]),
    ("broadcast", &["topology", "broadcast", "read"]),
    ("kafka", &["send", "poll", "commit_offsets", "list_committed_offsets"]),
    ("queue", &["enqueue", "dequeue"]),
    ("jobs", &["submit", "effects"]),
    ("counter", &["add", "total"]),
    ("g-set", &["add", "read"]),
    ("election", &["campaign", "resign", "leader"]),
    ("watch-revisions", &["change", "watch_changes"]),
    ("watch", &["watch_log", "SET"]),
    ("ephemeral", &["hold", "holders"]),
    ("membership", &["join", "leave", "members"]),
    ("unique-ids", &["generate"]),
    ("echo", &["echo"]),
];

/// Workloads in which `read` returns a whole collection. They cannot share a client with a workload that reads keys.
const KEYLESS_READS: [&str; 2] = ["broadcast", "g-set"];

#[derive(Debug)]
pub(crate) struct ExternalSystem {
    pub source: Source,
    /// The target file's directory, or the current directory for a built-in target.
    pub directory: PathBuf,
    /// A built-in target's supporting files. If there are any, they are unpacked into a temporary directory, which is
    /// used instead of `directory`.
    pub beside: &'static [(&'static str, &'static str)],
    pub info: TargetDeclaration,
    /// The parsed file, with default option values unless [`System::with_options`] selected others.
    file: TargetFile,
    defaults: TestPlan,
}

/// Loads the system described by a built-in target file. Unless it has supporting files, its paths are
/// relative to the current directory.
///
/// # Errors
/// Fails if the target file is invalid. The error includes the line number.
pub fn from_built_in(file: &BuiltInFile) -> Result<Arc<dyn System>, TargetError> {
    let source = Source::new(format!("{}.toml", file.name), file.text.to_owned());
    let system = ExternalSystem::new(source, file.name, std::env::current_dir().unwrap_or_default())?;
    Ok(Arc::new(ExternalSystem { beside: file.beside, ..system }))
}

/// Loads a target file or Compose file, and validates it with every value of every option.
///
/// # Errors
/// Fails if the file cannot be read or is invalid. The error includes the file name and line number.
pub fn load(path: &Path) -> Result<Arc<dyn System>, TargetError> {
    let source = match path.display().to_string() {
        name if TestPlan::is_compose_file(&name) => crate::compose::source(path)?,
        name => Source::new(name, ordalia_store::record::read_text(path).map_err(TargetError::other)?),
    };
    let mut directory = std::path::absolute(path).map_err(TargetError::other)?;
    directory.pop();
    // As in Compose, a file with a default name such as `compose.yaml` gives the system its directory's name.
    let name = path
        .file_stem()
        .filter(|stem| *stem != "compose" && *stem != "docker-compose")
        .or(directory.file_name());
    let name = name.unwrap_or_default().to_string_lossy().into_owned();
    let system = ExternalSystem::new(source, &name, directory)?;
    for (name, option) in &system.file.options {
        for value in &option.values {
            system.source.read(&[(name.clone(), value.clone())].into())?;
        }
    }
    Ok(Arc::new(system))
}

impl ExternalSystem {
    fn new(source: Source, name: &str, directory: PathBuf) -> Result<Self, TargetError> {
        let file = source.read(&Values::new())?;
        let directory = file.directory.iter().fold(directory, |base, other| base.join(other));
        let option = |(name, option): (&String, &OptionSpec)| DeclaredOption {
            name: name.clone(),
            values: option.values.clone(),
            default: option.default_value().cloned().unwrap_or_default(),
            about: option.about.clone(),
        };
        let supports = file.operations();
        let site_option = match (&file.compose, &file.running) {
            (None, None) => Some(NETWORK.into()),
            (compose, _) => compose.as_ref().map(|_| ENGINE.into()),
        };
        let info = TargetDeclaration {
            name: file.name.as_deref().unwrap_or(name).to_owned(),
            about: file.about.clone().unwrap_or_default(),
            supports,
            options: file.options.iter().map(option).chain(site_option).collect(),
            bugs: &[],
        };
        let defaults = defaults(&file, &directory);
        Ok(Self { source, directory, beside: &[], defaults, info, file })
    }
}

/// Returns the `[defaults]` table, completed with a node count and, if the file supports one, a workload. `directory`
/// is the target file's directory.
fn defaults(file: &TargetFile, directory: &Path) -> TestPlan {
    let given = &file.defaults.0;
    let (counted, has_open_role) = file.fixed_node_count();
    let default_nodes = if has_open_role { counted.saturating_add(1).max(3) } else { counted };
    TestPlan {
        workload: workloads(file).into_iter().next(),
        nodes: file.listed_nodes().map(|count| count as u16).or(given.nodes).or(Some(default_nodes)),
        schedule: given.schedule.as_ref().map(|schedule| directory.join(schedule)),
        ..given.clone()
    }
}

/// Returns the workload that the file names or, failing that, standard workloads that together cover its requests.
fn workloads(file: &TargetFile) -> Vec<String> {
    if let Some(named) = &file.defaults.0.workload {
        return vec![named.clone()];
    }
    let names = covering_workloads(&file.operations(), declares_requests(file));
    names.into_iter().map(str::to_owned).collect()
}

/// Returns whether the file lists its requests explicitly. If not, the built-in client may offer requests that the
/// system does not support or makes no guarantees about.
fn declares_requests(file: &TargetFile) -> bool {
    file.client.operations.is_some() || !file.requests.is_empty()
}

/// Chooses standard workloads that together exercise the `offered` request types. A workload is chosen if all of its
/// request types are offered and at least one is not covered yet. Unless `is_declared` is set, every workload after the
/// first must also share a request type with one that was already chosen.
fn covering_workloads(offered: &[String], is_declared: bool) -> Vec<&'static str> {
    let mut names = Vec::new();
    let mut sent: Vec<&str> = Vec::new();
    for (name, requests) in WORKLOADS {
        let is_supported = requests.iter().all(|request| offered.iter().any(|kind| kind == request));
        let shared = requests.iter().filter(|request| sent.contains(request)).count();
        let is_compatible =
            if shared > 0 { !KEYLESS_READS.contains(name) } else { is_declared || sent.is_empty() };
        if is_supported && is_compatible && shared < requests.len() {
            names.push(*name);
            sent.extend(*requests);
        }
    }
    names
}

impl System for ExternalSystem {
    fn info(&self) -> &TargetDeclaration {
        &self.info
    }

    fn defaults(&self) -> &TestPlan {
        &self.defaults
    }

    fn with_options(&self, options: &Values) -> Result<Option<Arc<dyn System>>, TargetError> {
        let file = self.source.read(options)?;
        let info = TargetDeclaration { supports: file.operations(), ..self.info.clone() };
        Ok(Some(Arc::new(Self {
            source: self.source.clone(),
            directory: self.directory.clone(),
            beside: self.beside,
            defaults: defaults(&file, &self.directory),
            info,
            file,
        })))
    }

    fn workloads(&self) -> Vec<String> {
        workloads(&self.file)
    }

    fn required_requests(&self) -> Vec<String> {
        let has_named_workload = self.file.defaults.0.workload.is_some();
        if has_named_workload || !declares_requests(&self.file) {
            return Vec::new();
        }
        self.file.operations()
    }

    fn is_resizable(&self) -> bool {
        let file = &self.file;
        let lists_peers =
            file.given_to_nodes.iter().any(|name| name == "peers" || file.lists.contains_key(name));
        lists_peers
            && file.defaults.0.nodes.is_none()
            && file.fixed_node_count() == (0, true)
            && file.listed_nodes().is_none()
    }

    fn missing(&self) -> Option<String> {
        if let Some(why) = self.file.client.protocol.spec().missing_feature() {
            return Some(why);
        }
        let is_present = |name: &str| {
            if name.contains('/') {
                self.directory.join(name).exists()
            } else {
                installed_program(name).is_some()
            }
        };
        let absent = self.file.requires.iter().find(|name| !is_present(name))?;
        let remedy = self
            .file
            .install
            .as_ref()
            .map_or(String::new(), |command| format!("; install it with: {command}"));
        Some(format!("{} is not installed: cannot find {absent}{remedy}", self.info.name))
    }

    fn check_size(&self, nodes: u16) -> Result<(), ClusterSizeError> {
        if let Some(listed) = self.file.listed_nodes().filter(|listed| *listed != usize::from(nodes)) {
            return Err(ClusterSizeError::Unsupported(format!(
                "expected a node count of {listed}, found {nodes}"
            )));
        }
        match self.file.fixed_node_count() {
            _ if nodes > 99 => {
                Err(ClusterSizeError::Unsupported(format!("expected at most 99 nodes, found {nodes}")))
            }
            (counted, true) if nodes <= counted => Err(ClusterSizeError::Unsupported(format!(
                "its roles require more than {counted} nodes, found {nodes}"
            ))),
            (counted, false) if nodes != counted => Err(ClusterSizeError::Unsupported(format!(
                "expected a node count of {counted}, found {nodes}; this is set by `count` in the \
                     target file"
            ))),
            _ => Ok(()),
        }
    }

    fn target(&self, plan: &TestPlan) -> Result<Box<dyn Target>, TargetError> {
        Ok(Box::new(ExternalTarget::new(self, plan)?))
    }

    fn add_to_fingerprint(&self, plan: &TestPlan, fingerprint: &mut Fingerprint) {
        crate::fingerprint::add(self, plan, fingerprint);
    }

    fn test_rules(&self, plan: &TestPlan) -> TestRules {
        crate::test_rules::collect(&self.file, plan, &self.directory)
    }

    fn samples(&self) -> SampleRequests {
        crate::samples::requests(
            &self.file,
            &self.info.supports.iter().map(String::as_str).collect::<Vec<_>>(),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(offered: &str, is_declared: bool) -> Vec<&'static str> {
        covering_workloads(&Vec::from_iter(offered.split(' ').map(str::to_owned)), is_declared)
    }

    #[test]
    fn transaction_workload_does_not_displace_key_value_workloads() {
        assert_eq!(selected("read write cas delete txn", true), ["list-append", "register", "store"]);
    }

    #[test]
    fn undeclared_operations_select_only_related_workloads() {
        assert_eq!(selected("read write cas delete acquire release", false), ["register", "store"]);
    }

    #[test]
    fn register_read_does_not_select_set_workload() {
        assert_eq!(selected("read write add", true), ["plain-register"]);
    }
}
