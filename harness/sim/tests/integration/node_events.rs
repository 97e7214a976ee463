//! Node events are added to the history, and HTTP calls of nodes reach the external service.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_generator::{Completion, Generator, Op, Reply, Workload, generators};
use ordalia_history::verdict::{Checker, History};
use ordalia_history::{Operation, Outcome, Process};
use ordalia_nemesis::{FaultSelection, Schedule, generate};
use ordalia_node::{
    Body, Effects, Env, ExternalService, ExternalServiceReply, Input, Node, NodeConfig, NodeEvent,
    NodeEventKind, NodeGroup, NodeId, NodeInfo, RecoveredState, StartError, Status, Value,
};
use ordalia_sim::{RecordingOptions, SimRun, SimSettings, first_difference, simulate};
use ordalia_store::plan::Concurrency;

/// The number of nodes that serve clients. The others make HTTP calls.
const CORE: u16 = 2;

/// A sensor posts one number after the other. A core node serves clients and makes no HTTP calls.
#[derive(Debug)]
struct Sensor {
    is_core: bool,
    url: String,
    count: u64,
}

impl Node for Sensor {
    type Message = ();
    type Record = u64;
    type Timer = u8;
    type Request = Body;
    type Reply = Body;

    const INFO: NodeInfo =
        NodeInfo { name: "sensor", about: "posts numbers", supports: &["write"], options: &[], bugs: &[] };

    fn start(
        config: &NodeConfig,
        _: RecoveredState<u64>,
        _: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        out.node_event(NodeEvent::new(2, NodeEventKind::Ok, "up", config.id.to_string()));
        out.set_timer(0, Duration::from_millis(5));
        let url = config.options.get("elsewhere").or(config.options.get(NodeConfig::API_URL));
        let is_core = config.id.number() <= CORE;
        Ok(Self { is_core, url: url.cloned().unwrap_or_default(), count: 0 })
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Message { .. } => {}
            Input::Request { handle, request } => out.reply(handle, Ok(request)),
            Input::Timer(_) if self.is_core => {}
            Input::Timer(_) => {
                self.count += 1;
                out.node_event(NodeEvent::new(1, NodeEventKind::Invoke, "post", self.count));
                out.post(self.count, self.url.clone(), self.count.into(), Duration::from_millis(20));
            }
            Input::HttpReply { call, outcome } => {
                out.node_event(match outcome {
                    Ok(status) => NodeEvent::new(1, NodeEventKind::Ok, "post", status),
                    Err(error) if error.definite => {
                        NodeEvent::new(1, NodeEventKind::Fail, "post", call).because("refused", error.text)
                    }
                    Err(error) => {
                        NodeEvent::new(1, NodeEventKind::Info, "post", call).because("lost", error.text)
                    }
                });
                out.set_timer(0, Duration::from_millis(5));
            }
        }
    }

    fn status(&self) -> Status {
        // Sensors name a leader that does not exist. This must not affect the check for a leader.
        let leader = if self.is_core { NodeId::new(1) } else { NodeId::new(9) };
        Status { role: "follower".to_owned(), leader: Some(leader), term: Some(1), ..Status::default() }
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        let (core, sensors) = NodeId::all(nodes).into_iter().partition(|node| node.number() <= CORE);
        vec![
            NodeGroup { takes_clients: true, elects: true, ..NodeGroup::new("core", core) },
            NodeGroup::new("sensors", sensors),
        ]
    }

    fn neighbours(_: &NodeConfig) -> Vec<NodeId> {
        NodeId::all(CORE)
    }

    fn external_service(
        _: &BTreeMap<String, String>,
        _: &BTreeSet<String>,
        _: u64,
    ) -> Option<Box<dyn ExternalService>> {
        Some(Box::new(Sink))
    }
}

/// Answers three of four calls at once, delays the others, and sometimes closes the connection.
#[derive(Debug)]
struct Sink;

impl ExternalService for Sink {
    fn post(
        &mut self,
        _: u64,
        path: &str,
        body: &Value,
        rng: &mut dyn FnMut() -> u64,
    ) -> ExternalServiceReply {
        assert_eq!(path, "/");
        let drawn = rng();
        let after = Duration::from_millis(if drawn.is_multiple_of(4) { 100 } else { 0 });
        let status = if drawn % 16 == 1 { None } else { Some(201) };
        ExternalServiceReply {
            after,
            status,
            events: vec![NodeEvent::new(0, NodeEventKind::Ok, "posted", body.clone())],
        }
    }
}

/// A workload of writes, which only core nodes must receive.
struct Writes;

impl Workload for Writes {
    fn load(&self) -> Box<dyn Generator> {
        let op = |number: u64| Op { f: "write", key: None, value: number.into() };
        Box::new(generators::delay(5_000_000, generators::ops((0..).map(op))))
    }
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::ops([]))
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

fn settings(options: &[(&str, &str)], faults: &str) -> SimSettings {
    let selection = FaultSelection { interval_ms: 300, ..FaultSelection::parse(faults).expect("a profile") };
    let schedule = if faults == "none" {
        Schedule::new(5, None, Vec::new())
    } else {
        generate(7, 5, 10_000, &selection)
    };
    let options = options.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let mut settings = SimSettings { seed: 7, ..SimSettings::under(schedule) };
    settings.plan.options = options;
    settings.plan.concurrency = Some(Concurrency::Total(4));
    settings.plan.time_limit = Some(Duration::from_secs(if faults == "none" { 3 } else { 10 }));
    settings.plan.liveness = Some(Duration::from_secs(1));
    settings
}

fn operations(run: &SimRun, f: &str) -> Vec<Operation> {
    let history = History::new(run.events.clone()).expect("node events pair like all other operations");
    history.operations.into_iter().filter(|op| op.f == f).collect()
}

fn count(operations: &[Operation], outcome: Outcome) -> usize {
    operations.iter().filter(|op| op.outcome == outcome).count()
}

#[test]
fn http_calls_succeed_time_out_and_fail() {
    let run = simulate::<Sensor>(&settings(&[], "none"), &Writes, RecordingOptions::default());
    let posts = operations(&run, "post");
    assert!(count(&posts, Outcome::Ok) > 100, "{}", posts.len());
    let lost = |text: &str| {
        let why = |op: &&Operation| op.error.as_ref().and_then(|error| error.text.as_deref()) == Some(text);
        posts.iter().filter(why).count()
    };
    assert!(lost("no answer within 20ms") > 10 && lost("the connection was closed") > 3);
    assert_eq!(count(&posts, Outcome::Fail), 0);
    assert!(posts.iter().all(|op| !op.is_client()));
    let taken = operations(&run, "posted");
    assert!(taken.iter().all(|op| op.node.as_ref().is_some_and(|node| *node == "service")));
    // All calls arrived, except those in transit at the end.
    assert!(posts.len() - taken.len() <= 3, "{} of {}", taken.len(), posts.len());
    // The latency includes both ways. Events before the load have no times.
    let mut under_load = posts.iter().filter(|op| op.invoked_ns > 0);
    assert!(under_load.all(|op| op.latency_ns().is_none_or(|ns| ns >= 200_000)));
}

#[test]
fn an_http_call_to_an_unknown_address_fails() {
    let run = simulate::<Sensor>(
        &settings(&[("elsewhere", "http://nowhere/")], "none"),
        &Writes,
        RecordingOptions::default(),
    );
    let posts = operations(&run, "post");
    assert_eq!(count(&posts, Outcome::Fail), posts.iter().filter(|op| op.completed_ns.is_some()).count());
    assert!(posts.len() > 100 && operations(&run, "posted").is_empty());
}

#[test]
fn clients_use_the_first_group_and_only_it_elects_a_leader() {
    let run = simulate::<Sensor>(&settings(&[], "none"), &Writes, RecordingOptions::default());
    let asked: BTreeSet<String> =
        operations(&run, "write").into_iter().filter_map(|op| Some(op.node?.to_string())).collect();
    assert_eq!(asked, BTreeSet::from(["n1".to_owned(), "n2".to_owned()]));
    assert!(run.load_start_ns < 1_000_000_000, "the nodes did not agree at once: {}", run.load_start_ns);
    assert_eq!(run.info.heal.map(|heal| heal.problems), Some(Vec::new()));
    assert!(run.links.iter().all(|link| link.to == "n1" || link.to == "n2"), "{:?}", run.links);
}

#[test]
fn open_operations_of_a_killed_node_are_crashed() {
    let settings = settings(&[], "kill");
    let run = simulate::<Sensor>(&settings, &Writes, RecordingOptions::default());
    let posts = operations(&run, "post");
    let crashed = posts.iter().filter(|op| op.error.as_ref().is_some_and(|error| error.kind == "crashed"));
    assert!(crashed.count() > 2);
    let incarnations: BTreeSet<Process> = operations(&run, "up").iter().map(|op| op.process).collect();
    assert!(incarnations.len() > 6, "each incarnation is a process of its own: {incarnations:?}");
    let again = simulate::<Sensor>(&settings, &Writes, RecordingOptions::default());
    assert_eq!(first_difference(&run, &again), None);
}
