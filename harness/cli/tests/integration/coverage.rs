//! A pass must be earned: by single runs, and by every command that runs a batch.

use std::fs;
use std::path::Path;

use ordalia::checker::{Budget, Verdict};
use ordalia::run::{SimTest, SimTests};
use ordalia_history::{Event, Process};
use ordalia_judge::{COVERAGE, Ledger, Requirement, RequirementScope, RunVerdict, judge_directory};
use ordalia_nemesis::TimedFault;
use ordalia_sim::{RecordingOptions, SimRun};
use ordalia_store::plan::{Rate, TestPlan};
use ordalia_store::record::RunDirectory;
use ordalia_tiers::{nightly, second_tier};
use proptest::prelude::*;

use crate::support::{catalog, command_in, expect_in, json, latest, results};

/// A short simulated test of the correct Raft store.
fn raft_test(seed: u64) -> SimTest {
    raft_test_with("kill,partition,pause", seed)
}

fn raft_test_with(faults: &str, seed: u64) -> SimTest {
    let plan = TestPlan {
        target: "raft-kv".to_owned(),
        workload: Some("register".to_owned()),
        faults: Some(faults.to_owned()),
        nodes: Some(3),
        rate: Some(Rate(Some(40.0))),
        time_limit: Some(std::time::Duration::from_secs(6)),
        ..TestPlan::default()
    };
    SimTests::new(&catalog(), &plan).unwrap().test(seed)
}

/// Stores a run, and judges it from its files.
fn judge_stored(test: &SimTest, run: &SimRun, budget: &Budget) -> RunVerdict {
    let results = results();
    let directory = RunDirectory::create(results.path(), "t.w", "20260102T030405Z", 0).unwrap();
    run.store(&test.settings.schedule, &directory).unwrap();
    judge_directory(&directory, &test.workload().criteria(None, &test.settings.plan.options), budget).unwrap()
}

/// Removes the client operations that a condition selects, and renumbers the other events.
fn remove_operations(run: &mut SimRun, is_removed: impl Fn(&Event) -> bool) {
    run.events.retain(|event| !matches!(event.process, Process::Client(_)) || !is_removed(event));
    for (index, event) in (0..).zip(&mut run.events) {
        event.index = index;
    }
}

/// Removes the evidence for a requirement from a run. There is no wildcard, so each new requirement must be considered here.
fn remove_evidence(requirement: &Requirement, run: &mut SimRun, budget: &mut Budget) {
    match requirement {
        Requirement::Fault(fault) => {
            for record in run.faults.iter_mut().filter(|record| record.kind == fault.kind.name()) {
                record.effective = None;
            }
        }
        Requirement::Failover { .. } => run.status.clear(),
        Requirement::AnyOperation => remove_operations(run, |_| true),
        // The remaining operations must not depend on the removed ones. So the reads go too, and `cas` goes with `write`.
        Requirement::Responses(name) | Requirement::Successes(name) => {
            let dependent = if name == "read" { "read" } else { "cas" };
            remove_operations(run, |event| event.f == *name || event.f == dependent || event.f == "read");
        }
        Requirement::ObservedWrite => remove_operations(run, |event| event.f != "write"),
        Requirement::Claim(_) => budget.time = std::time::Duration::ZERO,
        Requirement::FinalRead(node) => {
            let nodes = &mut run.info.final_reads.as_mut().unwrap().nodes;
            let reads = nodes.iter_mut().find(|reads| reads.name == *node).unwrap();
            reads.unread = std::mem::take(&mut reads.served);
        }
        Requirement::AnyFault
        | Requirement::DueFailovers
        | Requirement::TriggeredFault(_)
        | Requirement::RoundEvent(_)
        | Requirement::Step { .. }
        | Requirement::SomeStates
        | Requirement::AllStates
        | Requirement::Role(_)
        | Requirement::Timeout(_)
        | Requirement::Effect(_)
        | Requirement::LargeValues
        | Requirement::OldProcess
        | Requirement::OldKeys
        | Requirement::Compaction
        | Requirement::TornWrite
        | Requirement::RestartAfterDiskError
        | Requirement::Requests(_)
        | Requirement::Planned(_)
        | Requirement::Seeds
        | Requirement::Completion
        | Requirement::CoveragePoints => panic!("this test does not require {requirement}"),
    }
}

fn is_named(requirement: &Requirement, verdict: &RunVerdict) -> bool {
    // Too few responses explain too few successes.
    let named = match requirement {
        Requirement::Successes(name) => Requirement::Responses(name.clone()),
        other => other.clone(),
    };
    verdict.checkers[COVERAGE].reasons().iter().any(|reason| reason.contains(&named.to_string()))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3, failure_persistence: None, max_shrink_iters: 0, ..ProptestConfig::default() })]

    #[test]
    fn without_the_evidence_for_any_one_requirement_a_run_and_its_batch_are_unknown(seed in 0..1_000_u64) {
        let test = raft_test(seed);
        let run = test.run(RecordingOptions::default()).unwrap();
        let complete = judge_stored(&test, &run, &Budget::default());
        prop_assume!(!complete.coverage().is_thin);
        prop_assert_eq!(complete.valid, Verdict::Valid);

        for entry in complete.coverage().requirements.iter().filter(|entry| entry.scope == RequirementScope::Run) {
            let mut reduced = run.clone();
            let mut budget = Budget::default();
            remove_evidence(&entry.requirement, &mut reduced, &mut budget);
            let verdict = judge_stored(&test, &reduced, &budget);
            prop_assert_eq!(verdict.valid, Verdict::Unknown, "{}: {:?}", entry.requirement, *verdict);
            prop_assert!(is_named(&entry.requirement, &verdict), "{}: {:?}", entry.requirement, verdict.checkers[COVERAGE]);

            let mut ledger = Ledger::default();
            ledger.add_run(&verdict);
            ledger.add_run(&verdict);
            let batch = ledger.conclude();
            prop_assert_eq!(batch.verdict(), Verdict::Unknown);
            prop_assert!(batch.unmet.iter().any(|unmet| unmet.contains(&entry.requirement.to_string())), "{:?}", batch);
        }
    }
}

/// Judges a test with rounds, in which those that wait for a write end without one after this percentage of their limit.
/// Returns the scope of the requirement that a write ends a round.
fn scope_of_missed_writes(percent: u64) -> RequirementScope {
    let waits = |timed: &TimedFault| timed.triggers().any(|trigger| trigger == TimedFault::ACKNOWLEDGED);
    let mut tests = (0..20).map(|seed| raft_test_with("rounds", seed));
    let test = tests.find(|test| test.settings.schedule.faults.iter().take(4).any(waits)).unwrap();
    let mut run = test.run(RecordingOptions::default()).unwrap();
    for timed in &test.settings.schedule.faults {
        if waits(timed) {
            let mut records = run.faults.iter_mut().filter(|record| record.fault == timed.id);
            let Some(start_ns) = records.next().map(|record| record.time) else { continue };
            for record in records {
                record.time = start_ns + timed.for_ms * percent * 10_000;
                record.evidence = ordalia_nemesis::Evidence::default();
            }
        }
    }
    let verdict = judge_stored(&test, &run, &Budget::default());
    let requirement = Requirement::RoundEvent(TimedFault::ACKNOWLEDGED.to_owned());
    let coverage = verdict.coverage();
    let entry = coverage.requirements.iter().find(|entry| entry.requirement == requirement).unwrap();
    assert!(!entry.is_met());
    entry.scope
}

#[test]
fn rounds_that_time_out_waiting_for_a_write_prevent_a_pass() {
    assert_eq!(scope_of_missed_writes(100), RequirementScope::Batch);
}

#[test]
fn rounds_that_the_time_limit_cuts_off_do_not_prevent_a_pass() {
    assert_eq!(scope_of_missed_writes(10), RequirementScope::Optional);
}

#[test]
fn a_checker_timeout_is_not_pooled_away() {
    let test = raft_test(1);
    let run = test.run(RecordingOptions::default()).unwrap();
    let mut ledger = Ledger::default();
    ledger.add_run(&judge_stored(&test, &run, &Budget::default()));
    assert_eq!(ledger.conclude().verdict(), Verdict::Valid);
    ledger.add_run(&judge_stored(
        &test,
        &run,
        &Budget { time: std::time::Duration::ZERO, ..Budget::default() },
    ));
    assert_eq!(ledger.conclude().verdict(), Verdict::Unknown);
}

#[test]
fn a_node_without_final_reads_is_not_pooled_away() {
    let test = raft_test(1);
    let mut run = test.run(RecordingOptions::default()).unwrap();
    let mut ledger = Ledger::default();
    ledger.add_run(&judge_stored(&test, &run, &Budget::default()));
    remove_evidence(&Requirement::FinalRead("n3".to_owned()), &mut run, &mut Budget::default());
    ledger.add_run(&judge_stored(&test, &run, &Budget::default()));
    assert_eq!(ledger.conclude().verdict(), Verdict::Unknown);
}

#[test]
fn a_failed_injector_is_not_pooled_away() {
    let test = raft_test(1);
    let mut run = test.run(RecordingOptions::default()).unwrap();
    let mut ledger = Ledger::default();
    ledger.add_run(&judge_stored(&test, &run, &Budget::default()));
    run.faults[0].effective = Some(false);
    ledger.add_run(&judge_stored(&test, &run, &Budget::default()));
    assert_eq!(ledger.conclude().verdict(), Verdict::Unknown);
}

/// The settings of a test that completes only a few operations of each type.
const THIN: &str = "-w register -n 3 -t 1s -r 10 --faults none";

/// Writes a campaign of such tests, with these further lines at its top.
fn write_thin_campaign(directory: &Path, seeds: &str, head: &str) {
    let defaults = "engine = \"sim\"\nworkload = \"register\"\nnodes = 3\ntime-limit = \"1s\"\nrate = 10\nfaults = \"none\"";
    let text =
        format!("{head}\n[defaults]\n{defaults}\nseeds = \"{seeds}\"\n[matrix]\ntarget = [\"raft-kv\"]\n");
    fs::write(directory.join("thin.toml"), text).unwrap();
}

/// For each command that runs several tests, its arguments for a batch of one or two thin tests. `None` for a command whose
/// exit status is not a verdict on the system.
fn thin_batch(command: &str) -> Option<String> {
    match command {
        "run" => Some(format!("raft-kv {THIN} --seeds 0..2")),
        "search" => Some(format!("raft-kv {THIN} --budget 1s -j 1")),
        "sim" => Some(format!("raft-kv {THIN} --seeds 0..1")),
        "campaign" => Some("thin.toml".to_owned()),
        "gate" => Some("--campaign thin.toml --baseline thin.json --update".to_owned()),
        "compare" => Some(format!("raft-kv paxos --engine sim {THIN} --seeds 0..1")),
        "shrink" | "verify" => None,
        _ => panic!(
            "`{command}` runs batches, so it must judge them with ordalia_judge::Pool and be listed here"
        ),
    }
}

#[second_tier]
#[test]
fn no_batch_command_passes_without_meeting_its_requirements() {
    let directory = results();
    let here = directory.path();
    write_thin_campaign(here, "0..1", "");
    let (_, help) = command_in(here, "--help");
    let lines = help.lines().filter_map(|line| line.strip_prefix("  ")?.split_once("  "));
    let commands = Vec::from_iter(
        lines.map(|(name, _)| name).filter(|name| !name.is_empty() && name.chars().all(char::is_lowercase)),
    );
    assert!(commands.contains(&"campaign"), "{help}");

    for command in commands {
        let (_, help) = command_in(here, &format!("{command} --help"));
        let runs_batches = help
            .lines()
            .map(str::trim)
            .any(|line| line.starts_with("--seeds") || line.starts_with("--budget"));
        if runs_batches && let Some(arguments) = thin_batch(command) {
            expect_in(here, &format!("{command} {arguments}"), 2, "not tested: responses to");
        }
    }
}

#[test]
fn thin_runs_pass_together_and_are_counted() {
    let directory = results();
    write_thin_campaign(directory.path(), "0..40", "");
    expect_in(directory.path(), "campaign thin.toml", 0, "40 thin");
    expect_in(directory.path(), &format!("sim raft-kv {THIN} --seeds 0..40"), 0, "40 thin");
}

#[test]
fn a_closed_range_that_the_budget_cuts_short_is_unknown() {
    let directory = results();
    let test = "sim raft-kv -w register -n 3 -t 2s -r 50 --faults none --budget 200ms";
    expect_in(directory.path(), &format!("{test} --seeds 0..1000000"), 2, "of 1,000,000 seeds ran");
}

#[test]
fn an_open_range_needs_a_budget() {
    let directory = results();
    write_thin_campaign(directory.path(), "0..", "");
    expect_in(directory.path(), "campaign thin.toml", 254, "requires a budget");
    expect_in(directory.path(), "sim raft-kv --seeds 0..", 254, "requires --budget");
}

#[test]
fn a_dry_run_lists_the_requirements() {
    let output = expect_in(
        results().path(),
        "run raft-kv --faults kill,pause --dry-run",
        0,
        "a valid verdict requires:",
    );
    for requirement in
        ["kill with acknowledged data", "pause with", "a failover", "10 responses to cas", "linearizable"]
    {
        assert!(output.contains(requirement), "{requirement}: {output}");
    }
}

#[test]
fn a_load_without_room_for_each_requested_fault_is_refused() {
    let command = "run raft-kv --faults kill,pause,delay --fault-duration 2s -t 4s";
    expect_in(results().path(), command, 254, "; use --time-limit");
}

#[nightly]
#[test]
fn without_a_time_limit_a_fault_lasts_until_its_failover() {
    let directory = results();
    // The declared failover time is far too short, so the planned faults end before an election can begin.
    let test = "run raft-kv --election-timeout-ms 6000 --failover-time 100ms --faults kill:leader -n 3 -r 20 --seed 1";
    expect_in(directory.path(), test, 0, "a failover");
    let schedule = json(&latest(&directory.path().join("results")).join("schedule.json"));
    assert!(schedule["faults"][0]["for_ms"].as_u64().unwrap() > 6_000, "{schedule}");
    assert!(schedule["faults"][1]["at_ms"].as_u64().unwrap() > 6_000, "{schedule}");
}
