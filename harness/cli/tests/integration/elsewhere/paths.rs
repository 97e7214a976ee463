//! The same degenerate server gets the same verdict, whichever way its test is made.
//!
//! The test `impostors` has these defects for nodes in Rust, and the tests of `ordalia-turmoil` have them for async services.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use ordalia_store::plan::{Concurrency, Rate};
use ordalia_tiers::{needs, nightly};

use super::Lab;
use crate::support::results;

/// Each defect of `server.py`, with the status of its verdict.
const DEFECTS: [(&str, i32); 8] = [
    ("none", 0),
    ("stores-nothing", 1),
    ("constant", 1),
    ("forgets-at-restart", 1),
    ("read-only-after-restart", 1),
    ("hangs-after-restart", 1),
    ("refuses-writes", 2),
    ("few-keys", 2),
];

const SERVER: &str = include_str!("paths/server.py");

const KILL: &str = r#"{"version": 1, "nodes": 1, "faults": [
    {"id": 0, "at_ms": 2500, "for_ms": 100, "kind": "kill", "targets": {"nodes": ["n1"]}}]}"#;

const FLAGS: &str = "-w plain-register --schedule kill.json -t 6s -r 80 -c 3 --liveness 4s --seed 1 --plain";

const NODE: &str = r#"options.defect.default = "none"
node = { count = 1, command = "python3 server.py {defect} {data} {listen}" }
"#;

const HTTP_CLIENT: &str = r#"client.protocol = "http"
errors = { absent = [404], definite = [503] }
requests = { read = { path = "/{key}" }, write = { method = "PUT", path = "/{key}", body = "{value}" } }
"#;

const EXEC_CLIENT: &str = r#"client = { protocol = "exec", operations = ["read", "write"], command = "python3 exec_client.py {client}" }"#;

const COMPOSE: &str = r#"services:
  db:
    image: localhost/python
    command: python3 /app/server.py ${DEFECT} /data 0.0.0.0:80
    volumes: ["./server.py:/app/server.py:ro"]
x-ordalia:
  nodes: [db]
  port: 80
  client: { protocol: http }
  errors: { absent: [404], definite: [503] }
  requests: { read: { path: "/{key}" }, write: { method: PUT, path: "/{key}", body: "{value}" } }
"#;

fn lab(kind: &str) -> Lab {
    let mut lab = Lab::with(kind);
    lab.write("server.py", SERVER);
    lab.write("kill.json", KILL);
    lab.write("http.toml", &format!("{NODE}{HTTP_CLIENT}"));
    lab
}

/// Runs a command for each defect, which it has in the variable `DEFECT`.
fn assert_verdicts(lab: &mut Lab, command: &str) {
    let mut wrong = Vec::new();
    for (defect, expected) in DEFECTS {
        let (status, said) = lab.try_run(&format!("export DEFECT={defect}; {command}"));
        if status != expected {
            wrong.push(format!("{defect}: expected status {expected}, found {status}: {said}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[needs("root sshd python3")]
#[nightly]
#[test]
fn with_a_built_in_client() {
    assert_verdicts(&mut lab("hosts"), &format!("ordalia run http.toml --defect $DEFECT {FLAGS}"));
}

#[needs("root sshd python3")]
#[nightly]
#[test]
fn with_a_client_program() {
    let mut lab = lab("hosts");
    lab.write("exec_client.py", include_str!("paths/exec_client.py"));
    lab.write("exec.toml", &format!("{NODE}{EXEC_CLIENT}"));
    assert_verdicts(&mut lab, &format!("ordalia run exec.toml --defect $DEFECT {FLAGS}"));
}

#[needs("root sshd python3")]
#[nightly]
#[test]
fn with_a_workload_and_a_model_in_python() {
    let mut lab = lab("hosts");
    lab.write("own_test.py", include_str!("paths/own_test.py"));
    let variables = "PYTHONPATH=$ROOT/harness/python/src PYTHONDONTWRITEBYTECODE=1 ORDALIA_PROGRAM=$ORDALIA";
    assert_verdicts(&mut lab, &format!("{variables} python3 own_test.py $DEFECT"));
}

#[needs("root sshd python3")]
#[nightly]
#[test]
fn as_a_maelstrom_program() {
    let mut lab = lab("hosts");
    lab.write("node.sh", "exec python3 server.py $DEFECT $ORDALIA_DATA");
    assert_verdicts(&mut lab, &format!("ordalia run --maelstrom 'sh node.sh' -n 1 {FLAGS}"));
}

#[needs("root sshd ssh nft /usr/bin/python3")]
#[nightly]
#[test]
fn on_a_host() {
    assert_verdicts(&mut lab("hosts"), &format!("ordalia run http.toml --hosts a --defect $DEFECT {FLAGS}"));
}

#[needs("root podman podman-compose runc /usr/bin/python3")]
#[nightly]
#[test]
fn in_a_container() {
    let mut lab = lab("containers");
    lab.run("image localhost/python /usr/bin/python3 /usr/lib/python3.*");
    lab.write("compose.yaml", COMPOSE);
    assert_verdicts(&mut lab, &format!("ordalia run compose.yaml {FLAGS}"));
}

#[needs("python3")]
#[nightly]
#[test]
fn from_the_rust_library() {
    let directory = results();
    let path = |name: &str| directory.path().join(name);
    std::fs::write(path("server.py"), SERVER).unwrap();
    std::fs::write(path("kill.json"), KILL).unwrap();
    std::fs::write(path("http.toml"), format!("{NODE}{HTTP_CLIENT}")).unwrap();
    for (defect, expected) in DEFECTS {
        let test = ordalia::system(path("http.toml").to_str().unwrap())
            .option("defect", defect)
            .workload_named("plain-register")
            .seeds(1..2)
            .time_limit(Duration::from_secs(6))
            .results(path("results"))
            .plan(|plan| {
                plan.schedule = Some(path("kill.json"));
                plan.rate = Some(Rate(Some(80.0)));
                plan.concurrency = Some(Concurrency::Total(3));
                plan.liveness = Some(Duration::from_secs(4));
            });
        let message = match catch_unwind(AssertUnwindSafe(|| test.assert_valid())) {
            Ok(()) => "seed 1 is valid".to_owned(),
            Err(panic) => *panic.downcast::<String>().unwrap(),
        };
        let verdict = ["valid", "invalid", "unknown"][expected as usize];
        assert!(message.starts_with(&format!("seed 1 is {verdict}")), "{defect}: {message}");
    }
}
