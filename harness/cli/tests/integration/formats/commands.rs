//! The commands work on every fixture, and refuse newer results.

use std::fs;
use std::path::Path;

use ordalia::deterministic::OriginalRun;
use ordalia::run::{info_of, replay_plan};
use ordalia_campaign::gate::{BASELINE, Baseline};
use ordalia_store::format::{Format, RUN, SCHEDULE, SIMULATION};
use ordalia_store::record::RunDirectory;

use super::{Fixture, fixtures};
use crate::support::{catalog, command_in, expect_in, json, results};

/// Returns a fixture's smallest simulated run that is invalid.
fn shrunk_run(fixture: &Fixture) -> String {
    let is_invalid = |run: &&Path| json(&run.join("verdict.json"))["valid"] == false;
    let tests = fixture.files_of(&SIMULATION);
    let runs = tests.iter().filter_map(|test| test.parent()).filter(is_invalid);
    let smallest = runs.min_by_key(|run| fs::metadata(run.join("status.jsonl")).unwrap().len());
    smallest.unwrap().display().to_string()
}

#[test]
fn stored_runs_are_listed_shown_and_replayed_without_being_changed() {
    for fixture in fixtures() {
        let before = fixture.contents();
        let runs = fixture.runs();
        expect_in(
            fixture.root(),
            "results list --limit 0",
            0,
            &format!("{0} of {0} stored runs", runs.len()),
        );
        for run in &runs {
            let shown =
                expect_in(fixture.root(), &format!("results show {}", run.display()), 0, "to reproduce");
            assert!(!shown.contains("cannot be read"), "{shown}");

            let info = info_of(&RunDirectory::open(run).unwrap()).unwrap();
            let (_, arguments) = info.command.split_once(' ').unwrap();
            if !arguments.contains('/') {
                expect_in(fixture.root(), &format!("{arguments} --dry-run"), 0, "Nothing was done");
            }
            let original = OriginalRun::open(run, &replay_plan(run).unwrap()).unwrap();
            assert_eq!(original.is_some(), info.determinism.is_some());
            assert!(original.is_none_or(|original| !original.changes().is_empty()));
        }
        let elsewhere = results();
        let (status, said) = command_in(elsewhere.path(), &format!("sim --replay {}", shrunk_run(&fixture)));
        assert!(status <= 2 && said.contains("the replay was"), "{said}");
        assert!(before == fixture.contents(), "a stored file has changed");
    }
}

#[test]
fn stored_runs_are_judged_again() {
    for fixture in fixtures() {
        let is_real = |run: &&_| !Path::new(run).join("sim.json").exists();
        let runs = fixture.runs();
        let real = runs.iter().filter(is_real).map(|run| run.display().to_string());
        for run in real.chain([shrunk_run(&fixture)]) {
            let was_invalid = json(&Path::new(&run).join("verdict.json"))["valid"] == false;
            let (status, said) = command_in(fixture.root(), &format!("results report {run}"));
            assert!(
                status <= 2 && (status == 1) == was_invalid && !said.contains("cannot be read"),
                "{said}"
            );
        }
    }
}

#[test]
fn a_stored_baseline_still_belongs_to_its_campaign_and_to_no_other() {
    for fixture in fixtures() {
        for path in fixture.files_of(&BASELINE) {
            let file = path.with_extension("toml");
            let (mut plan, _) = ordalia::campaign::read(&catalog(), &file).unwrap();
            let mut baseline = Baseline::read(&path).unwrap();
            baseline.adopt_names(&plan);
            let changed = |plan: &ordalia_campaign::Plan| {
                let declared =
                    plan.cells.iter().map(|cell| ordalia::campaign::declarations(&catalog(), cell).unwrap());
                baseline.changed_cells(&file, plan, &Vec::from_iter(declared))
            };
            assert_eq!(changed(&plan), []);
            assert!(plan.cells.iter().all(|cell| baseline.cells.contains_key(&cell.name)));
            plan.cells[0].plan.set("rate", "1").unwrap();
            assert!(changed(&plan).iter().any(|changed| changed.cell == plan.cells[0].name));
        }
        let (status, said) = command_in(fixture.root(), "gate --baseline simulated.json");
        assert!(status <= 2 && said.contains("local reads may be stale"), "{said}");
    }
}

#[test]
fn a_simulated_replay_says_whether_it_was_exact() {
    let directory = results();
    let sim = |command: &str, text: &str| expect_in(directory.path(), &format!("sim {command}"), 0, text);
    sim("raft-kv -n 3 -r 50 -t 3s --faults none --seed 1", "VALID");
    sim("--replay results/latest", "the replay was exact");

    let mut test = json(&directory.path().join("results/latest/sim.json"));
    test["settings"]["seed"] = 2.into();
    for file in ["alone.json", "results/latest/sim.json"] {
        fs::write(directory.path().join(file), test.to_string()).unwrap();
    }
    sim("--replay results/latest/sim.json", "the replay was not exact");
    sim("--replay alone.json", "the original history is not available");
}

#[test]
fn a_newer_result_is_refused_by_name_and_left_alone() {
    let fixture = fixtures().pop().unwrap();
    let run = shrunk_run(&fixture);
    let refused = |format: &Format, file: &str, commands: &[&str]| {
        let path = fixture.root().join(file.replace("RUN", &run));
        let mut content = json(&path);
        content[format.key.name()] = (format.current + 1).into();
        content["a new member"] = true.into();
        fs::write(&path, content.to_string()).unwrap();
        let before = fixture.contents();
        let why = format!("this {} has format version {}", format.name, format.current + 1);
        for command in commands {
            expect_in(fixture.root(), &command.replace("RUN", &run), 254, &why);
        }
        assert!(before == fixture.contents(), "a stored file has changed");
    };
    refused(&BASELINE, "real.json", &["gate --baseline real.json", "gate --baseline real.json --update"]);
    refused(&SCHEDULE, "RUN/schedule.json", &["sim raft-kv --schedule RUN/schedule.json"]);
    refused(&SIMULATION, "RUN/sim.json", &["sim --replay RUN"]);
    let commands = ["results show RUN", "results report RUN", "run --replay RUN", "shrink RUN", "verify RUN"];
    refused(&RUN, "RUN/run.json", &[&commands[..], &["compare --runs RUN", "check RUN"]].concat());
    expect_in(fixture.root(), "results list", 0, "open it with a newer Ordalia");
}
