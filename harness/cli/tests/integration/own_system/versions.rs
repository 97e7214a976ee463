//! A cas that compares a version, and placeholders in JSON pointers.

use std::fs;

use tempfile::TempDir;

use ordalia_tiers::{needs, second_tier};

use crate::own_system::expect;
use crate::support::{ROOT, expect_in, results};

const RUN: &str = "run kv.toml --faults none -t 2s --keys 1 --seed 1";

/// A directory with `kv.toml`: the requests of the example for Consul with some changes, and a small server in its place.
fn store(modes: &str, changes: &[(&str, &str)]) -> TempDir {
    let example = fs::read_to_string(format!("{ROOT}/harness/examples/consul.toml")).unwrap();
    let requests = example[example.find("[client]").unwrap()..].to_owned();
    let requests = changes.iter().fold(requests, |text, (old, new)| text.replace(old, new));
    let directory = results();
    let command = format!("python3 indexed.py {{host}} {{port}} {modes}");
    let file = format!("defaults.rate = 100\n[node]\ncount = 1\ncommand = '{command}'\n{requests}");
    fs::write(directory.path().join("kv.toml"), file).unwrap();
    fs::write(directory.path().join("indexed.py"), include_str!("indexed.py")).unwrap();
    directory
}

#[needs("python3")]
#[test]
fn a_pointer_can_contain_the_key() {
    let directory = store("", &[("?consistent", "?keyed"), ("/0/", "/{key}/")]);
    expect_in(directory.path(), "target check kv.toml", 0, "cas_ok");
}

#[needs("python3")]
#[test]
fn a_new_version_with_the_same_value_is_a_conflict_and_no_failed_precondition() {
    let directory = store("rewrites", &[]);
    // Other clients would add conflicts, and on a busy machine leave too few cas that succeed.
    expect_in(directory.path(), &format!("{RUN} -c 1"), 0, "VALID");
    let history = fs::read_to_string(directory.path().join("results/latest/history.jsonl")).unwrap();
    assert!(history.contains("txn-conflict") && history.contains("precondition-failed"));
}

#[needs("python3")]
#[test]
fn a_cas_is_atomic_although_versions_restart_after_a_delete() {
    let delete = "[requests.delete]\nmethod = 'DELETE'\npath = '/v1/kv/{key}'\n[errors]";
    let directory = store("restarts", &[("[errors]", delete)]);
    expect_in(directory.path(), "run kv.toml -w store --faults none -t 4s -r max -c 4 --seed 1", 0, "VALID");
}

#[second_tier]
#[test]
fn a_version_must_be_both_read_and_sent() {
    for (change, text) in [
        (("?cas={version}", ""), "expected {version} in [requests.cas]"),
        (("version = ", "# "), "{version} requires `version` in [requests.read]"),
        (("/0/Value", "/{kye}"), r#"unknown placeholder "kye""#),
    ] {
        expect_in(store("", &[change]).path(), RUN, 254, text);
    }
}

#[test]
#[ignore = "needs Consul, of which Debian has no package"]
fn consul_is_linearizable() {
    expect("run ROOT/harness/examples/consul.toml --faults kill -t 5s --keys 2 --seed 1", 0, "VALID");
}
