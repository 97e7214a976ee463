//! A password that programs print never reaches a stored file, however the run ends.

use std::fs;
use std::path::Path;
use std::process::Command;

use ordalia_tiers::needs;
use tempfile::TempDir;

use crate::support::{Background, eventually, expect_in, ordalia, results, status};

/// The part of the password that percent-encoding leaves unchanged.
const MARKER: &str = "tangerine";

const FILE: &str = r#"
build = "sh -c 'cat password >&2'"
setup = "sh -c 'cat password >&2'"
defaults = { rate = 30, faults = "none" }
node = { count = 1, command = "python3 -u server.py {listen} {data} correct", env.LOG = "{log}" }
client = { protocol = "http", user = "app", password.file = "password" }
requests.read = { path = "/{key}" }
requests.write = { method = "PUT", path = "/{key}", body = "{value}" }
errors.absent = [404]
"#;

const LEAKS: &str = r#"
import os, sys, urllib.parse
password = open("password").read()
for path in os.environ["LOG"], sys.argv[2] + "/users":
    with open(path, "a") as file:
        print(password, file=file)
print("url:", urllib.parse.quote(password))
"#;

fn leaky_system(file: &str) -> TempDir {
    let directory = results();
    fs::write(directory.path().join("leaky.toml"), file).unwrap();
    fs::write(directory.path().join("password"), format!("a@b:{MARKER}")).unwrap();
    fs::write(directory.path().join("server.py"), [LEAKS, include_str!("log_store.py")].concat()).unwrap();
    directory
}

#[track_caller]
fn assert_no_secret_is_stored(directory: &Path) {
    let found = Command::new("grep").args(["-rl", MARKER]).arg(directory.join("results")).output().unwrap();
    assert_eq!(status(&found), 1, "the password is in {}", String::from_utf8_lossy(&found.stdout));
}

#[needs("python3")]
#[test]
fn a_killed_controller_leaves_no_secret() {
    let system = leaky_system(FILE);
    let temporary = results();
    let mut command = ordalia();
    command.args(["run", "leaky.toml", "-t", "10m"]).current_dir(&system).env("TMPDIR", temporary.path());
    let controller = Background(command.spawn().unwrap());
    for name in ["log", "commands.log"] {
        let log = system.path().join("results/latest/nodes/n1").join(name);
        eventually(name, || fs::read(&log).ok().filter(|text| !text.is_empty()));
    }
    drop(controller);
    assert_no_secret_is_stored(system.path());
    eventually("the cleanup", || fs::read_dir(&temporary).unwrap().next().is_none().then_some(()));
}

#[needs("python3")]
#[test]
fn a_capture_has_no_secret() {
    let system = leaky_system(FILE);
    expect_in(system.path(), "run leaky.toml -t 1s --capture", 0, "VALID");
    let packets = fs::read(system.path().join("results/latest/report/traffic.pcapng")).unwrap();
    let packets = String::from_utf8_lossy(&packets);
    // The header has `app:` and the password in base64.
    assert!(packets.contains("Basic ") && !packets.contains("YXBwOmFAYjp0YW5nZXJpbmU"));
}

#[needs("python3")]
#[test]
fn the_error_of_a_failed_command_is_redacted() {
    let system = leaky_system(&FILE.replace("setup = \"sh -c 'cat", "setup = \"sh -c '! cat"));
    assert!(!expect_in(system.path(), "run leaky.toml", 254, "***").contains(MARKER));
    assert_no_secret_is_stored(system.path());
}

#[needs("python3")]
#[test]
fn the_error_of_a_custom_checker_is_redacted() {
    let system = leaky_system(&format!("{FILE}checkers.leaky.command = \"sh -c 'cat password >&2'\""));
    assert!(!expect_in(system.path(), "run leaky.toml", 254, "***").contains(MARKER));
}

#[cfg(target_arch = "x86_64")]
#[needs("python3 namespaces")]
#[test]
fn a_deterministic_run_is_redacted() {
    let system = leaky_system(FILE);
    expect_in(system.path(), "run leaky.toml -t 2s --seed 1 --engine deterministic", 0, "VALID");
    assert_no_secret_is_stored(system.path());
    for name in ["nodes/n1/log", "trace.jsonl"] {
        let text = fs::read_to_string(system.path().join("results/latest").join(name)).unwrap();
        assert!(text.contains("url: ***"), "{name}");
    }
}

#[needs("python3")]
#[test]
fn an_inherited_token_is_redacted_although_the_target_does_not_declare_it() {
    let target =
        FILE.replace(", user = \"app\", password.file = \"password\"", "").replace("cat password", "true");
    let system = leaky_system(&target);
    let server = ["import os\nprint(os.environ)\n", include_str!("log_store.py")].concat();
    fs::write(system.path().join("server.py"), server).unwrap();
    let mut command = ordalia();
    command.args(["run", "leaky.toml", "-t", "1s"]).current_dir(&system);
    command.env("DEPLOY_TOKEN", format!("{MARKER}-0123456789")).output().unwrap();
    let log = fs::read_to_string(system.path().join("results/latest/nodes/n1/log")).unwrap();
    assert!(log.contains("'DEPLOY_TOKEN': '***"), "{log}");
    assert_no_secret_is_stored(system.path());
}
