//! A target file as an entry of the catalog.
//!
//! The catalog holds `'static` names. A program reads only a few files, and needs them until it ends, so they are leaked.

use std::path::{Path, PathBuf};

use ordalia_node::{NodeInfo, OptionInfo};
use ordalia_runner::placement::installed_program;
use ordalia_runner::target::{Samples, System, Target};
use ordalia_store::plan::{Rate, TestPlan};
use ordalia_vocabulary::txn;

use crate::file::{Description, OptionSpec, Source};
use crate::target::External;
use crate::template::Values;

const SHIPPED: [(&str, &str); 9] = [
    ("etcd", include_str!("../systems/etcd.toml")),
    ("zookeeper", include_str!("../systems/zookeeper.toml")),
    ("redis", include_str!("../systems/redis.toml")),
    ("redis-sentinel", include_str!("../systems/redis-sentinel.toml")),
    ("redis-cluster", include_str!("../systems/redis-cluster.toml")),
    ("nats", include_str!("../systems/nats.toml")),
    ("postgres", include_str!("../systems/postgres.toml")),
    ("mariadb", include_str!("../systems/mariadb.toml")),
    ("maelstrom", include_str!("../systems/maelstrom.toml")),
];

/// The option that every file has.
pub(crate) const NETWORK: OptionInfo = OptionInfo::one_of(
    "network",
    &["auto", "proxy", "userns"],
    "how links are cut: by TCP proxies, or between network namespaces",
);

/// The option of every file with transactions.
pub(crate) const LEVEL: OptionInfo =
    OptionInfo::new(txn::LEVEL, "claimed", "the isolation level that transactions are judged by");

/// The usual workload of a system that has a request. The first that fits counts.
const WORKLOADS: [(&str, &str); 8] = [
    ("txn", "list-append"),
    ("cas", "register"),
    ("write", "plain-register"),
    ("broadcast", "broadcast"),
    ("send", "kafka"),
    ("add", "g-set"),
    ("generate", "unique-ids"),
    ("echo", "echo"),
];

#[derive(Debug)]
pub(crate) struct Described {
    pub source: Source,
    /// The directory of the file. For a built-in one, the current directory.
    pub directory: PathBuf,
    pub info: NodeInfo,
    /// The description with the usual options.
    usual: &'static Description,
    defaults: TestPlan,
}

/// The systems whose files are built in.
pub fn shipped() -> impl Iterator<Item = &'static dyn System> {
    let directory = std::env::current_dir().unwrap_or_default();
    SHIPPED.into_iter().map(move |(name, text)| {
        let source = Source { name: format!("{name}.toml"), text: text.to_owned() };
        Described::leak(source, name, directory.clone()).expect("the built-in files are tested")
            as &dyn System
    })
}

/// Reads and checks a target file.
///
/// # Errors
/// It cannot be read, or has a mistake. The text names the file and the line.
pub fn load(path: &Path) -> Result<&'static dyn System, String> {
    let text = ordalia_store::record::read_text(path).map_err(|error| error.to_string())?;
    let directory = std::path::absolute(path)
        .map_err(|error| error.to_string())?
        .parent()
        .map(Path::to_owned)
        .unwrap_or_default();
    let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned().leak();
    let system = Described::leak(Source { name: path.display().to_string(), text }, name, directory)?;
    for (name, option) in &system.usual.options {
        option
            .values
            .iter()
            .try_for_each(|value| system.source.read(&[(name.clone(), value.clone())].into()).map(drop))?;
    }
    Ok(system)
}

impl Described {
    fn leak(source: Source, name: &'static str, directory: PathBuf) -> Result<&'static Self, String> {
        let usual: &'static Description = Box::leak(Box::new(source.read(&Values::new())?));
        let names = |names: &'static [String]| &*names.iter().map(String::as_str).collect::<Vec<_>>().leak();
        let option = |(name, option): (&'static String, &'static OptionSpec)| OptionInfo {
            values: names(&option.values),
            ..OptionInfo::new(name, option.usual().map_or("", String::as_str), &option.about)
        };
        let supports = names(usual.operations().leak());
        let level = supports.contains(&"txn").then_some(LEVEL);
        let info = NodeInfo {
            name: usual.name.as_deref().unwrap_or(name),
            about: usual.about.as_deref().unwrap_or_default(),
            supports,
            options: usual
                .options
                .iter()
                .map(option)
                .chain([NETWORK])
                .chain(level)
                .collect::<Vec<_>>()
                .leak(),
            bugs: &[],
        };
        Ok(Box::leak(Box::new(Self { source, directory, defaults: defaults(usual, &info), info, usual })))
    }
}

fn defaults(file: &Description, info: &NodeInfo) -> TestPlan {
    let (given, (counted, has_rest)) = (&file.defaults, file.counted());
    let fitting =
        WORKLOADS.iter().find(|(request, _)| info.supports.contains(request)).unwrap_or(&WORKLOADS[0]).1;
    TestPlan {
        workload: Some(given.workload.clone().unwrap_or_else(|| fitting.to_owned())),
        nodes: Some(
            given.nodes.map_or(if has_rest { counted.saturating_add(1).max(3) } else { counted }, u16::from),
        ),
        concurrency: given.concurrency,
        rate: given.rate.map(|rate| Rate(Some(rate))),
        keys: given.keys.map(|keys| keys.get().into()),
        faults: given.faults.clone(),
        fault_interval: given.fault_interval.map(|span| span.0),
        client_timeout: given.client_timeout.map(|span| span.0),
        ..TestPlan::default()
    }
}

impl System for Described {
    fn info(&self) -> &NodeInfo {
        &self.info
    }

    fn defaults(&self) -> &TestPlan {
        &self.defaults
    }

    fn missing(&self) -> Option<String> {
        if let Some(why) = self.usual.client.missing_feature() {
            return Some(why);
        }
        let is_there = |name: &str| {
            if name.contains('/') {
                self.directory.join(name).exists()
            } else {
                installed_program(name).is_some()
            }
        };
        let absent = self.usual.requires.iter().find(|name| !is_there(name))?;
        let remedy = self
            .usual
            .install
            .as_ref()
            .map_or(String::new(), |command| format!("; install it with: {command}"));
        Some(format!("{} is not installed, there is no {absent}{remedy}", self.info.name))
    }

    fn check_size(&self, nodes: u16) -> Result<(), String> {
        match self.usual.counted() {
            _ if nodes > 99 => Err(format!("expected at most 99 nodes, found {nodes}")),
            (counted, true) if nodes <= counted => {
                Err(format!("its roles need more than {counted} nodes, found {nodes}"))
            }
            (counted, false) if nodes != counted => {
                Err(format!("its number of nodes is {counted}, found {nodes}"))
            }
            _ => Ok(()),
        }
    }

    fn target(&self, options: &Values) -> Result<Box<dyn Target>, String> {
        Ok(Box::new(External::new(self, options)?))
    }

    fn samples(&self) -> Samples {
        crate::samples::of(self.usual, self.info.supports)
    }
}
