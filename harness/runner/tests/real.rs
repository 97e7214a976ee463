//! End-to-end tests with real processes, covering node events, HTTP calls, a panic during startup, and unresponsive
//! nodes. This binary also acts as the node when invoked with the `node` argument.

#![allow(clippy::unwrap_used)]

mod budget;
mod mute;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::process::{Command, ExitCode};
use std::time::Duration;

use ordalia_generator::{Completion, Generator, Op, Reply, Workload, generators};
use ordalia_history::verdict::{Checker, History};
use ordalia_history::{Operation, Outcome, jsonl};
use ordalia_host::{HostError, HostSettings};
use ordalia_nemesis::{Kill, Schedule, Targets, TimedFault};
use ordalia_node::{
    Body, Effects, Env, ExternalService, ExternalServiceReply, Input, Node, NodeConfig, NodeEvent,
    NodeEventKind, NodeGroup, NodeId, NodeInfo, RecoveredState, StartError, Status, Topology, Value,
};
use ordalia_runner::target::Target;
use ordalia_runner::{BuiltInTarget, NoopObserver, Observer, PANICKED, RunError, TestSettings, run_test};
use ordalia_store::plan::{Concurrency, Rate, TestPlan};
use ordalia_store::record::{LinkTotals, NodeEventsInfo, RunDirectory, RunInfo, TargetSettings, read_json};
use tokio::sync::watch;

/// The number of core nodes, which serve clients. The remaining nodes are sensors, which make HTTP calls.
const CORE: u16 = 2;

/// A test node that acts as either a core node, which serves clients, or a sensor, which always has an HTTP call in
/// progress.
#[derive(Debug)]
struct Sensor {
    is_core: bool,
    url: String,
    count: u64,
}

impl Sensor {
    fn post(&mut self, out: &mut Effects<Self>) {
        self.count += 1;
        out.node_event(NodeEvent::new(1, NodeEventKind::Invoke, "post", self.count));
        out.post(self.count, self.url.clone(), self.count.into(), Duration::from_secs(20));
    }
}

impl Node for Sensor {
    type Message = u8;
    type Record = u64;
    type Timer = u8;
    type Request = Body;
    type Reply = Body;

    const INFO: NodeInfo =
        NodeInfo { name: "sensor", about: "posts", supports: &["write"], options: &[], bugs: &[] };

    fn start(
        config: &NodeConfig,
        _: RecoveredState<u64>,
        _: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        assert_eq!(config.nodes, NodeId::all(4), "a node knows all nodes, even those without a link");
        let url = config.options.get(NodeConfig::API_URL).cloned().unwrap_or_default();
        let mut sensor = Self { is_core: config.id.number() <= CORE, url, count: 0 };
        if !sensor.is_core {
            sensor.post(out);
        }
        Ok(sensor)
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Request { handle, request } => out.reply(handle, Ok(request)),
            Input::HttpReply { call, outcome } => {
                out.node_event(match outcome {
                    Ok(status) => NodeEvent::new(1, NodeEventKind::Ok, "post", status),
                    Err(error) => {
                        NodeEvent::new(1, NodeEventKind::Info, "post", call).because("lost", error.text)
                    }
                });
                self.post(out);
            }
            Input::Message { .. } | Input::Timer(_) => {}
        }
    }

    fn status(&self) -> Status {
        let leader = NodeId::new(if self.is_core { 1 } else { 9 });
        Status { role: "follower".to_owned(), leader: Some(leader), term: Some(1), ..Status::default() }
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        let (core, sensors) = NodeId::all(nodes).into_iter().partition(|node| node.number() <= CORE);
        vec![
            NodeGroup { takes_clients: true, elects: true, ..NodeGroup::new("core", core) },
            NodeGroup::new("sensors", sensors),
        ]
    }

    fn neighbours(config: &NodeConfig) -> Vec<NodeId> {
        if config.id.number() <= CORE { config.nodes.clone() } else { NodeId::all(CORE) }
    }

    fn external_service(
        _: &BTreeMap<String, String>,
        _: &BTreeSet<String>,
        _: u64,
    ) -> Option<Box<dyn ExternalService>> {
        Some(Box::new(Sink(0)))
    }
}

/// An external service that closes every eighth connection without responding.
#[derive(Debug)]
struct Sink(u64);

impl ExternalService for Sink {
    fn post(&mut self, _: u64, _: &str, body: &Value, _: &mut dyn FnMut() -> u64) -> ExternalServiceReply {
        self.0 += 1;
        let status = (!self.0.is_multiple_of(8)).then_some(201);
        let events = vec![NodeEvent::new(0, NodeEventKind::Ok, "posted", body.clone())];
        ExternalServiceReply { after: Duration::from_millis(10), status, events }
    }
}

/// A write-only workload that issues `last` writes in the final phase.
struct Writes {
    last: u64,
}

impl Writes {
    fn op(number: u64) -> Op {
        Op { f: "write", key: None, value: number.into() }
    }
}

impl Workload for Writes {
    fn load(&self) -> Box<dyn Generator> {
        Box::new(generators::delay(5_000_000, generators::ops((0..).map(Self::op))))
    }
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::ops((0..self.last).map(Self::op)))
    }
    fn request(&self, _: &Op, _: u64) -> Body {
        Body::new(&serde_json::json!({"type": "write"}))
    }
    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match reply {
            Reply::Response(_) => Completion::ok(op.value.clone()),
            reply => Completion::without_response(op, reply),
        }
    }
    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Vec::new()
    }
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["node", "mute", ..] => return run_node::<mute::MuteNode>(&arguments),
        ["panic-in-background", results] => panic_in_background(Path::new(results)),
        ["node", ..] => return run_node::<Sensor>(&arguments),
        _ => {}
    }
    ordalia_tiers::run_tests(&[
        ("node_events_are_merged_into_the_history", node_events_are_merged_into_the_history),
        ("startup_panic_is_reported_and_the_run_is_kept", startup_panic_is_reported_and_the_run_is_kept),
        ("mute::unresponsive_cluster_is_detected", mute::unresponsive_cluster_is_detected),
        (
            "a_controller_panic_stops_the_nodes_and_keeps_the_history",
            a_controller_panic_stops_the_nodes_and_keeps_the_history,
        ),
        ("a_background_panic_aborts_the_test", a_background_panic_aborts_the_test),
        ("budget::no_episode_begins_after_the_budget", budget::no_episode_begins_after_the_budget),
        (
            "budget::the_gap_before_a_skipped_episode_is_not_awaited",
            budget::the_gap_before_a_skipped_episode_is_not_awaited,
        ),
    ])
}

/// Runs a node with these arguments, as `ordalia node` does.
fn run_node<N: Node + 'static>(arguments: &[String]) -> ExitCode {
    let all = |name: &str| {
        let pairs = arguments.windows(2).filter(|pair| pair[0] == format!("--{name}"));
        pairs.map(|pair| pair[1].clone()).collect::<Vec<_>>()
    };
    let one = |name: &str| all(name).pop().unwrap();
    let peer = |text: String| {
        let (node, address) = text.split_once('=').unwrap();
        (node.parse().unwrap(), address.parse().unwrap())
    };
    let nodes = all("cluster").pop().map_or(4, |count| count.parse().unwrap());
    let service = all("external-service").pop().map(|url| (NodeConfig::API_URL.to_owned(), url));
    let options = service.into_iter().collect();
    let id: NodeId = one("id").parse().unwrap();
    let settings = HostSettings {
        config: NodeConfig { id, nodes: NodeId::all(nodes), options, bugs: BTreeSet::new() },
        listen: one("listen").parse().unwrap(),
        peers: all("peer").into_iter().map(peer).collect(),
        data: one("data").into(),
        events: Some(one("events").into()),
        token: std::env::var(HostSettings::TOKEN).unwrap(),
        seed: 1,
        reuse_port: true,
        exit_on_stdin_eof: true,
    };
    match ordalia_host::run::<N>(settings) {
        Ok(()) => ExitCode::SUCCESS,
        Err(HostError::Panicked { .. }) => ExitCode::from(PANICKED),
        Err(_) => ExitCode::FAILURE,
    }
}

fn settings(results: &Path) -> TestSettings {
    let kill = Kill { targets: Targets::Nodes(vec![NodeId::new(4)]) };
    let plan = TestPlan {
        concurrency: Some(Concurrency::Total(2)),
        rate: Some(Rate(None)),
        time_limit: Some(Duration::from_millis(1_500)),
        client_timeout: Some(Duration::from_secs(5)),
        seeds: 7.into(),
        ..TestPlan::default()
    };
    let schedule = Schedule::new(4, None, vec![TimedFault::new(400, 300, kill)]);
    TestSettings {
        plan,
        schedule,
        results: results.to_owned(),
        command: "test".to_owned(),
        allows_hazards: false,
        has_sampled_kinds: false,
        lacks_failover: false,
        unsent_requests: Vec::new(),
        is_calibration: false,
        min_liveness: None,
        cluster: None,
    }
}

/// Returns a target that runs this binary as its nodes.
fn sensors() -> BuiltInTarget {
    BuiltInTarget {
        own_transport: None,
        new_executable: None,
        hosts: Vec::new(),
        test_function: None,
        backing: None,
        executable: std::env::current_exe().unwrap(),
        info: Sensor::INFO,
        topology: Topology::new::<Sensor>(),
        settings: TargetSettings { name: "sensor".to_owned(), ..TargetSettings::default() },
    }
}

fn node_events_are_merged_into_the_history() {
    let results = tempfile::tempdir().unwrap();
    check_node_events(&run(&sensors(), &Writes { last: 0 }, &settings(results.path())));
}

/// Starts five nodes to provoke a panic, because `Sensor::start` asserts that there are four.
fn startup_panic_is_reported_and_the_run_is_kept() {
    let results = tempfile::tempdir().unwrap();
    let settings = TestSettings { schedule: Schedule::empty(5), ..settings(results.path()) };
    let error = try_run(&sensors(), &Writes { last: 0 }, &settings).unwrap_err();
    assert!(matches!(error, RunError::Panicked { .. }), "{error}");
    assert!(error.to_string().contains("a node knows all nodes"), "{error}");
    let info: RunInfo = read_json(
        &ordalia_store::record::ConfinedPath::new(results.path().join("latest/run.json")),
        "settings",
    )
    .unwrap();
    assert_eq!(info.ended_early, Some(error.to_string()));
}

/// A workload of writes that calls a function when its tenth write completes.
struct Sabotage(fn());

impl Workload for Sabotage {
    fn load(&self) -> Box<dyn Generator> {
        Writes { last: 0 }.load()
    }
    fn final_phase(&self, invoked: u64) -> Box<dyn Generator> {
        Writes { last: 0 }.final_phase(invoked)
    }
    fn request(&self, op: &Op, attempt: u64) -> Body {
        Writes { last: 0 }.request(op, attempt)
    }
    fn complete(&self, op: &Op, request: &Body, reply: Reply) -> Completion {
        if op.value == 10 {
            (self.0)();
        }
        Writes { last: 0 }.complete(op, request, reply)
    }
    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Vec::new()
    }
}

/// Runs a test whose load lasts until something aborts it.
fn run_sabotaged(results: &Path, sabotage: fn()) {
    let mut settings = settings(results);
    settings.plan.time_limit = Some(Duration::from_secs(600));
    run(&sensors(), &Sabotage(sabotage), &settings);
}

/// Checks that the latest run kept its history, was recorded as an internal error, and left no node running.
fn assert_aborted(results: &Path) {
    let run = RunDirectory::open(&results.join("latest")).unwrap();
    let info: RunInfo = read_json(&run.run_json(), "settings").unwrap();
    assert!(info.ended_early.unwrap().starts_with("internal error"));
    assert!(std::fs::read_to_string(run.history().path()).unwrap().lines().count() >= 10);
    for process in std::fs::read_dir("/proc").unwrap() {
        let command = std::fs::read_to_string(process.unwrap().path().join("cmdline")).unwrap_or_default();
        assert!(!command.contains(results.to_str().unwrap()), "{command} is still running");
    }
}

fn a_controller_panic_stops_the_nodes_and_keeps_the_history() {
    let results = tempfile::tempdir().unwrap();
    let panic = catch_unwind(AssertUnwindSafe(|| run_sabotaged(results.path(), || panic!("planted"))));
    assert_eq!(panic.unwrap_err().downcast_ref(), Some(&"planted"));
    assert_aborted(results.path());
}

/// The panic hook affects the whole process, so the test runs in a child.
fn a_background_panic_aborts_the_test() {
    let results = tempfile::tempdir().unwrap();
    let mut child = Command::new(std::env::current_exe().unwrap());
    let output = child.arg("panic-in-background").arg(results.path()).output().unwrap();
    assert_eq!(output.status.code(), Some(PANICKED.into()));
    assert_aborted(results.path());
}

fn panic_in_background(results: &Path) {
    ordalia_runner::abort_tests_on_panic();
    run_sabotaged(results, || drop(tokio::spawn(async { panic!("planted") })));
}

fn run(target: &dyn Target, workload: &dyn Workload, settings: &TestSettings) -> RunDirectory {
    try_run(target, workload, settings).unwrap()
}

fn try_run(
    target: &dyn Target,
    workload: &dyn Workload,
    settings: &TestSettings,
) -> Result<RunDirectory, RunError> {
    run_observed(target, workload, settings, &NoopObserver)
}

fn run_observed(
    target: &dyn Target,
    workload: &dyn Workload,
    settings: &TestSettings,
    observer: &dyn Observer,
) -> Result<RunDirectory, RunError> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().unwrap();
    let (_sender, interrupt) = watch::channel(false);
    Ok(runtime.block_on(run_test(target, workload, settings, observer, interrupt))?.directory)
}

fn check_node_events(directory: &RunDirectory) {
    let history = History::new(jsonl::read(directory.history().path()).unwrap().events).unwrap();
    let of = |f: &str| -> Vec<&Operation> { history.operations.iter().filter(|op| op.f == f).collect() };
    let is_at = |op: &Operation, node: &str| op.node.as_ref().is_some_and(|name| *name == node);
    let posts = of("post");
    for node in ["n3", "n4"] {
        let mut succeeded = posts.iter().filter(|op| is_at(op, node) && op.outcome == Outcome::Ok);
        assert!(succeeded.clone().count() > 10, "posts of {node} succeed");
        // Each call must take at least the service's 10 ms, because the invocation is recorded before the call is sent.
        assert!(succeeded.all(|op| op.invoked_ns == 0 || op.latency_ns() >= Some(10_000_000)));
    }
    let ended = |kind: &str| -> Vec<&Operation> {
        let why = |op: &&&Operation| op.error.as_ref().is_some_and(|error| error.kind == kind);
        posts.iter().filter(why).copied().collect()
    };
    assert!(!ended("lost").is_empty(), "some connections are closed without a reply");
    let crashed = ended("crashed");
    assert!(crashed.len() == 1 && is_at(crashed[0], "n4"), "{crashed:?}");
    let taken = of("posted");
    assert!(taken.len() > 20 && taken.iter().all(|op| is_at(op, "service")));
    assert!(
        of("write").iter().all(|op| is_at(op, "n1") || is_at(op, "n2")),
        "only the first group serves clients"
    );
    assert!(of("write").len() > 50);
    let info: NodeEventsInfo = read_json(&directory.node_events_json(), "node events").unwrap();
    assert!(info.merged.is_some_and(|merged| merged.events > 100 && merged.torn == 0), "{info:?}");
    let links: Vec<LinkTotals> = read_json(&directory.links(), "links").unwrap();
    let between_sensors = links.iter().filter(|link| link.from.as_str() > "n2" && link.to.as_str() > "n2");
    assert_eq!((links.len(), between_sensors.count()), (10, 0));
}
