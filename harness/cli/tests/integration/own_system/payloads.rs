//! What a run keeps of the bytes that its programs exchange.

use std::fs;
use std::path::Path;
use std::process::Command;

use ordalia_tiers::needs;
use tempfile::TempDir;

use crate::support::{assert_same_verdict_again, expect_in, latest, ordalia, results, status};

/// What the nodes send to each other. The target file does not declare it.
const PASSWORD: &str = "tangerine-of-the-peers";

const FILE: &str = r#"
defaults = { nodes = 2, rate = 40, keys = 1, faults = "none", time-limit = "2s", liveness = "1s" }
options.mode.default = "plain"
node.command = "python3 chatty.py {listen} {peers} {mode}"
requests.read = { path = "/{key}" }
requests.write = { method = "PUT", path = "/{key}", body = "{value}" }
errors.absent = [404]

[client]
protocol = "http"
"#;

/// A directory with `chatty.toml`, which ends with `more`.
fn chatty_system(more: &str) -> TempDir {
    let directory = results();
    fs::write(directory.path().join("chatty.toml"), [FILE, more].concat()).unwrap();
    fs::write(directory.path().join("chatty.py"), include_str!("chatty.py")).unwrap();
    fs::write(directory.path().join("password.txt"), PASSWORD).unwrap();
    directory
}

/// The files below `results` that contain a text.
fn files_with(directory: &Path, text: &str) -> String {
    let found = Command::new("grep").args(["-rlF", text, "results"]).current_dir(directory).output().unwrap();
    String::from_utf8_lossy(&found.stdout).into_owned()
}

#[track_caller]
fn assert_only_the_trail_is_stored(directory: &Path) {
    let run = latest(&directory.join("results"));
    assert_eq!(files_with(directory, PASSWORD), "");
    assert!(!run.join("capture.bin.zst").exists() && !run.join("report/traffic.pcapng").exists());
    assert_same_verdict_again(&run);
    let report = fs::read_to_string(run.join("report/index.html")).unwrap();
    assert!(["it reached n", "sent it to n"].iter().any(|step| report.contains(step)), "{report}");
}

#[needs("python3")]
#[test]
fn a_finding_keeps_its_trail_but_no_other_bytes() {
    let system = chatty_system("");
    expect_in(system.path(), "run chatty.toml --seed 1", 1, "INVALID");
    assert_only_the_trail_is_stored(system.path());
}

#[cfg(target_arch = "x86_64")]
#[needs("python3 namespaces")]
#[test]
fn a_deterministic_finding_and_its_stopped_replay_keep_no_payloads_or_cores() {
    let system = chatty_system("");
    expect_in(system.path(), "run chatty.toml --seed 1 --engine deterministic", 1, "INVALID");
    let temporary = results();
    let mut stop = ordalia();
    stop.args(["run", "--replay", "results/latest", "--stop-at", "finding"]);
    let stopped = stop.current_dir(&system).env("TMPDIR", temporary.path()).output().unwrap();
    assert_eq!(status(&stopped), 0, "{stopped:?}");
    let said = String::from_utf8_lossy(&stopped.stdout);
    let cores = Vec::from_iter(said.split_whitespace().filter(|word| word.ends_with(".core")));
    assert_eq!(cores.len(), 2, "{said}");
    assert!(cores.iter().all(|core| Path::new(core).starts_with(&temporary) && Path::new(core).is_file()));
    assert_only_the_trail_is_stored(system.path());
}

#[needs("python3")]
#[test]
fn a_violation_during_the_calibration_is_captured_on_request_without_its_cookies() {
    let system = chatty_system("");
    let mut run = ordalia();
    run.args(["run", "chatty.toml", "--faults", "kill", "--preload", "none", "-t", "60s", "--capture"]);
    let output = run.current_dir(&system).env_remove(ordalia::calibration::VARIABLE).output().unwrap();
    assert!(format!("{output:?}").contains("the calibration found a violation"), "{output:?}");
    assert!(files_with(system.path(), PASSWORD).contains("traffic.pcapng"));
    assert!(files_with(system.path(), "Set-Cookie: ***").contains("traffic.pcapng"));
    assert_eq!(files_with(system.path(), "biscuit"), "");
}

#[needs("python3")]
#[test]
fn credential_headers_that_are_written_out_are_redacted_everywhere() {
    let system = chatty_system("headers = { Authorization = 'Bearer apricot-0123', Cookie = 'id=apricot' }");
    let said = expect_in(system.path(), "run chatty.toml --seed 1 --capture -v", 1, "INVALID");
    assert_eq!(files_with(system.path(), "apricot"), "");
    assert!(!said.contains("apricot"));
    let redacted = files_with(system.path(), "Authorization: Bearer ***");
    assert!(redacted.contains("traffic.pcapng") && redacted.contains("n1/log"), "{redacted}");
}

#[needs("python3")]
#[test]
fn declared_secrets_reach_nodes_and_headers_but_no_output() {
    let secrets = "[secrets]\nAPI_KEY.file = 'key.txt'\nPASSWORD.file = 'password.txt'";
    let system = chatty_system(&format!("headers.X-Api-Key = '{{API_KEY}}'\n{secrets}"));
    let command = "run chatty.toml --mode guarded -n 1 --seed 1";
    expect_in(system.path(), command, 254, "secrets.API_KEY: cannot read");
    fs::write(system.path().join("key.txt"), "apricot-0123456789\n").unwrap();

    let planned = expect_in(system.path(), &format!("{command} --dry-run"), 0, "API_KEY=***");
    let said = expect_in(system.path(), &format!("{command} --capture -v"), 1, "\"***\"");
    assert!(!(planned + &said).contains("apricot"));
    assert_eq!(files_with(system.path(), "apricot"), "");
    assert!(files_with(system.path(), "X-Api-Key: ***").contains("traffic.pcapng"));
}

#[needs("python3")]
#[test]
fn a_client_program_receives_a_secret_and_cannot_leak_it() {
    const CLIENT: &str = r#"
import json, os, sys
key = os.environ["API_KEY"]
print(json.dumps({"type": "ready"}), flush=True)
for line in sys.stdin:
    print("using", key, file=sys.stderr)
    error = {"type": "error", "code": 13, "text": f"rejected {key}", "cause": "connection"}
    print(json.dumps({"type": "read_ok", "value": key} if "read" in line else error), flush=True)
"#;
    let system = chatty_system("");
    let file = "secrets.API_KEY.file = 'password.txt'\nnode.command = 'python3 chatty.py {listen} {peers} plain'\n\
                client = { protocol = 'exec', command = 'python3 client.py' }";
    fs::write(system.path().join("exec.toml"), file).unwrap();
    fs::write(system.path().join("client.py"), CLIENT).unwrap();
    let command = "run exec.toml -n 1 -c 2 -t 2s --faults none --liveness 1s --no-fail-fast --seed 1";
    assert!(!expect_in(system.path(), command, 1, "INVALID").contains(PASSWORD));
    assert_eq!(files_with(system.path(), PASSWORD), "");
    assert!(files_with(system.path(), "rejected ***").contains("history.jsonl"));
    assert!(files_with(system.path(), "using ***").contains("clients.log"));
}

#[needs("python3")]
#[test]
fn a_huge_wrong_value_is_a_violation_that_takes_little_space() {
    let system = chatty_system("");
    expect_in(system.path(), "run chatty.toml --mode huge -n 1 --seed 1", 1, "INVALID");
    let history = fs::read_to_string(latest(&system.path().join("results")).join("history.jsonl")).unwrap();
    assert!(history.contains("(1000000 bytes, hash ") && history.len() < 1_000_000);
}
