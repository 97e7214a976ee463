//! The harness must not name targets, or terms that belong to one workload. They come from the catalog.
//!
//! The test reads the sources of all crates in `harness/`, with their comments, except for the catalog of the program.
//! It skips tests, examples and documents.

use std::fs;
use std::path::Path;

use ordalia_tiers::second_tier;

use crate::support::{ordalia_with, sources, without_tests};

const HARNESS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Terms that belong to one target or workload, besides the names of the targets.
const SPECIFIC_TERMS: [&str; 9] =
    ["raft", "bully", "sensor", "sensors", "gauge", "znode", "znodes", "ephemeral", "ephemerals"];

/// Exceptions: a term, the path where it may occur, and the reason.
const ALLOWED: &[(&str, &str, &str)] = &[
    ("echo", "external/", "target files can name the requests of Maelstrom"),
    ("broadcast", "external/src/samples.rs", "the same"),
    ("broadcast", "external/src/file/check.rs", "the same"),
    ("broadcast", "deterministic/src/network/options.rs", "an option of sockets"),
    ("broadcast", "runner/src/world/events.rs", "a channel of tokio"),
    ("broadcast", "runner/src/faults/mod.rs", "the same"),
    ("echo", "runner/src/placement/hosts/bootstrap.rs", "a command of the shell"),
    ("gateway", "runner/src/placement/containers/", "a subnet has one"),
    ("ring", "external/src/access/tls.rs", "a library of cryptography"),
    ("ring", "cli/src/storage/s3.rs", "the same"),
    ("gateway", "external/src/clients/etcd/", "the API of etcd has this name"),
    ("raft", "external/src/clients/etcd/", "the same"),
    ("coordination", "external/src/clients/etcd/watch_logs.rs", "its vocabulary has the requests of `watch`"),
    ("etcd", "external/", "target files can name its protocol"),
    ("zookeeper", "external/", "target files can name its protocol"),
    ("znode", "external/src/clients/zookeeper/", "ZooKeeper's API uses this term"),
    ("echo", "ordalia/src/check/writes.rs", "the ordinary verb"),
    ("redis", "external/", "target files can name its protocol"),
    ("nats", "external/", "target files can name its protocol"),
    ("postgres", "external/", "target files can name its protocol"),
    ("mariadb", "external/", "target files can name its protocol"),
    ("gateway", "cli/src/interactive/endpoints.rs", "a status of HTTP"),
    ("maelstrom", "", "its protocol is that of all nodes, and its flags are understood"),
    ("ephemeral", "turmoil/src/cluster/mod.rs", "the ports of clients have this name"),
    ("chain", "", "iterators and errors have chains"),
    ("ring", "nemesis/src/", "a partition can have this shape"),
    ("ring", "checker/src/linearizable/frontier/pending.rs", "a ring buffer"),
    ("ring", "deterministic/src/tracer/calls/aio.rs", "the same"),
    ("ring", "supervisor/src/call.rs", "the same"),
    ("raft", "node/src/invariant.rs", "the paper is the example of an invariant's source"),
    ("raft", "judge/src/run/status.rs", "the paper is the source of these invariants"),
    ("raft", "nemesis/src/", "Figure 8 of the paper is a schedule of faults"),
    ("etcd", "history/src/porcupine/", "Porcupine's histories are logs of Jepsen's etcd test"),
    ("etcd", "cli/src/args/check.rs", "the same"),
    ("etcd", "tools/speed/", "the same"),
    ("etcd", "history/src/import/go/", "the reports of its robustness tests are a format of histories"),
    ("etcd", "checker/src/properties/revisions/", "that format has a checker of its own"),
    ("etcd", "checker/src/properties/mod.rs", "the same"),
    ("etcd", "checker/src/properties/registry.rs", "the same"),
    ("etcd", "ordalia/src/check/properties.rs", "the same"),
    ("etcd", "ordalia/src/check/recognition.rs", "the same"),
    ("etcd", "checker/src/properties/watch/mod.rs", "its tests are the source of the guarantees"),
    ("echo", "ordalia/src/check/recognition.rs", "Maelstrom's histories are known by their operations"),
    ("broadcast", "ordalia/src/check/recognition.rs", "the same"),
    ("broadcast", "checker/src/properties/set_full.rs", "Maelstrom checks that workload with it"),
    ("broadcast", "checker/src/properties/convergence.rs", "the property is that of Maelstrom's workload"),
];

/// The names of all targets.
fn targets() -> Vec<String> {
    let listed = String::from_utf8(ordalia_with(&["list", "targets"]).stdout).unwrap();
    let names = listed.lines().filter(|line| !line.starts_with(' '));
    let names: Vec<String> = names.filter_map(|line| line.split(' ').next()).map(str::to_owned).collect();
    assert!(names.len() > 3, "{listed}");
    names
}

/// The words of a line in lower case, separated by spaces. CamelCase names are included twice, split and whole:
/// `RaftKv::new` gives ` raft kv new raftkv new `.
fn words(line: &str) -> String {
    let mut split = String::new();
    let mut whole = String::new();
    let mut last = ' ';
    for letter in line.chars() {
        if letter.is_uppercase() && last.is_lowercase() {
            split.push(' ');
        }
        for words in [&mut split, &mut whole] {
            words.push(if letter.is_alphanumeric() { letter.to_ascii_lowercase() } else { ' ' });
        }
        last = letter;
    }
    split
        .split_whitespace()
        .chain(whole.split_whitespace())
        .fold(" ".to_owned(), |all, word| all + word + " ")
}

/// A name in the form of [`words`].
fn spaced(name: &str) -> String {
    format!(" {} ", name.replace('-', " "))
}

#[second_tier]
#[test]
fn the_harness_names_no_target_and_no_term_of_a_workload() {
    let harness = Path::new(HARNESS).canonicalize().unwrap();
    let names = targets();
    let names: Vec<(&str, String)> =
        names.iter().map(String::as_str).chain(SPECIFIC_TERMS).map(|name| (name, spaced(name))).collect();
    let mut files = Vec::new();
    sources(&harness, &mut files);
    files.retain(|file| {
        !file.ends_with("cli/src/catalog.rs")
            && !file.ends_with("Cargo.toml")
            && !file.ends_with("Cargo.lock")
            && !file.ends_with("external/src/system.rs")
    });
    // The bugs of the benchmark are patches of the targets.
    files.retain(|file| !file.starts_with(harness.join("tools/mutate/benchmark")));
    // The CI scripts run tests of specific targets.
    files.retain(|file| !file.starts_with(harness.join("tools/checks")));
    assert!(files.len() > 200, "{}", files.len());
    let mut found = Vec::new();
    for file in &files {
        let path = file.strip_prefix(&harness).unwrap().to_str().unwrap();
        let text = fs::read_to_string(file).unwrap();
        let lines = without_tests(&text).lines();
        // Splitting each line into words is slow, and most files have no part of any name.
        let lower_case = text.to_lowercase();
        let mut first_words =
            Vec::from_iter(names.iter().filter_map(|(_, own)| own.split_whitespace().next()));
        first_words.retain(|word| lower_case.contains(word));
        for (at, line) in lines.enumerate() {
            let lower_case = line.to_lowercase();
            if !first_words.iter().any(|word| lower_case.contains(word)) {
                continue;
            }
            let words = words(line);
            let is_allowed =
                |name: &str| ALLOWED.iter().any(|(word, at, _)| *word == name && path.starts_with(at));
            for (name, _) in names.iter().filter(|(name, own)| words.contains(own) && !is_allowed(name)) {
                found.push(format!("{path}:{}: {name}: {}", at + 1, line.trim()));
            }
        }
    }
    assert!(found.is_empty(), "move this to the target or workload:\n{}", found.join("\n"));
}

#[test]
fn words_are_found_in_all_spellings() {
    let lines = [
        ("use RaftKv;", "raft-kv"),
        ("RAFT_KV", "raft-kv"),
        ("as ZooKeeper does", "zookeeper"),
        ("a sensor's session", "sensor"),
    ];
    for (line, name) in lines {
        assert!(words(line).contains(&spaced(name)), "{line}: {}", words(line));
    }
    assert!(!words("echoes of rafters").contains(&spaced("raft")));
}
