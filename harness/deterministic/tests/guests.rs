//! Runs programs in the engine. Each program in `guests/` must print the same with and without it.

#![cfg(target_arch = "x86_64")]
#![allow(clippy::unwrap_used)]

#[path = "../src/tracer/names.rs"]
mod names;

use std::collections::BTreeSet;
use std::net::TcpListener;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{env, fs};

use ordalia_deterministic::{
    Engine, Event, Failure, GUEST_OUTPUT, Host, Records, Settings, Summary, TerminationReason,
};
use ordalia_tiers::needs;
use tempfile::TempDir;

const ENGINE: &str = env!("CARGO_BIN_EXE_ordalia-deterministic");

/// A run that has not begun, with a directory for its records.
struct Run {
    settings: Settings,
    records: TempDir,
}

impl Run {
    fn new(command: &[&str]) -> Self {
        let records = tempfile::tempdir().unwrap();
        let settings = Settings {
            command: command.iter().map(|word| (*word).to_owned()).collect(),
            environment: env::vars().filter(|(name, _)| name == "PATH").collect(),
            working_directory: guests(),
            start_date_s: 1_735_689_600,
            records: records.path().to_owned(),
            ..Settings::default()
        };
        Self { settings, records }
    }

    fn start(&self) -> Engine {
        let mut command = Command::new(ENGINE);
        command.arg("--serve");
        Engine::start(command, &self.settings).unwrap()
    }

    /// Returns the summary and the output.
    fn finish(&self) -> (Summary, String) {
        let mut engine = self.start();
        loop {
            if let Event::Ended(summary) = engine.next_event(Duration::from_secs(1)) {
                return (summary, fs::read_to_string(engine.directory().join(GUEST_OUTPUT)).unwrap());
            }
        }
    }

    /// The calls that have reached a handler.
    fn traced_calls(&self) -> BTreeSet<String> {
        let trace = fs::read(Records(self.records.path()).trace()).unwrap();
        let entries = trace.as_chunks::<8>().0.iter();
        let numbers = BTreeSet::from_iter(entries.map(|entry| i64::from_le_bytes(*entry) >> 48));
        numbers.into_iter().map(names::call_name).collect()
    }

    fn failure(&self) -> Failure {
        match self.finish() {
            (Summary { ending: TerminationReason::Failed(failure), .. }, _) => failure,
            (summary, output) => panic!("{:?}: {output}", summary.ending),
        }
    }
}

fn guests() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/guests")
}

/// The names that follow a prefix in a source file.
fn names_after(prefix: &str, source: &str) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for rest in source.split(prefix).skip(1) {
        names.insert(rest.chars().take_while(|letter| letter.is_alphanumeric() || *letter == '_').collect());
    }
    names
}

/// The calls that the handlers name.
fn handled_calls() -> BTreeSet<String> {
    let mut calls = BTreeSet::new();
    for file in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/src/tracer/calls")).unwrap() {
        calls.extend(names_after("SYS_", &fs::read_to_string(file.unwrap().path()).unwrap()));
    }
    calls
}

/// The handled calls that a program makes on purpose, as `raw.NAME`. Those that Python makes on its own are no cases.
fn cases_of(program: &str) -> BTreeSet<String> {
    &names_after("raw.", &fs::read_to_string(guests().join(program)).unwrap()) & &handled_calls()
}

fn assert_conforms(program: &str) {
    let native = Command::new("python3").args(["-B", program]).current_dir(guests()).output().unwrap();
    assert!(native.status.success(), "{}", String::from_utf8_lossy(&native.stderr));
    let expected = String::from_utf8_lossy(&native.stdout);
    // These seeds have no stalls, and the most.
    for seed in [1, 3] {
        let mut run = Run::new(&["python3", program]);
        run.settings.seed = seed;
        // The threads of the first host never stall.
        run.settings.environment.extend([(Host::VARIABLE.to_owned(), "1".to_owned())]);
        // A case that keeps polling would otherwise never end.
        run.settings.stop_at_ns = Some(1_060_000_000_000);
        let (summary, output) = run.finish();
        for (found, expected) in output.lines().zip(expected.lines()) {
            assert_eq!(found, expected, "the engine (left) differs from the kernel; its output:\n{output}");
        }
        assert_eq!(output, expected, "{:?}", summary.ending);
        assert_eq!(summary.ending, TerminationReason::Exited(0));
        let unreached = &cases_of(program) - &run.traced_calls();
        assert!(unreached.is_empty(), "these cases have not reached their handlers: {unreached:?}");
    }
}

macro_rules! conforming {
    ($($name:ident),+) => {
        const CONFORMING: &[&str] = &[$(concat!(stringify!($name), ".py")),+];

        mod is_the_same_as_in_the_kernel {
            use super::*;
            $(
                #[needs("python3 namespaces")]
                #[test]
                fn $name() {
                    assert_conforms(concat!(stringify!($name), ".py"));
                }
            )+
        }
    };
}

conforming!(
    aio, clocks, files, futexes, ipv6, machine, paths, polling, ports, processes, seccomp, signals, sockets,
    tcp, timers, transfers, udp, waits
);

#[test]
fn each_handled_call_has_a_case() {
    let mut untested = handled_calls();
    for program in CONFORMING {
        untested = &untested - &cases_of(program);
    }
    // Natively, this call would wait for all disks of the machine. The next test has its case.
    assert_eq!(
        Vec::from_iter(untested),
        ["sync"],
        "expected `raw.NAME` for each call, in a program of tests/guests"
    );
}

#[needs("python3 namespaces")]
#[test]
fn calls_that_would_reach_the_machine_are_skipped_or_refused() {
    let script = "from probe import *; CLONE_NEWUSER = 0x1000_0000
print(raw.sync(), raw.clone(CLONE_NEWUSER), raw.unshare(0), raw.io_uring_setup())";
    assert_eq!(Run::new(&["python3", "-c", script]).finish().1, "0 EPERM EPERM ENOSYS\n");
}

#[needs("python3 namespaces")]
#[test]
fn a_seed_repeats_its_run_and_another_seed_does_not() {
    let mut run = Run::new(&["python3", "race.py"]);
    let first = run.finish();
    assert_eq!(first.0.ending, TerminationReason::Exited(0), "{}", first.1);
    assert_eq!(run.finish(), first);
    run.settings.seed += 1;
    assert_ne!(run.finish().1, first.1);
}

#[needs("namespaces")]
#[test]
fn a_day_of_sleep_takes_no_time() {
    let (_, output) = Run::new(&["sh", "-c", "sleep 86400; date -u +%F"]).finish();
    assert_eq!(output, "2025-01-02\n");
}

#[needs("namespaces")]
#[test]
fn a_sleep_of_centuries_does_not_overflow_the_clock() {
    let failure = Run::new(&["sh", "-c", "sleep 18000000000; mkdir /tmp/stamped"]).failure();
    assert!(matches!(failure, Failure::Deadlock { .. }), "{failure}");
}

#[needs("namespaces")]
#[test]
fn a_changed_input_is_named_with_the_first_call_that_differs() {
    let inputs = tempfile::tempdir().unwrap();
    let input = inputs.path().join("input");
    fs::write(&input, "first\n").unwrap();
    let mut first = Run::new(&["sh", "-c", &format!("read word <{}; echo $word", input.display())]);
    first.settings.visible.push(input.clone());
    let (summary, _) = first.finish();

    let mut second = Run::new(&[]);
    let expected_trace = Some(Records(first.records.path()).trace());
    second.settings = Settings { expected_trace, records: second.settings.records, ..first.settings.clone() };
    assert_eq!(second.finish().0.ending, TerminationReason::Exited(0));

    fs::write(&input, "other\n").unwrap();
    assert_eq!(summary.inputs.changes(), [format!("{} has changed", input.display())]);
    let failure = second.failure().to_string();
    assert!(failure.contains("sh (thread 2) called write in both runs"), "{failure}");
}

#[needs("python3 namespaces")]
#[test]
fn an_unsupported_call_ends_the_run_with_its_name() {
    let failure = Run::new(&["python3", "-c", "import ctypes; ctypes.CDLL(None).msgget(0, 0)"]).failure();
    assert!(
        matches!(&failure, Failure::Unsupported { guest, call } if call == "msgget" && guest.program.contains("python"))
    );
}

/// A run that calls a function of `library.c` in a shared library. The directory has that library.
fn call_in_library(function: &str) -> (Run, TempDir) {
    let directory = tempfile::tempdir().unwrap();
    let mut compiler = Command::new("cc");
    compiler
        .args(["-O1", "-shared", "-fPIC", "-pthread", "-o", "library.so"])
        .arg(guests().join("library.c"));
    assert!(compiler.current_dir(&directory).status().unwrap().success());
    let script = format!("import ctypes; print(ctypes.CDLL('./library.so').{function}())");
    let mut run = Run::new(&["python3", "-c", &script]);
    run.settings.working_directory = directory.path().to_owned();
    (run, directory)
}

#[needs("cc python3 namespaces")]
#[test]
fn a_loop_without_progress_lets_other_threads_run() {
    let (run, _directory) = call_in_library("wait_for_thread");
    let first = run.finish();
    assert_eq!((&first.0.ending, first.1.as_str()), (&TerminationReason::Exited(0), "1\n"));
    assert_eq!(run.finish(), first);
}

#[needs("cc python3 namespaces")]
#[test]
fn a_counting_loop_gets_a_breakpoint_and_then_counts_the_same_in_each_run() {
    let (mut run, _directory) = call_in_library("count_while_waiting");
    assert!(run.settings.learn(&run.finish().0.ending));
    let first = run.finish();
    assert_eq!(first.0.ending, TerminationReason::Exited(0));
    assert_eq!(run.finish(), first);
}

#[needs("cc python3 namespaces")]
#[test]
fn a_loop_with_a_backoff_gets_a_breakpoint() {
    let (mut run, _directory) = call_in_library("wait_with_backoff");
    assert!(run.settings.learn(&run.finish().0.ending));
    assert_eq!(run.finish().1, "1\n");
}

#[needs("cc python3 namespaces")]
#[test]
fn an_endless_loop_is_reported_with_its_symbol() {
    let (run, _directory) = call_in_library("wait_forever");
    let failure = run.failure().to_string();
    assert!(failure.contains("keeps looping in wait_forever ("), "{failure}");
}

#[needs("cc python3 namespaces")]
#[test]
fn the_seed_decides_hardware_random_numbers() {
    let (mut run, _directory) = call_in_library("hardware_random");
    let first = run.finish().1;
    assert_eq!(run.finish().1, first);
    run.settings.seed += 1;
    assert_ne!(run.finish().1, first);
}

#[needs("namespaces")]
#[test]
fn guests_write_to_a_private_copy_of_the_working_directory() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("log"), "old\n").unwrap();
    let mut run = Run::new(&["sh", "-c", "echo new >>log; cat log; date -ur log +%F"]);
    run.settings.working_directory = directory.path().to_owned();
    let (summary, output) = run.finish();
    assert_eq!(output, "old\nnew\n2025-01-01\n");
    assert_eq!(fs::read_to_string(directory.path().join("log")).unwrap(), "old\n");
    assert!(summary.inputs.changes().is_empty());
}

/// The output of a Python script, after the hosts 1 and 2 have got the addresses 10.0.1.2 and 10.0.2.2.
fn with_two_hosts(script: &str) -> String {
    let setup = r#"import os
engine = os.open('/dev/ordalia-engine', os.O_RDWR)
for host in (1, 2):
    os.write(engine, b'{"AddAddress": [%d, "10.0.%d.2"]}' % (host, host))"#;
    Run::new(&["python3", "-c", &format!("{setup}\n{script}")]).finish().1
}

#[needs("python3 namespaces")]
#[test]
fn each_host_finds_its_own_address_on_an_interface() {
    let output =
        with_two_hosts("os.system('ORDALIA_GUEST_HOST=2 hostname -I; ORDALIA_GUEST_HOST=1 hostname -I')");
    assert_eq!(Vec::from_iter(output.split_whitespace()), ["10.0.2.2", "10.0.1.2"]);
}

#[needs("python3 namespaces")]
#[test]
fn each_host_has_its_own_abstract_unix_addresses() {
    let serve = r"from socket import *; s = socket(AF_UNIX); s.bind('\0name'); s.listen(); socket(AF_UNIX).connect('\0name'); s.accept()";
    let other = format!(r#"os.system(r"""ORDALIA_GUEST_HOST=1 python3 -c "{serve}" """)"#);
    assert_eq!(with_two_hosts(&format!("{serve}; print({other})")), "0\n");
}

#[needs("python3 namespaces")]
#[test]
fn multicast_ends_the_run_with_its_name() {
    let script =
        "from socket import *; socket(AF_INET, SOCK_DGRAM).setsockopt(0, IP_ADD_MEMBERSHIP, bytes(8))";
    assert!(Run::new(&["python3", "-c", script]).failure().to_string().contains("uses multicast"));
}

#[needs("namespaces")]
#[test]
fn a_thread_that_sleeps_in_the_kernel_ends_the_run() {
    let failure = Run::new(&["sh", "-c", "mkfifo /tmp/pipe; cat /tmp/pipe"]).failure();
    assert!(matches!(&failure, Failure::Blocked { call, .. } if call == "openat"), "{failure}");
}

#[needs("python3 namespaces")]
#[test]
fn guests_reach_neither_the_files_nor_the_sockets_of_the_machine() {
    let outside = tempfile::tempdir().unwrap();
    let port = TcpListener::bind("127.0.0.1:0").unwrap();
    let _socket = UnixListener::bind(outside.path().join("socket")).unwrap();
    let script = "import sys; from probe import *; from socket import *
print(attempt(open, sys.argv[1] + '/file', 'w'), attempt(open, '/etc/../proc/sys/vm/swappiness', 'w'))
print(attempt(socket(AF_UNIX).connect, sys.argv[1] + '/socket'), attempt(socket().connect, ('127.0.0.1', int(sys.argv[2]))))";
    let number = port.local_addr().unwrap().port().to_string();
    let mut run = Run::new(&["python3", "-c", script, outside.path().to_str().unwrap(), &number]);
    run.settings.visible.push(outside.path().to_owned());
    // The error for the setting depends on whether the user is root.
    assert_eq!(run.finish().1.replace("EACCES", "EROFS"), "EROFS EROFS\nECONNREFUSED ECONNREFUSED\n");
}

#[needs("namespaces")]
#[test]
fn no_guest_survives_the_death_of_the_controller() {
    // The name is unique, so that the process can be found from outside.
    let name = format!("guest-of-{}", std::process::id());
    let has_guest = || {
        let processes = fs::read_dir("/proc").unwrap().flatten();
        let mut commands =
            processes.filter_map(|process| fs::read_to_string(process.path().join("cmdline")).ok());
        commands.any(|command| command.starts_with("sh\0") && command.contains(&name))
    };
    let mut controller = Command::new(ENGINE);
    controller.args(["1", "sh", "-c", "while :; do sleep 1; done", &name]).stdin(Stdio::null());
    let scratch = tempfile::tempdir().unwrap();
    let mut controller = controller.env("TMPDIR", scratch.path()).spawn().unwrap();
    while !has_guest() {
        std::thread::yield_now();
    }
    controller.kill().unwrap();
    controller.wait().unwrap();
    while has_guest() {
        std::thread::yield_now();
    }
}

#[needs("gdb namespaces")]
#[test]
fn a_stopped_run_leaves_a_core_file_that_a_debugger_reads() {
    let mut run = Run::new(&["sh", "-c", "ORDALIA_GUEST_HOST=2 sleep 600"]);
    run.settings.stop_at_ns = Some(1_100_000_000_000);
    assert_eq!(run.finish().0.ending, TerminationReason::Stopped);
    let core = fs::read_dir(Records(run.records.path()).cores()).unwrap().next().unwrap().unwrap().path();
    let debugger =
        Command::new("gdb").args(["-batch", "-ex", "backtrace", "/bin/sleep"]).arg(core).output().unwrap();
    let backtrace = String::from_utf8_lossy(&debugger.stdout);
    assert!(backtrace.contains("nanosleep"), "{backtrace}");
}
