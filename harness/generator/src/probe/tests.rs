use ordalia_history::Value;
use ordalia_history::verdict::Checker;
use ordalia_judge::Stats;
use ordalia_node::Body;

use super::*;
use crate::interpreter::InvokedKind;
use crate::{Completion, Interpreter, InterpreterAction, Reply, generators};

const SECOND: u64 = 1_000_000_000;
const LIMIT: u64 = 10 * SECOND;
/// The number of the operation that needs the client program of the one before it.
const PINNED: u64 = 1_000;

/// One operation a minute: a setup, and then reads and writes of new numbers, up to this number.
struct SlowWorkload(u64);

impl Workload for SlowWorkload {
    fn load(&self) -> Box<dyn Generator> {
        let f = |number| if number == 0 { "setup" } else { ["read", "write"][number as usize % 2] };
        let ops = (0..self.0).map(move |number| Op { f: f(number), key: None, value: number.into() });
        Box::new(generators::delay(60 * SECOND, generators::ops(ops)))
    }
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::ops([]))
    }
    fn keeps_client_program(&self, op: &Op) -> bool {
        op.value == PINNED
    }
    fn request(&self, _: &Op, _: u64) -> Body {
        Body::new(&BTreeMap::from([("type", "read")]))
    }
    fn complete(&self, _: &Op, _: &Body, _: Reply) -> Completion {
        Completion::ok(Value::Null)
    }
    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Stats::default().exempting(["setup"]))]
    }
}

/// Runs three operations of the load with one thread, and then the probe of three nodes. `error` gives the error of an
/// operation at a node. Returns the results, and the values of the probe's operations.
fn probe(
    workload: &SlowWorkload,
    followers_refuse: bool,
    latency_ns: u64,
    error: impl Fn(u16, &str) -> Option<&'static str>,
) -> (LivenessProbeResults, Vec<Value>) {
    let mut interpreter = Interpreter::new(1);
    let mut now = 0;
    let mut values = Vec::new();
    let groups = [NodeGroup { followers_refuse, ..NodeGroup::all_electing(3).remove(0) }];
    interpreter.begin(workload.load(), now);
    loop {
        match interpreter.poll(now) {
            InterpreterAction::Invoke(invocation) => {
                now += latency_ns;
                let failed = invocation.node.and_then(|node| error(node.number(), invocation.op.f));
                let completion = failed.map_or(Completion::ok(Value::Null), |kind| {
                    Completion::fail(Value::Null, OpError::new(kind))
                });
                interpreter.complete(now, 0, completion);
                if invocation.node.is_some() {
                    values.push(invocation.op.value);
                } else if invocation.op.value == 2 {
                    let load = interpreter.suspend(now).unwrap();
                    interpreter.begin_probe(
                        LivenessProbe::new(workload, load, &groups, |_| true, LIMIT).unwrap(),
                        now,
                    );
                }
            }
            InterpreterAction::Wait { until } => now = until.unwrap(),
            InterpreterAction::Finished => return (interpreter.end_probe().unwrap(), values),
        }
    }
}

fn confirmed(probed: &LivenessProbeResults) -> Vec<bool> {
    probed.nodes.iter().map(|node| probed.is_confirmed(node)).collect()
}

#[test]
fn the_load_continues_without_its_pauses_until_each_node_has_served_each_kind() {
    let (probed, values) = probe(&SlowWorkload(99), false, 1_000, |_, _| None);
    assert_eq!(Vec::from_iter(&probed.kinds), ["read", "write"]);
    assert_eq!((confirmed(&probed), values), (vec![true; 3], (3..9).map(Value::from).collect()));
    assert!(probed.took_ns < SECOND);
    assert_eq!(probed.operations(), 6);
}

#[test]
fn a_load_that_ends_begins_again() {
    assert_eq!(confirmed(&probe(&SlowWorkload(3), false, 1_000, |_, _| None).0), [true; 3]);
}

#[test]
fn a_slow_cluster_gets_more_time_while_it_makes_progress() {
    let (probed, _) = probe(&SlowWorkload(99), false, 4 * SECOND, |_, _| None);
    assert!(confirmed(&probed) == [true; 3] && probed.took_ns > 2 * LIMIT, "{probed:?}");
}

#[test]
fn a_node_that_hangs_is_asked_until_the_limit_and_hides_no_other() {
    for followers_refuse in [false, true] {
        let hangs = |node, _: &str| (node == 1).then_some("timeout");
        let (probed, _) = probe(&SlowWorkload(999), followers_refuse, SECOND, hangs);
        assert_eq!(confirmed(&probed), [false, true, true]);
        assert!(probed.nodes[0].total().always_failed() && !probed.nodes[0].replied());
        assert!((LIMIT..2 * LIMIT).contains(&probed.took_ns), "{probed:?}");
    }
}

#[test]
fn followers_may_refuse_only_if_that_is_declared() {
    let refuses = |node, f: &str| (node != 2 && f == "write").then_some("temporarily-unavailable");
    assert_eq!(confirmed(&probe(&SlowWorkload(9_999), false, 1_000, refuses).0), [false, true, false]);
    assert_eq!(confirmed(&probe(&SlowWorkload(9_999), true, 1_000, refuses).0), [true; 3]);
    let (read_only, values) =
        probe(&SlowWorkload(9_999), true, 1_000, |_, f| (f == "write").then_some("txn-conflict"));
    assert_eq!(Vec::from_iter(read_only.failing_kinds()), ["write"]);
    assert!(values.len() < 1_000, "refusals are not repeated at full speed");
}

/// A load that has a read only when it is asked for the thousandth time, whatever its clock says.
struct ProgramLoad {
    asked: u64,
}

impl Generator for ProgramLoad {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        self.asked += 1;
        if self.asked < 1_000 {
            return NextOp::Pending { until: Some(context.time + 1_000) };
        }
        self.asked = 0;
        let op = Op { f: "read", key: None, value: Value::Null };
        NextOp::Op { op, thread: context.free[0], intended: context.time }
    }
}

#[test]
fn the_probe_waits_for_a_load_that_waits_for_its_program() {
    let workload = SlowWorkload(0);
    let kinds = BTreeMap::from([("read", InvokedKind { f: "read", thread: 0 })]);
    let load = SuspendedLoad { generator: Box::new(ProgramLoad { asked: 0 }), time_ns: 0, kinds };
    let probe = LivenessProbe::new(&workload, load, &NodeGroup::all_electing(3), |_| true, LIMIT).unwrap();
    let mut interpreter = Interpreter::new(1);
    let mut now = 0;
    interpreter.begin_probe(probe, now);
    loop {
        match interpreter.poll(now) {
            InterpreterAction::Invoke(_) => {
                interpreter.complete(now, 0, Completion::ok(Value::Null));
            }
            InterpreterAction::Wait { until } => now = until.unwrap(),
            InterpreterAction::Finished => break,
        }
    }
    let probed = interpreter.end_probe().unwrap();
    assert!(probed.nodes.iter().all(|node| node.served("read")), "{probed:?}");
}

#[test]
fn an_operation_that_needs_its_client_program_stays_after_a_failure() {
    let workload = SlowWorkload(0);
    let kinds = [("write", InvokedKind { f: "write", thread: 0 })].into();
    let load = SuspendedLoad { generator: workload.load(), time_ns: 0, kinds };
    let mut probe =
        LivenessProbe::new(&workload, load, &NodeGroup::all_electing(3), |_| true, LIMIT).unwrap();
    let nodes = [1, PINNED, 2].map(|number| {
        probe.route(&Op { f: "write", key: None, value: number.into() }, 0);
        probe.visits.get_mut(&0).unwrap().is_over = true;
        probe.node_of(0).unwrap().number()
    });
    assert_eq!(nodes, [1, 1, 2]);
}
