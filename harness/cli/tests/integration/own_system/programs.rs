//! Workloads, models and checkers that are programs, and the package for Python.

use std::fs;
use std::process::Command;

use ordalia_tiers::{needs, nightly, second_tier};

use crate::support::{ROOT, expect_in, results};

/// Runs the tests in a directory of `harness/python`, with the sources of the package and the program under test.
fn pytest(directory: &str) {
    let package = format!("{ROOT}/harness/python");
    let results = results();
    let output = Command::new("/usr/bin/python3")
        .args([
            "-m",
            "pytest",
            "-p",
            "ordalia.pytest_plugin",
            "-p",
            "no:cacheprovider",
            &format!("{package}/{directory}"),
        ])
        .env("PYTHONPATH", format!("{package}/src"))
        .env("PYTHONDONTWRITEBYTECODE", "1")
        .env("ORDALIA_PROGRAM", env!("CARGO_BIN_EXE_ordalia"))
        .current_dir(results.path())
        .output()
        .unwrap();
    let said = [output.stdout, output.stderr].concat();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&said));
}

#[needs("/usr/bin/pytest-3 /usr/lib/python3/dist-packages/jsonschema")]
#[test]
fn the_tests_of_the_package_pass() {
    pytest("tests");
}

#[nightly]
#[test]
fn each_example_finds_its_bug_and_passes_its_twin() {
    pytest("examples");
}

#[needs("go")]
#[test]
fn the_model_in_go_judges_like_the_built_in_one() {
    let directory = results();
    for (read, status, text) in [(2, 0, "valid"), (1, 1, "returned 1, but the object must have been 2")] {
        let operations =
            [("write", "1", "1"), ("cas", "[1,2]", "[1,2]"), ("read", "null", &read.to_string())];
        let events =
            operations.iter().flat_map(|(f, value, result)| [("invoke", f, value), ("ok", f, result)]);
        let lines = events
            .map(|(kind, f, value)| format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":{value}}}"#));
        fs::write(directory.path().join("history.jsonl"), Vec::from_iter(lines).join("\n") + "\n").unwrap();
        expect_in(directory.path(), "check history.jsonl --model cas-register", status, "valid");
        let command = "check history.jsonl --model 'go run ROOT/harness/examples/models/cas_register.go'";
        expect_in(directory.path(), command, status, text);
    }
}

#[second_tier]
#[test]
fn a_workload_needs_a_judge_and_a_client_of_its_own() {
    let directory = results();
    let file = "node.command = 'server {listen}'\nworkload.command = 'load'\n";
    for (rest, expected) in [
        (
            "client = { protocol = 'exec', command = 'client' }",
            "own.toml:2: a custom workload requires a [model] or [checkers.NAME]",
        ),
        (
            "client.protocol = 'etcd'\nmodel.command = 'model'",
            "own.toml:2: a custom workload requires a custom client",
        ),
        (
            "client = { protocol = 'exec', command = 'client' }\ncheckers.stats.command = 'checker'",
            "[checkers.stats]: this name is already used in the verdict",
        ),
        (
            "client = { protocol = 'exec', command = 'client' }\nmodel.command = './absent'",
            "cannot start the model `./absent`",
        ),
    ] {
        fs::write(directory.path().join("own.toml"), format!("{file}{rest}")).unwrap();
        expect_in(directory.path(), "run own.toml --faults none", 254, expected);
    }
}

/// A client that answers transactions that only read, and fails all others.
const READ_ONLY_CLIENT: &str = r#"
import json, sys
print('{"type": "ready"}', flush=True)
for request in map(json.loads, sys.stdin):
    if all(step[0] == "r" for step in request["txn"]):
        print(json.dumps({"type": "txn_ok", "txn": request["txn"]}), flush=True)
    else:
        print(json.dumps({"type": "error", "code": 13, "text": "no such table"}), flush=True)
"#;

#[needs("python3")]
#[test]
fn the_check_finds_a_kind_of_operation_that_never_succeeds() {
    let directory = results();
    let file = "node.command = 'python3 -m http.server --bind {host} {port}'\n\
                client = { protocol = 'exec', operations = ['txn'], command = 'python3 client.py' }";
    fs::write(directory.path().join("txn.toml"), file).unwrap();
    fs::write(directory.path().join("client.py"), READ_ONLY_CLIENT).unwrap();
    let said = expect_in(directory.path(), "target check txn.toml -n 1 -c 1", 254, "no such table");
    assert!(said.contains("workload sent: read-only txn, writing txn"), "{said}");
}
