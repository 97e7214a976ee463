//! The check of a history that grows: the early end of `run`, and its agreement with the check of the whole history.
//!
//! ```text
//! ORDALIA_RUNS=1000 cargo test --release -p ordalia-cli --test integration live::many -- --ignored --nocapture
//! ```

use std::time::Duration;

use ordalia::Catalog;
use ordalia::catalog::PlantedBug;
use ordalia::run::{SimTest, SimTests};
use ordalia_history::verdict::{Budget, Checker, EvidenceFile, History, MINIMAL, Verdict};
use ordalia_history::{EventPairer, PairingUpdate, Process};
use ordalia_store::plan::TestPlan;
use ordalia_tiers::second_tier;

use crate::support::{assert_same_verdict_again, catalog, expect_in, json, latest, processes_of, results};

#[second_tier]
#[test]
fn the_first_stale_read_ends_a_long_run() {
    let results = results();
    let faults = "--faults partition:leader --fault-interval 500ms";
    let command = format!("run raft-kv --reads local {faults} -n 3 -t 2m --seed 1 --results .");
    let output = expect_in(results.path(), &command, 1, "linearizable is violated");
    assert!(output.contains("--no-fail-fast") && !output.contains("ended early"), "{output}");
    let run = latest(results.path());
    let info = json(&run.join("run.json"));
    let verdict = json(&run.join("verdict.json"));
    assert!(info["load_ms"].as_u64().unwrap() < 120_000, "{info:#}");
    for (name, judgement) in verdict["checkers"].as_object().unwrap() {
        assert!(judgement["valid"] == (name != "linearizable"), "{name}: {judgement:#}");
    }
    assert!(processes_of(results.path()).is_empty(), "nodes outlived their run");
    assert_same_verdict_again(&run);
}

/// The numbers of simulated runs, by what became of them.
#[derive(Debug, Default)]
struct Tally {
    runs: u64,
    with_bug: u64,
    operations: usize,
    invalid: u64,
    /// The invalid runs whose violation was reported before the end.
    found_early: u64,
    /// The valid runs in which a key had to be read again.
    valid_but_reread: u64,
}

/// Asserts that the online form of a checker agrees with it. Returns the verdict, whether a violation was reported early, and
/// whether a key was deferred.
fn compare(checker: &dyn Checker, history: &History, command: &str) -> Option<(Verdict, bool, bool)> {
    let budget = Budget::default();
    let mut pairing = EventPairer::default();
    let mut online = checker.online(&budget)?;
    for event in history.events.iter().filter(|event| event.process.is_client()) {
        match pairing.push(event).unwrap() {
            PairingUpdate::Invoked(_, operation) => online.invoked(operation),
            PairingUpdate::Completed(_, operation) => online.completed(&operation),
            PairingUpdate::Nemesis => {}
        }
        if event.index % 257 == 0 {
            online.status();
        }
    }
    let status = online.status();
    for (_, operation) in &pairing.finish() {
        online.completed(operation);
    }
    let (live, live_files) = online.finish(&|keys| {
        let events =
            history.events.iter().filter(|one| one.process == Process::Nemesis || keys.contains(&one.key));
        History::new(events.cloned().collect()).ok()
    });
    let (whole, files) = checker.check_with_evidence(history, &budget);
    assert_eq!((live.valid, &live.findings), (whole.valid, &whole.findings), "{command}");
    assert!(status.violation.is_none() || whole.valid == Verdict::Invalid, "{command}: {status:?}");
    let minimal = |files: Vec<EvidenceFile>| files.into_iter().find(|file| file.name == MINIMAL);
    assert_eq!(minimal(live_files), minimal(files), "{command}");
    Some((whole.valid, status.violation.is_some(), !status.deferred.is_empty()))
}

impl Tally {
    /// Runs a test, unless it has no online checker of safety. Returns whether it was run.
    fn run(&mut self, test: &SimTest) -> bool {
        let mut checkers = test.workload().criteria(None, &test.settings.plan.options).checkers;
        checkers.retain(|one| one.judges_prefixes() && one.online(&Budget::default()).is_some());
        if checkers.is_empty() {
            return false;
        }
        let history = History::new(test.run(Default::default()).unwrap().events).unwrap();
        let command = test.command.as_deref().unwrap_or_default();
        let compared = checkers.iter().filter_map(|one| compare(one.as_ref(), &history, command));
        let (verdict, was_early, was_deferred) = compared.max().unwrap();
        self.runs += 1;
        self.with_bug += u64::from(!test.settings.plan.bugs.is_empty());
        self.operations += history.operations.len();
        self.invalid += u64::from(verdict == Verdict::Invalid);
        self.found_early += u64::from(was_early);
        self.valid_but_reread += u64::from(verdict == Verdict::Valid && was_deferred);
        true
    }

    /// Runs so many tests. The sources take turns, and each goes through its seeds.
    fn run_some(&mut self, sources: &[SimTests], runs: u64) {
        let tests = (0..).flat_map(|seed| sources.iter().map(move |source| source.test(seed)));
        tests.filter(|test| self.run(test)).take(runs as usize).count();
    }
}

/// The tests of every planted bug.
fn with_bugs(catalog: &Catalog, plan: &TestPlan) -> Vec<SimTests> {
    let bugs = PlantedBug::all(catalog, None, &[]).unwrap();
    bugs.iter().map(|bug| SimTests::with_all_workloads(catalog, &bug.plan(plan)).unwrap()).collect()
}

/// Tests that have stale reads even if they are short.
fn with_local_reads(catalog: &Catalog, plan: &TestPlan) -> Vec<SimTests> {
    let plan = TestPlan { workload: Some("register".to_owned()), ..plan.clone() };
    vec![SimTests::new(catalog, &plan.with_target("raft-kv --reads local").unwrap()).unwrap()]
}

/// Compares so many runs of correct targets, and as many of the `wrong` ones.
fn agree(runs: u64, time_limit: Duration, wrong: fn(&Catalog, &TestPlan) -> Vec<SimTests>) -> Tally {
    // An invariant would end a run before its clients see the bug.
    let plan = TestPlan { time_limit: Some(time_limit), no_invariants: true, ..TestPlan::default() };
    let catalog = catalog();
    let mut tally = Tally::default();
    let of_target = |name: &str| TestPlan { target: name.to_owned(), ..plan.clone() };
    let correct =
        catalog.targets().iter().map(|one| SimTests::with_all_workloads(&catalog, &of_target(one.info.name)));
    tally.run_some(&Vec::from_iter(correct.map(Result::unwrap)), runs);
    tally.run_some(&wrong(&catalog, &plan), runs);
    tally
}

#[test]
fn live_and_final_verdicts_agree_on_simulated_runs() {
    let tally = agree(3, Duration::from_secs(2), with_local_reads);
    assert!(tally.found_early > 0 && tally.invalid < tally.runs, "{tally:?}");
}

#[test]
#[ignore = "runs for minutes; the command is at the top of this file"]
fn many_simulated_runs_agree() {
    let runs: u64 = std::env::var("ORDALIA_RUNS").map_or(1_000, |text| text.parse().unwrap());
    println!("{:?}", agree(runs / 2, Duration::from_secs(10), with_bugs));
}
