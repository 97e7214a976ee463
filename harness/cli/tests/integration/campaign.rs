//! `ordalia campaign`.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::time::Duration;

use ordalia_campaign::CampaignDirectory;
use ordalia_campaign::batch::{BatchJournal, Recording};
use ordalia_tiers::second_tier;

use crate::support::{assert_same_verdict_again, json, ordalia, ordalia_with, results, status, stderr_of};

/// Writes the file of a campaign.
fn file(directory: &Path, text: &str) -> PathBuf {
    let path = directory.join("trial.toml");
    fs::write(&path, text).unwrap();
    path
}

fn campaign(results: &Path, file: &Path, more: &[&str]) -> Output {
    let args = ["campaign", file.to_str().unwrap(), "--plain", "--results", results.to_str().unwrap()];
    ordalia_with(&[&args, more].concat())
}

/// The number of rows in the journal, for each job.
fn rows(campaign: &Path) -> BTreeMap<(String, u64), u32> {
    let mut count = BTreeMap::new();
    for line in fs::read_to_string(campaign.join("journal.jsonl")).unwrap().lines() {
        let line: serde_json::Value = serde_json::from_str(line).unwrap();
        for row in line["done"]["rows"].as_array().into_iter().flatten() {
            let id = (row["cell"].as_str().unwrap().to_owned(), row["seed"].as_u64().unwrap());
            *count.entry(id).or_default() += 1;
        }
    }
    count
}

fn newest(results: &Path) -> PathBuf {
    fs::canonicalize(results.join("campaigns/trial/latest")).unwrap()
}

#[test]
fn a_campaign_has_the_worst_verdict_and_its_page_links_to_the_findings() {
    let directory = results();
    let file = file(
        directory.path(),
        r#"
[defaults]
nodes = 3
faults = "partition"
seeds = [1, 3]
[matrix]
target = ["raft-kv", "raft-kv --bug ack-before-commit"]
time-limit = "4s"
[[include]]
engine = "native"
target = "raft-kv"
faults = "none"
time-limit = "1s"
seeds = [5]
"#,
    );
    let output = campaign(directory.path(), &file, &["--json"]);
    assert_eq!(status(&output), 1, "{}", stderr_of(&output));
    let newest = newest(directory.path());
    let summary = json(&newest.join("summary.json"));
    assert_eq!(serde_json::from_slice::<serde_json::Value>(&output.stdout).unwrap(), summary);
    assert_eq!((&summary["verdict"], &summary["finished"]), (&false.into(), &true.into()));
    assert_eq!((&summary["totals"]["done"], &summary["cells"][0]["valid"]), (&5.into(), &2.into()));
    let finding = &summary["cells"][1]["findings"][0];
    assert_eq!(finding["checker"], "commit-rule", "{finding:#}");
    let run = directory.path().join(finding["first"]["directory"].as_str().unwrap());
    for kept in ["history.jsonl.zst", "trace.jsonl.zst", "report/index.html", "verdict.json"] {
        assert!(run.join(kept).is_file(), "{kept}");
    }
    assert!(!run.join("history.jsonl").exists());
    let page = fs::read_to_string(newest.join("index.html")).unwrap();
    let link = format!("../../../{}/report/index.html", finding["first"]["directory"].as_str().unwrap());
    assert!(page.contains(&link) && newest.join(link).is_file());
    let reproduce = finding["first"]["reproduce"].as_str().unwrap();
    let words: Vec<&str> =
        reproduce.split(' ').skip(1).chain(["--results", directory.path().to_str().unwrap()]).collect();
    assert_eq!(status(&ordalia_with(&words)), 1, "{reproduce}");
    // Compressed runs are checked like others.
    assert_same_verdict_again(&run);
    assert_same_verdict_again(&directory.path().join(summary["runs"][4]["directory"].as_str().unwrap()));
    // The invariant was violated before clients saw an effect, and perhaps before there were any.
    assert_ne!(status(&ordalia_with(&["check", run.join("history.jsonl").to_str().unwrap()])), 1);
    assert_eq!(summary["runs"][4]["cell"], "native raft-kv · register · none · n3 · t1s", "{summary:#}");
    assert!(summary["runs"][4]["metrics"]["ok"].as_u64().unwrap() > 0);
}

#[second_tier]
#[test]
fn a_killed_campaign_is_resumed() {
    let directory = results();
    let text = "[matrix]\ntarget = \"raft-kv\"\nnodes = [3, 5]\ntime-limit = \"2s\"\nfaults = \"none\"\nrate = 200\nseeds = \"0..12\"\n";
    let file = file(directory.path(), text);
    let args = ["campaign", file.to_str().unwrap(), "--plain", "-j", "2", "--results"];
    let mut killed = ordalia().args(args).arg(directory.path()).stderr(Stdio::piped()).spawn().unwrap();
    // The directory is printed before the first job.
    let mut lines_of_stderr = BufReader::new(killed.stderr.take().unwrap()).lines();
    assert!(lines_of_stderr.next().unwrap().unwrap().contains("24 runs in 2 cells"));
    let newest = newest(directory.path());
    let journal = newest.join("journal.jsonl");
    let written = || fs::read_to_string(&journal).unwrap_or_default().lines().count();
    while written() < 2 {
        assert!(killed.try_wait().unwrap().is_none(), "it ended before it could be killed");
        std::thread::sleep(Duration::from_millis(5));
    }
    killed.kill().unwrap();
    killed.wait().unwrap();
    let before = rows(&newest);
    assert!(!before.is_empty() && before.len() < 24, "{before:?}");
    let output = campaign(directory.path(), &file, &[]);
    assert_eq!(status(&output), 0, "{}", stderr_of(&output));
    assert!(stderr_of(&output).contains("resuming"), "{}", stderr_of(&output));
    let done = rows(&newest);
    assert_eq!((done.len(), done.values().max()), (24, Some(&1)), "lost or repeated: {done:?}");
    assert_eq!(json(&newest.join("summary.json"))["totals"]["valid"], 24);
    // A finished campaign is not resumed.
    let output = campaign(directory.path(), &file, &["--fail-fast"]);
    assert!(!stderr_of(&output).contains("resuming"), "{}", stderr_of(&output));
}

#[second_tier]
#[test]
fn one_defect_in_two_cells_is_summarized_once() {
    let directory = results();
    let text = "[matrix]\ntarget = 'raft-kv --reads local'\nnodes = 3\nrate = 100\ntime-limit = '4s'\nseeds = '0..2'\n\
        faults = ['kill:leader', 'partition:leader']";
    let output = campaign(directory.path(), &file(directory.path(), text), &[]);
    let summary = String::from_utf8_lossy(&output.stdout);
    assert!(summary.contains("stale-read (linearizable), 4 of 4 runs in 2 cells"), "{summary}");
    assert_eq!(summary.matches("reproduce  ").count(), 1, "{summary}");
}

#[second_tier]
#[test]
fn a_real_run_of_a_killed_campaign_is_marked_and_repeated() {
    let directory = results();
    let text = "[matrix]\nengine = \"native\"\ntarget = \"raft-kv\"\nnodes = 3\nfaults = \"none\"\ntime-limit = \"1s\"\nseeds = 7\n";
    let file = file(directory.path(), text);
    let args = ["campaign", file.to_str().unwrap(), "--plain", "--results"];
    let mut killed = ordalia().args(args).arg(directory.path()).stderr(Stdio::null()).spawn().unwrap();
    let journal = directory.path().join("campaigns/trial/latest/journal.jsonl");
    let recording = || fs::read_to_string(&journal).unwrap_or_default().contains("recording");
    while !(recording() && directory.path().join("latest/run.json").is_file()) {
        assert!(killed.try_wait().unwrap().is_none(), "it ended before it could be killed");
        std::thread::sleep(Duration::from_millis(5));
    }
    killed.kill().unwrap();
    killed.wait().unwrap();
    let output = campaign(directory.path(), &file, &[]);
    assert!(stderr_of(&output).contains("resuming"), "{}", stderr_of(&output));
    let newest = newest(directory.path());
    let journal: Vec<serde_json::Value> = fs::read_to_string(newest.join("journal.jsonl"))
        .unwrap()
        .lines()
        .skip(1)
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(journal.len(), 4, "{journal:?}");
    let left = journal[1]["abandoned"]["directory"].as_str().unwrap();
    let whole = journal[3]["done"]["rows"][0]["directory"].as_str().unwrap();
    assert_ne!(left, whole);
    let info = json(&directory.path().join(left).join("run.json"));
    assert_eq!(info["ended_early"], "its campaign was killed");
    assert!(directory.path().join(whole).join("history.jsonl.zst").is_file());
}

#[test]
fn a_journal_whose_verdict_was_changed_is_discarded() {
    let directory = results();
    let text = "[matrix]\ntarget = \"raft-kv --bug stale-read\"\nnodes = 3\ntime-limit = \"2s\"\nrate = 50\nseeds = 1\n";
    let file = file(directory.path(), text);
    assert_eq!(status(&campaign(directory.path(), &file, &[])), 1);
    let newest = newest(directory.path());
    fs::remove_file(newest.join("summary.json")).unwrap();
    let journal = fs::read_to_string(newest.join("journal.jsonl")).unwrap();
    fs::write(newest.join("journal.jsonl"), journal.replace("\"verdict\":false", "\"verdict\":true"))
        .unwrap();

    let output = campaign(directory.path(), &file, &[]);
    assert_eq!(status(&output), 1, "{}", stderr_of(&output));
    assert!(stderr_of(&output).contains("journal.jsonl is damaged"), "{}", stderr_of(&output));
}

#[test]
fn a_journal_cannot_name_a_directory_outside_of_the_results() {
    let directory = results();
    let results = directory.path().join("results");
    let victim = directory.path().join("victim");
    let text =
        "[matrix]\ntarget = \"raft-kv\"\nnodes = 3\nfaults = \"none\"\ntime-limit = \"1s\"\nseeds = 1\n";
    let file = file(directory.path(), text);
    campaign(&results, &file, &[]);
    let newest = newest(&results);
    // Without its summary the campaign is resumed, and marks the runs that were under way.
    fs::remove_file(newest.join("summary.json")).unwrap();
    let stored = CampaignDirectory::at(&newest);
    let (journal, _): (BatchJournal, _) =
        BatchJournal::open(stored.journal(), stored.record().unwrap().system, false, None).unwrap();
    journal
        .note_recording(Recording {
            cell: "c".to_owned(),
            seed: 1,
            round: 0,
            directory: "../victim".to_owned(),
        })
        .unwrap();
    drop(journal);
    fs::create_dir(&victim).unwrap();
    let info = r#"{"format":1,"version":"0","binary":"0","command":"","started":"","target":{"name":"t"},"workload":"w","seed":1,
        "nodes":3,"plan":{"target":"t"},"faults":[],"proxied":true}"#;
    fs::write(victim.join("run.json"), info).unwrap();
    let output = campaign(&results, &file, &[]);
    assert_eq!(status(&output), 255, "{}", stderr_of(&output));
    assert!(stderr_of(&output).contains("expected a directory in"), "{}", stderr_of(&output));
    assert_eq!(fs::read_to_string(victim.join("run.json")).unwrap(), info);
}

/// It checks each cell of the file, but no run begins after the budget.
#[second_tier]
#[test]
fn the_campaign_of_planted_bugs_is_possible() {
    let directory = results();
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../harness/examples/planted-bugs.toml");
    let output = campaign(directory.path(), Path::new(file), &["--budget", "1ms"]);
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("of 14 planted bugs found"), "{text}{}", stderr_of(&output));
}

#[test]
fn errors_in_the_file_are_reported_with_line_and_suggestion() {
    let directory = results();
    let refused = |text: &str, words: &[&str]| {
        let output = campaign(directory.path(), &file(directory.path(), text), &[]);
        assert_eq!(status(&output), 254, "{text}: {}", stderr_of(&output));
        for word in words {
            let stderr = stderr_of(&output);
            assert!(stderr.contains(word), "{text}: expected {word:?} in: {stderr}");
        }
    };
    let good = "[matrix]\nseeds = \"0..2\"\n";
    refused("[matirx]\n", &["trial.toml:1", "unknown key \"matirx\"", "did you mean \"matrix\"?"]);
    refused(&format!("{good}target = \"raftkv\""), &["trial.toml:3", "did you mean \"raft-kv\"?"]);
    refused(&format!("{good}target = \"raft-kv --reads laese\""), &["did you mean \"lease\"?"]);
    refused(&format!("{good}target = \"raft-kv\"\nfaults = \"kil\""), &["toml:4", "did you mean \"kill\"?"]);
    refused(&format!("{good}target = \"raft-kv\"\nworkload = \"rounds\""), &["toml:4", "unknown workload"]);
    refused(&format!("{good}target = \"raft-kv\"\ntime-limit = \"10\""), &["toml:4", "expected a duration"]);
    refused(&format!("{good}target = \"raft-kv\"\nnodes = 0"), &["toml:4", "expected 1 to 1000"]);
    refused(&format!("{good}target = \"raft-kv\"\nseed = 1"), &["toml:4", "did you mean \"seeds\"?"]);
    let versions = format!("{good}target = \"raft-kv\"\nworkload = \"versions\"");
    refused(&versions, &["toml:4", "raft-kv does not support"]);
    let simulated = format!("{good}target = \"zookeeper\"\nengine = \"sim\"");
    refused(&simulated, &["toml:3", "only runs as real processes"]);
    let unsupported = format!("{good}target = \"echo\"\nengine = \"native\"\nfaults = \"disk\"");
    refused(&unsupported, &["toml:5", "disk faults are not supported"]);
    let impossible =
        format!("{good}target = \"raft-kv\"\nengine = \"native\"\nnodes = 1\nfaults = \"partition\"");
    refused(&impossible, &["toml:3", "no fault in \"partition\" is possible with 1 node"]);
    refused("", &["toml:1", "the matrix is empty"]);
    refused(&format!("{good}target = []"), &["toml:3", "the matrix is empty"]);
    refused("[matrix]\nseeds = \"5..5\"\ntarget = \"raft-kv\"", &["toml:2", "is empty"]);
    refused("[matrix\n", &["toml:1", "invalid TOML"]);
    assert!(!directory.path().join("campaigns").exists(), "a campaign was started");
    let missing = ordalia_with(&["campaign", "/no/such.toml"]);
    assert_eq!(status(&missing), 254);
    let wrong = ordalia_with(&["campaign", "x.toml", "--fail-fast=invald"]);
    assert!(status(&wrong) == 254 && stderr_of(&wrong).contains("did you mean"), "{}", stderr_of(&wrong));
}

#[test]
fn a_campaign_that_demands_all_coverage_points_is_unknown_without_them() {
    let directory = results();
    let matrix =
        "[[include]]\ntarget = \"raft-kv\"\nnodes = 3\nfaults = \"none\"\ntime-limit = \"3s\"\nseeds = [1]\n";
    let with = |head: &str| {
        campaign(directory.path(), &file(directory.path(), &format!("{head}\n{matrix}")), &["--fresh"])
    };
    assert_eq!(with("").status.code(), Some(0));
    assert_eq!(with("require-coverage = true").status.code(), Some(2));
    let summary = fs::read_to_string(newest(directory.path()).join("summary.json")).unwrap();
    assert!(summary.contains("raft-kv: a follower truncated a conflict"), "{summary}");
    assert_eq!(with("require-coverage = 1").status.code(), Some(254));
}

/// Runs two seeds of a target with these expectations. Returns the status and the JUnit XML.
fn expecting(target: &str, expectation: &str) -> (i32, String) {
    let directory = results();
    let cell = "nodes = 3\nfaults = \"partition\"\nseeds = [1, 3]\ntime-limit = \"4s\"";
    let file = file(directory.path(), &format!("[matrix]\ntarget = \"{target}\"\n{cell}\n{expectation}\n"));
    let junit = directory.path().join("junit.xml");
    let output = campaign(directory.path(), &file, &["--junit", junit.to_str().unwrap()]);
    (status(&output), fs::read_to_string(junit).unwrap_or_else(|_| stderr_of(&output)))
}

#[test]
fn an_expected_violation_passes() {
    let (status, junit) = expecting("raft-kv --bug ack-before-commit", "expect = \"invalid\"");
    assert!(status == 0 && junit.contains("<testcase") && !junit.contains("<failure"), "{status}: {junit}");
}

#[test]
fn an_expected_violation_that_is_not_found_fails() {
    let (status, junit) = expecting("raft-kv", "expect = \"invalid\"");
    assert!(status == 1 && junit.contains("<failure"), "{status}: {junit}");
}

/// Runs a campaign in which only the cluster size varies. Returns its output, with single spaces, and its page.
fn two_sizes() -> (String, String) {
    let directory = results();
    let text = "[matrix]\ntarget = 'raft-kv'\nnodes = [1, 3]\nfaults = 'none'\nrate = 50\ntime-limit = '3s'\nseeds = [1]";
    let output = campaign(directory.path(), &file(directory.path(), text), &[]);
    let words = Vec::from_iter(String::from_utf8_lossy(&output.stdout).split_whitespace()).join(" ");
    (words, fs::read_to_string(newest(directory.path()).join("index.html")).unwrap())
}

#[test]
fn a_campaign_prints_a_row_per_cell_and_the_shared_settings_once() {
    let (said, _) = two_sizes();
    for text in ["availability nodes 1 VALID 1 of 1", "% nodes 3 VALID 1 of 1", "all cells: sim · raft-kv"] {
        assert!(said.contains(text), "expected {text:?} in: {said}");
    }
}

#[test]
fn the_page_plots_the_headline_metrics_of_each_run() {
    let (_, page) = two_sizes();
    // A single node sends no messages.
    assert_eq!(page.matches("<title>seed 1: ").count(), 2 * 5 - 1);
}
