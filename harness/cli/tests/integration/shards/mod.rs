//! `--shard` and `ordalia results merge`.

mod schedulers;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use ordalia_tiers::second_tier;
use serde_json::Value;
use tempfile::TempDir;

use crate::support::{
    Background, command_in, eventually, expect_in, json, ordalia, results, status, stderr_of,
};

/// The settings of short simulated tests, as flags and in a file.
const SHORT: &str = "-n 3 -t 4s -r 50 --faults partition";
const CAMPAIGN: &str = "[matrix]\nnodes = 3\ntime-limit = \"4s\"\nrate = 50\nfaults = \"partition\"\n";

/// A directory with the campaign `trial.toml`. `top` are keys of the whole file, `matrix` those of its matrix.
fn campaign(top: &str, matrix: &str) -> TempDir {
    let directory = results();
    fs::write(directory.path().join("trial.toml"), format!("{top}\n{CAMPAIGN}{matrix}\n")).unwrap();
    directory
}

/// Runs each shard of a command with results of its own, `1`, `2` and so on, and returns their statuses.
fn run_shards<const N: usize>(here: &Path, command: &str) -> [i32; N] {
    std::array::from_fn(|at| {
        let (status, said) = command_in(here, &format!("{command} --shard {0}/{N} --results {0}", at + 1));
        assert!(said.contains("result: "), "{said}");
        status
    })
}

/// The directory of the only shards in a directory of results.
fn set(results: &Path) -> PathBuf {
    fs::read_dir(results.join("shards")).unwrap().next().unwrap().unwrap().path()
}

/// The first result in that directory.
fn result(results: &Path) -> PathBuf {
    let mut files = fs::read_dir(set(results)).unwrap().map(|entry| entry.unwrap().path());
    files.find(|path| path.extension().is_some_and(|ending| ending == "jsonl")).unwrap()
}

/// Removes the members with these names, at any depth.
fn without(mut value: Value, names: &[&str]) -> Value {
    if let Some(members) = value.as_object_mut() {
        members.retain(|name, _| !names.contains(&name.as_str()));
        for member in members.values_mut() {
            *member = without(member.take(), names);
        }
    }
    for item in value.as_array_mut().into_iter().flatten() {
        *item = without(item.take(), names);
    }
    value
}

/// The status of a command with `--json`, and its output without what depends on the time and the place.
fn printed(here: &Path, command: &str, varying: &[&str]) -> (i32, Value) {
    let output =
        ordalia().current_dir(here).args(shlex::split(command).unwrap()).arg("--json").output().unwrap();
    let value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", stderr_of(&output)));
    (status(&output), without(value, varying))
}

const VARYING: [&str; 3] = ["started", "wall_ms", "directory"];

#[second_tier]
#[test]
fn a_merged_campaign_is_that_of_one_machine_and_has_its_failing_runs() {
    let targets = "target = [\"raft-kv\", \"raft-kv --bug ack-before-commit\"]\nseeds = \"0..4\"";
    let directory = campaign("require-coverage = true", targets);
    let here = directory.path();
    let local = printed(here, "campaign trial.toml --results local", &VARYING);
    assert!(local.0 == 1 && local.1["not_reached"].is_array(), "{local:#?}");
    run_shards::<3>(here, "campaign trial.toml");
    assert_eq!(printed(here, "results merge 1 2 3", &VARYING), local);

    let merged = here.join("results/campaigns/trial/latest");
    let summary = json(&merged.join("summary.json"));
    let run = summary["cells"][1]["findings"][0]["first"]["directory"].as_str().unwrap();
    let link = format!("../../../{run}/report/index.html");
    assert!(
        fs::read_to_string(merged.join("index.html")).unwrap().contains(&link) && merged.join(link).is_file()
    );
    expect_in(here, &format!("sim --replay results/{run} --results again"), 1, "INVALID");
    expect_in(here, &format!("results show {run}"), 0, "ack-before-commit");
    let listed = expect_in(here, "results list --json", 0, run);

    // A shard that ran twice counts once, and a second merge copies no run again.
    command_in(here, "campaign trial.toml --shard 2/3 --results 4");
    assert_eq!(printed(here, "results merge 1 2 3 4", &VARYING), local);
    assert_eq!(expect_in(here, "results list --json", 0, run), listed);

    // A violation outranks a missing shard, and the loss of its run.
    fs::remove_dir_all(set(&here.join("1")).join("runs")).unwrap();
    let said = expect_in(here, "results merge 1 --results alone", 1, "2 of 3 shards did not finish: 2-3");
    assert!(said.contains("cannot copy the run"), "{said}");
}

#[second_tier]
#[test]
fn missing_damaged_and_foreign_shards_never_give_valid() {
    let directory = campaign("", "target = \"raft-kv\"\nseeds = \"0..2\"");
    let here = directory.path();
    assert_eq!(run_shards::<2>(here, "campaign trial.toml"), [0, 0]);
    expect_in(here, "results merge 1 2/shards", 0, "valid: trial: 2 of 2 runs");
    expect_in(here, "results merge 1 1 absent", 2, "1 of 2 shards did not finish: 2");
    let page = fs::read_to_string(here.join("results/campaigns/trial/latest/index.html")).unwrap();
    assert!(page.contains("Incomplete: 1 of 2 shards did not finish"));
    expect_in(here, "results merge absent", 254, "expected shard results in absent, found none");
    expect_in(here, "results merge 1 2 --markdown gate.md", 254, "only to gate shards");

    let whole = fs::read(result(&here.join("2"))).unwrap();
    let cut = set(&here.join("2")).join("2-of-2.cut.jsonl");
    fs::write(&cut, &whole[..whole.len() / 2]).unwrap();
    expect_in(here, "results merge 1 2", 2, "2-of-2.cut.jsonl cannot be used");
    fs::remove_file(cut).unwrap();

    expect_in(here, "campaign trial.toml --shard 2/2 --check-time 1m --results limit", 0, "");
    expect_in(here, "results merge 1 limit", 254, "different tests or settings");
    expect_in(here, "campaign trial.toml --shard 1/1 --results whole", 0, "");
    expect_in(here, "results merge 1 whole", 254, "divided into 2 and 1 shards");
    fs::copy(result(&here.join("limit")), set(&here.join("1")).join("2-of-2.foreign.jsonl")).unwrap();
    expect_in(here, "results merge 1", 254, "2-of-2.foreign.jsonl cannot be merged");
}

fn program_with_another_build_id() -> Vec<u8> {
    // The type and the owner of the ELF note, which the ID follows.
    const NOTE: &[u8] = b"\x03\0\0\0GNU\0";
    let mut program = fs::read(env!("CARGO_BIN_EXE_ordalia")).unwrap();
    match program.windows(NOTE.len()).position(|window| window == NOTE) {
        Some(start) => program[start + NOTE.len()] ^= 1,
        // Without a build ID, the whole file identifies the build.
        None => program.push(0),
    }
    program
}

#[second_tier]
#[test]
fn another_build_is_refused() {
    let directory = campaign("", "target = \"raft-kv\"\nseeds = \"0..2\"\n[slurm]\nshards = 2");
    let here = directory.path();
    fs::write(here.join("changed"), program_with_another_build_id()).unwrap();
    // `cp` writes the file, because an executable cannot be started while a child of another test has inherited its descriptor.
    assert!(Command::new("cp").args(["changed", "ordalia"]).current_dir(here).status().unwrap().success());
    fs::set_permissions(here.join("ordalia"), fs::Permissions::from_mode(0o755)).unwrap();
    let other = |command: &str, expected: i32, text: &str| {
        let output =
            Command::new(here.join("ordalia")).args(command.split(' ')).current_dir(here).output().unwrap();
        assert!(status(&output) == expected && stderr_of(&output).contains(text), "{}", stderr_of(&output));
    };
    expect_in(here, "campaign trial.toml --shard 1/2", 0, "");
    other("campaign trial.toml --shard 2/2", 0, "");
    expect_in(here, "results merge results", 254, "different builds");

    let script = expect_in(here, "campaign trial.toml --on slurm --print", 0, "#SBATCH --array=1-2\n");
    let submission = script.split_once("--submission ").unwrap().1.split(' ').next().unwrap();
    let worker = format!("campaign trial.toml --shard 1/2 --submission {submission}");
    other(&worker, 254, "worker rejected: expected the submitter's build");
    expect_in(here, &format!("{worker} --check-time 1m"), 254, "expected the submitter's tests");

    expect_in(here, &format!("sim raft-kv {SHORT} --seeds 0..1 --shard 1/1 --results sweep"), 0, "");
    other("results merge sweep", 254, "requires the workers' build");
}

#[second_tier]
#[test]
fn a_killed_shard_is_resumed_and_uploads_no_valid_run() {
    let real = "[[include]]\nengine = \"native\"\ntarget = \"raft-kv\"\nnodes = 3\nfaults = \"none\"\ntime-limit = \"3s\"\nseeds = 5";
    let directory = campaign("", &format!("target = \"raft-kv\"\nseeds = \"0..2\"\n{real}"));
    let here = directory.path();
    let command = "campaign trial.toml --shard 1/1";
    let worker = ordalia().current_dir(here).args(command.split(' ')).stderr(Stdio::null()).spawn();
    let worker = Background(worker.unwrap());
    eventually("the real run", || {
        let set = fs::read_dir(here.join("results/shards")).ok()?.next()?.ok()?.path();
        let work = fs::read_dir(set.join("work")).ok()?.next()?.ok()?.path();
        fs::read_to_string(work.join("journal.jsonl")).ok()?.contains("recording").then_some(())
    });
    drop(worker);
    expect_in(here, "results merge results", 2, "0 of 3 runs");
    expect_in(here, command, 0, "3 runs, 2 already done");
    let (status, summary) = printed(here, "results merge results", &[]);
    assert_eq!((status, &summary["totals"]["valid"]), (0, &3.into()));
    assert!(!summary["runs"][2]["reproduce"].as_str().unwrap().contains("--results"), "{summary:#}");
    let set = set(&here.join("results"));
    assert!(!set.join("runs").exists() && fs::read_dir(set.join("work")).unwrap().next().is_none());
}

#[second_tier]
#[test]
fn tests_that_were_published_are_not_resumed() {
    let directory = campaign("", "target = \"raft-kv --bug any-vote\"\nseeds = \"0..2\"");
    let here = directory.path();
    let command = "campaign trial.toml --shard 1/1";
    // The journal of a finished campaign stands for a work directory that was kept because of a file that cannot be uploaded.
    command_in(here, "campaign trial.toml --results whole");
    command_in(here, command);
    let kept = set(&here.join("results")).join("work/1-of-1.kept");
    fs::create_dir(&kept).unwrap();
    fs::copy(here.join("whole/campaigns/trial/latest/journal.jsonl"), kept.join("journal.jsonl")).unwrap();
    let (_, said) = command_in(here, command);
    assert!(said.contains("2 runs, 0 already done") && said.contains("already contains a result"), "{said}");
}

#[second_tier]
#[test]
fn a_merged_sweep_is_that_of_one_machine() {
    let varying = ["wall_s", "virtual_s"];
    for (flags, expected) in
        [("", 0), ("--require-coverage", 2), ("--bug ack-before-commit --shrink-time 1ms", 1)]
    {
        let directory = results();
        let here = directory.path();
        let command = format!("sim raft-kv {SHORT} --seeds 1..6 {flags}");
        let local = printed(here, &format!("{command} --results local"), &varying);
        assert_eq!(local.0, expected, "{local:#?}");
        assert_eq!(run_shards::<2>(here, &command).into_iter().max(), Some(expected % 2));
        assert_eq!(printed(here, "results merge 1 2", &varying), local);
        assert_eq!(here.join("results/latest/report/index.html").is_file(), expected == 1);
        expect_in(
            here,
            "results merge 2",
            if expected == 1 { 1 } else { 2 },
            "1 of 2 shards did not finish: 1",
        );
    }
}

#[second_tier]
#[test]
fn a_merged_gate_is_that_of_one_machine_and_fails_without_a_shard() {
    let directory = campaign("", "target = \"raft-kv\"\nseeds = \"0..4\"");
    let here = directory.path();
    expect_in(here, "gate --baseline ci.json --campaign trial.toml --update", 0, "");
    // The times differ.
    let junit = || {
        let text = fs::read_to_string(here.join("gate.xml")).unwrap();
        let lines = text.lines().filter(|line| !line.starts_with("report: "));
        Vec::from_iter(lines.map(|line| line.split(" time=").next().unwrap().to_owned()))
    };
    for (flags, expected) in [("", 0), ("--bug ack-before-commit", 1)] {
        let command = format!("gate --baseline ci.json {flags}");
        expect_in(here, &format!("{command} --junit gate.xml"), expected, "4 runs across 1 cell");
        let local = junit();
        assert_eq!(run_shards::<2>(here, &command).into_iter().max(), Some(expected));
        expect_in(here, "results merge 1 2 --junit gate.xml", expected, "4 runs across 1 cell");
        assert_eq!(junit(), local);
        // The cell has runs in the other shard, which would be enough under a budget.
        expect_in(
            here,
            "results merge 2 --junit gate.xml",
            if expected == 1 { 1 } else { 2 },
            "results are missing",
        );
        assert!(junit().concat().contains("1 of 2 shards"));
        for shard in ["1", "2"] {
            fs::remove_dir_all(here.join(shard)).unwrap();
        }
    }
}

#[second_tier]
#[test]
fn the_shard_of_a_gate_repeats_real_runs_whose_metrics_are_worse() {
    let real = "[[include]]\nengine = \"native\"\ntarget = \"raft-kv\"\nnodes = 3\nfaults = \"none\"\ntime-limit = \"1s\"\nseeds = 5";
    let directory = campaign("", &format!("target = \"raft-kv\"\nseeds = 0\n{real}"));
    let here = directory.path();
    expect_in(here, "gate --baseline ci.json --campaign trial.toml --update --repetitions 3", 0, "");
    let mut baseline = json(&here.join("ci.json"));
    // No run has so many answers.
    let cell = baseline["cells"].as_object_mut().unwrap().values_mut().next().unwrap();
    cell["metrics"] = serde_json::json!({ "response_rate": { "5": [2.0, 2.0, 2.0] } });
    // Otherwise the other tests could make the machine busier than it was for the baseline, which would excuse the runs.
    cell["longest_controller_delay_us"] = 1_000_000.into();
    fs::write(here.join("ci.json"), baseline.to_string()).unwrap();
    expect_in(here, "gate --baseline ci.json --shard 1/2", 0, "(round 5)");
    expect_in(here, "gate --baseline ci.json --shard 2/2", 0, "0 of 0 runs");
    expect_in(here, "results merge results", 1, "response rate regressed");
}

#[second_tier]
#[test]
fn a_merged_comparison_is_that_of_one_machine() {
    let directory = results();
    let here = directory.path();
    let varying = ["made", "directory", "reproduce"];
    let command = format!("compare raft-kv 'raft-kv --reads lease' --engine sim {SHORT} --seeds 0..2");
    let local = printed(here, &format!("{command} --results local"), &varying);
    assert_eq!(run_shards::<2>(here, &command), [0, 0]);
    assert_eq!(printed(here, "results merge 1 2", &varying), local);
    let comparison = json(&here.join("results/comparisons/latest/compare.json"));
    expect_in(
        here,
        comparison["runs"][3]["reproduce"].as_str().unwrap().trim_start_matches("ordalia "),
        0,
        "reads=lease",
    );
    expect_in(here, "results merge 1", 2, "Incomplete: 1 of 2 shards did not finish: 2");
    fs::remove_dir_all(set(&here.join("2")).join("runs")).unwrap();
    expect_in(here, "results merge 1 2 --results lost", 2, "the run for seed 1 (valid)");
    expect_in(here, "results merge 2 --results lost", 2, "there are no runs to compare");
}

#[second_tier]
#[test]
fn wrong_flags_are_refused_before_anything_runs() {
    let directory = campaign(
        "",
        "target = \"raft-kv\"\nseeds = \"0..2\"\n[kubernetes]\nshards = 2\nimage = \"i\"\nsecret = \"s\"",
    );
    for (command, expected) in [
        ("campaign trial.toml --shard 0/2", "I from 1 to N"),
        ("campaign trial.toml --shard 1/3", "at most one shard per run, found 3 for 2 runs"),
        ("campaign trial.toml --shard 1/2 --on slurm", "cannot be used with"),
        ("campaign trial.toml --print", "--on <SCHEDULER>"),
        ("campaign trial.toml --on slurm", "expected a [slurm] table"),
        ("campaign trial.toml --on kubernetes", "requires --results s3://"),
        ("campaign trial.toml --results s3://bucket", "only --shard and --on can write to a bucket"),
        ("campaign trial.toml --shard 1/2 --results gs://bucket", "expected a directory or s3://"),
        ("sim --shard 1/2 --budget 1m", "cannot be used with"),
        ("campaign trial.toml --shard 1/2 --junit gate.xml", "cannot be used with"),
    ] {
        expect_in(directory.path(), command, 254, expected);
    }
    assert_eq!(fs::read_dir(&directory).unwrap().count(), 1);
}
