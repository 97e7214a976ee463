//! A job queue whose worker has no port, and whose probes go through the client.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use ordalia_tiers::needs;
use tempfile::TempDir;

use crate::support::{command_in, expect_in, ordalia, results};

fn system() -> TempDir {
    let directory = results();
    fs::write(directory.path().join("spool.py"), include_str!("spool.py")).unwrap();
    fs::write(directory.path().join("spool.toml"), include_str!("spool.toml")).unwrap();
    directory
}

#[needs("python3")]
#[test]
fn one_client_process_responds_to_all_probes_of_a_node() {
    let directory = system();
    expect_in(directory.path(), "run spool.toml", 0, "VALID: at-least-once, ");
    let probes = fs::read_to_string(directory.path().join("probes")).unwrap();
    assert!(probes.lines().count() > 1);
    assert_eq!(BTreeSet::from_iter(probes.lines()).len(), 1);
}

#[needs("python3")]
#[test]
fn target_check_sees_the_effect_of_one_job() {
    // A later step fails, because this system has no server that a fault could stop.
    let (_, output) = command_in(system().path(), "target check spool.toml");
    assert!(output.contains(r#"ok        n1: {"type":"effects","key":"k1"}"#), "{output}");
}

#[needs("python3")]
#[test]
fn a_dropped_job_is_named() {
    expect_in(
        system().path(),
        "run spool.toml --runs 0 --liveness 2s",
        1,
        "disappeared without taking effect: #5.",
    );
}

#[needs("python3")]
#[test]
fn an_interrupt_ends_the_wait_for_a_recovery_and_keeps_the_report() {
    let directory = system();
    let mut command = ordalia();
    command.args(["run", "spool.toml", "--plain", "-t", "1h", "--liveness", "1h"]).current_dir(&directory);
    let mut controller = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    for line in BufReader::new(controller.stderr.take().unwrap()).lines() {
        if line.unwrap() == "load and faults" {
            fs::write(directory.path().join("unhealthy"), "").unwrap();
            Command::new("kill").args(["-INT", &controller.id().to_string()]).status().unwrap();
        }
    }
    assert_eq!(controller.wait().unwrap().code(), Some(2));
    assert!(directory.path().join("results/latest/report/index.html").exists());
}
