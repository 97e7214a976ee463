//! Mistakes in a target file, and programs that do not fit it.

use std::fs;
use std::net::TcpListener;

use ordalia_tiers::{needs, second_tier};

use crate::support::{ROOT, expect_in, results};

pub(super) const FILE: &str = r#"
[node]
command = "python3 server.py {id} {listen} {peers} {data}"
[client]
protocol = "http"
[requests]
read = { path = "/kv/{key}", value = "/value" }
write = { method = "PUT", path = "/kv/{key}", body = '{"value": {value}}' }
[errors]
absent = [404]
"#;

/// Runs the file with one change.
#[track_caller]
fn refused((old, new): (&str, &str), status: i32, text: &str) {
    let directory = results();
    fs::copy(format!("{ROOT}/harness/examples/python-kv/fixed.py"), directory.path().join("server.py"))
        .unwrap();
    fs::write(directory.path().join("kv.toml"), FILE.replacen(old, new, 1)).unwrap();
    expect_in(directory.path(), "run kv.toml -n 1 --faults none", status, text);
}

#[test]
fn a_file_that_is_named_without_its_extension_is_suggested() {
    let directory = results();
    fs::write(directory.path().join("kv.toml"), FILE).unwrap();
    expect_in(directory.path(), "search kv", 254, "did you mean the file kv.toml?");
}

#[test]
fn a_mistake_is_shown_with_its_line_and_a_suggestion() {
    refused(("command", "comand"), 254, r#"kv.toml:3: unknown key "comand"; did you mean "command"?"#);
    refused(("[client]", "election_timeout = '1s'\n[client]"), 254, "move it to the top of the file");
    refused(("[client]", "[triggers]\nleads = 'elected'\n[client]"), 254, "expected a probe such as");
    refused(
        ("{listen}", "{lisen}"),
        254,
        r#"kv.toml:3: unknown placeholder "lisen"; did you mean "listen"?"#,
    );
    refused(("{listen}", "8080"), 254, "kv.toml:3: the nodes are not told where to listen");
    refused(("http", "htp"), 254, r#"kv.toml:5: unknown value "htp"; did you mean "http"?"#);
    refused(("http", "etcd"), 254, "does not apply to the etcd protocol");
    refused(("\"/value", "\"value"), 254, "kv.toml:7: expected a JSON pointer");
    refused(("{value}", "{to}"), 254, "kv.toml:8: unknown placeholder");
    refused(("[404]", "[404"), 254, "kv.toml:10:");
    refused(("", "when.mode.fast.port = 1"), 254, "kv.toml:1: unknown option");
    refused(("", "options.seed.default = '1'"), 254, "--seed");
}

#[second_tier]
#[test]
fn a_node_that_does_not_come_up_is_explained() {
    refused(("python3", "./absent"), 254, "absent: No such file");
    refused(
        ("python3", "sh -c 'echo no licence; exit 3'"),
        255,
        "status 3; the last lines of its log:\n    no licence",
    );
    refused(("python3", "true"), 255, "must stay in the foreground");
    refused(("", "build = 'false'"), 254, "build:");
    let never = "start_timeout = '200ms'\n[node]\nready.log = 'up'\ncommand = \"sh -c cat";
    refused(("[node]\ncommand = \"python3", never), 255, "within 200ms: the `ready` probe failed");
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    refused(("", &format!("port = {}", taken.local_addr().unwrap().port())), 255, "is in use");
}

#[needs("python3")]
#[test]
fn an_answer_that_does_not_fit_is_no_violation() {
    refused(("\"/value", "\"/data"), 254, "no value found at \"/data\"");
    refused((", value = \"/value\"", ""), 254, "the value is an object");
}
