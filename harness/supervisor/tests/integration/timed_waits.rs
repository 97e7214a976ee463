//! Every timed wait follows the clock, in each runtime, at real and at compressed speed. The programs are in `tests/waits`.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::time::Instant;

use ordalia_supervisor::clock::{self, Clock};
use ordalia_tiers::needs;

use crate::machine::PYTHON;

const REAL_MS: u64 = 40;
const COMPRESSED_MS: u64 = 2_000;
/// Some runtimes round their deadlines, and the kernel counts socket timeouts in ticks.
const ROUNDING_MS: u64 = 10;

fn source(name: &str) -> String {
    format!("{}/tests/waits/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// Runs a program whose waits each last `ms`, and returns their names and lengths, and the real time that they took together.
fn waits(words: &[&str], ms: u64, clock: &Clock) -> (Vec<(String, u64)>, u64) {
    let mut command = Command::new(words[0]);
    clock.admit(command.args(&words[1..]).arg(ms.to_string()).stdout(Stdio::piped()));
    let mut child = command.spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert_eq!(lines.next().as_deref(), Some("ready"));
    let begun = Instant::now();
    let waits = Vec::from_iter(lines.map(|line| {
        let (name, ms) = line.split_once(' ').unwrap();
        (name.to_owned(), ms.parse().unwrap())
    }));
    let real_ms = begun.elapsed().as_millis() as u64;
    assert!(clock::wait(child).unwrap().status.success() && !waits.is_empty(), "{waits:?}");
    assert_eq!(clock.escape(), None);
    (waits, real_ms)
}

/// No wait may end early. One that stays in real time would seem 20 times too long on a compressed clock.
fn conforms(words: &[&str]) {
    let clock = Clock::start(20).unwrap();
    for (name, ms) in waits(words, REAL_MS, &clock).0 {
        assert!(ms + ROUNDING_MS >= REAL_MS, "{name} took {ms} ms in real time");
    }
    assert!(clock.ahead().is_zero());

    clock.limit_rate(u64::MAX);
    let (waits, real_ms) = waits(words, COMPRESSED_MS, &clock);
    for (name, ms) in &waits {
        assert!((COMPRESSED_MS - ROUNDING_MS..8 * COMPRESSED_MS).contains(ms), "{name} took {ms} ms");
    }
    assert!(real_ms < waits.len() as u64 * COMPRESSED_MS, "{waits:?} took {real_ms} ms of real time");
}

/// Like [`conforms`], for a program that this command compiles when it is given `-o FILE SOURCE`.
fn conforms_when_compiled(compiler: &[&str], name: &str) {
    let directory = tempfile::tempdir().unwrap();
    let program = directory.path().join("waits").display().to_string();
    let mut command = Command::new(compiler[0]);
    command.args(&compiler[1..]).args(["-o", &program, &source(name)]).env("CGO_ENABLED", "0");
    assert!(command.status().unwrap().success());
    conforms(&[&program]);
}

#[needs("cc")]
#[test]
fn in_static_c() {
    conforms_when_compiled(&["cc", "-static", "-pthread"], "waits.c");
}

#[needs("cc")]
#[test]
fn in_c_with_shortcuts_from_its_library() {
    conforms_when_compiled(&["cc", "-pthread"], "waits.c");
}

#[needs("g++")]
#[test]
fn in_cpp() {
    conforms_when_compiled(&["g++", "-std=c++20", "-pthread"], "waits.cpp");
}

#[needs("rustc")]
#[test]
fn in_rust() {
    conforms_when_compiled(&["rustc", "--edition=2024"], "waits.rs");
}

#[needs("go")]
#[test]
fn in_static_go() {
    conforms_when_compiled(&["go", "build"], "waits.go");
}

#[needs("java")]
#[test]
fn in_the_jvm() {
    conforms(&["java", &source("Waits.java")]);
}

#[needs("escript")]
#[test]
fn in_erlang() {
    conforms(&["escript", &source("waits.erl")]);
}

#[needs("python3")]
#[test]
fn in_python() {
    conforms(&[&PYTHON, "-I", &source("waits.py")]);
}

#[needs("node")]
#[test]
fn in_node_js() {
    conforms(&["node", &source("waits.js")]);
}
