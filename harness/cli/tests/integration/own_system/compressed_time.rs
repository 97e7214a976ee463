//! Tests on a clock that is faster than real time.

use std::fs;
use std::net::TcpListener;

use ordalia_tiers::needs;
use tempfile::TempDir;

use crate::support::{Background, assert_same_verdict_again, eventually, expect_in, json, ordalia, results};

const TARGET: &str = r#"
faults = ["pause", "clock"]

[defaults]
claim = "expiring-mutex"
lock-ttl = "20s"
rate = 10
concurrency = 3
keys = 1

[options.flaw]
values = ["none", "short-lease", "no-lease", "hangs", "hangs-if-compressed"]

[options.other]
default = ""

[node]
count = 1
command = "sh -c 'exec python3 {directory}/leases.py {listen} {flaw} {other}'"

[client]
protocol = "http"

[requests]
acquire = { method = "POST", path = "/acquire/{key}" }
release = { method = "POST", path = "/release/{key}/{token}" }

[errors]
mismatch = [409]
"#;

fn directory() -> TempDir {
    let directory = results();
    fs::write(directory.path().join("leases.toml"), TARGET).unwrap();
    fs::write(directory.path().join("leases.py"), include_str!("leases.py")).unwrap();
    directory
}

fn latest_info(directory: &TempDir) -> serde_json::Value {
    json(&directory.path().join("results/latest/run.json"))
}

#[needs("python3")]
#[test]
fn a_lease_and_a_session_expire_on_time_in_a_fraction_of_real_time() {
    let directory = directory();
    expect_in(directory.path(), "run leases.toml --faults none -t 75s --compress-time 20", 0, "of real time");
    let time = &latest_info(&directory)["compressed_time"];
    assert!(time["real_ms"].as_u64() < Some(75_000) && time["clock_ms"].as_u64() > Some(75_000), "{time}");

    let log = fs::read_to_string(directory.path().join("results/latest/nodes/n1/log")).unwrap();
    for (what, expected_s) in [("lease", 20), ("session", 60)] {
        let seconds = log.lines().find_map(|line| line.strip_prefix(&format!("{what} ended after ")));
        assert!((expected_s..expected_s + 10).contains(&seconds.unwrap().parse().unwrap()), "{log}");
    }
}

#[needs("python3")]
#[test]
fn a_search_of_a_slow_system_finds_a_short_lease_and_prints_the_rate_in_its_command() {
    let directory = directory();
    let search = "search leases.toml --flaw short-lease --failover-time 10s --faults pause -t 75s --jobs 1 --seed 1 --shrink-time 1ms";
    let said = expect_in(directory.path(), search, 1, "expiring");
    assert!(said.contains("idle time passes up to 20×"), "{said}");
    assert!(
        said.lines().any(|line| line.starts_with("to reproduce") && line.contains("--compress-time 20")),
        "{said}"
    );
    assert_same_verdict_again(&directory.path().join("results/latest"));

    let replay = "run --replay results/latest --dry-run";
    expect_in(directory.path(), replay, 0, "up to 20× as fast");
    assert!(
        !expect_in(directory.path(), &format!("{replay} --compress-time 1"), 0, "faults").contains("as fast")
    );
}

const SHORT_RUN: &str =
    "run leases.toml --faults none -t 2s --liveness 2s --client-timeout 200ms --compress-time 20";

#[needs("python3")]
#[test]
fn a_liveness_finding_is_reported_from_a_run_in_real_time() {
    let directory = directory();
    expect_in(directory.path(), &format!("{SHORT_RUN} --flaw hangs"), 1, "repeated in real time");
    let info = latest_info(&directory);
    assert!(info["compressed_time"].is_null() && !info["command"].to_string().contains("compress"), "{info}");
}

#[needs("python3")]
#[test]
fn a_fix_is_verified_on_the_clock_of_its_finding() {
    for (clock, is_compressed) in [("", false), ("--compress-time 5", true)] {
        let directory = directory();
        // At the file's own rate, a second may pass without two clients that want the same lock.
        let run =
            format!("run leases.toml --flaw no-lease --failover-time 10s --faults none -t 1s -r 200 {clock}");
        expect_in(directory.path(), &run, 1, "INVALID");
        expect_in(directory.path(), "verify -j 1 --budget 5s", 1, "STILL FAILS");
        let rerun = json(&directory.path().join("results/latest/verify/latest/run.json"));
        assert_eq!(rerun["compressed_time"].is_object(), is_compressed, "{rerun}");
    }
}

#[needs("python3")]
#[test]
fn a_liveness_finding_that_real_time_does_not_confirm_is_unknown() {
    let directory = directory();
    expect_in(directory.path(), &format!("{SHORT_RUN} --flaw hangs-if-compressed"), 2, "compressed clock");
    assert_same_verdict_again(&directory.path().join("results/latest"));
}

#[needs("python3")]
#[test]
fn a_server_in_real_time_rejects_a_request_and_makes_a_search_say_so_once() {
    let directory = directory();
    let outside = TcpListener::bind("127.0.0.1:0").unwrap();
    let test = format!("leases.toml --other {} --faults none -t 1s", outside.local_addr().unwrap().port());
    let why = "a server that the test has not started";
    expect_in(directory.path(), &format!("run {test} --compress-time 5"), 254, why);

    let search = format!("search {test} --failover-time 10s --seeds 0..2 --jobs 1");
    let (_, said) = crate::support::command_in(directory.path(), &search);
    assert_eq!(said.matches("the tests run in real time").count(), 1, "{said}");
}

#[test]
fn the_other_engines_reject_the_setting() {
    let directory = results();
    expect_in(
        directory.path(),
        "run raft-kv --engine deterministic --compress-time 5",
        254,
        "has its own clock",
    );
    expect_in(directory.path(), "run raft-kv --compress-time 21", 254, "expected 1 to 20");
}

#[needs("python3")]
#[test]
fn no_process_outlives_a_killed_controller_even_if_it_is_paused() {
    let directory = directory();
    let temporary = results();
    let run = "run leases.toml --faults pause --fault-duration 1h -t 3h --compress-time 20";
    let mut command = ordalia();
    command.args(run.split(' ')).current_dir(&directory).env("TMPDIR", temporary.path());
    let controller = Background(command.stderr(std::process::Stdio::null()).spawn().unwrap());
    eventually("the pause", || {
        fs::read_to_string(directory.path().join("results/latest/faults.jsonl"))
            .ok()
            .filter(|log| log.contains("pause"))
    });
    drop(controller);

    // The runner, the guard and the node all have this variable.
    let variable = format!("TMPDIR={}\0", temporary.path().display());
    let is_left = |entry: fs::DirEntry| {
        fs::read_to_string(entry.path().join("environ")).is_ok_and(|text| text.contains(&variable))
    };
    eventually("the processes to end", || {
        (!fs::read_dir("/proc").unwrap().flatten().any(is_left)).then_some(())
    });
    assert_eq!(fs::read_dir(&temporary).unwrap().count(), 0);
}
