//! Support for the process tests: launch specs for shell scripts, and `/proc` queries.

#![allow(dead_code, reason = "each test binary uses its own part")]

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use ordalia_node::NodeId;
use ordalia_runner::placement::{Exit, LaunchSpec, LocalPlacement, Placement, PlacementError, StartEvidence};

/// Longer than any step takes, even on a loaded machine.
pub const DEADLINE: Duration = Duration::from_secs(30);

/// A local placement together with each node's launch spec.
pub struct Cluster {
    local: LocalPlacement,
    pub specs: BTreeMap<NodeId, LaunchSpec>,
}

impl Cluster {
    pub fn new(specs: BTreeMap<NodeId, LaunchSpec>) -> Self {
        Self { local: LocalPlacement::new().unwrap(), specs }
    }

    pub async fn start(&self, node: NodeId) -> Result<StartEvidence, PlacementError> {
        self.local.start(node, &self.specs[&node]).await.map(|(evidence, _)| evidence)
    }

    pub async fn start_all(&self) -> Vec<StartEvidence> {
        let mut evidence = Vec::new();
        for node in self.specs.keys() {
            evidence.push(self.start(*node).await.unwrap());
        }
        evidence
    }

    pub fn log_tail(&self, node: NodeId, lines: usize) -> Vec<String> {
        let log = std::fs::read_to_string(&self.specs[&node].log_file).unwrap();
        let all: Vec<String> = log.lines().map(str::to_owned).collect();
        all[all.len().saturating_sub(lines)..].to_vec()
    }

    pub fn is_alive(&self, node: NodeId) -> bool {
        self.pid(node).is_some()
    }

    /// Waits for a node's latest process to exit.
    pub fn exit(&self, node: NodeId) -> Exit {
        eventually("the node ends", || self.try_exit(node).is_some());
        self.try_exit(node).unwrap()
    }
}

impl std::ops::Deref for Cluster {
    type Target = LocalPlacement;

    fn deref(&self) -> &LocalPlacement {
        &self.local
    }
}

/// Returns a launch spec that runs a shell script, with its directories under `root`.
pub fn script(root: &Path, node: NodeId, text: &str) -> LaunchSpec {
    let directory = root.join("nodes").join(node.to_string());
    LaunchSpec {
        program: PathBuf::from("/bin/sh"),
        args: vec!["-c".to_owned(), text.to_owned()],
        env: BTreeMap::new(),
        working_directory: None,
        data_directory: directory.join("data"),
        files: BTreeMap::new(),
        log_file: directory.join("log"),
        ..LaunchSpec::default()
    }
}

/// Returns a single-node cluster that runs a shell script.
pub fn single_node(root: &Path, text: &str) -> (Cluster, NodeId) {
    let node = NodeId::new(1);
    (Cluster::new(BTreeMap::from([(node, script(root, node, text))])), node)
}

/// Waits until a condition is true.
#[track_caller]
pub fn eventually(what: &str, mut condition: impl FnMut() -> bool) {
    let started_at = Instant::now();
    while !condition() {
        assert!(started_at.elapsed() < DEADLINE, "{what}: not within {DEADLINE:?}");
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// Whether a process exists and is not a zombie.
pub fn is_running(pid: i32) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit_once(") ").is_some_and(|(_, rest)| !rest.starts_with(['Z', 'X']))
}

/// Waits until a script has written this many numbers to its log, and returns them.
pub fn numbers_in_log(cluster: &Cluster, node: NodeId, count: usize) -> Vec<i32> {
    let mut numbers = Vec::new();
    eventually("the script wrote its process ids", || {
        numbers = cluster.log_tail(node, 99).iter().filter_map(|line| line.parse().ok()).collect();
        numbers.len() >= count
    });
    numbers
}

/// Whether a signal has stopped a process.
pub fn is_stopped(pid: i32) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit_once(") ").is_some_and(|(_, rest)| rest.starts_with('T'))
}
