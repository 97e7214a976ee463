//! A verdict blames the right party: the system, its description, its client, or the controller.

use std::fs;
use std::process::{Command, Stdio};

use tempfile::TempDir;

use ordalia_tiers::{needs, nightly};

use crate::support::{Background, assert_same_verdict_again, eventually, expect_in, ordalia, results};

const HTTP: &str = r#"
client.protocol = "http"
requests.read.path = "/{key}"
requests.write = { method = "PUT", path = "/{key}", body = "{value}" }
errors.absent = [404]
"#;

const RUN: &str = "run kv.toml -n 1 --faults none -t 2s -r 100 -c 2 --keys 1 --client-timeout 10s";
const CHECK: &str = "target check kv.toml -n 1";

/// A directory with `suspect.py`, and with `kv.toml`, whose nodes have this role and quirk.
fn system(node: &str, rest: &str) -> TempDir {
    let directory = results();
    fs::write(directory.path().join("suspect.py"), include_str!("suspect.py")).unwrap();
    let file = format!("node.command = 'python3 suspect.py {node} {{client}} {{data}}'\n{rest}");
    fs::write(directory.path().join("kv.toml"), file).unwrap();
    directory
}

fn exec(quirk: &str) -> String {
    let command = format!("python3 suspect.py client {quirk} {{client}} -");
    format!("client = {{ protocol = 'exec', operations = ['read', 'write'], command = '{command}' }}")
}

/// Expects a status and texts. The output of a run that has a verdict must not give advice about the target file.
#[track_caller]
fn expect(directory: &TempDir, command: &str, status: i32, texts: &[&str]) -> String {
    let said = expect_in(directory.path(), command, status, "");
    assert!(texts.iter().all(|text| said.contains(text)), "expected {texts:?}: {said}");
    assert!(status == 254 || !said.contains("[errors]") && !said.contains("compare th"), "{said}");
    said
}

#[needs("python3")]
#[test]
fn a_malformed_answer_after_good_ones_is_a_finding() {
    let directory = system("server truncates", HTTP);
    expect(&directory, RUN, 1, &["(responses)", "the value is empty", "index.html"]);
    assert_same_verdict_again(&directory.path().join("results/latest"));
    let command = "run --maelstrom 'python3 suspect.py stdio forgets - -' -w echo -n 1 -t 2";
    expect(&directory, command, 1, &["(responses)"]);
}

#[needs("python3")]
#[test]
fn a_number_is_the_same_as_a_float_and_as_a_text() {
    for client in [HTTP, &exec("none")] {
        expect(&system("server floats", client), RUN, 0, &["VALID"]);
    }
}

#[needs("python3")]
#[test]
fn a_broken_client_is_shown_with_its_standard_error() {
    expect(
        &system("server none", &exec("dies")),
        RUN,
        254,
        &["client program exited", "ImportError: no driver"],
    );
    expect(
        &system("server none", &exec("omits")),
        RUN,
        254,
        &["\"value\" in read_ok", "the client has a request"],
    );
}

#[needs("python3")]
#[test]
fn a_slow_server_is_not_invalid() {
    let command = "run kv.toml -n 1 --faults none -t 1s --client-timeout 300ms --liveness 3s";
    let said = expect(&system("server slow", HTTP), command, 2, &["raise --client-timeout"]);
    assert!(said.matches("raise --client-timeout").count() <= 1, "{said}");
}

/// Its queue of abandoned requests grows so long that a request at the end gets no answer either.
#[needs("python3")]
#[test]
fn a_server_with_one_thread_that_becomes_slow_is_not_invalid() {
    let command =
        "run kv.toml -n 1 --faults none -t 3s -r 100 -c 5 --keys 1 --client-timeout 300ms --liveness 3s";
    let said = expect(&system("server slows", HTTP), command, 2, &[]);
    // If the machine has stalled for longer than the timeout, that is the right reason, and it takes the place of the other.
    assert!(
        said.contains("raise --client-timeout") || said.contains("the controller was suspended"),
        "{said}"
    );
    assert!(!said.contains("never respond"), "{said}");
}

#[needs("python3")]
#[test]
fn a_request_that_times_out_while_the_controller_is_stopped_is_not_held_against_the_node() {
    let directory = system("stdio none", "");
    let mut command = ordalia();
    command.current_dir(&directory).args(["run", "--maelstrom", "python3 suspect.py stdio holds - -"]);
    command.args("-w echo -n 1 -t 1 --rate 100 --availability total --client-timeout 3s".split(' '));
    let controller = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    eventually("an open request", || directory.path().join("held").exists().then_some(()));
    // The sleep is the stall.
    let stall = "kill -STOP $0; sleep 3; kill -CONT $0";
    assert!(Command::new("sh").args(["-c", stall, &controller.id().to_string()]).status().unwrap().success());
    let output = controller.wait_with_output().unwrap();
    let said = String::from_utf8_lossy(&output.stdout);
    assert_eq!(
        (output.status.code(), said.matches("the controller was suspended").count()),
        (Some(2), 1),
        "{said}"
    );
}

#[needs("python3")]
#[test]
fn nodes_that_hang_at_their_start_get_a_report_with_their_tracebacks() {
    let rest = format!("start_timeout = '4s'\nnode.ready.http = '/ready'\n{HTTP}");
    let directory = system("server deadlock", &rest);
    let texts = ["the nodes accept connections but never respond", "index.html"];
    let said = expect(&directory, "run kv.toml -n 2 --faults none", 2, &texts);
    assert!(said.rfind("the vote of n4").unwrap() < said.find("the end of n1's log").unwrap(), "{said}");
}

/// Runs a command whose only node is a wrapper of a server in another process tree.
#[track_caller]
fn expect_of_wrapper(command: &str, status: i32, texts: &[&str]) -> String {
    const SCHEDULE: &str = r#"{"version":1,"nodes":1,"faults":[
        {"id":0,"at_ms":100,"for_ms":1200,"kind":"pause","targets":{"nodes":["n1"]}},
        {"id":1,"at_ms":1500,"for_ms":1200,"kind":"kill","targets":{"nodes":["n1"]}}]}"#;
    let directory = system("wrapper none", HTTP);
    fs::write(directory.path().join("faults.json"), SCHEDULE).unwrap();
    let mut daemon = Command::new("python3");
    daemon.current_dir(&directory).args("suspect.py daemon none - -".split(' '));
    let _daemon = Background(daemon.spawn().unwrap());
    eventually("the daemon", || directory.path().join("daemon.sock").exists().then_some(()));
    expect(&directory, command, status, texts)
}

#[needs("python3")]
#[test]
fn faults_of_a_wrapper_have_no_effect() {
    let command = "run kv.toml --schedule faults.json -t 3s -r 100 --client-timeout 10s";
    expect_of_wrapper(command, 2, &["had no effect: n1 responded", "were paused", "were killed"]);
    let said = expect_of_wrapper(CHECK, 254, &["PROBLEM   n1 is paused, but still responds"]);
    assert!(!said.contains("is down"), "{said}");
}

#[needs("python3")]
#[nightly]
#[test]
fn the_check_tells_a_timeout_a_password_and_a_stale_read_apart() {
    expect(&system("server hangs", HTTP), CHECK, 2, &["is hung or slow"]);
    expect(&system("server stale", HTTP), CHECK, 1, &["stale read"]);
    let said = expect(&system("server password", HTTP), CHECK, 254, &["requires credentials"]);
    assert!(!said.contains("[errors]"), "{said}");
    let elsewhere = HTTP.replace("read.path = \"/", "read.path = \"/other/");
    expect(&system("server none", &elsewhere), CHECK, 254, &["check that the write sends {value}"]);
}
