//! The verdict on a simulated run is the same from memory and from its directory, each time.

// Tests may fail by panicking.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use ordalia_generator::Workload;
use ordalia_history::verdict::{Budget, TestVerdict, Verdict};
use ordalia_judge::{COVERAGE, judge_directory};
use ordalia_nemesis::{FaultSelection, Kill, Pause, Schedule, Targets, TimedFault, generate_for};
use ordalia_node::process::program;
use ordalia_node::{
    Body, Effects, Env, FaultModel, Input, Node, NodeConfig, NodeId, NodeInfo, RecoveredState, StartError,
    Status,
};
use ordalia_sim::{RecordingOptions, SimSettings, simulate, simulate_into, trace_until};
use ordalia_store::record::RunDirectory;

use crate::toy;
use crate::toy::{Message, Toy, Writes};

/// The number of requests that a node serves before its defect shows.
const SERVED: u64 = 100;

/// A test node with a planted defect.
#[derive(Debug)]
struct DefectiveNode {
    toy: Toy,
    config: NodeConfig,
    requests: u64,
}

impl DefectiveNode {
    fn shows(&self, bug: &str) -> bool {
        self.requests > SERVED && self.config.has_bug(bug)
    }
}

impl Node for DefectiveNode {
    type Message = Message;
    type Record = u64;
    type Timer = u8;
    type Request = Body;
    type Reply = Body;

    const INFO: NodeInfo = NodeInfo { name: "defective", ..Toy::INFO };

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<u64>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        out.set_timer(0, Duration::from_millis(10));
        let toy = Toy::start(config, disk, env, &mut Effects::new())?;
        Ok(Self { toy, config: config.clone(), requests: 0 })
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Request { handle, request } => {
                self.requests += 1;
                assert!(!self.shows("panic"), "request {} is one too many", self.requests);
                if !self.shows("wedge") {
                    out.reply(handle, Ok(request));
                }
            }
            Input::Timer(timer) if self.shows("livelock") => out.set_timer(timer, Duration::ZERO),
            Input::Timer(timer) => out.set_timer(timer, Duration::from_millis(10)),
            Input::Message { .. } | Input::HttpReply { .. } => {}
        }
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        Toy::fault_model(options)
    }

    fn status(&self) -> Status {
        let leader = self.shows("no-agreement").then_some(self.config.id);
        Status { leader, ..self.toy.status() }
    }
}

fn settings(bugs: &[&str]) -> SimSettings {
    let bugs = bugs.iter().map(|bug| (*bug).to_owned()).collect();
    let mut settings = SimSettings { seed: 7, ..SimSettings::under(Schedule::empty(3)) };
    settings.plan.bugs = bugs;
    settings.plan.client_timeout = Some(Duration::from_millis(300));
    settings
}

/// The verdict on a run. It must be the same from memory and from the directory, each time.
fn verdict(settings: &SimSettings) -> TestVerdict {
    let results = tempfile::tempdir().unwrap();
    let directory = RunDirectory::create(results.path(), "t.w", "20260102T030405Z", settings.seed).unwrap();
    let run = simulate::<DefectiveNode>(
        settings,
        &Writes,
        RecordingOptions { status: true, ..RecordingOptions::default() },
    );
    run.store(&settings.schedule, &directory).unwrap();
    let budget = Budget::default();
    let unstored = run.judge(settings, &Writes, &budget).unwrap();
    let judge = || {
        let verdict = judge_directory(&directory, &Writes.checkers().into(), &budget).unwrap();
        (verdict, fs::read(directory.verdict()).unwrap())
    };
    let first = judge();
    assert_eq!(*first.0, unstored, "from memory");
    assert_eq!(judge(), first, "a second time");
    directory.compress().unwrap();
    assert_eq!(judge(), first, "compressed");
    first.0.into_judgements()
}

#[test]
fn a_run_that_is_stored_while_it_is_simulated_has_the_same_files() {
    let settings = settings(&[]);
    let results = tempfile::tempdir().unwrap();
    let create = || RunDirectory::create(results.path(), "t.w", "20260102T030405Z", settings.seed).unwrap();
    let whole = simulate::<Toy>(&settings, &Writes, RecordingOptions { status: true, trace: true });
    let stored_later = create();
    whole.store_history(&stored_later).unwrap();

    let stored_at_once = create();
    let run = simulate_into(program::<Toy>(), &settings, &Writes, &stored_at_once).unwrap();
    assert!(run.events.is_empty() && run.status.is_empty(), "the records are not kept in memory");
    assert_eq!((run.digest, &run.trace, run.trace_gap), (whole.digest, &whole.trace, None));
    for file in [RunDirectory::history, RunDirectory::status] {
        let text = fs::read_to_string(file(&stored_at_once)).unwrap();
        assert!(!text.is_empty());
        assert_eq!(text, fs::read_to_string(file(&stored_later)).unwrap());
    }

    let end_ns = whole.effort.virtual_ns / 2;
    let first_half = &whole.trace[..whole.trace.partition_point(|event| event.at <= end_ns)];
    assert_eq!(trace_until(program::<Toy>(), &settings, &Writes, end_ns), first_half);
}

/// The checkers with findings, and the kinds of their findings.
fn findings(verdict: &TestVerdict) -> Vec<(&str, Vec<&str>)> {
    let invalid = verdict.checkers.iter().filter(|(_, judged)| judged.valid == Verdict::Invalid);
    invalid.map(|(name, judged)| (name.as_str(), judged.kinds())).collect()
}

/// Whether no checker objects. The coverage is incomplete, because this workload has no claim to check.
fn is_valid(verdict: &TestVerdict) -> bool {
    verdict.checkers.iter().all(|(name, judged)| name == COVERAGE || judged.valid == Verdict::Valid)
}

#[test]
fn a_run_without_findings_is_valid() {
    assert!(is_valid(&verdict(&settings(&[]))));
    let selection = FaultSelection { interval_ms: 300, ..FaultSelection::parse("all,triggers").unwrap() };
    let hostile =
        SimSettings { schedule: generate_for(7, &toy::cluster(), 3_000, &selection), ..settings(&[]) };
    assert!(is_valid(&verdict(&hostile)));
}

#[test]
fn a_fault_without_effect_is_named() {
    let n2 = || Targets::Nodes(vec![NodeId::new(2)]);
    let pause = |at_ms| TimedFault::new(at_ms, 100, Pause::new(n2()));
    let reasons = |at_ms| {
        let kill = TimedFault::new(500, 1_000, Kill { targets: n2() });
        let schedule = Schedule::new(3, None, vec![kill, pause(2_500), pause(at_ms)]);
        let mut reasons = verdict(&SimSettings { schedule, ..settings(&[]) }).checkers[COVERAGE].reasons();
        reasons.retain(|reason| reason.starts_with("not tested: fault"));
        reasons
    };
    assert_eq!(reasons(2_000), [""; 0]);
    let killed = "not tested: fault 1 (pause n2); it had no effect (missing: a process in the \"stopped\" state); \
                  change its timing or the nodes it targets";
    assert_eq!(reasons(700), [killed]);
    let late = "not tested: fault 2 (pause n2); it had no effect, because the load phase ended before it could start; \
                use a longer --time-limit";
    assert_eq!(reasons(9_000), [late]);
}

#[test]
fn findings_of_the_run_are_in_the_verdict_from_its_directory() {
    let liveness = |kind| vec![("liveness", vec![kind])];
    let mut late = settings(&[]);
    late.plan.liveness = Some(Duration::from_millis(1));
    late.environment.client.min_ns = 2_000_000;
    assert_eq!(findings(&verdict(&late)), liveness("late-response"));
    assert_eq!(findings(&verdict(&settings(&["no-agreement"]))), liveness("not-settled"));
    assert_eq!(findings(&verdict(&settings(&["livelock"]))), liveness("livelock"));
    let panicked = verdict(&settings(&["panic"]));
    let [(name, kinds)] = &findings(&panicked)[..] else { panic!("{panicked:?}") };
    assert_eq!(*name, "run");
    assert!(kinds.len() == 1 && kinds[0].starts_with("panic-at-"), "{kinds:?}");
}

#[test]
fn a_cluster_that_answers_no_client_is_found_despite_short_timeouts() {
    let wedged = verdict(&settings(&["wedge"]));
    assert_eq!(findings(&wedged), [("liveness", vec!["no-response"])]);
    assert!(
        wedged.checkers["liveness"].reasons()[0].contains("no operation received a response for 10"),
        "{wedged:?}"
    );
}
