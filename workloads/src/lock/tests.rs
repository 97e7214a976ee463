//! Runs the lock workloads against an in-memory lock service that has no fencing tokens.

use std::collections::{BTreeMap, HashMap};

use ordalia_checker::{Budget, History, Judgement, Verdict};
use ordalia_generator::{Interpreter, InterpreterAction, Invocation, LoadShape};
use ordalia_history::{EventType, Process};
use ordalia_node::{ErrorCode, ErrorReply};

use super::*;
use crate::mutex::Mutex;

const SECOND: u64 = 1_000_000_000;

fn settings(lock_ttl_ms: Option<u64>) -> WorkloadSettings {
    let shape = LoadShape { lock_ttl_ms, ..LoadShape::default() };
    WorkloadSettings { seed: 1, threads: 3, nodes: 3, rate: Some(100.0), shape }
}

#[derive(Default)]
struct Service {
    /// The time after which the service drops a lock.
    lifetime_ns: Option<u64>,
    /// The holder and the acquisition time of each lock.
    locks: HashMap<Option<Value>, (u64, u64)>,
    now_ns: u64,
    events: Vec<Event>,
}

impl Service {
    /// Runs a load of 12 seconds and the final phase.
    fn run(workload: &dyn Workload, lifetime_ns: Option<u64>) -> Self {
        let mut service = Self { lifetime_ns, ..Self::default() };
        service.run_phase(workload, Box::new(generators::time_limit(12 * SECOND, workload.load())));
        service.run_phase(workload, workload.final_phase(0));
        service
    }

    fn run_phase(&mut self, workload: &dyn Workload, generator: Box<dyn Generator>) {
        let mut interpreter = Interpreter::new(3);
        interpreter.begin(generator, self.now_ns);
        loop {
            match interpreter.poll(self.now_ns) {
                InterpreterAction::Invoke(invocation) => {
                    let Invocation { thread, process, op, event, .. } = *invocation;
                    self.record(event);
                    let completion =
                        workload.complete(&op, &workload.request(&op, process), self.serve(&op, process));
                    self.record(interpreter.complete(self.now_ns, thread, completion).unwrap());
                }
                InterpreterAction::Wait { until } => self.now_ns = until.unwrap(),
                InterpreterAction::Finished => return,
            }
        }
    }

    fn record(&mut self, event: Event) {
        self.now_ns += 1;
        self.events.push(Event { index: self.events.len() as u64, time: self.now_ns, ..event });
    }

    /// Serves a request. A release succeeds even if the lock has expired.
    fn serve(&mut self, op: &Op, process: u64) -> Reply {
        self.locks.retain(|_, (_, since_ns)| self.lifetime_ns.is_none_or(|ns| self.now_ns < *since_ns + ns));
        if op.f == "release" {
            self.locks.retain(|key, (holder, _)| *key != op.key || *holder != process);
        } else if self.locks.contains_key(&op.key) {
            return Reply::Refused(ErrorReply::new(ErrorCode::PreconditionFailed, "held"));
        } else {
            self.locks.insert(op.key.clone(), (process, self.now_ns));
        }
        Reply::Response(Body::new(&json!({"type": format!("{}_ok", op.f)})))
    }
}

fn judged(claim: &str, lock_ttl_ms: Option<u64>, lifetime_ns: u64) -> Judgement {
    let workload: &dyn Workload = &Lock::new(&settings(lock_ttl_ms));
    let history = History::new(Service::run(workload, Some(lifetime_ns)).events).unwrap();
    workload.criteria(Some(claim), &BTreeMap::new()).checkers[0].check(&history, &Budget::default())
}

#[test]
fn locks_that_last_for_their_ttl_are_valid_without_tokens() {
    assert_eq!(judged("expiring-mutex", Some(2_000), 2 * SECOND).valid, Verdict::Valid);
}

#[test]
fn a_release_that_a_low_rate_delays_beyond_the_ttl_is_not_blamed_on_the_system() {
    let workload: &dyn Workload = &Lock::new(&WorkloadSettings { rate: Some(5.0), ..settings(Some(200)) });
    let history = History::new(Service::run(workload, Some(SECOND / 5)).events).unwrap();
    let checkers = workload.criteria(Some("expiring-mutex"), &BTreeMap::new()).checkers;
    assert_eq!(checkers[0].check(&history, &Budget::default()).valid, Verdict::Valid);
}

#[test]
fn a_long_hold_exposes_a_lock_that_is_lost_before_its_ttl() {
    assert_eq!(judged("expiring-mutex", Some(10_000), 7 * SECOND).valid, Verdict::Invalid);
}

#[test]
fn a_long_hold_that_outlasts_an_unknown_ttl_is_not_blamed_on_the_system() {
    assert_eq!(judged("expiring-mutex", None, 2 * SECOND).valid, Verdict::Unknown);
}

#[test]
fn the_default_claim_reports_missing_tokens() {
    assert_eq!(judged("lease", None, 60 * SECOND).findings[0].kind, "no-token");
}

#[test]
fn the_final_phase_releases_the_locks_that_the_load_left_held() {
    let unpaced = WorkloadSettings { rate: None, ..settings(None) };
    for workload in [&Lock::new(&settings(None)) as &dyn Workload, &Mutex::with_deadlocks(&unpaced)] {
        assert_eq!(Service::run(workload, None).locks, HashMap::new());
    }
}

#[test]
fn a_failed_release_may_change_nodes_but_stays_with_its_client_program() {
    let workload = Lock::new(&settings(None));
    let release = Op { f: "release", key: None, value: Value::Null };
    let routing_after = |f: &'static str, outcome| {
        workload.held.record(0, &Event::new(0, 0, Process::Client(0), outcome, f.into(), Value::Null));
        (workload.keeps_node(&release), workload.keeps_client_program(&release))
    };
    assert_eq!(routing_after("acquire", EventType::Ok), (true, true));
    assert_eq!(routing_after("release", EventType::Fail), (false, true));
}

#[test]
fn the_recovery_probe_uses_no_fresh_keys() {
    let workload = Lock::new(&settings(None));
    let load = workload.load();
    let mut service = Service::default();
    service.run_phase(&workload, workload.final_phase(0));
    service.run_phase(&workload, Box::new(generators::time_limit(SECOND, load)));
    assert!(service.events.iter().all(|event| event.key != Some("held0".into())));
}
