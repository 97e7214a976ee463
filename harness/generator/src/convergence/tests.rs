use ordalia_history::OpError;
use ordalia_history::verdict::Checker;
use ordalia_node::Body;

use super::*;
use crate::{Completion, Interpreter, InterpreterAction, Invocation, Reply};

const MILLISECOND: u64 = 1_000_000;
const SECOND: u64 = 1_000 * MILLISECOND;
const PATIENCE: u64 = 10 * SECOND;
/// The time at which the engine stops the phase.
const LIMIT: u64 = 100 * SECOND;

const OVERTAKEN_PATIENCE: Duration = Duration::from_secs(3);
/// The result of a read that returns the latest write.
const LATEST: &str = "latest";

/// A workload whose reads return the amount of data that they lack.
struct BacklogWorkload;

impl Workload for BacklogWorkload {
    fn load(&self) -> Box<dyn Generator> {
        unreachable!("there is no load")
    }
    fn backlog(&self, _: &Op, result: &Value) -> FinalReadBacklog {
        FinalReadBacklog {
            has_latest_write: result == LATEST,
            ..FinalReadBacklog::missing(result.as_u64().unwrap_or(0))
        }
    }
    fn request(&self, _: &Op, _: u64) -> Body {
        unreachable!("no request is sent")
    }
    fn complete(&self, _: &Op, _: &Body, _: Reply) -> Completion {
        unreachable!("no reply is received")
    }
    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Vec::new()
    }
}

/// A read that was sent.
struct SentRead {
    time_ns: u64,
    node: u16,
    key: u64,
    process: u64,
}

struct Setup {
    keys: u64,
    nodes: u16,
    threads: usize,
    followers_refuse: bool,
    agreement: ReplicaAgreement,
}

const SETUP: Setup =
    Setup { keys: 40, nodes: 3, threads: 3, followers_refuse: false, agreement: ReplicaAgreement::Ignored };

/// Runs the reads one at a time. Each takes a millisecond.
fn play(
    setup: &Setup,
    mut respond: impl FnMut(&SentRead) -> Completion,
) -> (FinalReadResults, Vec<SentRead>) {
    let reads = (0..setup.keys).map(|key| Op { f: "read", key: Some(key.into()), value: Value::Null });
    let groups = [NodeGroup {
        followers_refuse: setup.followers_refuse,
        ..NodeGroup::all_electing(setup.nodes).remove(0)
    }];
    let reads =
        ConvergenceReads::new(&BacklogWorkload, reads.collect(), &groups, |_| true, setup.threads, PATIENCE)
            .unwrap();
    let reads = reads.with_agreement(setup.agreement).with_overtaken_patience(OVERTAKEN_PATIENCE);
    let mut interpreter = Interpreter::new(setup.threads);
    interpreter.begin_final_reads(reads, 0);
    let mut time_ns = 0;
    let mut log = Vec::new();
    while time_ns < LIMIT {
        match interpreter.poll(time_ns) {
            InterpreterAction::Invoke(invocation) => {
                let Invocation { thread, process, op, node, .. } = *invocation;
                let key = op.key.unwrap().as_u64().unwrap();
                let sent = SentRead { time_ns, node: node.unwrap().number(), key, process };
                time_ns += MILLISECOND;
                interpreter.complete(time_ns, thread, respond(&sent));
                log.push(sent);
            }
            InterpreterAction::Wait { until } => time_ns = until.unwrap(),
            InterpreterAction::Finished => break,
        }
    }
    (interpreter.end_final_reads().unwrap(), log)
}

fn lacks(missing: impl Into<u64>) -> Completion {
    Completion::ok(missing.into().into())
}

fn fails(kind: &str) -> Completion {
    Completion::fail(Value::Null, OpError::new(kind))
}

fn per_node(results: &FinalReadResults, count: fn(&NodeFinalReads) -> u64) -> Vec<u64> {
    results.nodes.iter().map(count).collect()
}

fn end_ns(log: &[SentRead]) -> u64 {
    log.last().unwrap().time_ns
}

#[test]
fn healthy_nodes_serve_each_read_once_and_without_a_pause() {
    let (results, log) = play(&SETUP, |_| lacks(false));
    assert_eq!(per_node(&results, |node| node.served), [40; 3]);
    assert_eq!(end_ns(&log), 119 * MILLISECOND);
}

#[test]
fn no_process_reads_from_two_nodes() {
    let (_, log) = play(&Setup { threads: 2, ..SETUP }, |sent| lacks(sent.time_ns < SECOND));
    let mut nodes = BTreeMap::new();
    for sent in log {
        assert_eq!(*nodes.entry(sent.process).or_insert(sent.node), sent.node);
    }
}

#[test]
fn a_lagging_node_is_read_until_it_has_caught_up() {
    let (results, log) = play(&SETUP, |sent| lacks(sent.node == 3 && sent.time_ns < 4 * SECOND));
    assert_eq!(per_node(&results, |node| node.behind), [0; 3]);
    assert!(end_ns(&log) < 6 * SECOND);
}

#[test]
fn each_missing_read_is_repeated_after_the_patience_has_run_out() {
    let (results, log) = play(&SETUP, |sent| lacks(sent.node == 3));
    assert_eq!(per_node(&results, |node| node.behind), [0, 0, 40]);
    assert!(!results.was_cut_off);
    for key in 0..40 {
        assert!(log.iter().any(|sent| sent.key == key && sent.time_ns >= PATIENCE));
    }
    assert!(log.len() < 400, "{}", log.len());
}

#[test]
fn progress_extends_the_wait() {
    let (results, _) = play(&SETUP, |sent| lacks(sent.time_ns < sent.key * SECOND));
    assert_eq!(per_node(&results, |node| node.behind), [0; 3]);
}

#[test]
fn data_that_is_still_arriving_at_the_time_limit_is_reported() {
    let (results, _) = play(&Setup { keys: 1, ..SETUP }, |sent| lacks(1_000 - sent.time_ns / SECOND));
    assert!(results.was_cut_off);
}

#[test]
fn a_node_that_only_sometimes_shows_its_data_ends_behind() {
    for keys in [1, 40] {
        let mut reads = 0;
        let (results, _) = play(&Setup { keys, nodes: 1, ..SETUP }, |_| {
            reads += 1;
            lacks(reads % 3 == 0)
        });
        assert!(results.nodes[0].behind > 0 && !results.was_cut_off, "{results:?}");
    }
}

#[test]
fn reads_that_always_fail_at_one_node_stay_unread() {
    let (results, _) =
        play(&SETUP, |sent| if sent.node == 3 && sent.key < 15 { fails("crash") } else { lacks(false) });
    assert_eq!(per_node(&results, |node| node.unread), [0, 0, 15]);
}

#[test]
fn only_declared_followers_may_refuse() {
    let respond =
        |sent: &SentRead| if sent.node == 2 { lacks(false) } else { fails("temporarily-unavailable") };
    let (results, log) = play(&Setup { followers_refuse: true, ..SETUP }, respond);
    assert_eq!(per_node(&results, |node| node.refused), [40, 0, 40]);
    assert_eq!(per_node(&results, |node| node.unread), [0; 3]);
    assert!(end_ns(&log) < 100 * MILLISECOND);
    assert_eq!(per_node(&play(&SETUP, respond).0, |node| node.unread), [40, 0, 40]);
}

#[test]
fn a_new_leader_gets_the_reads_that_were_behind_at_the_old_one() {
    let (results, _) = play(&Setup { followers_refuse: true, ..SETUP }, |sent| {
        let leader = if sent.time_ns < SECOND { 1 } else { 2 };
        if sent.node == leader { lacks(leader == 1) } else { fails("temporarily-unavailable") }
    });
    assert_eq!(per_node(&results, |node| node.served), [0, 40, 0]);
}

#[test]
fn replicas_diverge_only_if_they_differ_until_the_end() {
    let divergence = |until_ns: u64| {
        let respond = |sent: &SentRead| {
            Completion::ok((sent.node == 2 && sent.key == 7 && sent.time_ns < until_ns).into())
        };
        play(&Setup { agreement: ReplicaAgreement::Required, ..SETUP }, respond).0.divergence
    };
    assert_eq!(divergence(5 * SECOND), None);
    let found = divergence(u64::MAX).unwrap();
    assert_eq!((found.reads, found.example.as_str()), (1, "read of 7"));
    assert_eq!(found.groups, [vec!["n2"], vec!["n1", "n3"]]);
}

#[test]
fn in_a_large_cluster_each_node_gets_a_share_of_the_reads() {
    let (results, _) = play(&Setup { keys: 1_000, nodes: 20, ..SETUP }, |_| lacks(false));
    assert_eq!(per_node(&results, |node| node.served), [500; 20]);
}

#[test]
fn a_replica_that_passes_through_many_states_is_awaited() {
    let (results, _) = play(&Setup { keys: 1, agreement: ReplicaAgreement::Required, ..SETUP }, |sent| {
        let version =
            if sent.node == 2 && sent.time_ns < 40 * SECOND { sent.time_ns / SECOND % 15 } else { 40 };
        Completion::ok(format!("v{version}").into())
    });
    assert_eq!(results.divergence, None);
}

#[test]
fn a_result_that_only_drifts_away_is_not_awaited() {
    let setup = Setup { keys: 1, agreement: ReplicaAgreement::Awaited, ..SETUP };
    let (results, _) = play(&setup, |sent| lacks(1 + sent.time_ns / SECOND));
    assert!(!results.was_cut_off);
}

/// The whole seconds that the reads take if key 0 is lost. `others` gives the results of the other reads.
fn seconds_until_lost(others: fn(&SentRead) -> Completion) -> u64 {
    let (_, log) = play(&SETUP, |sent| if sent.key == 0 { lacks(1_u64) } else { others(sent) });
    log.last().unwrap().time_ns / SECOND
}

fn latest() -> Completion {
    Completion::ok(LATEST.into())
}

#[test]
fn a_write_that_was_overtaken_gets_the_short_wait() {
    assert_eq!(seconds_until_lost(|_| latest()), OVERTAKEN_PATIENCE.as_secs());
}

#[test]
fn a_system_that_lacks_its_latest_write_gets_the_full_wait() {
    assert_eq!(seconds_until_lost(|_| lacks(0_u64)), PATIENCE / SECOND);
}

#[test]
fn a_system_that_has_delivered_data_late_gets_the_full_wait() {
    let is_late =
        |sent: &SentRead| if sent.key == 1 && sent.time_ns < SECOND { lacks(1_u64) } else { latest() };
    assert!(seconds_until_lost(is_late) > PATIENCE / SECOND);
}

#[test]
fn missing_data_is_announced_once_while_the_reads_wait_for_it() {
    let read = Op { f: "read", key: Some(7.into()), value: Value::Null };
    let groups = NodeGroup::all_electing(1);
    let mut interpreter = Interpreter::new(1);
    interpreter.begin_final_reads(
        ConvergenceReads::new(&BacklogWorkload, vec![read], &groups, |_| true, 1, PATIENCE).unwrap(),
        0,
    );
    assert!(matches!(interpreter.poll(0), InterpreterAction::Invoke(_)));
    interpreter.complete(0, 0, lacks(1_u64));

    let texts = [SECOND, 3 * SECOND, 4 * SECOND].map(|now_ns| interpreter.take_explanation(now_ns));
    let [None, Some(text), None] = texts else { panic!("{texts:?}") };
    assert!(text.starts_with("provisional finding") && text.contains("the read of 7 at n1"), "{text}");
}
