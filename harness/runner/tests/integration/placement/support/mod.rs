//! Shared by the tests of processes: launch specs for shell scripts, and functions that read /proc.

#![allow(dead_code, reason = "each test binary uses its own part")]

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use ordalia_node::NodeId;
use ordalia_runner::placement::{Cluster, LaunchSpec};

/// Longer than any step takes, even on a loaded machine.
pub const DEADLINE: Duration = Duration::from_secs(30);

/// A shell script as a node with its directories under `root`.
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

/// A cluster of one node, n1, that runs a shell script.
pub fn one(root: &Path, text: &str) -> (Cluster, NodeId) {
    let node = NodeId::new(1);
    (Cluster::new(BTreeMap::from([(node, script(root, node, text))])).unwrap(), node)
}

/// Waits until a condition is true.
#[track_caller]
pub fn eventually(what: &str, mut condition: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !condition() {
        assert!(begun.elapsed() < DEADLINE, "{what}: not within {DEADLINE:?}");
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// Whether a process exists and is not a zombie.
pub fn runs(pid: i32) -> bool {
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
