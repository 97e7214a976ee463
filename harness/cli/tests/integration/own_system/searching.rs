//! `search` and `shrink`, on the example whose followers answer from a cache when they cannot reach n1.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use ordalia_tiers::{needs, nightly, second_tier};
use tempfile::TempDir;

use crate::support::{Background, ROOT, eventually, expect_in, json, ordalia, results};

/// Only the third of these faults keeps n2 from n1. It resets connections, so each read at n2 gets its answer from the cache at once.
/// A client leaves n2 when a write fails there, so the tests have many clients.
const FAULTS: &str = r#"{"version":1,"nodes":2,"faults":[
    {"id":0,"at_ms":200,"for_ms":200,"kind":"pause","targets":{"nodes":["n2"]}},
    {"id":1,"at_ms":600,"for_ms":300,"kind":"delay","links":[["n2","n1"]],"delay_ms":5,"jitter_ms":0},
    {"id":2,"at_ms":1500,"for_ms":990,"kind":"partition","shape":"one-way","mode":"reject","links":[["n2","n1"]]},
    {"id":3,"at_ms":2600,"for_ms":200,"kind":"pause","targets":{"nodes":["n2"]}}]}"#;

fn example() -> TempDir {
    let directory = results();
    for name in ["python-kv.toml", "server.py", "fixed.py"] {
        fs::copy(format!("{ROOT}/harness/examples/python-kv/{name}"), directory.path().join(name)).unwrap();
    }
    fs::write(directory.path().join("faults.json"), FAULTS).unwrap();
    directory
}

/// The example with a server that waits for n1 so long that a busy machine cannot cause a stale read.
fn patient_example() -> TempDir {
    let directory = example();
    let server = fs::read_to_string(directory.path().join("server.py")).unwrap();
    assert!(server.contains("timeout=0.3"));
    fs::write(directory.path().join("server.py"), server.replace("timeout=0.3", "timeout=30")).unwrap();
    directory
}

/// Starts a command, and presses Ctrl-C when the journal that `find` returns has a line. Returns the status and the output.
fn interrupted(
    here: &Path,
    command: &str,
    find: impl Fn() -> Option<std::path::PathBuf>,
) -> (Option<i32>, String) {
    let output = fs::File::create(here.join("output")).unwrap();
    let mut child = Background(
        ordalia()
            .current_dir(here)
            .args(command.split(' '))
            .stdout(output)
            .stderr(Stdio::null())
            .spawn()
            .unwrap(),
    );
    eventually("the first test", || {
        fs::read_to_string(find()?).ok().filter(|journal| journal.ends_with('\n'))
    });
    assert!(
        Command::new("sh").args(["-c", &format!("kill -INT {}", child.0.id())]).status().unwrap().success()
    );
    (child.0.wait().unwrap().code(), fs::read_to_string(here.join("output")).unwrap())
}

#[needs("python3")]
#[test]
fn a_run_is_shrunk_to_the_fault_that_it_needs_although_that_is_interrupted() {
    let directory = patient_example();
    let here = directory.path();
    let run = directory.path().join("results/latest");
    expect_in(
        here,
        "run python-kv.toml --schedule faults.json -t 3s -r 100 -c 24 --keys 1 --seed 2",
        1,
        "ordalia shrink results/",
    );
    let (_, said) = interrupted(here, "shrink -j 2", || Some(run.join("shrink/trials.jsonl")));
    assert!(
        said.contains("it was interrupted; to continue") && said.contains("Not shown by experiment"),
        "{said}"
    );
    let said = expect_in(here, "shrink -j 5 --resume", 1, "resuming after");
    assert!(said.contains("to 1 fault in") && said.contains("fault 2 of the run"), "{said}");
    let experiment = json(&run.join("experiment.json"));
    assert_eq!(
        (&experiment["faults"][0]["fault"], &experiment["faults"][0]["without"]["failed"]),
        (&2.into(), &0.into())
    );
    for run in [run.clone(), run.join(experiment["smallest"].as_str().unwrap())] {
        let fault = json(&run.join("report/finding.json"))["fault"].to_string();
        assert!(
            fault.contains("Shown by experiment") && fault.contains("with just this partition, 0 of"),
            "{fault}"
        );
    }
    let others = fs::read_to_string(run.join("shrink/trials.jsonl"))
        .unwrap()
        .matches("reported a different finding")
        .count();
    assert_eq!(
        fs::read_dir(run.join("shrink/python-kv.plain-register")).unwrap().count(),
        1 + others,
        "only the smallest run is kept, and those with other findings"
    );
    assert!(run.join("shrink/latest").exists());
}

#[needs("python3")]
#[test]
fn a_finding_that_does_not_repeat_is_unknown_and_kept() {
    let directory = patient_example();
    let here = directory.path();
    // The cut is late enough for n2 to have the key in its cache.
    let only_the_cut = r#"{"version":1,"nodes":2,"faults":[{"id":0,"at_ms":1200,"for_ms":1500,"kind":"partition","shape":"one-way","mode":"reject","links":[["n2","n1"]]}]}"#;
    fs::write(here.join("faults.json"), only_the_cut).unwrap();
    let command = "run python-kv.toml --schedule faults.json -t 3s -r 100 -c 24 --keys 1 --seed 2";
    expect_in(here, command, 1, "INVALID");
    fs::copy(here.join("fixed.py"), here.join("server.py")).unwrap();
    expect_in(here, "shrink -j 5", 2, "did not recur in");
    expect_in(here, "results report results/latest", 1, "Not shown by experiment");
    expect_in(here, command, 0, "VALID");
    expect_in(here, "shrink", 254, "expected an invalid run, but this one is valid");
}

#[needs("python3")]
#[test]
fn a_search_stops_at_a_finding_and_keeps_only_that_run() {
    let directory = example();
    let here = directory.path();
    let said = expect_in(
        here,
        "search python-kv.toml -n 2 -t 4s -r 100 -j 2 --seed 0 --shrink-time 1ms",
        1,
        "search      found ",
    );
    assert!(said.contains("verdict     INVALID: ") && said.contains("ordalia shrink results/"), "{said}");
    let run = here.join("results/latest");
    assert_eq!(json(&run.join("verdict.json"))["valid"], false);
    assert!(json(&run.join("run.json"))["command"].as_str().unwrap().contains("--randomize"));
    let verdicts = fs::read_dir(here.join("results/python-kv.plain-register"))
        .unwrap()
        .map(|run| json(&run.unwrap().path().join("verdict.json")));
    assert!(verdicts.into_iter().all(|verdict| verdict["valid"] != true));
}

#[needs("python3")]
#[test]
fn an_interrupted_search_is_unknown_and_goes_on() {
    let directory = example();
    let here = directory.path();
    let command =
        "search python-kv.toml --server fixed.py -n 2 -t 2s -r 100 -j 1 --faults pause:one --seed 0";
    let journal = || Some(fs::read_dir(here.join("results/unfinished")).ok()?.next()?.ok()?.path());
    let (status, said) = interrupted(here, command, journal);
    assert!(status == Some(2) && said.contains("rerun the command with --resume"), "{said}");
    // The time of the first call counts, so this one runs nothing.
    let said = expect_in(here, &format!("{command} --budget 1s --resume"), 0, "resuming after");
    assert!(said.lines().any(|line| line.starts_with("tested") && line.contains("pause")), "{said}");
}

#[needs("python3")]
#[test]
fn a_search_that_has_found_nothing_goes_on_only_with_a_larger_budget() {
    let directory = example();
    let here = directory.path();
    // Each test takes longer than these budgets, so only a search that begins anew runs one.
    let command =
        "search python-kv.toml --server fixed.py -n 2 -t 2s -r 100 -j 1 --faults none --seed 0 --budget";
    expect_in(here, &format!("{command} 1s"), 0, "seed 0");
    expect_in(here, &format!("{command} 1500ms --resume"), 0, "resuming after 1 test");
    let said = expect_in(here, &format!("{command} 1500ms --resume"), 0, "seed 0");
    assert!(!said.contains("resuming") && said.contains("use a larger --budget to continue"), "{said}");
}

#[needs("python3")]
#[test]
fn a_search_starts_over_if_its_program_has_changed() {
    let directory = example();
    let here = directory.path();
    let command =
        "search python-kv.toml --server fixed.py -n 2 -t 1s -r 100 -j 1 --faults none --seed 0 --budget";
    expect_in(here, &format!("{command} 500ms"), 0, "seed 0");
    fs::write(here.join("fixed.py"), "raise SystemExit(3)").unwrap();
    let (status, said) = crate::support::command_in(here, &format!("{command} 501ms --resume"));
    assert!(status != 0 && said.contains("fixed.py has changed"), "{said}");
}

#[needs("python3")]
#[test]
fn a_batch_of_an_external_system_is_resumed_only_on_request() {
    let directory = example();
    let here = directory.path();
    let command = "run python-kv.toml --server fixed.py -n 2 -t 1s -r 100 --faults none --seeds 0..3";
    let interrupt = || {
        let earlier = fs::read_link(here.join("results/campaigns/run/latest")).ok();
        let journal = || {
            let latest = here.join("results/campaigns/run/latest");
            let journal = latest.join("journal.jsonl");
            let is_new = fs::read_link(&latest).ok() != earlier;
            (is_new && fs::read_to_string(&journal).ok()?.contains("\"done\"")).then_some(journal)
        };
        interrupted(here, command, journal);
        fs::read_link(here.join("results/campaigns/run/latest")).unwrap()
    };
    let first = interrupt();
    let second = interrupt();
    assert_ne!(first, second);
    let (_, said) = crate::support::command_in(here, &format!("{command} --resume"));
    assert!(said.contains(&format!("resuming results/campaigns/run/{}", second.display())), "{said}");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_busy_partition_takes_effect_on_real_processes() {
    let command = "run python-kv.toml -n 2 --faults partition:busy -t 6s -r 100 -c 24 --keys 1 --seed 2";
    expect_in(example().path(), &format!("{command} --server fixed.py"), 0, "VALID");
}

#[second_tier]
#[test]
fn sequences_of_faults_need_no_election_timeout_but_refuse_a_wrong_one() {
    let directory = example();
    let path = directory.path().join("python-kv.toml");
    let file = fs::read_to_string(&path).unwrap() + "\n[leader]\nhttp = '/role'\ncontains = 'leader'\n";
    let file = file.replace(r#"failover-time = "none""#, "");
    for (line, status, expected) in [
        ("", 0, ""),
        ("election_timeout = '1ms'", 254, "expected 10ms to 1m"),
        ("election_timeout = '1s'", 0, ""),
    ] {
        fs::write(&path, format!("{line}\n{file}")).unwrap();
        expect_in(
            directory.path(),
            "run python-kv.toml -n 3 --faults mixed -t 30s --dry-run",
            status,
            expected,
        );
    }
}

#[second_tier]
#[test]
fn tests_that_share_files_do_not_run_side_by_side() {
    let directory = example();
    let file = fs::read_to_string(directory.path().join("python-kv.toml")).unwrap();
    fs::write(
        directory.path().join("python-kv.toml"),
        file.replace("[node]", "[node]\nreset = 'rm -rf state'"),
    )
    .unwrap();
    expect_in(directory.path(), "search python-kv.toml -j 2", 254, "--jobs: expected 1");

    // A durable system that is given no directory keeps its files in the working directory.
    let target = include_str!("roster.toml").replace("{data}", ".");
    fs::write(directory.path().join("roster.toml"), target).unwrap();
    expect_in(directory.path(), "search roster.toml -j 2", 254, "--jobs: expected 1");
}

#[second_tier]
#[test]
fn a_simulated_run_is_shrunk_by_the_simulator() {
    let directory = results();
    expect_in(
        directory.path(),
        "sim raft-kv --bug ack-before-commit -n 3 -t 2s -r 20 --faults none --seed 1",
        1,
        "INVALID",
    );
    expect_in(directory.path(), "shrink --budget 2s", 1, "shrunk to");
}

#[second_tier]
#[test]
fn the_shards_of_a_search_have_their_own_seeds_and_are_merged() {
    let directory = crate::support::results();
    let here = directory.path();
    // The budget lets each shard begin one test.
    let command = "search raft-kv -w register -n 3 -t 2s -r 100 -j 1 --faults none --seed 0 --budget 1s";
    expect_in(here, &format!("{command} --shard 1/2"), 0, "seed 0");
    expect_in(here, "results merge results", 2, "1 of 2 shards did not finish");
    expect_in(here, &format!("{command} --shard 2/2"), 0, "seed 10000000000");
    expect_in(here, "results merge results --junit junit.xml", 0, "2 tests");
    assert!(fs::read_to_string(here.join("junit.xml")).unwrap().contains("<testcase"));
}

#[needs("python3")]
#[test]
fn a_fault_for_which_the_time_limit_is_too_short_is_still_required() {
    // The first of these seeds has no room for any fault.
    for seed in [1, 2] {
        let command = format!("search python-kv.toml -t 200ms --seed {seed} --dry-run");
        expect_in(example().path(), &command, 0, "kill faults");
    }
}

#[needs("python3")]
#[test]
fn every_fault_that_the_target_file_lists_is_required() {
    let directory = example();
    let path = directory.path().join("python-kv.toml");
    let file = fs::read_to_string(&path).unwrap();
    for (listed, flags, goal, is_required) in [
        ("faults = ['kill', 'client-cut']", "", "a test of client-cut:*", true),
        ("faults.add = ['client-cut']", "", "a test of client-cut:*", true),
        ("", "", "a test of client-cut:*", false),
        ("faults.add = ['upgrade']", "", "upgrade faults", true),
        ("faults = ['kill', 'loss']", "", "loss faults", true),
        ("faults = ['kill', 'partition']", "-n 1", "partition faults", false),
    ] {
        fs::write(&path, format!("{listed}\n{file}")).unwrap();
        let output = expect_in(directory.path(), &format!("search python-kv.toml {flags} --dry-run"), 0, "");
        assert_eq!(output.contains(goal), is_required, "{listed}: {output}");
    }
}
