//! The examples in `harness/examples`.

use std::fs;

use ordalia_store::record::{Capture, RunDirectory};
use ordalia_tiers::{needs, nightly};

use crate::own_system::expect;
use crate::support::{ROOT, expect_in, json, results};

/// n2 cannot reach n1 for a while.
const CUT: &str = r#"{"version":1,"nodes":3,"faults":[
    {"id":0,"at_ms":1500,"for_ms":2500,"kind":"partition","shape":"one-way","links":[["n2","n1"]]}]}"#;

#[needs("python3")]
#[test]
fn from_a_new_file_to_a_violation_and_its_repair() {
    let directory = results();
    let here = directory.path();
    let expect = |command, status, text| expect_in(directory.path(), command, status, text);
    let take = |name: &str| {
        fs::copy(format!("{ROOT}/harness/examples/python-kv/{name}"), here.join("server.py")).unwrap()
    };
    fs::write(here.join("cut.json"), CUT).unwrap();
    expect("target new my-kv", 0, "my-kv.toml");
    expect("target new my-kv", 254, "already exists");
    take("server.py");
    expect("target check my-kv.toml", 0, "a response that never arrives → outcome unknown");
    expect("sim my-kv.toml", 254, "only runs as real processes");
    // n2 has only those keys in its cache that were used before the cut, so the rate is too low for them to be replaced.
    let cut = "run my-kv.toml --schedule cut.json -t 5s -r 60 --keys 2 --seed 2";
    let said = expect(cut, 1, "(linearizable)");
    assert!(said.contains("n1 acknowledged it") || said.contains("it reached n1 from"), "{said}");
    assert_eq!(json(&here.join("results/latest/run.json"))["target"]["name"], "my-kv");
    take("fixed.py");
    expect("run --replay results/latest", 0, "VALID");
    expect(
        "run my-kv.toml -w set --faults client-cut:one,delay --fault-interval 500ms -t 3s --seed 1",
        0,
        "VALID",
    );
}

#[needs("python3 namespaces")]
#[test]
fn the_traffic_between_namespaces_is_captured() {
    let directory = results();
    let file = format!("{ROOT}/harness/examples/python-kv/python-kv.toml");
    let command = format!("run {file} --server fixed.py --network userns --faults none -t 1s --capture");
    expect_in(directory.path(), &command, 0, "VALID");
    let capture = Capture::read(&RunDirectory::open(&directory.path().join("results/latest")).unwrap())
        .unwrap()
        .unwrap();
    let mut between_nodes =
        capture.traffic.iter().filter(|transfer| transfer.from.is_some() && transfer.to.is_some());
    assert!(between_nodes.any(|transfer| transfer.payload.starts_with(b"PUT /kv/")));
}

#[needs("python3")]
#[test]
fn a_file_is_a_target_of_every_command() {
    let directory = results();
    let file = format!("{ROOT}/harness/examples/python-kv/python-kv.toml");
    let campaign = format!(
        "[matrix]\nengine = 'native'\nseeds = '0..1'\ntarget = '\"{file}\" --server fixed.py'\nfaults = 'none'\ntime-limit = '1s'\n"
    );
    fs::write(directory.path().join("matrix.toml"), campaign).unwrap();
    expect_in(directory.path(), "campaign matrix.toml", 0, "valid");
    expect(
        &format!("compare '\"{file}\" --server fixed.py' raft-kv --faults none -t 1s --seeds 0..1"),
        0,
        "p50",
    );
    expect(
        &format!(
            "compare '\"{file}\" --server fixed.py' -n 2 --by concurrency=2 --faults none --seeds 0..1 -t 1s"
        ),
        0,
        "throughput",
    );
}

#[needs("go")]
#[nightly]
#[test]
fn the_go_server_loses_writes_and_its_twin_does_not() {
    let command = "run ROOT/harness/examples/go-kv/go-kv.toml -w set -r 200 -t 4s --seed 1";
    expect(command, 1, "kill n1");
    expect(&format!("{command} --server fixed.go"), 0, "VALID");
}

#[needs("node")]
#[test]
fn the_cas_of_the_javascript_server_is_not_atomic_and_that_of_its_twin_is() {
    // A cas expects the value of the write before it. At a higher rate, a busy machine has not finished that write, and no cas succeeds.
    let command = "run ROOT/harness/examples/js-kv/js-kv.toml --faults none -r 40 -c 4 -t 5s --client-timeout 10s --seed 1";
    expect(command, 1, "(linearizable)");
    expect(&format!("{command} --server fixed.js"), 0, "VALID");
}

#[needs("python3 node go cargo")]
#[nightly]
#[test]
fn the_clients_in_all_languages_pass_the_check() {
    for language in ["python", "javascript", "go", "rust"] {
        expect(
            &format!("target check ROOT/harness/examples/clients/clients.toml -n 1 --language {language}"),
            0,
            "ready again",
        );
    }
}

/// Checks the example client in Python after replacing `old` with `new` in it.
fn check_changed_client(old: &str, new: &str, status: i32, text: &str) {
    let directory = results();
    let examples = format!("{ROOT}/harness/examples");
    let copy = |from: &str, to: &str, (old, new): (&str, &str)| {
        fs::write(
            directory.path().join(to),
            fs::read_to_string(format!("{examples}/{from}")).unwrap().replace(old, new),
        )
        .unwrap();
    };
    copy("clients/client.py", "client.py", (old, new));
    copy("clients/clients.toml", "kv.toml", ("../python-kv/", ""));
    copy("python-kv/fixed.py", "fixed.py", ("", ""));
    expect_in(directory.path(), "target check kv.toml -n 1", status, text);
}

#[needs("python3")]
#[test]
fn a_client_that_takes_every_error_for_a_failure_does_not() {
    check_changed_client("13", "11", 254, "PROBLEM   a connection that drops during a request");
}

#[needs("python3")]
#[test]
fn a_client_may_take_a_failed_handshake_for_a_failure() {
    let handshake = "server.request('GET', '/kv/hello'); server.getresponse().read()";
    check_changed_client(
        "server.connect()",
        handshake,
        0,
        "note      a connection that drops during a request",
    );
}
