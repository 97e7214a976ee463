//! Tests of the order, interruption and resumption of campaigns, with a fake executor.

#![allow(clippy::unwrap_used, reason = "a test may fail by panicking")]
#![allow(clippy::disallowed_methods, reason = "tests use temporary files")]

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ordalia_campaign::batch::{BatchJournal, Earlier, TimeBudget, catch_panic};
use ordalia_campaign::{
    CampaignDirectory, CampaignObserver, CampaignOutcome, CampaignRunner, CampaignStopReason, Cell,
    CheckerVerdict, Expectation, FailFast, FirstDetection, Job, JobExecutor, JobOutcome, Limits, Plan,
    PlanRecord, Row, StoredCampaign, Summary,
};
use ordalia_history::verdict::Verdict;
use ordalia_judge::{Coverage, CoverageEntry, Requirement, RequirementScope};
use ordalia_node::BoxError;
use ordalia_store::plan::{Engine, TestPlan};
use ordalia_store::record::{ConfinedPath, Fingerprint, StaleReason};

fn cell(name: &str, engine: Engine, seeds: std::ops::Range<u64>) -> Cell {
    let plan =
        TestPlan { engine: Some(engine), target: "t".to_owned(), seeds: seeds.into(), ..TestPlan::default() };
    Cell::new(name, plan)
}

/// 20 simulated jobs in two cells, and 4 real ones.
fn plan() -> Plan {
    let cells =
        vec![cell("r", Engine::Native, 0..4), cell("a", Engine::Sim, 0..10), cell("b", Engine::Sim, 0..10)];
    Plan::new("p", cells)
}

fn record(plan: &Plan, server: &str) -> PlanRecord {
    let mut system = Fingerprint::default();
    system.add_value("server", server);
    PlanRecord {
        format: ordalia_campaign::format::PLAN.current,
        system,
        commit: None,
        name: plan.name.clone(),
        checksum: plan.checksum(),
        version: "1".to_owned(),
        binary: "0".to_owned(),
        started: "now".to_owned(),
        cells: plan.cells.clone(),
    }
}

/// An executor that only records its jobs. `interrupt_at` is the job at which it is interrupted.
#[derive(Default)]
struct FakeExecutor {
    executed: Mutex<Vec<Job>>,
    abandoned: Mutex<Vec<String>>,
    interrupt_at: Option<Job>,
    stop: AtomicBool,
    panics_at: Option<u64>,
    /// The seed whose abandoned run shows a violation.
    recovers: Option<u64>,
    invalid: Option<(usize, u64)>,
}

impl JobExecutor for FakeExecutor {
    fn execute(&self, cell: &Cell, job: Job, recording: &(dyn Fn(&str) + Sync)) -> JobOutcome {
        recording(&format!("t.w/{}-{}", cell.name, job.seed));
        assert_ne!(self.panics_at, Some(job.seed), "asked for");
        if self.interrupt_at == Some(job) {
            self.stop.store(true, Ordering::Relaxed);
            return JobOutcome::Interrupted(Some("t.w/left".to_owned()));
        }
        self.executed.lock().unwrap().push(job);
        let mut result = Row { verdict: Verdict::Valid, wall_ms: 1, ..Row::default() };
        let claim = CoverageEntry {
            observed: 1,
            ..CoverageEntry::new(Requirement::Claim("linearizable".to_owned()), RequirementScope::Run)
        };
        result.coverage = Some(Box::new(Coverage { requirements: vec![claim], ..Coverage::default() }));
        if self.invalid == Some((job.cell, job.seed)) {
            result.verdict = Verdict::Invalid;
            let checker = "linearizable".to_owned();
            let why = "stale".to_owned();
            result.not_valid.push(CheckerVerdict::new(&checker, Verdict::Invalid, why));
        }
        JobOutcome::Done(Box::new(result))
    }

    fn abandon(&self, directory: &str) -> Result<(), BoxError> {
        self.abandoned.lock().unwrap().push(directory.to_owned());
        Ok(())
    }

    fn recover_violation(&self, _: &Cell, seed: u64, _: &str) -> Option<Row> {
        (self.recovers == Some(seed))
            .then(|| Row { verdict: Verdict::Invalid, ..Row::failed(seed, "why".to_owned()) })
    }
}

impl CampaignObserver for FakeExecutor {}

fn limits(jobs: usize, fail_fast: FailFast) -> Limits {
    Limits { jobs, real_jobs: 1, fail_fast, budget: TimeBudget::new(None), reserve: Duration::ZERO }
}

fn open(journal: &Path) -> (BatchJournal, Earlier) {
    BatchJournal::open(ConfinedPath::new(journal), Fingerprint::default(), false, None).unwrap()
}

fn run_campaign(fake: &FakeExecutor, plan: &Plan, journal: &Path, limits: Limits) -> CampaignOutcome {
    let (journal, earlier) = open(journal);
    let is_interrupted = &|| fake.stop.load(Ordering::Relaxed);
    let runner =
        CampaignRunner { plan, executor: fake, observer: fake, journal: &journal, limits, is_interrupted };
    runner.run(&plan.jobs_in_order(), earlier, &|_| Vec::new()).unwrap()
}

#[test]
fn each_job_runs_once_and_simulated_jobs_come_first() {
    let directory = tempfile::tempdir().unwrap();
    let fake = FakeExecutor::default();
    let plan = plan();
    let journal = directory.path().join("j");
    let outcome = run_campaign(&fake, &plan, &journal, limits(1, FailFast::Never));
    assert_eq!((outcome.ended, outcome.done.len()), (CampaignStopReason::All, 24));
    let executed = fake.executed.lock().unwrap();
    let expected = [(1, 0), (2, 0), (1, 1), (2, 1)].map(|(cell, seed)| Job::new(cell, seed));
    assert_eq!(executed[..4], expected);
    assert_eq!(executed[20..].iter().map(|job| job.cell).collect::<Vec<_>>(), [0; 4]);
}

#[test]
fn a_campaign_is_resumed_without_repeating_or_losing_a_job() {
    let directory = tempfile::tempdir().unwrap();
    let plan = plan();
    let whole = directory.path().join("whole");
    run_campaign(&FakeExecutor::default(), &plan, &whole, limits(3, FailFast::Never));
    let text = std::fs::read(&whole).unwrap();
    // The process dies at many positions in the journal.
    for cut in (0..text.len()).step_by(397).chain([1, text.len() - 1, text.len()]) {
        let journal = directory.path().join("cut");
        std::fs::write(&journal, &text[..cut]).unwrap();
        let (_, before) = open(&journal);
        let fake = FakeExecutor::default();
        let outcome = run_campaign(&fake, &plan, &journal, limits(2, FailFast::Never));
        assert_eq!((outcome.ended, outcome.done.len()), (CampaignStopReason::All, 24), "cut at {cut}");
        assert_eq!(fake.executed.lock().unwrap().len(), 24 - before.rows.len(), "cut at {cut}");
        assert_eq!(
            fake.abandoned.lock().unwrap().len(),
            before.recordings.len() - before.rows.len(),
            "cut at {cut}"
        );
        assert_eq!(open(&journal).1.rows.len(), 24, "cut at {cut}");
    }
}

#[test]
fn an_interrupted_job_is_run_again() {
    let directory = tempfile::tempdir().unwrap();
    let plan = plan();
    let journal = directory.path().join("j");
    let fake = FakeExecutor { interrupt_at: Some(Job::new(2, 4)), ..FakeExecutor::default() };
    let outcome = run_campaign(&fake, &plan, &journal, limits(1, FailFast::Never));
    assert_eq!((&outcome.ended, outcome.done.len()), (&CampaignStopReason::Interrupted, 9));
    let summary = Summary::new(&plan, &record(&plan, "x"), &outcome);
    assert!(summary.interrupted && !summary.finished);
    assert_eq!(summary.verdict, Verdict::Unknown);
    let fake = FakeExecutor::default();
    let outcome = run_campaign(&fake, &plan, &journal, limits(1, FailFast::Never));
    assert_eq!((outcome.ended, outcome.done.len()), (CampaignStopReason::All, 24));
    assert_eq!(fake.executed.lock().unwrap()[0], Job::new(2, 4));
    assert!(fake.abandoned.lock().unwrap().is_empty(), "the interrupted job was marked already");
}

#[test]
#[should_panic(expected = "asked for")]
fn a_panic_ends_the_campaign_without_a_verdict() {
    let directory = tempfile::tempdir().unwrap();
    let fake = FakeExecutor { panics_at: Some(7), ..FakeExecutor::default() };
    run_campaign(&fake, &plan(), &directory.path().join("j"), limits(2, FailFast::Never));
}

#[test]
fn a_violation_in_an_abandoned_run_survives_resuming() {
    let directory = tempfile::tempdir().unwrap();
    let journal = directory.path().join("j");
    let dying = FakeExecutor { panics_at: Some(7), ..FakeExecutor::default() };
    assert!(catch_panic(|| run_campaign(&dying, &plan(), &journal, limits(1, FailFast::Never))).is_err());

    let resuming = FakeExecutor { recovers: Some(7), ..FakeExecutor::default() };
    let outcome = run_campaign(&resuming, &plan(), &journal, limits(1, FailFast::Never));
    assert_eq!(outcome.done.values().filter(|result| result.verdict == Verdict::Invalid).count(), 1);
}

#[test]
fn a_campaign_stops_early_and_has_the_worst_verdict() {
    let directory = tempfile::tempdir().unwrap();
    let plan = plan();
    let journal = directory.path().join("j");
    let fake = FakeExecutor { invalid: Some((1, 3)), ..FakeExecutor::default() };
    let outcome = run_campaign(&fake, &plan, &journal, limits(1, FailFast::Invalid));
    assert_eq!(outcome.done.len(), 7);
    let summary = Summary::new(&plan, &record(&plan, "x"), &outcome);
    assert_eq!((summary.verdict, summary.finished), (Verdict::Invalid, true));
    assert!(summary.stopped.as_ref().is_some_and(|why| why.contains("a seed 3 is invalid")), "{summary:?}");
    let read: Summary = serde_json::from_str(&serde_json::to_string(&summary).unwrap()).unwrap();
    assert_eq!(read, summary);
    let text = serde_json::to_value(&summary).unwrap();
    assert_eq!(text["cells"][1]["findings"][0]["first"]["seed"], 3);
    assert_eq!(text["cells"][1]["name"], "a");
    assert_eq!(text["runs"][3]["verdict"], false);
}

#[test]
fn a_cell_ends_at_its_first_invalid_run_and_the_others_go_on() {
    let directory = tempfile::tempdir().unwrap();
    let plan = plan();
    let journal = directory.path().join("j");
    let fake = FakeExecutor { invalid: Some((1, 3)), ..FakeExecutor::default() };
    // The second time it is resumed, and nothing is left.
    for _ in 0..2 {
        let outcome = run_campaign(&fake, &plan, &journal, limits(1, FailFast::Cell));
        assert_eq!((outcome.done.len(), fake.executed.lock().unwrap().len()), (18, 18));
        assert!(matches!(outcome.ended, CampaignStopReason::Stopped(_)), "{:?}", outcome.ended);
        let summary = Summary::new(&plan, &record(&plan, "x"), &outcome);
        let found =
            FirstDetection { seed: 3, checkers: vec!["linearizable".to_owned()], runs: 4, wall_ms: 4 };
        assert_eq!((&summary.cells[0].detection, &summary.cells[1].detection), (&None, &Some(found)));
    }
}

#[test]
fn the_newest_unfinished_campaign_of_the_same_plan_and_system_is_found() {
    let results = tempfile::tempdir().unwrap();
    let plan = plan();
    let mine = record(&plan, "mine");
    let find = || CampaignDirectory::find(results.path(), &mine).unwrap();
    assert_eq!(find(), StoredCampaign::Nothing);
    let make = |stamp: &str, record: &PlanRecord| {
        CampaignDirectory::create(results.path(), stamp, record, "text").unwrap()
    };
    let other = make("20260101T000000Z", &record(&plan, "other"));
    assert_eq!(find(), StoredCampaign::Outdated(other, StaleReason::Changed(vec!["server".to_owned()])));
    let first = make("20260102T000000Z", &mine);
    make("20260103T000000Z", &PlanRecord { checksum: "another".to_owned(), ..mine.clone() });
    assert_eq!(find(), StoredCampaign::Unfinished(first));
    let second = make("20260102T000000Z", &mine);
    assert_eq!(find(), StoredCampaign::Unfinished(second.clone()));
    let outcome = CampaignOutcome { done: BTreeMap::new(), ended: CampaignStopReason::All };
    second.write_summary(&Summary::new(&plan, &mine, &outcome)).unwrap();
    assert_eq!(find(), StoredCampaign::Nothing, "a finished campaign replaces the earlier ones");
}

/// Runs [`plan`] with an expectation for the cell `a`, whose seed 3 is invalid.
fn summary_with(expectation: Expectation) -> Summary {
    let directory = tempfile::tempdir().unwrap();
    let mut plan = plan();
    plan.cells[1].expect = Some(expectation);
    let fake = FakeExecutor { invalid: Some((1, 3)), ..FakeExecutor::default() };
    let outcome = run_campaign(&fake, &plan, &directory.path().join("j"), limits(1, FailFast::Invalid));
    Summary::new(&plan, &record(&plan, "x"), &outcome)
}

#[test]
fn an_expected_violation_ends_its_cell_and_passes() {
    let summary = summary_with(Expectation::any_violation());
    assert_eq!((summary.verdict, summary.totals.done, summary.stopped), (Verdict::Valid, 18, None));
}

#[test]
fn a_violation_that_is_too_rare_fails_after_all_seeds() {
    let summary = summary_with(Expectation { rate: Some(0.2), ..Expectation::any_violation() });
    assert_eq!((summary.verdict, summary.totals.done), (Verdict::Invalid, 24));
}

#[test]
fn the_violation_of_another_checker_is_not_the_expected_one() {
    let summary =
        summary_with(Expectation { checkers: vec!["order".to_owned()], ..Expectation::any_violation() });
    assert_eq!((summary.verdict, &summary.cells[1].detection), (Verdict::Invalid, &None));
}

/// Stops a campaign after the job with this seed of its first cell has begun.
fn interrupted_at(seed: u64) -> FakeExecutor {
    FakeExecutor { interrupt_at: Some(Job::new(0, seed)), ..FakeExecutor::default() }
}

#[test]
fn a_range_without_an_end_continues_after_the_closed_ranges_and_resumes_where_it_stopped() {
    let directory = tempfile::tempdir().unwrap();
    let journal = directory.path().join("j");
    let plan =
        Plan::new("p", vec![cell("open", Engine::Sim, 5..u64::MAX), cell("closed", Engine::Sim, 0..2)]);
    let first = interrupted_at(7);
    run_campaign(&first, &plan, &journal, limits(1, FailFast::Never));
    let expected = [(0, 5), (1, 0), (1, 1), (0, 6)].map(|(cell, seed)| Job::new(cell, seed));
    assert_eq!(*first.executed.lock().unwrap(), expected);

    let second = interrupted_at(8);
    let outcome = run_campaign(&second, &plan, &journal, limits(1, FailFast::Never));
    assert_eq!(*second.executed.lock().unwrap(), [Job::new(0, 7)]);
    assert_eq!(plan.closed(&outcome).cells[0].plan.seeds, (5..8).into());
}
