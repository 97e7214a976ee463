//! The steps after a finding: reading its cause, replaying it, searching past it, and verifying a fix.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use ordalia::Conclusion;
use ordalia_tiers::{needs, nightly};
use tempfile::TempDir;

use crate::support::{expect_in, latest, ordalia, results, status, stderr_of};

const DROPPING: &str = "roster.toml --mode drops --faults none -t 1s";

fn roster() -> TempDir {
    let directory = results();
    let files = [
        ("roster.py", include_str!("roster.py")),
        ("roster.toml", include_str!("roster.toml")),
        ("unsynced.py", include_str!("unsynced.py")),
        ("unsynced.toml", include_str!("unsynced.toml")),
        ("pause.toml", "[[step]]\nafter = \"500ms\"\nfault = \"pause\"\nfor = \"800ms\"\n"),
    ];
    for (name, text) in files {
        fs::write(directory.path().join(name), text).unwrap();
    }
    directory
}

/// Runs a test that fails, and returns the directory of its run.
fn failing_run(here: &Path, arguments: &str) -> String {
    expect_in(here, &format!("run {arguments} --seed 1"), 1, "INVALID");
    latest(&here.join("results")).display().to_string()
}

#[needs("python3")]
#[test]
fn a_power_loss_names_the_file_that_vanished_and_the_missing_sync() {
    let text = "the rename of roster.log (the data directory was not synced)";
    let said = expect_in(
        roster().path(),
        "run roster.toml --mode replaces --faults power-loss -t 3s --liveness 5s --seed 1",
        1,
        text,
    );
    assert!(said.contains("provisional finding"), "{said}");
    assert!(said.contains("discarded it with the unsynced directory entry of roster.log on n1"), "{said}");
}

#[needs("python3")]
#[test]
fn a_capture_on_request_has_the_clients_traffic_even_if_the_run_passes() {
    let directory = roster();
    expect_in(directory.path(), "run roster.toml --faults none -t 1s --capture", 0, "VALID");
    let packets = fs::read(latest(&directory.path().join("results")).join("report/traffic.pcapng")).unwrap();
    assert!(String::from_utf8_lossy(&packets).contains("GET / HTTP/1.1"));
}

#[needs("python3")]
#[test]
fn the_controllers_log_has_the_commands_the_faults_and_the_verdict() {
    let directory = roster();
    let said = expect_in(directory.path(), "run roster.toml --schedule pause.toml -t 2s -v", 0, "VALID");
    let log = fs::read_to_string(latest(&directory.path().join("results")).join("controller.log")).unwrap();
    for text in ["starting n1: python3 roster.py", "finished healing pause n1", "the verdict is valid"] {
        assert!(log.contains(text) && said.contains(text), "{text} is not in {log}");
    }
}

#[needs("python3")]
#[test]
fn a_run_that_passes_keeps_no_capture() {
    let directory = roster();
    expect_in(directory.path(), "run roster.toml --faults none -t 1s", 0, "VALID");
    let files = fs::read_dir(latest(&directory.path().join("results"))).unwrap();
    assert!(!files.flatten().any(|file| file.file_name().to_string_lossy().starts_with("capture")));
}

#[needs("python3")]
#[test]
fn a_fault_after_the_loss_is_no_suspect() {
    let directory = roster();
    let script = "[[step]]\nafter = \"2s\"\nfault = \"pause\"\nfor = \"200ms\"\n";
    fs::write(directory.path().join("late.toml"), script).unwrap();
    expect_in(
        directory.path(),
        "run roster.toml --mode drops --schedule late.toml -t 3s",
        1,
        "None up to that point",
    );
}

#[needs("python3")]
#[test]
fn a_replay_that_passes_says_that_it_proves_little() {
    let directory = roster();
    let run = failing_run(directory.path(), DROPPING);
    // This is the name that `results list` prints.
    let path = directory.path().join(run).canonicalize().unwrap();
    let run = path.strip_prefix(directory.path().canonicalize().unwrap().join("results")).unwrap().display();
    let said =
        expect_in(directory.path(), &format!("run --replay {run} --mode sound"), 0, "One run proves little");
    assert!(said.contains("did not recur; no change is known"), "{said}");
}

#[needs("python3")]
#[test]
fn an_irrelevant_change_is_no_fix() {
    let directory = roster();
    let here = directory.path();
    failing_run(here, DROPPING);
    fs::write(here.join("roster.py"), [include_str!("roster.py"), "# fixed\n"].concat()).unwrap();
    let said = expect_in(here, "verify -j 1", 1, "STILL FAILS");
    assert!(said.contains("roster.py has changed"), "{said}");
}

#[needs("python3")]
#[test]
fn a_valid_run_cannot_be_verified() {
    let directory = roster();
    expect_in(directory.path(), "run roster.toml --faults none -t 1s", 0, "VALID");
    expect_in(directory.path(), "verify", 254, "expected an invalid run, but this one is valid");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_fix_is_verified_without_touching_the_original_run() {
    let directory = roster();
    let run = failing_run(directory.path(), DROPPING);
    let evidence = || {
        ["history.jsonl", "verdict.json", "run.json"]
            .map(|name| fs::read(Path::new(&run).join(name)).unwrap())
    };
    let before = evidence();
    expect_in(directory.path(), "verify --mode sound --budget 2m --json", 0, r#""conclusion": "fixed""#);
    assert!(evidence() == before);
}

#[needs("python3")]
#[test]
fn a_weaker_target_file_is_no_fix() {
    let directory = roster();
    let here = directory.path();
    failing_run(here, DROPPING);
    let weaker = [include_str!("roster.toml"), "[power_loss]\ndirectories = false\n"].concat();
    fs::write(here.join("roster.toml"), weaker).unwrap();
    expect_in(here, "verify --mode sound", 2, "power_loss.directories");
}

#[needs("python3")]
#[test]
fn a_checker_whose_module_has_become_lenient_shows_no_fix() {
    let checker = r#"
import json, sys
from rules import FINDINGS
print(json.dumps({"type": "ready", "version": 1}), flush=True)
for _ in sys.stdin:
    print(json.dumps({"type": "check_ok", "observed": 1, "findings": FINDINGS}), flush=True)
"#;
    let directory = roster();
    let here = directory.path();
    let target =
        [include_str!("roster.toml"), "[checkers.house]\ncommand = 'python3 -B checker.py'"].concat();
    fs::write(here.join("roster.toml"), target).unwrap();
    fs::write(here.join("checker.py"), checker).unwrap();
    fs::write(here.join("rules.py"), "FINDINGS = [{'kind': 'odd', 'text': 'odd', 'operations': []}]")
        .unwrap();
    failing_run(here, "roster.toml --faults none -t 1s");
    fs::write(here.join("rules.py"), "FINDINGS = []").unwrap();
    expect_in(here, "verify --budget 1s", 2, "accepts the failing history");
}

#[needs("python3")]
#[test]
fn runs_with_an_unseen_fix_are_not_taken_for_the_rate_before_it() {
    let directory = roster();
    let here = directory.path();
    // The target file names only `main.py`.
    fs::write(here.join("main.py"), "import roster").unwrap();
    fs::write(here.join("roster.toml"), include_str!("roster.toml").replace("roster.py", "main.py")).unwrap();
    let run = failing_run(here, DROPPING);
    fs::write(here.join("roster.py"), include_str!("roster.py").replace(">= 3", ">= 0")).unwrap();

    let report = ordalia().current_dir(here).args(["verify", "--budget", "1s", "--json"]).output().unwrap();
    let report: serde_json::Value = serde_json::from_slice(&report.stdout).unwrap();
    assert_ne!(report["after"], report["before"], "{report}");
    assert_eq!(report["before"], serde_json::json!({"failed": 0, "passed": 0, "undecided": 0}));
    let files = fs::read_dir(Path::new(&run).join("verify")).unwrap().flatten();
    assert_eq!(files.filter(|file| file.file_name().to_string_lossy().starts_with("before")).count(), 0);
}

#[needs("python3")]
#[nightly]
#[test]
fn a_system_that_hangs_does_not_overrun_the_budget() {
    let directory = roster();
    let here = directory.path();
    failing_run(here, &format!("{DROPPING} --liveness 5m"));
    let hanging = include_str!("roster.py").replace("element = int(self.path[1:])", "time.sleep(600)");
    fs::write(here.join("roster.py"), hanging).unwrap();
    let begun = Instant::now();
    expect_in(here, "verify --budget 30s", 2, "INCONCLUSIVE");
    assert!(begun.elapsed() < Duration::from_secs(60), "{:?}", begun.elapsed());
}

/// Runs a test that fails through the library, and prepares its verification.
fn verification(here: &Path) -> ordalia::Verification {
    let test = ordalia::system(here.join("roster.toml").to_str().unwrap()).option("mode", "drops");
    let report = test.faults("none").time_limit(Duration::from_secs(1)).results(here.join("results")).run();
    ordalia::verify(report.unwrap().failed_run.unwrap().directory.unwrap())
}

#[needs("python3")]
#[test]
fn the_library_finds_that_a_test_still_fails() {
    let directory = roster();
    let verification = verification(directory.path());
    fs::write(directory.path().join("roster.py"), [include_str!("roster.py"), "# fixed\n"].concat()).unwrap();
    let report = verification.run().unwrap();
    assert_eq!((report.conclusion, report.ruled_out_rate), (Conclusion::StillFails, None), "{report}");
    assert!(report.failing_run.unwrap().join("report/index.html").is_file());
}

#[needs("python3")]
#[nightly]
#[test]
fn the_library_verifies_a_fix() {
    let directory = roster();
    let verification = verification(directory.path()).option("mode", "sound");
    let report = verification.budget(Duration::from_secs(120)).run().unwrap();
    report.assert_fixed();
    // The five runs that a reliable failure requires rule out only 60 %.
    assert!(report.ruled_out_rate.unwrap() < 0.5, "{report}");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_longer_timeout_is_only_a_partial_fix() {
    let directory = roster();
    failing_run(directory.path(), "roster.toml --mode brief-session --schedule pause.toml -t 2s");
    expect_in(directory.path(), "verify --mode long-session", 1, "the fix is only partial");
}

#[needs("python3")]
#[nightly]
#[test]
fn moving_the_data_out_of_the_reach_of_a_power_loss_is_no_fix() {
    let directory = roster();
    failing_run(directory.path(), "unsynced.toml --faults power-loss -t 2s");
    expect_in(directory.path(), "verify --file ../moved.log", 2, "no longer appear in the data directory");
}

#[needs("python3")]
#[test]
fn a_search_passes_over_a_finding_that_was_accepted() {
    let directory = roster();
    let search = format!("search {DROPPING} -j 1 --budget 1s --baseline known.json");
    expect_in(directory.path(), &search, 254, "known.json");
    expect_in(directory.path(), &format!("{search} --accept ticket-7"), 1, "added 1 finding to the baseline");
    expect_in(directory.path(), &search, 0, "no new violation");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_search_shows_by_experiment_which_fault_its_finding_needs() {
    let search = "search unsynced.toml --faults power-loss,pause -t 4s -j 2 --seed 1";
    let said = expect_in(roster().path(), search, 1, "Shown by experiment");
    assert!(said.contains("with just this power-loss"), "{said}");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_search_that_keeps_going_keeps_one_run_of_each_finding() {
    let directory = roster();
    expect_in(
        directory.path(),
        &format!("search {DROPPING} -j 2 --budget 5s --no-fail-fast"),
        1,
        "found 1 distinct violation",
    );
    assert_eq!(fs::read_dir(directory.path().join("results/roster.g-set")).unwrap().count(), 1);
}

#[needs("python3 namespaces")]
#[nightly]
#[test]
fn a_deterministic_replay_with_more_logging_continues_as_a_new_execution() {
    let directory = roster();
    let run = |level: &str, arguments: &str| {
        let mut command = ordalia();
        command
            .current_dir(directory.path())
            .env("ROSTER_LOG", level)
            .args(arguments.split(' '))
            .output()
            .unwrap()
    };
    assert_eq!(status(&run("info", &format!("run {DROPPING} --engine deterministic --seed 1"))), 1);

    let stopped = run("debug", "run --replay results/latest --stop-at finding");
    assert!(status(&stopped) == 254 && stderr_of(&stopped).contains("ROSTER_LOG"), "{stopped:?}");
    let replayed = run("debug", "run --replay results/latest");
    assert!(
        status(&replayed) == 1 && stderr_of(&replayed).contains("continuing with a new execution"),
        "{replayed:?}"
    );
}
